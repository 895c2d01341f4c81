/* Finds drains that may have been forgotten. If a group lacks capacity while some of its members
 * are drained, it needs those back before it needs new ones. */

#include "server/admin/health/check.h"
#include "server/admin/health/subscribers.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/view/member_view.h"

/* Whether the member would take more shards without its drain. */
static bool is_held_back(const struct check *check,
                         enum finding_code code,
                         const struct member *member)
{
    if (!subscribers_include(check, member, check->findings[code].shards[0])) {
        return false;
    }
    enum member_view_role role = member_view_role(check->slot, member);
    /* One that is still draining works on. It may be a worker that is shutting down. But it takes
     * no unowned shards, and stays in that role if no other member has room for its own. */
    return role == MEMBER_VIEW_DRAINED || (role == MEMBER_VIEW_DRAINING && code != FINDING_LAGGING);
}

/* Makes the finding name the drained members instead of the owners, if there are any. */
static void advise_undrain(struct check *check, enum finding_code code)
{
    const struct group *group = check->slot->committed;
    struct finding *finding = &check->findings[code];
    struct policy_rules drains = group_policy_rules(group, POLICY_DRAIN);
    int32_t count = 0;
    for (int32_t i = 0; i < drains.count; i++) {
        const struct member *member = group_member_by_id(group, drains.at[i].subject);
        if (member == NULL || !is_held_back(check, code, member)) {
            continue;
        }
        if (count == 0) {
            finding->members_count = 0;
        }
        check_name_member(check, code, member->id);
        count++;
    }

    if (count > 0) {
        finding_append_detail(finding, "%d of %d members %s drained", count, group->members_count,
                              count == 1 ? "is" : "are");
        finding->remedy = REMEDY_UNDRAIN;
        finding->value = 0; /* it belongs to the command for max_shards */
    }
    check_step(check, (size_t)drains.count * YIELD_STEP_BYTES);
}

/* Whether the finding advises more members, which it does only if they would help. */
static bool asks_for_members(const struct finding *finding)
{
    if (finding->count == 0) {
        return false;
    }
    return finding->remedy == REMEDY_UNOWNED || finding->remedy == REMEDY_MAX_SHARDS ||
           finding->remedy == REMEDY_MISSING_LABEL || finding->remedy == REMEDY_LAGGING;
}

void check_drains(struct check *check)
{
    if (asks_for_members(&check->findings[FINDING_UNOWNED])) {
        advise_undrain(check, FINDING_UNOWNED);
    }
    if (asks_for_members(&check->findings[FINDING_MISSING_LABEL])) {
        advise_undrain(check, FINDING_MISSING_LABEL);
    }
    if (asks_for_members(&check->findings[FINDING_LAGGING])) {
        advise_undrain(check, FINDING_LAGGING);
    }
}
