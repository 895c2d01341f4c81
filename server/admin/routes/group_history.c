/* GET /v1/groups/{group}/history: the group's last rebalances, the newest first. */
#include "rpc/base/minmax.h"
#include "rpc/kafka/client_host.h"
#include "rpc/kafka/codec.h"
#include "server/admin/handlers.h"
#include "server/admin/routes/group_summary.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/state/group/rebalance_history.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/view/group_view.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/http/json/page.h"
#include "server/http/respond.h"
#include "server/server.h"
#include "server/system/clock.h"

static void write_times(struct buf *out, const struct rebalance *r, int64_t now_ms)
{
    int64_t began_ms = max(r->began_ms, 0);
    int64_t end_ms = r->ended_ms >= 0 ? r->ended_ms : now_ms;
    bool has_plan = r->planned_ms >= 0;
    bool has_release = r->released_ms > began_ms && r->released_ms > r->planned_ms;
    struct {
        const char *name;
        int64_t end_ms; /* -1: there was no such phase */
        int64_t took_ms;
    } phases[] = {
        {r->is_classic ? "join" : "plan", has_plan ? r->planned_ms : end_ms, 0},
        {"release", has_release ? r->released_ms : -1, 0},
        {"take", r->given_ms, 0},
        {r->is_classic ? "sync" : "settle", end_ms, 0},
    };
    size_t count = has_plan ? sizeof phases / sizeof phases[0] : 1;
    int64_t at_ms = began_ms;
    for (size_t i = 0; i < count; i++) {
        /* A new leader's clock may be behind the old one's. The phase then takes no time. */
        phases[i].took_ms = phases[i].end_ms > at_ms ? phases[i].end_ms - at_ms : 0;
        at_ms += phases[i].took_ms;
    }
    json_writer_set_time(out, "began_at", began_ms);
    json_writer_set_number(out, "took_ms", at_ms - began_ms);
    json_writer_set_array(out, "phases");
    for (size_t i = 0; i < count; i++) {
        if (phases[i].end_ms >= 0) {
            json_writer_begin_object(out);
            json_writer_set_string(out, "phase", phases[i].name);
            json_writer_set_number(out, "took_ms", phases[i].took_ms);
            json_writer_end_object(out);
        }
    }
    json_writer_end_array(out);
}

static void write_member(struct buf *out, const char *name, const struct rebalance *r)
{
    if (r->member_id.len == 0) {
        json_writer_set_null(out, name);
        return;
    }
    json_writer_set_object(out, name);
    json_writer_set_text(out, "member_id", r->member_id);
    json_writer_set_text(out, "instance_id", r->instance_id);
    json_writer_set_text(out, "client_id", r->client_id);
    json_writer_set_text(out, "host", client_host_address(r->client_host));
    json_writer_set_optional(out, "session_timeout_ms", r->session_timeout_ms);
    if (!span_is_null(r->process)) {
        json_writer_set_text(out, "process", r->process);
    }
    json_writer_end_object(out);
}

static void write_move(struct buf *out,
                       const struct topic *topic,
                       const struct rebalance_move *move)
{
    json_writer_begin_object(out);
    json_writer_set_text(out, "topic", topic == NULL ? SPAN_NULL : topic->name);
    json_writer_set_number(out, "partition", move->first);
    json_writer_set_number(out, "count", move->count);
    json_writer_set_text(out, "name", move->name);
    json_writer_set_text(out, "from", move->from);
    json_writer_set_text(out, "to", move->to);
    json_writer_end_object(out);
}

static void write_awaited(struct buf *out,
                          const char *name,
                          struct exchange *exchange,
                          const struct rebalance *r)
{
    if (span_is_null(r->awaited_member)) {
        json_writer_set_null(out, name);
        return;
    }
    const struct topic *topic = state_topic_by_id(exchange_state(exchange), r->awaited_topic);
    struct span shard = SPAN_NULL;
    if (topic != NULL && authz_may_describe(exchange, ACL_TOPIC, topic->name)) {
        shard =
            topic->labels != NULL
                ? shard_id_join(&exchange->arena, topic->name, r->awaited_name)
                : shard_id_write(&exchange->arena, (struct shard_id){topic, r->awaited_partition});
    }
    json_writer_set_object(out, name);
    json_writer_set_text(out, "member", r->awaited_member);
    json_writer_set_text(out, "shard", shard);
    json_writer_end_object(out);
}

static void add_rebalance(struct exchange *exchange, const struct rebalance *r, int64_t now_ms)
{
    struct buf *out = &exchange->text;
    static const char *const outcomes[PROGRESSES] = {"running", "running", "done", "overtaken"};
    json_writer_begin_object(out);
    json_writer_set_number(out, "epoch", r->epoch);
    json_writer_set_string(out, "type", r->is_classic ? "classic" : "consumer");
    json_writer_set_string(out, "outcome", outcomes[r->progress]);
    json_writer_set_string(out, "cause", rebalance_cause_name((enum rebalance_cause)r->cause));
    write_member(out, "member", r);
    json_writer_set_text(out, "reason", r->reason);
    write_awaited(out, "waited_for", exchange, r);
    json_writer_set_number(out, "members_before", r->members_before);
    json_writer_set_number(out, "members_after", r->members);
    write_times(out, r, now_ms);
    json_writer_set_optional(out, "moved", r->is_opaque ? -1 : (int64_t)r->moved);
    json_writer_set_bool(out, "has_more_moves", r->has_more);
    json_writer_set_array(out, "moves");
    for (int32_t i = 0; i < r->moves_count; i++) {
        const struct topic *topic = state_topic_by_id(exchange_state(exchange), r->moves[i].topic);
        /* Only a rule about all topics covers a deleted one, whose name is not known. */
        if (authz_may_describe(exchange, ACL_TOPIC, topic == NULL ? ACL_WILDCARD : topic->name)) {
            write_move(out, topic, &r->moves[i]);
            page_yield(exchange);
        }
    }
    json_writer_end_array(out);
    json_writer_end_object(out);
}

/* A classic rebalance triggered by a join is not in the log until its generation is, which can take
 * minutes. Reads it from the leader's group runtime. Returns false if there is none. */
static bool copy_pending_rebalance(struct exchange *exchange,
                                   const struct group_slot *slot,
                                   struct rebalance *r)
{
    const struct group *group = slot->committed;
    struct arena *arena = &exchange->arena;
    struct rebalance_view pending;
    if (!group_view_rebalance(slot, &pending)) {
        return false;
    }
    if (rebalance_history_progress(group) == PROGRESS_BEGUN) {
        return false; /* the history has it already */
    }

    codec_set_defaults(rebalance_schema(), r);
    r->is_classic = true;
    r->epoch = pending.generation;
    r->cause = (int8_t)pending.cause;
    r->member_id = arena_copy(arena, pending.member_id);
    r->client_id = arena_copy(arena, pending.client_id);
    r->reason = arena_copy(arena, pending.reason);
    r->members_before = group->members_count;
    r->members = group->members_count;
    int64_t age_ms = driver_now_ms(&exchange->server->driver) - pending.started_ms;
    r->began_ms = clock_wall_ms() - age_ms;
    return true;
}

/* The first member of a consumer group that has shards to release, or NULL. */
static const struct member *find_revoking_member(const struct group *group)
{
    for (int32_t i = 0; i < group->members_count; i++) {
        if (consumer_revoking(group->members[i]).count > 0) {
            return group->members[i];
        }
    }
    return NULL;
}

/* Names a member for which the running rebalance is still waiting, if there is one. In a consumer
 * group, also names a shard that it has not released. */
static void find_awaited(struct exchange *exchange,
                         const struct group_slot *slot,
                         struct rebalance *r)
{
    bool is_classic = slot->committed->consumer == NULL;
    const struct member *member;
    if (is_classic) {
        member = group_view_awaited_member(slot);
    } else {
        member = find_revoking_member(slot->committed);
    }
    if (member == NULL) {
        return;
    }

    if (!is_classic) {
        const struct assigned_range *range = consumer_revoking(member).at;
        const struct topic *topic = state_topic_by_id(exchange_state(exchange), range->topic);
        r->awaited_topic = range->topic;
        r->awaited_partition = range->first;
        if (topic != NULL && topic->labels != NULL) {
            r->awaited_name =
                arena_copy(&exchange->arena, shard_names_label(topic, range->first).name);
        }
    }
    r->awaited_member = arena_copy(&exchange->arena, rebalance_history_name(member));
}

void group_history_respond(struct exchange *exchange, const void *response)
{
    const struct group_slot *slot = group_summary_find(exchange);
    struct arena *arena = &exchange->arena;
    (void)response;
    if (slot == NULL) {
        return;
    }
    struct rebalance *copies = arena_alloc(arena, (REBALANCE_HISTORY_ENTRIES + 1) * sizeof *copies);
    int32_t count = copy_pending_rebalance(exchange, slot, copies);
    for (int32_t at = rebalance_history_count(slot->committed) - 1;
         at >= 0 && count < exchange->query.limit; at--) {
        if (rebalance_history_decode(rebalance_history_encoded(slot->committed, at, arena), arena,
                                     &copies[count])) {
            count++;
        }
    }
    if (count > 0 && copies[0].progress < PROGRESS_DONE) {
        find_awaited(exchange, slot, copies);
    }
    int64_t now_ms = clock_wall_ms();
    struct buf *out = respond_begin_json(exchange);
    json_writer_set_text(out, "group", slot->committed->name);
    json_writer_set_array(out, "rebalances");
    for (int32_t i = 0; i < count; i++) {
        add_rebalance(exchange, &copies[i], now_ms);
    }
    page_respond(exchange, false, 0, 0);
}
