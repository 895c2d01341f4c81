/* Finds symptoms that are confined to one member, while others work on the same topic without
 * them. More members would not help then. A drain either cures the symptom, or shows that it
 * follows the shards. */

#include "server/admin/health/check.h"
#include "server/admin/health/subscribers.h"

/* The member to which the finding is confined, or NULL. */
static const struct member_health *find_only_member(const struct check *check,
                                                    const struct finding *finding)
{
    if (finding->count == 0 || finding->members_count != 1) {
        return NULL;
    }
    const struct topic_track *topic =
        sorted_array_find(&check->track->topics, finding->shards[0].topic);
    if (topic == NULL || !topic->has_several_owners) {
        return NULL;
    }
    return member_health_find(&check->result.members, finding->members[0]);
}

/* May yield. */
static void check_symptom(struct check *check, enum finding_code code)
{
    struct finding *finding = &check->findings[code];
    const struct member_health *member = find_only_member(check, finding);
    /* A worker that reports a hang would not release its shards, and has its own remedy. */
    bool has_own_remedy = finding->remedy != finding_kinds[code].remedy;
    if (member == NULL || has_own_remedy) {
        return;
    }

    /* A single shard among several of its owner is no evidence against the owner. */
    if (finding->count == 1 && member->shards_count > 1) {
        return;
    }

    /* A shard that has failed on several workers names none of them. In an outage, the only named
     * member is just the last whose shards have not moved yet. */
    if (code == FINDING_FAILING && finding->count > member->shards_count) {
        return;
    }

    const struct group *group = check->slot->committed;
    bool can_drain = group->consumer != NULL || !group_has_custom_assignor(group);
    if (!can_drain) {
        finding->remedy = REMEDY_STOP_MEMBER;
        return;
    }
    /* A draining member keeps the shards that no other can take. */
    struct subscribers others = subscribers_of(check, finding->shards[0], member->id);
    finding->remedy = others.has_room ? REMEDY_DRAIN_MEMBER : REMEDY_REPLACE_MEMBER;
}

void check_confined(struct check *check)
{
    check_symptom(check, FINDING_STALLED);
    check_symptom(check, FINDING_LAGGING);

    /* Roster tries a single failing shard on other workers by itself. */
    if (check->findings[FINDING_FAILING].count > 1) {
        check_symptom(check, FINDING_FAILING);
    }
}
