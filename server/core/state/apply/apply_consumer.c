#include "server/core/state/apply/apply_consumer.h"

#include "rpc/kafka/errors.h"
#include "server/core/limits.h"
#include "server/core/state/apply/rebalance_tracker.h"
#include "server/core/state/consumer/owner_epoch.h"

bool apply_consumer_can_raise(struct apply *apply,
                              const struct group *group,
                              int32_t epoch,
                              enum epoch_rule rule)
{
    /* An epoch names one set of members (guarantee 2), and only a higher one makes a new target
     * due. The records of one proposal may share an epoch, since no client sees the state between
     * them. */
    bool is_new = epoch > group->generation || apply->bumped_group == group->id;
    bool is_reused = rule == EPOCH_MUST_RISE && !is_new;
    if (epoch < group->generation || is_reused) {
        apply->result.error = KAFKA_ILLEGAL_GENERATION;
        return false;
    }
    return true;
}

void apply_consumer_raise(struct apply *apply, struct group *group, int32_t epoch)
{
    if (epoch > group->generation && group->members_count > 0) {
        /* This has no effect if the record has already set a cause. */
        rebalance_tracker_cause(apply->state, group, CAUSE_TOPICS, NULL);
    }
    apply_consumer_set_epoch(apply, group, epoch);
}

void apply_consumer_set_epoch(struct apply *apply, struct group *group, int32_t epoch)
{
    if (epoch > group->generation) {
        group->generation = epoch;
        apply->bumped_group = group->id;
    }
}

struct range *apply_consumer_ranges(struct apply *apply,
                                    const struct record_range *ranges,
                                    int32_t count)
{
    struct range *read = ranges_read(&apply->state->arena, ranges, count);
    if (read == NULL) {
        apply->result.error = KAFKA_INVALID_REQUEST;
    }
    return read;
}

void apply_owner_epoch(struct apply *apply, const void *body)
{
    const struct record_owner_epoch *record = body;
    struct state_totals *totals = &apply->state->totals;
    int64_t latest_ms = totals->stamp_ms + LIMIT_EPOCH_AHEAD_DAYS * INT64_C(24) * 3600 * 1000;
    /* The mark never falls, so a mistaken huge value could not be undone: R15 (owner epochs). */
    if (record->owner_epoch > owner_epoch_base(latest_ms, 0)) {
        apply->result.error = KAFKA_POLICY_VIOLATION;
    } else if (record->owner_epoch > totals->owner_epoch) {
        totals->owner_epoch = record->owner_epoch;
    }
}
