/* GET /v1/groups/{group}/owner-history/{topic}/{name}: a shard's last owners, the newest first. */
#include "rpc/kafka/errors.h"
#include "server/admin/handlers.h"
#include "server/admin/routes/group_summary.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/state/group/owner_history.h"
#include "server/core/state/topic/shard_names.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/http/respond.h"

/* Copies, since the search yields. A change that is not recorded has the id 0. */
struct ownership {
    struct owner_change gain;
    struct owner_change release;
};

struct search {
    struct exchange *exchange;
    uint64_t group;
    uint64_t topic;
    int32_t partition;
    int64_t former_ms; /* changes until then are of a deleted shard that had this partition */

    struct ownership found[OWNER_HISTORY_OWNERS];
    int32_t count;
    int64_t since_ms; /* no owner since then is missing; -1: nothing is recorded */
};

static struct owner_change copy_of(struct arena *arena, const struct owner_change *change)
{
    struct owner_change copy = *change;
    copy.member = arena_copy(arena, change->member);
    copy.trigger = arena_copy(arena, change->trigger);
    copy.shards = (struct ranges){};
    return copy;
}

/* A shard's gains and releases alternate, and come here from the newest to the oldest. */
static void take(struct search *search, const struct owner_change *change)
{
    bool lacks_gain = search->count > 0 && search->found[search->count - 1].gain.id == 0;
    if (!lacks_gain) {
        search->count++;
    }
    struct ownership *ownership = &search->found[search->count - 1];
    struct owner_change *place = change->owner_epoch == 0 ? &ownership->release : &ownership->gain;
    *place = copy_of(&search->exchange->arena, change);
}

static bool is_complete(const struct search *search)
{
    return search->count == OWNER_HISTORY_OWNERS && search->found[search->count - 1].gain.id != 0;
}

static void find_owners(struct search *search)
{
    const struct state *state = exchange_state(search->exchange);
    const struct group *group = state_group_by_id(state, search->group)->committed;
    int32_t at = owner_history_count(group);
    while (at > 0 && !is_complete(search)) {
        const struct owner_change *change = owner_history_at(group, --at);
        if (change->stamp_ms <= search->former_ms) {
            return;
        }
        struct ranges shards = change->shards;
        if (ranges_find(shards.at, shards.count, search->topic, search->partition) != nullptr) {
            take(search, change);
        }
        search->since_ms = change->stamp_ms;

        uint64_t id = change->id;
        if (yield_steps(search->exchange->yield, 1)) {
            const struct group_slot *slot = state_group_by_id(state, search->group);
            if (slot == nullptr) {
                return;
            }
            group = slot->committed;
            at = owner_history_before(group, id);
        }
    }
}

/* The fields of a change. */
struct change_names {
    const char *time;
    const char *cause;
    const char *trigger;
};

static void write_change(struct buf *out,
                         struct change_names names,
                         const struct owner_change *change)
{
    if (change->id == 0) {
        json_writer_set_null(out, names.time);
        json_writer_set_null(out, names.cause);
        json_writer_set_null(out, names.trigger);
        return;
    }
    json_writer_set_time(out, names.time, change->stamp_ms);
    json_writer_set_string(out, names.cause, owner_cause_name(change->cause));
    json_writer_set_text(out, names.trigger, change->trigger);
}

static void write_ownership(struct buf *out, const struct ownership *ownership)
{
    const struct owner_change *gain = &ownership->gain;
    const struct owner_change *release = &ownership->release;
    json_writer_begin_object(out);
    json_writer_set_text(out, "member", gain->id == 0 ? release->member : gain->member);
    json_writer_set_optional(out, "owner_epoch", gain->id == 0 ? -1 : (int64_t)gain->owner_epoch);
    write_change(out, (struct change_names){"began_at", "cause", "caused_by"}, gain);
    write_change(out, (struct change_names){"ended_at", "end_cause", "end_caused_by"}, release);
    json_writer_end_object(out);
}

/* Responds with an error and returns no topic unless the client may see the shard. */
static struct shard_id find_shard(struct exchange *exchange)
{
    struct span topic = exchange->parts[1];
    struct shard_id id = {};
    if (authz_may_describe(exchange, ACL_TOPIC, topic)) {
        struct span text = shard_id_join(&exchange->arena, topic, exchange->parts[2]);
        id = shard_id_read(exchange_state(exchange), text);
    }
    if (id.topic == nullptr) {
        respond_error(exchange, 404, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, "Shard not found.");
    }
    return id;
}

void group_owner_history_respond(struct exchange *exchange, [[maybe_unused]] const void *response)
{
    const struct group_slot *slot = group_summary_find(exchange);
    if (slot == nullptr) {
        return;
    }
    struct shard_id id = find_shard(exchange);
    if (id.topic == nullptr) {
        return;
    }

    /* The search may yield, so this reads the group and the topic first. */
    struct buf *out = respond_begin_json(exchange);
    json_writer_set_text(out, "group", slot->committed->name);
    json_writer_set_text(out, "shard", shard_id_write(&exchange->arena, id));
    json_writer_set_bool(out, "recording",
                         owner_history_is_recording(exchange_state(exchange), slot->committed));
    struct search *search = arena_alloc(&exchange->arena, sizeof *search);
    *search = (struct search){.exchange = exchange,
                              .group = slot->committed->id,
                              .topic = id.topic->id,
                              .partition = id.partition,
                              .former_ms = INT64_MIN,
                              .since_ms = -1};
    if (id.topic->labels != nullptr) {
        search->former_ms = shard_names_label(id.topic, id.partition).from_ms - LIMIT_SHARD_REST_MS;
    }
    find_owners(search);

    if (search->since_ms < 0) {
        json_writer_set_null(out, "complete_since_at");
    } else {
        json_writer_set_time(out, "complete_since_at", search->since_ms);
    }
    json_writer_set_array(out, "owners");
    for (int32_t i = 0; i < search->count; i++) {
        write_ownership(out, &search->found[i]);
    }
    json_writer_end_array(out);
    respond_end_json(exchange, 200);
}
