#include "server/core/state/state_size.h"

#include "rpc/base/minmax.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/group_seek.h"
#include "server/core/state/topic/lineage.h"

static_assert(STATE_SIZE_PARTITION >= sizeof(struct shard) + sizeof(int64_t),
              "a partition has a shard and its highest offset");

static_assert(sizeof(struct record_member_protocol) == STATE_SIZE_PROTOCOL &&
                  sizeof(struct span) == STATE_SIZE_NAME,
              "member.bytes includes the size of a member's protocols and topics");

int64_t state_size_of_target(const struct consumer_target *target)
{
    if (target == NULL) {
        return 0;
    }
    return state_size_of_ranges(target->count + target->former_count, target->partitions);
}

int64_t state_size_of_current(const struct current_assignment *current)
{
    if (current == NULL) {
        return 0;
    }
    int32_t count = current->owned_count + current->revoking_count;
    return state_size_of_ranges(count, current->partitions);
}

/* The difference between a member's accounted size and member.bytes. */
static int64_t overhead(bool is_consumer)
{
    size_t structs = MEMBER_BYTES + (is_consumer ? MEMBER_CONSUMER_BYTES : 0);
    return STATE_SIZE_MEMBER - (int64_t)structs;
}

int64_t state_size_of_member(const struct member *member)
{
    if (member == NULL) {
        return 0;
    }
    int64_t size = overhead(member->consumer != NULL) + member_bytes(member);
    size -= (int64_t)member_assignment(member).len;
    if (consumer_is_worker(member)) {
        size += STATE_SIZE_WORKER;
    }
    return size;
}

int64_t state_size_of_record(const struct record_consumer_member *record)
{
    size_t bytes = record->member_id.len + record->instance_id.len + record->client_id.len +
                   record->client_host.len + record->rack_id.len + record->regex.len +
                   record->server_assignor.len + record->address.len + record->user.len +
                   record->process.len + record->labels.len;
    for (int32_t i = 0; i < record->topics_count; i++) {
        bytes += STATE_SIZE_NAME + record->topics[i].len;
    }
    for (int32_t i = 0; i < record->protocols_count; i++) {
        bytes +=
            STATE_SIZE_PROTOCOL + record->protocols[i].name.len + record->protocols[i].metadata.len;
    }
    bool is_worker = record->is_worker;
    if (is_worker) {
        bytes += STATE_SIZE_WORKER;
    }
    return STATE_SIZE_MEMBER + (int64_t)bytes;
}

int64_t state_size_of_assignments(const struct consumer_group *consumer)
{
    const struct consumer_sizes *sizes = &consumer->sizes;
    return max(sizes->held, sizes->target);
}

int64_t state_size_of_members(const struct group *group)
{
    const struct consumer_group *consumer = group->consumer;
    int64_t size = (int64_t)(group->bytes - group->name.len + group_protocol_name(group).len);
    size += group->members_count * overhead(consumer != NULL);
    size += (int64_t)group->pending_count * STATE_SIZE_MEMBER;

    const struct group_ext *ext = group_ext(group);
    if (ext->policy != NULL) {
        size += ext->policy->size;
    }
    if (ext->seek != NULL) {
        size += ext->seek->size;
    }
    if (ext->shards != NULL) {
        size += state_size_of_ranges(group_shards_ranges(ext->shards), 0);
        size += ext->shards->start_times_count * (int64_t)sizeof(struct start_time);
    }
    if (consumer == NULL) {
        return size;
    }

    for (int32_t i = 0; i < consumer->patterns_count; i++) {
        const struct consumer_pattern *pattern = &consumer->patterns[i];
        size += state_size_of_text(pattern->regex.len) +
                (int64_t)pattern->topics_count * STATE_SIZE_NAME;
    }
    size += (int64_t)consumer->workers_count * STATE_SIZE_WORKER;
    return size + state_size_of_assignments(consumer);
}
