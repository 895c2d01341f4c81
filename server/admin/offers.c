#include "server/admin/offers.h"

#include "rpc/base/minmax.h"
#include "rpc/base/yield.h"
#include "server/core/containers/ids.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/group/group_policy.h"

/* A classic member has only the rack in its subscription. */
static uint64_t mask_of_classic(const struct offers *offers,
                                const struct group *group,
                                const struct member *member)
{
    struct arena arena;
    struct consumer_protocol_subscription subscription;
    uint64_t mask = 0;
    arena_init(&arena, SIZE_MAX);
    struct span metadata = group_member_metadata(group, member);
    if (consumer_protocol_read_subscription(metadata, &arena, &subscription)) {
        mask = requirements_met(&offers->labels, SPAN_EMPTY, subscription.rack_id);
    }
    arena_close(&arena);
    return mask;
}

static uint64_t mask_of(const struct offers *offers,
                        const struct group *group,
                        const struct member *member)
{
    if (member->consumer == nullptr) {
        return mask_of_classic(offers, group, member);
    }
    const struct consumer_subscription *has = member->consumer->subscription;
    return requirements_met(&offers->labels, has->labels, has->rack_id);
}

/* Whether the member would take a shard of the topic that is pinned to it. */
static bool is_available(const struct group *group,
                         const struct member *member,
                         const struct topic *topic)
{
    if (member->consumer != nullptr) {
        bool has_left = member->consumer->is_away || consumer_is_fenced(member);
        if (has_left || group_policy_drain(group, member) != nullptr) {
            return false;
        }
    }
    return group_member_subscribes(group, member, topic);
}

static bool has_capacity(const struct member *member)
{
    return !consumer_is_worker(member) || member->consumer->worker->capacity > 0;
}

static bool is_full(const struct group *group, const struct member *member)
{
    int32_t max_shards = group_policy_setting(group, GROUP_SETTING_MAX_SHARDS, 0);
    if (max_shards == 0 || member->consumer == nullptr) {
        return false;
    }
    struct ranges target = consumer_target_of(member);
    return ranges_partitions(target.at, target.count) >= max_shards;
}

void offers_find(struct offers *offers,
                 struct offers_query query,
                 struct arena *arena,
                 struct yield *yield)
{
    const struct group_slot *slot = state_group_by_id(query.state, query.group);
    const struct topic *topic = state_topic_by_id(query.state, query.topic);
    int32_t remaining = slot == nullptr ? 0 : slot->committed->members_count;
    offers->labels = *query.labels;
    offers->topic_version = topic->requirements_version;
    offers->count = 0;
    offers->any = 0;
    if (remaining > offers->cap) {
        offers->cap = 2 * remaining;
        offers->masks = arena_alloc_raw(arena, (size_t)offers->cap * sizeof *offers->masks);
    }

    /* Backwards, because a removal during a yield only shifts members to lower indexes. */
    while (remaining > 0) {
        const struct member *member = slot->committed->members[remaining - 1];
        bool has_room = !query.needs_room || !is_full(slot->committed, member);
        if (has_room && has_capacity(member) && is_available(slot->committed, member, topic)) {
            uint64_t mask = mask_of(offers, slot->committed, member);
            offers->masks[offers->count++] = mask;
            offers->any |= mask;
        }
        yield_step(yield, member_bytes(member) + sizeof offers->labels);
        slot = state_group_by_id(query.state, query.group);
        topic = state_topic_by_id(query.state, query.topic);
        if (slot == nullptr || topic == nullptr) {
            break;
        }
        remaining = min(remaining - 1, slot->committed->members_count);
    }
    offers->count = ids_sort(offers->masks, offers->count);
}

bool offers_are_current(const struct offers *offers, const struct topic *topic)
{
    return offers->topic_version == topic->requirements_version;
}

/* The member that has the shard or a pin for it needs no capacity, and a draining owner keeps a
 * shard that no other member can take. */
static bool has_fitting_holder(const struct offers *offers,
                               const struct group *group,
                               const struct topic *topic,
                               int32_t partition,
                               uint64_t required)
{
    if (group->consumer == nullptr) {
        return false;
    }
    const struct member *owner = consumer_owner(group, topic->id, partition);
    if (owner != nullptr && (required & ~mask_of(offers, group, owner)) == 0) {
        return true;
    }
    const struct policy_rule *pin = group_policy_find(group, POLICY_PIN, topic->id, partition);
    const struct member *pinned = pin == nullptr ? nullptr : group_policy_member(group, pin->text);
    if (pinned == nullptr || !is_available(group, pinned, topic)) {
        return false;
    }
    return (required & ~mask_of(offers, group, pinned)) == 0;
}

uint64_t offers_missing(const struct offers *offers,
                        const struct group *group,
                        const struct topic *topic,
                        int32_t partition,
                        uint64_t required)
{
    for (int32_t i = 0; i < offers->count; i++) {
        if ((required & ~offers->masks[i]) == 0) {
            return 0;
        }
    }
    if (has_fitting_holder(offers, group, topic, partition, required)) {
        return 0;
    }
    uint64_t absent = required & ~offers->any;
    return absent != 0 ? absent : required;
}

int32_t offers_list(const struct offers *offers,
                    uint64_t mask,
                    struct span labels[LIMIT_TOPIC_LABELS])
{
    int32_t count = 0;
    for (int32_t bit = 0; bit < LIMIT_TOPIC_LABELS; bit++) {
        const struct required_label *label = &offers->labels.at[bit];
        if ((mask & (UINT64_C(1) << bit)) != 0) {
            labels[count++] = span_of(label->text, label->len);
        }
    }
    return count;
}
