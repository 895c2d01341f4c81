/* The `prepare` and `ready` fields of a worker that warms up before it takes over a shard. */
#include "rpc/base/memory.h"
#include "server/core/group/consumer/target/target.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/group/worker/worker_heartbeat.h"
#include "server/core/state/topic/lineage.h"

void worker_prepare_report(const struct worker_heartbeat *hb)
{
    struct range_set incoming = placement_incoming(hb->runtime, hb->member);
    struct range_set *known = &hb->session->consumer->worker->ready;
    struct range shards[LIMIT_PREPARE_SHARDS];
    int32_t count = 0;
    for (int32_t i = 0; i < hb->request->ready_count && count < LIMIT_PREPARE_SHARDS; i++) {
        struct shard_id id = shard_id_read(hb->c->state, hb->request->ready[i]);
        if (id.topic != NULL &&
            ranges_find(incoming.ranges, incoming.count, id.topic->id, id.partition) != NULL) {
            shards[count++] = (struct range){id.topic->id, id.partition, 1};
        }
    }

    if (count == 0) {
        known->count = 0;
        return;
    }
    struct range_set ready = range_set_of_unsorted(hb->scratch, shards, count);
    if (!range_set_is_subset(&ready, known)) {
        target_request(hb->c, hb->runtime, CAUSE_WARMUP); /* a deferred move can be made now */
    }
    if (known->ranges == NULL) {
        known->ranges = memory_new(sizeof shards);
    }
    memcpy(known->ranges, ready.ranges, (size_t)ready.count * sizeof *shards);
    known->count = ready.count;
}

/* Appends the assignable shards of [set] to the [count] in [ids]. Returns the new count. */
static int32_t list(const struct worker_heartbeat *hb,
                    struct range_set set,
                    struct shard_id *ids,
                    int32_t count)
{
    for (int32_t i = 0; i < set.count && count < LIMIT_PREPARE_SHARDS; i++) {
        struct range range = set.ranges[i];
        const struct topic *topic = state_topic_by_id(hb->c->state, range.topic);
        if (topic == NULL) {
            continue;
        }
        int32_t end = range.first + range.count;
        for (int32_t p = range.first; p < end && count < LIMIT_PREPARE_SHARDS; p++) {
            if (!lineage_is_withheld(hb->group, topic, p)) {
                ids[count++] = (struct shard_id){topic, p};
            }
        }
    }
    return count;
}

/* A shard stays listed during its handover, or the worker would discard what it has loaded. */
int32_t worker_prepare_list(const struct worker_heartbeat *hb, struct shard_id *ids)
{
    const struct member *member = hb->member;
    int32_t count = 0;
    if (member->consumer->worker->prepare_ms == 0) {
        return 0;
    }
    struct range_set incoming = placement_incoming(hb->runtime, member);
    if (!consumer_is_reconciled(hb->group, member)) {
        struct range_set target = consumer_subscribed(hb->c->state, hb->group, member,
                                                      consumer_target_of(member), hb->scratch);
        struct range_set held = consumer_held(member, hb->scratch);
        count = list(hb, range_set_minus(hb->scratch, &target, &held), ids, count);
    }
    return list(hb, incoming, ids, count);
}
