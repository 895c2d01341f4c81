/* Chooses the remedy for `lagging`. More members help only if a new one would get a part of the
 * work that is behind. So a lagging shard must share its owner with another shard, and the assignor
 * must be free to separate the two.
 *
 * For example, `range` divides each topic by itself. It gives six topics of one partition to the
 * same consumer, however many there are. */

#include "server/admin/health/check.h"
#include "server/admin/health/subscribers.h"
#include "server/core/view/shard_view.h"

void check_lagging_track(const struct check *check,
                         const struct sample *sample,
                         struct member_health *owner)
{
    struct member_shards *unpinned = &owner->unpinned;
    if (shard_view_is_pinned(check->slot, sample->topic->id, sample->partition)) {
        return;
    }

    /* The shards are checked topic by topic. */
    if (unpinned->topic != sample->topic->id) {
        unpinned->topic = sample->topic->id;
        unpinned->topic_count = 0;
    }
    unpinned->count++;
    unpinned->topic_count++;
    if (check_names(sample->track->named_by, FINDING_LAGGING)) {
        unpinned->lagging_topic = sample->topic->id;
        unpinned->lagging_partition = sample->partition;
    }
    if (unpinned->lagging_topic == sample->topic->id && unpinned->topic_count > 1) {
        unpinned->has_several_in_lagging_topic = true;
    }
}

/* The owners of the lagging shards. */
struct lagging_owners {
    /* Of those whose lagging shards are not all pinned, it has the most unpinned shards. It may be
     * NULL. */
    const struct member_health *busiest;
    bool has_several;          /* one of them has several shards */
    bool has_several_in_topic; /* one has several unpinned shards in a topic in which it lags */
};

/* May yield. */
static struct lagging_owners find_lagging_owners(struct check *check)
{
    struct lagging_owners owners = {0};
    for (int32_t i = 0; i < check->result.members.count; i++) {
        const struct member_health *member = &check->result.members.at[i];
        const struct member_shards *unpinned = &member->unpinned;
        if (check_names(member->named_by, FINDING_LAGGING) && member->shards_count > 1) {
            owners.has_several = true;
        }
        if (unpinned->has_several_in_lagging_topic) {
            owners.has_several_in_topic = true;
        }
        bool is_busier = owners.busiest == NULL || unpinned->count > owners.busiest->unpinned.count;
        if (unpinned->lagging_topic != 0 && is_busier) {
            owners.busiest = member;
        }
        check_step(check, 0);
    }
    return owners;
}

static struct span assignor_of(const struct group *group)
{
    if (group->consumer != NULL) {
        return group->consumer->assignor;
    }
    return group_protocol_name(group);
}

bool check_lagging_assigns_by_topic(const struct group *group)
{
    struct span name = assignor_of(group);
    return span_equal(name, SPAN_LITERAL("range")) ||
           span_equal(name, SPAN_LITERAL("rack-affinity"));
}

/* A member that keeps up with at most half as many shards as [busiest], and could take some of
 * them; or NULL. May yield. */
static const struct member_health *find_underused(struct check *check,
                                                  const struct member_health *busiest)
{
    /* Roster's other assignors balance the whole group. They make a difference only on purpose, as
     * for a capacity or an ejection. */
    const struct group *group = check->slot->committed;
    if (group->consumer != NULL && !check_lagging_assigns_by_topic(group)) {
        return NULL;
    }

    struct range shard = {busiest->unpinned.lagging_topic, busiest->unpinned.lagging_partition, 1};
    const struct member_health *other = subscribers_of(check, shard, busiest->id).least_busy;
    if (other == NULL || check_names(other->named_by, FINDING_LAGGING)) {
        return NULL;
    }
    bool has_at_most_half = 2 * other->shards_count <= busiest->unpinned.count;
    bool would_move_help = other->shards_count + 1 < busiest->unpinned.count;
    return has_at_most_half && would_move_help ? other : NULL;
}

/* Reports an assignment that leaves present members underused. May yield. */
static bool report_uneven(struct check *check, const struct member_health *busiest)
{
    const struct member_health *underused = find_underused(check, busiest);
    if (underused == NULL) {
        return false;
    }
    struct finding *finding = &check->findings[FINDING_LAGGING];
    finding_append_detail(finding, "one member has %d shards, and another has %d",
                          busiest->shards_count, underused->shards_count);
    finding->remedy = check_lagging_assigns_by_topic(check->slot->committed)
                          ? REMEDY_ASSIGNED_BY_TOPIC
                          : REMEDY_UNEVEN_ASSIGNMENT;
    return true;
}

static enum remedy_id choose_remedy(const struct check *check, const struct lagging_owners *owners)
{
    if (!owners->has_several) {
        return REMEDY_TOO_FEW_SHARDS;
    }
    if (check->findings[FINDING_LAGGING].count == 1) {
        return REMEDY_HOT_SHARD;
    }
    /* An owner has several shards, so only pins can keep all of them from being separated. */
    if (owners->busiest == NULL || owners->busiest->unpinned.count == 1) {
        return REMEDY_PINNED_TOGETHER;
    }
    if (check_lagging_assigns_by_topic(check->slot->committed) && !owners->has_several_in_topic) {
        return REMEDY_ASSIGNED_BY_TOPIC;
    }
    return REMEDY_LAGGING;
}

void check_lagging(struct check *check)
{
    struct finding *finding = &check->findings[FINDING_LAGGING];
    if (finding->count == 0) {
        return;
    }

    /* This replaces the verdict of check_confined(): a member is not at fault for having been given
     * the most work. */
    struct lagging_owners owners = find_lagging_owners(check);
    if (owners.busiest != NULL) {
        if (report_uneven(check, owners.busiest)) {
            return;
        }
    }
    if (finding->remedy == REMEDY_LAGGING) {
        finding->remedy = choose_remedy(check, &owners);
    }
}
