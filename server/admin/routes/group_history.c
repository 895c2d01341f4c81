/* GET /v1/groups/{group}/history: the group's last rebalances, the newest first. */
#include "rpc/kafka/codec.h"
#include "server/admin/handlers.h"
#include "server/admin/routes/group_summary.h"
#include "server/core/group/runtime/rebalance_cause.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/state/group/rebalance_history.h"
#include "server/core/state/topic/shard_names.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/page.h"
#include "server/http/json/to_json.h"
#include "server/server.h"
#include "server/system/clock.h"

/* Adds the phase that lasts from [*at_ms] to [end_ms], unless there was none (-1). The clock of a
 * new leader may be behind that of the old one, and then a phase takes no time. */
static void add_phase(json_t *phases, const char *name, int64_t *at_ms, int64_t end_ms)
{
    if (end_ms < 0) {
        return;
    }
    int64_t took_ms = end_ms > *at_ms ? end_ms - *at_ms : 0;
    json_t *json = to_json_object();
    to_json_set(json, "phase", json_string(name));
    to_json_set(json, "took_ms", json_integer(took_ms));
    to_json_add(phases, json);
    *at_ms += took_ms;
}

static void set_times(json_t *json, const struct rebalance *r, int64_t now_ms)
{
    json_t *phases = to_json_array();
    int64_t began_ms = r->began_ms > 0 ? r->began_ms : 0;
    int64_t end_ms = r->ended_ms >= 0 ? r->ended_ms : now_ms;
    int64_t at_ms = began_ms;
    bool has_plan = r->planned_ms >= 0;
    add_phase(phases, r->is_classic ? "join" : "plan", &at_ms, has_plan ? r->planned_ms : end_ms);
    if (has_plan) {
        add_phase(phases, "release", &at_ms, r->released_ms > at_ms ? r->released_ms : -1);
        add_phase(phases, "take", &at_ms, r->given_ms);
        add_phase(phases, r->is_classic ? "sync" : "settle", &at_ms, end_ms);
    }
    to_json_set(json, "began_at", to_json_time(began_ms));
    to_json_set(json, "took_ms", json_integer(at_ms - began_ms));
    to_json_set(json, "phases", phases);
}

static json_t *show_member(const struct rebalance *r)
{
    if (r->member_id.len == 0) {
        return json_null();
    }
    json_t *json = to_json_object();
    to_json_set(json, "member_id", to_json_text(r->member_id));
    to_json_set(json, "instance_id", to_json_text(r->instance_id));
    to_json_set(json, "client_id", to_json_text(r->client_id));
    to_json_set(json, "host", to_json_text(r->client_host));
    to_json_set(json, "session_timeout_ms", to_json_optional(r->session_timeout_ms));
    if (!span_is_null(r->process)) {
        to_json_set(json, "process", to_json_text(r->process));
    }
    return json;
}

static json_t *show_move(const struct topic *topic, const struct rebalance_move *move)
{
    json_t *json = to_json_object();
    to_json_set(json, "topic", to_json_text(topic == NULL ? SPAN_NULL : topic->name));
    to_json_set(json, "partition", json_integer(move->first));
    to_json_set(json, "count", json_integer(move->count));
    to_json_set(json, "name", to_json_text(move->name));
    to_json_set(json, "from", to_json_text(move->from));
    to_json_set(json, "to", to_json_text(move->to));
    return json;
}

static json_t *show_awaited(struct exchange *exchange, const struct rebalance *r)
{
    if (span_is_null(r->awaited_member)) {
        return json_null();
    }
    const struct topic *topic = state_topic_by_id(exchange_state(exchange), r->awaited_topic);
    struct span shard = SPAN_NULL;
    if (topic != NULL && authz_may_describe(exchange, ACL_TOPIC, topic->name)) {
        shard =
            topic->labels != NULL
                ? shard_id_join(&exchange->arena, topic->name, r->awaited_name)
                : shard_id_write(&exchange->arena, (struct shard_id){topic, r->awaited_partition});
    }
    json_t *json = to_json_object();
    to_json_set(json, "member", to_json_text(r->awaited_member));
    to_json_set(json, "shard", to_json_text(shard));
    return json;
}

static void add_rebalance(struct exchange *exchange, const struct rebalance *r, int64_t now_ms)
{
    static const char *const outcomes[PROGRESSES] = {"running", "running", "done", "overtaken"};
    json_t *json = to_json_object();
    to_json_set(json, "epoch", json_integer(r->epoch));
    to_json_set(json, "type", json_string(r->is_classic ? "classic" : "consumer"));
    to_json_set(json, "outcome", json_string(outcomes[r->progress]));
    to_json_set(json, "cause", json_string(rebalance_cause_name((enum rebalance_cause)r->cause)));
    to_json_set(json, "member", show_member(r));
    to_json_set(json, "reason", to_json_text(r->reason));
    to_json_set(json, "waited_for", show_awaited(exchange, r));
    to_json_set(json, "members_before", json_integer(r->members_before));
    to_json_set(json, "members_after", json_integer(r->members));
    set_times(json, r, now_ms);
    to_json_set(json, "moved", to_json_optional(r->is_opaque ? -1 : (int64_t)r->moved));
    to_json_set(json, "has_more_moves", json_boolean(r->has_more));
    page_begin_object(exchange, json);
    page_begin_list(exchange, "moves");
    for (int32_t i = 0; i < r->moves_count; i++) {
        const struct topic *topic = state_topic_by_id(exchange_state(exchange), r->moves[i].topic);
        /* Only a rule about all topics covers a deleted one, whose name is not known. */
        if (authz_may_describe(exchange, ACL_TOPIC, topic == NULL ? ACL_WILDCARD : topic->name)) {
            page_add(exchange, show_move(topic, &r->moves[i]));
        }
    }
    page_end_list(exchange);
    page_end_object(exchange);
}

/* A classic rebalance triggered by a join is not in the log until its generation is, which can take
 * minutes. Reads it from the leader's group runtime. Returns false if there is none. */
static bool copy_pending_rebalance(struct exchange *exchange,
                                   const struct group_slot *slot,
                                   struct rebalance *r)
{
    const struct group *group = slot->committed;
    struct arena *arena = &exchange->arena;
    const struct group_runtime *runtime = slot->runtime;
    if (runtime == NULL || group->consumer != NULL || runtime->stage == REBALANCE_IDLE ||
        rebalance_history_progress(group) == PROGRESS_BEGUN) {
        return false;
    }
    codec_set_defaults(rebalance_schema(), r);
    r->is_classic = true;
    r->epoch = runtime_next_generation(runtime);
    r->cause = (int8_t)runtime->cause;
    r->member_id = arena_copy(arena, buf_span(&runtime->cause_member));
    r->client_id = arena_copy(arena, buf_span(&runtime->cause_client));
    r->reason = arena_copy(arena, rebalance_cause_reason(runtime));
    r->members = r->members_before = group->members_count;
    r->began_ms =
        clock_wall_ms() - (driver_now_ms(&exchange->server->driver) - runtime->started_ms);
    return true;
}

/* Names a member for which the running rebalance [r] is still waiting, if there is one. */
static void find_awaited(struct exchange *exchange,
                         const struct group_slot *slot,
                         struct rebalance *r)
{
    const struct group *group = slot->committed;
    const struct member *member = NULL;
    if (group->consumer == NULL && slot->runtime != NULL &&
        slot->runtime->stage != REBALANCE_IDLE) {
        member = group_member_by_id(group, rebalance_cause_awaited(slot->runtime));
    }
    for (int32_t i = 0; group->consumer != NULL && member == NULL && i < group->members_count;
         i++) {
        struct assigned_ranges asked = consumer_revoking(group->members[i]);
        if (asked.count > 0) {
            const struct topic *topic =
                state_topic_by_id(exchange_state(exchange), asked.at->topic);
            member = group->members[i];
            r->awaited_topic = asked.at->topic;
            r->awaited_partition = asked.at->first;
            if (topic != NULL && topic->labels != NULL) {
                r->awaited_name =
                    arena_copy(&exchange->arena, shard_names_label(topic, asked.at->first).name);
            }
        }
    }
    if (member != NULL) {
        r->awaited_member = arena_copy(&exchange->arena, rebalance_history_name(member));
    }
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
    page_begin_object(exchange, to_json_object());
    page_set(exchange, "group", to_json_text(slot->committed->name));
    page_begin_list(exchange, "rebalances");
    for (int32_t i = 0; i < count; i++) {
        add_rebalance(exchange, &copies[i], now_ms);
    }
    page_respond(exchange, false, 0, 0);
}
