/* Reconciles a worker with its target assignment. Unlike a Kafka consumer, it gains free shards
 * while it still has others to release, and each released shard is free immediately. */
#include "rpc/base/minmax.h"
#include "server/core/group/consumer/placement/placement.h"
#include "server/core/group/consumer/subscription/deleted_topic.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/group/worker/worker_heartbeat.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/group/group_requirements.h"
#include "server/core/state/topic/lineage.h"

/* Whose step is computed. That is the worker of the heartbeat, or a successor for its shards. */
struct step_input {
    const struct member *member;
    bool has_delta;            /* its responses may be partial */
    struct range_set released; /* by this member */
    struct range_set freed;    /* by the heartbeat's worker, earlier in the same entry */
};

static struct range_set released_of(const struct worker_heartbeat *hb)
{
    int32_t max = hb->is_reported ? 0 : hb->request->released_count;
    struct range *ranges = arena_alloc_raw(hb->scratch, (size_t)max * sizeof *ranges);
    int32_t count = 0;
    for (int32_t i = 0; i < max; i++) {
        const struct worker_shard *named = &hb->request->released[i];
        struct shard_id id = shard_id_read(hb->c->state, named->shard);
        /* The owner epoch keeps a delayed release from freeing a shard that the worker has regained
         * since, and is working on: R25 (unordered heartbeats). */
        if (shard_id_held(id, hb->member, named->owner_epoch) != NULL) {
            ranges[count++] = (struct range){id.topic->id, id.partition, 1};
        }
    }
    return range_set_of_unsorted(hb->scratch, ranges, count);
}

/* Returns up to [max] of the [lacking] shards that are free or freed. The target may be from before
 * a change of their requirements, or from before the worker has restarted with other labels. */
static struct range_set take_free(const struct worker_heartbeat *hb,
                                  const struct step_input *input,
                                  const struct range_set *lacking,
                                  int64_t max)
{
    uint64_t lost = deleted_topic_of_group(hb->c->state, hb->runtime);
    struct range_set taken = {0};
    struct range_set freed = input->freed; /* a cursor */
    const struct consumer_owners *owners = hb->group->consumer->owners;
    struct consumer_owners_cursor place = {0};
    const struct topic *topic = NULL;
    uint64_t missing_labels = 0;
    for (int32_t i = 0; i < lacking->count && max > 0; i++) {
        const struct range *range = &lacking->ranges[i];
        if (range->topic >= lost) {
            break; /* it may have the name of a deleted topic on which a worker still has a lease */
        }
        if (topic == NULL || topic->id != range->topic) {
            topic = state_topic_by_id(hb->c->state, range->topic);
            missing_labels = group_requirements_lacking(hb->group, input->member, topic);
        }
        for (int32_t p = range->first; p < range->first + range->count && max > 0; p++) {
            struct consumer_owners_interval held =
                consumer_owners_from(owners, range->topic, p, &place);
            bool may_be_freed = held.member == hb->member->id && input->freed.count > 0;
            if (held.member != 0 && !may_be_freed) {
                p = held.end - 1; /* skips the adjacent shards of that owner */
                continue;
            }
            struct range shard = {range->topic, p, 1};
            bool is_free = held.member == 0 || range_set_seek(&freed, shard);
            if (is_free && !lineage_is_withheld(hb->group, topic, p) &&
                group_requirements_allow(topic, p, missing_labels)) {
                range_set_push(&taken, hb->scratch, shard);
                max--;
            }
        }
    }
    return taken;
}

static void warn_if_cut(const struct worker_heartbeat *hb, int64_t wanted)
{
    struct effects *effects = &hb->c->effects;
    bool is_cut = !hb->request->delta && wanted > LIMIT_HEARTBEAT_SHARDS;
    if (!is_cut || hb->session->consumer->worker->is_warned) {
        return;
    }
    hb->session->consumer->worker->is_warned = true;
    effects_log(effects, EFFECT_WARN,
                "assignment_cut group=%s member=%s shards=%lld limit=%d "
                "advice=\"the rest have no owner: set delta in heartbeats, or start more workers\"",
                effect_text(effects, hb->group->name), effect_text(effects, hb->member->member_id),
                (long long)wanted, LIMIT_HEARTBEAT_SHARDS);
}

/* How many shards the worker may gain in this step. A shard takes room until it is released. */
static int64_t room_of(const struct worker_heartbeat *hb,
                       const struct step_input *input,
                       const struct range_set *target)
{
    const struct current_assignment *current = input->member->consumer->current;
    int64_t released = range_set_partitions(&input->released);
    int64_t held = current == NULL ? 0 : current->partitions - released;

    /* Pins can make the target larger than max_shards. */
    int64_t limit = max(range_set_partitions(target), placement_max_shards(hb->group));
    if (!input->has_delta) {
        /* A response renews the lease only on the shards that it lists, and any held shard may end
         * up in either list: R24 (worker leases). */
        limit = min(limit, LIMIT_HEARTBEAT_SHARDS);
    }

    /* The shards gained in one step share a version, and so must fit into one response. */
    return min(limit - held, LIMIT_HEARTBEAT_SHARDS);
}

static void take_step(const struct worker_heartbeat *hb,
                      const struct step_input *input,
                      struct record_worker_heartbeat *record)
{
    const struct member *member = input->member;
    struct range_set released = input->released;
    struct arena *arena = hb->scratch;
    struct assigned_ranges revoking = consumer_revoking(member);
    struct range_set target =
        consumer_subscribed(hb->c->state, hb->group, member, consumer_target_of(member), arena);
    struct range_set before = range_set_of_assigned(arena, consumer_owned(member));
    struct range_set owned = range_set_minus(arena, &before, &released);
    struct range_set revoked = range_set_minus(arena, &owned, &target);
    struct range_set lacking = range_set_minus(arena, &target, &owned);
    struct range_set gained = take_free(hb, input, &lacking, room_of(hb, input, &target));
    if (member == hb->member) {
        warn_if_cut(hb, range_set_partitions(&target));
    }

    record->lacks_some = range_set_partitions(&gained) < range_set_partitions(&lacking);
    /* A worker that only waits for other members' releases writes nothing per heartbeat. It needs a
     * record when shards move, when it reaches its target, and when it first falls behind. */
    bool moves_shards = released.count + revoked.count + gained.count > 0;
    bool settles = !record->lacks_some && revoking.count == 0;
    bool was_stable = member->consumer->state == CONSUMER_STABLE;
    record->is_step = moves_shards || settles || was_stable;

    record->released = ranges_write(arena, released.ranges, released.count);
    record->released_count = released.count;
    record->revoked = ranges_write(arena, revoked.ranges, revoked.count);
    record->revoked_count = revoked.count;
    record->gained = ranges_write(arena, gained.ranges, gained.count);
    record->gained_count = gained.count;
}

static bool is_reconciling(const struct worker_heartbeat *hb)
{
    return !consumer_is_reconciled(hb->group, hb->member) && !consumer_is_fenced(hb->member);
}

void worker_reconcile(const struct worker_heartbeat *hb, struct record_worker_heartbeat *record)
{
    struct range_set released = released_of(hb);
    if (released.count == 0 && !is_reconciling(hb)) {
        return;
    }
    struct step_input input = {
        .member = hb->member, .has_delta = hb->request->delta, .released = released};
    take_step(hb, &input, record);
    if (record->lacks_some) {
        long_poll_index_target(hb->runtime, hb->member);
    }
}

struct record_worker_heartbeat worker_reconcile_successor(const struct worker_heartbeat *hb,
                                                          const struct member *successor,
                                                          const struct range_set *released)
{
    /* Only the successor's own heartbeat tells whether it can hold more than one response lists. */
    struct step_input input = {.member = successor, .has_delta = false, .freed = *released};
    struct record_worker_heartbeat record = {.group = hb->group->id, .member = successor->id};
    take_step(hb, &input, &record);
    return record;
}
