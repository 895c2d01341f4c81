/* Reconciles a subscriber's partitions with its target, and commits and fetches their offsets. */
#include <stdio.h>

#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/core/state/state.h"
#include "server/core/state/topic/lineage.h"
#include "tests/simulation/cluster/clients/classic_client.h"
#include "tests/simulation/cluster/clients/commit.h"
#include "tests/simulation/cluster/clients/subscriber.h"
#include "tests/simulation/cluster/oracle/oracle.h"
#include "tests/simulation/cluster/oracle/oracle_owners.h"

enum { SOON_MS = 50, RECOVERY_MS = 500 };

/* ---- Reconciliation ---- */

/* Marks partitions that the subscriber must give back. Returns false if there are none. */
static bool mark_ending(struct subscriber *subscriber)
{
    bool is_any = false;
    for (int i = 0; i < subscriber->owned.count; i++) {
        struct partition_entry *at = &subscriber->owned.all[i];
        at->is_ending = partition_set_find(&subscriber->target, at->topic, at->partition) == NULL;
        is_any = is_any || at->is_ending;
    }
    return is_any;
}

static bool lacks_some(struct subscriber *subscriber)
{
    for (int i = 0; i < subscriber->target.count; i++) {
        const struct partition_entry *at = &subscriber->target.all[i];
        if (partition_set_find(&subscriber->owned, at->topic, at->partition) == NULL) {
            return true;
        }
    }
    return false;
}

/* Picks the duration of a revocation, which sometimes exceeds the rebalance timeout. */
static int64_t ending_ms(const struct subscriber *subscriber)
{
    struct rng *rng = &subscriber->sim->rng;
    if (subscriber->sim->stage != STAGE_CHAOS) {
        return rng_below(rng, RECOVERY_MS);
    }
    if (rng_per_mille(rng, 60)) {
        return rng_below(rng, 2 * (int64_t)subscriber->rebalance_ms);
    }
    return rng_below(rng, rng_per_mille(rng, 300) ? 3000 : SOON_MS);
}

/* Runs the next [step] of the reconciliation after [ms]. */
static void continue_after(struct subscriber *subscriber, int64_t ms, event_fn *step)
{
    struct sim *sim = subscriber->sim;
    subscriber->is_reconciling = true;
    subscriber->busy_ms = sim->now_ms + ms;
    events_add(sim, subscriber->busy_ms, step, subscriber, subscriber->incarnation);
}

/* Whether the [step] may run now. If the subscriber sleeps, the step is postponed. */
static bool may_continue(struct subscriber *subscriber, uint64_t incarnation, event_fn *step)
{
    struct sim *sim = subscriber->sim;
    if (subscriber->incarnation != incarnation || sim->is_over) {
        return false;
    }
    if (subscriber->is_asleep && subscriber->paused_ms > sim->now_ms) {
        events_add(sim, subscriber->paused_ms, step, subscriber, incarnation);
        return false;
    }
    return true;
}

/* The on_assign callback has returned. Only now do the heartbeats list the new assignment. */
static void installed(struct sim *sim, void *who, uint64_t incarnation)
{
    struct subscriber *subscriber = who;
    if (!may_continue(subscriber, incarnation, installed)) {
        return;
    }
    sim_trace(sim, "%s has installed %d partitions", subscriber->member_id,
              subscriber->owned.count);
    subscriber->is_reconciling = false;
    subscriber->listed = subscriber->owned;
    subscriber->owned_version++;
    subscriber_schedule(subscriber, 0);
    subscriber_reconcile(subscriber); /* the target may be a newer one */
}

/* The on_revoke callback has returned. The subscriber begins to use its new partitions. */
static void revoked(struct sim *sim, void *who, uint64_t incarnation)
{
    struct subscriber *subscriber = who;
    if (!may_continue(subscriber, incarnation, revoked)) {
        return;
    }
    for (int i = subscriber->owned.count - 1; i >= 0; i--) {
        struct partition_entry at = subscriber->owned.all[i];
        if (at.is_ending) {
            /* A classic member names its partitions in the next JoinGroup; a heartbeat of the new
             * protocol does so anyway. */
            subscriber->has_changed = subscriber->has_changed || subscriber->is_classic;
            owners_released(sim, subscriber, at.topic, at.partition);
            partition_set_remove(&subscriber->owned, i);
        }
    }
    bool gains_some = lacks_some(subscriber);
    for (int i = 0; i < subscriber->target.count; i++) {
        struct partition_entry at = subscriber->target.all[i];
        if (partition_set_find(&subscriber->owned, at.topic, at.partition) == NULL) {
            partition_set_add(&subscriber->owned, at.topic, at.partition);
            owners_taken(sim, subscriber, at.topic, at.partition);
        }
    }
    if (gains_some && subscriber->quirks.installs_slowly) {
        sim_trace(sim, "%s uses %d partitions, and lists %d", subscriber->member_id,
                  subscriber->owned.count, subscriber->listed.count);
        continue_after(subscriber, quirks_install_ms(&subscriber->quirks, sim), installed);
    } else {
        installed(sim, subscriber, incarnation);
    }
}

void subscriber_reconcile(struct subscriber *subscriber)
{
    struct sim *sim = subscriber->sim;
    if (subscriber->is_reconciling) {
        return;
    }
    int64_t taking_ms = rng_per_mille(&sim->rng, 100) ? RECOVERY_MS : SOON_MS;
    bool loses_some = mark_ending(subscriber);
    if (loses_some) {
        continue_after(subscriber, ending_ms(subscriber), revoked);
    } else if (lacks_some(subscriber)) {
        continue_after(subscriber, rng_below(&sim->rng, taking_ms), revoked);
    }
}

void subscriber_abandon(struct subscriber *subscriber)
{
    owners_released_all(subscriber->sim, subscriber);
    subscriber->owned.count = 0;
    subscriber->listed.count = 0;
    subscriber->target.count = 0;
    subscriber->classic.kept.partitions.count = 0;
    subscriber->classic.synced_generation = 0;
    subscriber->owned_version++;
    subscriber->incarnation++;
    subscriber->is_reconciling = false;
}

/* ---- Offsets ---- */

static void committed(struct sim *sim, struct message *message, const void *body)
{
    struct subscriber *subscriber = message->owner;
    const struct offset_commit_response *response = body;
    if (response == NULL) {
        return;
    }
    int16_t error = response->topics[0].partitions[0].error_code;
    switch (error) {
        case KAFKA_COORDINATOR_NOT_AVAILABLE:
        case KAFKA_NOT_COORDINATOR:
            if (!channel_is_busy(&subscriber->data)) {
                channel_break(sim, &subscriber->data);
            }
            leader_lookup_reset(&subscriber->leader_lookup);
            return;
        case KAFKA_NONE:
        case KAFKA_UNKNOWN_MEMBER_ID: /* the next heartbeat will say so, too */
        case KAFKA_STALE_MEMBER_EPOCH:
        case KAFKA_ILLEGAL_GENERATION: /* these of classic members */
        case KAFKA_REBALANCE_IN_PROGRESS:
        case KAFKA_FENCED_INSTANCE_ID:
        case KAFKA_GROUP_ID_NOT_FOUND:
        case KAFKA_UNKNOWN_TOPIC_OR_PARTITION:
        case KAFKA_UNKNOWN_TOPIC_ID:
        case KAFKA_OFFSET_METADATA_TOO_LARGE:
        case KAFKA_POLICY_VIOLATION:
        case KAFKA_REQUEST_TIMED_OUT:
            return;
        default:
            sim_fail(sim, "OffsetCommit of %s got %d", subscriber->member_id, error);
    }
}

/* Commits the end of a shard of the topic that has ended. */
static int pick_sealed(const struct subscriber *subscriber,
                       const struct topic *topic,
                       int32_t partitions[COMMIT_MAX])
{
    int seen = 0;
    for (int i = 0; i < subscriber->owned.count; i++) {
        const struct partition_entry *at = &subscriber->owned.all[i];
        /* A classic assignment may stem from a deleted, larger topic of the same name. */
        if (uuid_equal(at->topic, topic->uuid) && at->partition < topic->partitions_count &&
            lineage_shard(topic, at->partition)->state == SHARD_SEALED &&
            rng_below(&subscriber->sim->rng, ++seen) == 0) {
            partitions[0] = at->partition;
        }
    }
    return seen > 0;
}

/* Commits partitions of one topic, mostly those that the subscriber has, under its epoch or an
 * older one. */
static void commit(struct subscriber *subscriber)
{
    struct sim *sim = subscriber->sim;
    struct rng *rng = &sim->rng;
    int32_t partitions[COMMIT_MAX];
    int count = 0;
    char group[TEXT];
    char own[TEXT];
    char name[TEXT];
    if (subscriber->owned.count == 0) {
        return;
    }
    struct uuid topic = subscriber->owned.all[rng_below(rng, subscriber->owned.count)].topic;
    const struct topic *known = state_topic_by_uuid(coordinator_state(sim->reference), &topic);
    if (known == NULL) {
        return; /* it has been deleted */
    }
    oracle_text(name, known->name);
    if (sim->options.has_shards) {
        count = pick_sealed(subscriber, known, partitions);
    }
    for (int i = 0; i < subscriber->owned.count && count < COMMIT_MAX; i++) {
        const struct partition_entry *at = &subscriber->owned.all[i];
        bool is_there = count > 0 && partitions[0] == at->partition;
        if (uuid_equal(at->topic, topic) && !is_there && rng_per_mille(rng, 700)) {
            partitions[count++] = at->partition;
        }
    }
    if (count == 0 || rng_per_mille(rng, 60)) { /* a wrong one */
        partitions[0] = (int32_t)rng_below(rng, 6);
        count = 1;
        /* It could finish a shard that max_shards leaves unowned, and so start a rebalance. */
        if (sim->stage != STAGE_CHAOS && sim->options.has_policies &&
            partitions[0] < known->partitions_count &&
            lineage_shard(known, partitions[0])->state == SHARD_SEALED) {
            return;
        }
    }
    bool is_old = subscriber->older_epoch > 0 && rng_per_mille(rng, 200);
    subscriber_group_name(subscriber, group);
    struct commit commit = {
        .version = subscriber->commit_version,
        .client = "subscriber",
        .group = group,
        .generation = is_old ? subscriber->older_epoch : subscriber->epoch,
        .member_id = subscriber->member_id,
        .instance_id = subscriber->is_static ? own : NULL,
        .topic = name,
        .topic_id = topic,
        .partitions = partitions,
        .count = count,
    };
    subscriber_instance(subscriber, own);
    commit_send(sim, &subscriber->data, &commit, committed, subscriber);
}

static void fetched(struct sim *sim, struct message *message, const void *response)
{
    (void)sim;
    (void)message;
    (void)response; /* the oracle checks it */
}

void subscriber_work(struct subscriber *subscriber)
{
    struct sim *sim = subscriber->sim;
    char group[TEXT];
    bool is_member = subscriber->state == SUBSCRIBER_MEMBER && subscriber->epoch > 0;
    if (!is_member || channel_is_busy(&subscriber->data) ||
        !subscriber_is_connected(subscriber, &subscriber->data)) {
        return;
    }
    if (rng_per_mille(&sim->rng, 700)) {
        for (int64_t n = rng_between(&sim->rng, 1, 3); n > 0; n--) {
            commit(subscriber);
        }
    }
    if (rng_per_mille(&sim->rng, 200)) {
        subscriber_group_name(subscriber, group);
        classic_client_fetch(sim, &subscriber->data, (int16_t)rng_between(&sim->rng, 1, 10),
                             "subscriber", group, fetched, subscriber);
    }
}
