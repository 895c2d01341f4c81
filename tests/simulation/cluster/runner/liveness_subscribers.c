/* Liveness checks for consumer groups: each subscribed partition has exactly one subscriber, the
 * assignments are balanced, and the clients agree with the committed state. */
#include <inttypes.h>
#include <stdio.h>

#include "rpc/base/ensure.h"
#include "server/core/state/group/group_seek.h"
#include "server/core/state/records/feature_level.h"
#include "server/core/state/state.h"
#include "server/core/state/topic/lineage.h"
#include "tests/simulation/cluster/clients/subscriber.h"
#include "tests/simulation/cluster/oracle/oracle_policy.h"
#include "tests/simulation/cluster/oracle/oracle_shards.h"
#include "tests/simulation/cluster/runner/sim.h"

static const struct group *state_of(const struct sim *sim, int group)
{
    char name[TEXT];
    snprintf(name, sizeof name, "c%d", group);
    const struct group_slot *slot =
        state_group(coordinator_state(sim->reference), span_from_cstr(name));
    return slot == NULL ? NULL : slot->committed;
}

static const struct topic *topic_of(const struct sim *sim, int t)
{
    char name[TEXT];
    snprintf(name, sizeof name, "t%d", t);
    return state_topic(coordinator_state(sim->reference), span_from_cstr(name));
}

static bool is_there(const struct subscriber *subscriber, int group)
{
    return subscriber->group == group && subscriber->state != SUBSCRIBER_OFF;
}

/* A classic client is not told to rejoin for an epoch that changes nothing for it. */
static bool may_keep_epoch(const struct subscriber *subscriber,
                           const struct group *committed,
                           const struct member *member)
{
    int32_t level = state_totals(coordinator_state(subscriber->sim->reference))->feature_level;
    struct ranges target = consumer_target_of(member);
    bool owns_target = ranges_partitions(target.at, target.count) == subscriber->owned.count;
    bool is_stable = consumer_phase(committed) == CONSUMER_RECONCILED;
    return level >= FEATURE_LEVEL_PLACEMENT && subscriber->is_classic && owns_target && is_stable;
}

static const char *missing_member(const struct subscriber *subscriber,
                                  const struct group *committed)
{
    if (subscriber->paused_ms > subscriber->sim->now_ms) {
        return "a subscriber sleeps";
    }
    if (subscriber->state != SUBSCRIBER_MEMBER || subscriber->is_reconciling) {
        return "a subscriber is not done";
    }
    const struct member *member =
        committed == NULL ? NULL
                          : group_find_member(committed, span_from_cstr(subscriber->member_id));
    if (member == NULL) {
        return "a subscriber is no member";
    }
    if (committed->consumer == NULL) {
        return subscriber->epoch == committed->generation ? NULL
                                                          : "a subscriber has an old generation";
    }
    bool has_valid_epoch =
        subscriber->epoch == committed->generation || may_keep_epoch(subscriber, committed, member);
    if (subscriber->epoch != member->consumer->epoch || !has_valid_epoch) {
        return "a subscriber has an old epoch";
    }
    if (assigned_ranges_partitions(consumer_owned(member)) != subscriber->owned.count ||
        consumer_revoking(member).count > 0) {
        return "a subscriber has not what the state says";
    }
    return NULL;
}

/* ---- Completeness, by what the clients believe ---- */

/* Counts the subscribers that work on the partition; -1: one of them does not subscribe to the
 * topic. */
static int owners_count(const struct sim *sim,
                        int group,
                        int t,
                        const struct topic *topic,
                        int32_t p)
{
    int count = 0;
    for (int i = 0; i < sim->options.subscribers; i++) {
        struct subscriber *at = &sim->subscribers[i];
        if (is_there(at, group) && partition_set_find(&at->owned, topic->uuid, p) != NULL) {
            if (!subscription_has(&at->wants, t)) {
                return -1;
            }
            count++;
        }
    }
    return count;
}

static bool is_wanted(const struct sim *sim, int group, int t)
{
    for (int i = 0; i < sim->options.subscribers; i++) {
        const struct subscriber *at = &sim->subscribers[i];
        if (is_there(at, group) && subscription_has(&at->wants, t)) {
            return true;
        }
    }
    return false;
}

/* How many should work on the partition; -1: somebody has to read it to its end first. */
static int expected_on(const struct sim *sim,
                       int group,
                       const struct group *committed,
                       const struct topic *topic,
                       int t,
                       int32_t p)
{
    if (!is_wanted(sim, group, t)) {
        return 0;
    }
    bool is_active = lineage_shard(topic, p)->state == SHARD_ACTIVE;
    /* classic members get all shards */
    if (is_active || committed == NULL || committed->consumer == NULL) {
        return 1;
    }
    return oracle_shards_is_finished(committed, topic, p) ? 0 : -1;
}

static const char *missing_partition(const struct sim *sim, int group)
{
    for (int t = 0; t < TOPICS; t++) {
        const struct topic *topic = topic_of(sim, t);
        for (int32_t p = 0; topic != NULL && p < topic->partitions_count; p++) {
            int count = owners_count(sim, group, t, topic, p);
            int expected = expected_on(sim, group, state_of(sim, group), topic, t, p);
            if (expected < 0) {
                return "a shard that has ended is not read to its end";
            }
            if (count != expected) {
                return count < 0          ? "somebody works on what he does not want"
                       : count > expected ? "a partition is worked on twice"
                                          : "a partition is worked on by nobody";
            }
        }
    }
    return NULL;
}

/* ---- Balance ---- */

/* For the topics in [mask]: the largest assignment may be one more than the smallest. */
static bool is_even(const struct sim *sim, int group, int mask)
{
    int min = PARTITION_SET_MAX;
    int max = 0;
    for (int i = 0; i < sim->options.subscribers; i++) {
        const struct subscriber *at = &sim->subscribers[i];
        if (!is_there(at, group)) {
            continue;
        }
        int count = 0;
        for (int k = 0; k < at->owned.count; k++) {
            for (int t = 0; t < TOPICS; t++) {
                const struct topic *topic = topic_of(sim, t);
                count += (mask >> t & 1) != 0 && topic != NULL &&
                         uuid_equal(at->owned.all[k].topic, topic->uuid);
            }
        }
        min = count < min ? count : min;
        max = count > max ? count : max;
    }
    return max - min <= 1;
}

/* Whether equal partition numbers have one owner, and the numbers are divided evenly. */
static bool is_even_by_number(const struct sim *sim, int group)
{
    int min = PARTITION_SET_MAX;
    int max = 0;
    const struct subscriber *owners[PARTITION_SET_MAX] = {0};
    for (int i = 0; i < sim->options.subscribers; i++) {
        const struct subscriber *at = &sim->subscribers[i];
        if (!is_there(at, group)) {
            continue;
        }
        int count = 0;
        for (int k = 0; k < at->owned.count; k++) {
            int32_t number = at->owned.all[k].partition;
            ensure(number < PARTITION_SET_MAX);
            if (owners[number] != NULL && owners[number] != at) {
                return false;
            }
            count += owners[number] == NULL;
            owners[number] = at;
        }
        min = count < min ? count : min;
        max = count > max ? count : max;
    }
    return max - min <= 1;
}

static bool has_work(const struct sim *sim, int group, const struct group *committed, int t)
{
    const struct topic *topic = topic_of(sim, t);
    for (int32_t p = 0; topic != NULL && p < topic->partitions_count; p++) {
        if (expected_on(sim, group, committed, topic, t, p) > 0) {
            return true;
        }
    }
    return false;
}

/* Applies to groups with homogeneous subscriptions. */
static const char *missing_balance(const struct sim *sim, int group, const struct group *committed)
{
    int wanted_topics = 0;
    bool wants_lifecycle = false;
    int32_t smallest = INT32_MAX;
    int32_t largest = 0;
    for (int t = 0; t < TOPICS; t++) {
        int wanting = 0;
        int there = 0;
        for (int i = 0; i < sim->options.subscribers; i++) {
            const struct subscriber *at = &sim->subscribers[i];
            there += is_there(at, group);
            wanting += is_there(at, group) && subscription_has(&at->wants, t);
        }
        if (wanting != 0 && wanting != there) {
            return NULL;
        }
        if (committed != NULL && has_work(sim, group, committed, t)) {
            const struct topic *topic = topic_of(sim, t);
            wanted_topics++;
            wants_lifecycle = wants_lifecycle || lineage_has_lifecycle(committed, topic);
            smallest = topic->partitions_count < smallest ? topic->partitions_count : smallest;
            largest = topic->partitions_count > largest ? topic->partitions_count : largest;
        }
    }
    if (committed == NULL ||
        committed->consumer == NULL) { /* ... and the server assigns the partitions */
        return NULL;
    }
    if (!span_equal(committed->consumer->assignor, SPAN_LITERAL("range"))) {
        return is_even(sim, group, (1 << TOPICS) - 1) ? NULL : "the assignments are not even";
    }
    /* Where shards wait or are finished, range divides the numbers instead of each topic. For
     * topics of equal size, the two are the same. */
    if (wanted_topics > 1 && (wants_lifecycle || smallest == largest)) {
        return is_even_by_number(sim, group) ? NULL : "the numbers are not aligned and even";
    }
    for (int t = 0; t < TOPICS; t++) {
        if (!is_even(sim, group, 1 << t)) {
            return "the assignments of a topic are not even";
        }
    }
    return NULL;
}

/* ---- Whole groups ---- */

static const char *missing_in(const struct sim *sim, int group)
{
    const struct group *committed = state_of(sim, group);
    int alive = 0;
    const char *why = NULL;
    for (int i = 0; i < sim->options.subscribers && why == NULL; i++) {
        if (is_there(&sim->subscribers[i], group)) {
            alive++;
            why = missing_member(&sim->subscribers[i], committed);
        }
    }
    if (why != NULL) {
        return why;
    }
    if ((committed == NULL ? 0 : committed->members_count) != alive) {
        return "somebody who is gone is a member";
    }
    if (committed != NULL && group_seek_is_waiting(committed)) {
        return "a seek has not ended";
    }
    bool is_settled = alive == 0 || (committed->consumer != NULL
                                         ? consumer_phase(committed) == CONSUMER_RECONCILED
                                         : group_phase(committed) == GROUP_STABLE);
    if (!is_settled) {
        return "a group of subscribers is not settled";
    }
    if (alive > 0 && group_policy_exists(coordinator_state(sim->reference), committed)) {
        return oracle_policy_unmet(sim, committed);
    }
    why = missing_partition(sim, group);
    return why != NULL || alive == 0 ? why : missing_balance(sim, group, committed);
}

const char *liveness_subscribers_unmet(const struct sim *sim)
{
    const char *why = NULL;
    for (int g = 0; g < sim->options.server_groups_count && why == NULL; g++) {
        why = missing_in(sim, g);
    }
    return why;
}

void liveness_subscribers_save(const struct sim *sim, int32_t epochs[GROUPS_MAX])
{
    for (int g = 0; g < sim->options.server_groups_count; g++) {
        const struct group *committed = state_of(sim, g);
        epochs[g] = committed == NULL ? 0 : committed->generation;
    }
}

void liveness_subscribers_check(struct sim *sim, const int32_t epochs[GROUPS_MAX])
{
    const char *why = liveness_subscribers_unmet(sim);
    if (why != NULL) {
        sim_fail(sim, "after nothing but changes of the leader: %s", why);
    }
    for (int g = 0; g < sim->options.server_groups_count; g++) {
        const struct group *committed = state_of(sim, g);
        if (committed != NULL && committed->members_count > 0 &&
            committed->generation != epochs[g]) {
            sim_fail(sim, "c%d went from epoch %d to %d although only leaders changed", g,
                     epochs[g], committed->generation);
        }
    }
}

void liveness_subscribers_end(struct sim *sim)
{
    for (int i = 0; i < sim->options.subscribers; i++) {
        struct subscriber *subscriber = &sim->subscribers[i];
        if (subscriber->state == SUBSCRIBER_OFF) {
            continue;
        }
        if (rng_per_mille(&sim->rng, 500)) {
            subscriber_leave(subscriber, subscriber->is_static && rng_per_mille(&sim->rng, 500));
        } else {
            subscriber_die(subscriber);
        }
    }
}

void liveness_subscribers_check_ended(struct sim *sim, int64_t after_ms)
{
    for (int g = 0; g < sim->options.server_groups_count; g++) {
        const struct group *committed = state_of(sim, g);
        if (committed != NULL && committed->members_count > 0) {
            sim_fail(sim, "c%d has members %" PRId64 " ms after the last one's end", g, after_ms);
        }
    }
}
