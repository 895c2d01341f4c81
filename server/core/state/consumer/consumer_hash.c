/* The hash of a consumer group. It is a sum of per-member hashes, so updates are incremental. */
#include "server/core/containers/hash.h"
#include "server/core/state/consumer/consumer_edit.h"
#include "server/core/state/row_hash.h"

static inline uint64_t hash_held(uint64_t hash, const struct assigned_range *range)
{
    hash = hash_word(hash, range->topic);
    hash = hash_word(hash, (uint64_t)(uint32_t)range->first << 32 | (uint32_t)range->count);
    hash = hash_word(hash, (uint32_t)range->epoch);
    return hash_word(hash, range->owner_epoch);
}

uint64_t consumer_current_hash(const struct current_assignment *current)
{
    uint64_t hash = hash_begin(ROW_HASH_CURRENT_ASSIGNMENT);
    hash =
        hash_word(hash, (uint64_t)current->owned_count << 32 | (uint32_t)current->revoking_count);
    for (int32_t i = 0; i < current->owned_count + current->revoking_count; i++) {
        hash = hash_held(hash, &current->ranges[i]);
    }
    return hash_end(hash);
}

static inline uint64_t hash_range(uint64_t hash, const struct range *range)
{
    hash = hash_word(hash, range->topic);
    return hash_word(hash, (uint64_t)(uint32_t)range->first << 32 | (uint32_t)range->count);
}

uint64_t consumer_target_hash(const struct consumer_target *target)
{
    uint64_t hash = hash_begin(ROW_HASH_TARGET_ASSIGNMENT);
    hash = hash_word(hash, (uint64_t)(uint32_t)target->epoch << 32 | (uint32_t)target->count);
    for (int32_t i = 0; i < target->count + target->former_count; i++) {
        hash = hash_range(hash, &target->ranges[i]);
    }
    return hash_end(hash);
}

uint64_t consumer_step_hash(const struct group *group, const struct member *member)
{
    const struct consumer_member *consumer = member->consumer;
    uint64_t hash = hash_begin(ROW_HASH_CONSUMER_STEP);
    hash = hash_word(hash, group->id);
    hash = hash_word(hash, member->id);
    hash = hash_word(
        hash, (uint64_t)(uint32_t)consumer->epoch << 32 | (uint32_t)consumer->previous_epoch);
    hash = hash_word(hash, (uint64_t)consumer->state << 1 | consumer->is_away);
    hash = hash_word(hash, consumer->current == NULL ? 0 : consumer->current->hash);
    if (consumer_is_worker(member)) {
        hash = hash_word(hash, consumer->worker->first_version);
        hash = hash_word(hash, consumer->worker->version);
        hash = hash_word(hash, (uint32_t)consumer->worker->back_ms);
    }
    return hash_end(hash);
}

uint64_t consumer_member_target_hash(const struct group *group,
                                     const struct member *member,
                                     const struct consumer_target *target)
{
    if (target == NULL) {
        return 0;
    }
    uint64_t hash = hash_begin(ROW_HASH_MEMBER_TARGET);
    hash = hash_word(hash, group->id);
    hash = hash_word(hash, member->id);
    hash = hash_word(hash, target->hash);
    return hash_end(hash);
}

uint64_t consumer_group_hash(const struct group *group)
{
    const struct consumer_group *consumer = group->consumer;
    uint64_t hash = hash_begin(ROW_HASH_CONSUMER_GROUP);
    hash = hash_word(hash, group->id);
    hash = hash_word(hash, (uint64_t)(uint8_t)consumer->pending_cause << 32 |
                               (uint32_t)consumer->assignment_epoch);
    hash = hash_span(hash, consumer->assignor);
    hash = hash_word(hash, consumer->topics_version);
    hash = hash_word(hash, consumer->owners_version);
    hash = hash_word(hash, consumer->classic_topics_version);
    if (consumer->keeps_classic_epochs) {
        hash = hash_word(hash, 1);
    }
    return hash_end(hash) + consumer->steps_hash + consumer->targets_hash + consumer->patterns_hash;
}
