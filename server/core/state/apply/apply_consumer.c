#include "server/core/state/apply/apply_consumer.h"

#include "rpc/kafka/errors.h"
#include "server/core/state/apply/rebalance_tracker.h"

bool apply_consumer_can_raise(struct apply *apply,
                              const struct group *group,
                              int32_t epoch,
                              bool changes_members)
{
    bool is_new = epoch > group->generation || apply->bumped_group == group->id;
    if (epoch < group->generation || (changes_members && !is_new)) {
        apply->result.error = KAFKA_ILLEGAL_GENERATION;
        return false;
    }
    return true;
}

void apply_consumer_raise(struct apply *apply, struct group *group, int32_t epoch)
{
    if (epoch > group->generation && group->members_count > 0) {
        /* ignored if the record has already set a cause */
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
