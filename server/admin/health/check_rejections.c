/* Reports rejected members as the cause of a group's other findings. */
#include "server/admin/health/check.h"
#include "server/admin/nodes/cluster_rejections.h"

enum { SEARCH_STEPS = 16 };

static bool has_finding(const struct check *check, enum finding_code code)
{
    return check->findings[code].count > 0 && !check->is_disabled[code];
}

void check_rejections(struct check *check)
{
    /* Any user can get itself rejected, which must not make a working group unhealthy. */
    const struct group *group = check->slot->committed;
    bool is_empty = group->members_count == 0 && !check->is_disabled[FINDING_NO_MEMBERS];
    bool lacks_members =
        has_finding(check, FINDING_UNOWNED) || has_finding(check, FINDING_NO_SUBSCRIBER);
    bool is_affected = is_empty || lacks_members || has_finding(check, FINDING_STALLED);
    if (!is_affected || check->is_disabled[FINDING_REJECTED]) {
        return;
    }

    check->yield->steps += SEARCH_STEPS;
    const struct rejection *rejection =
        cluster_rejections_find(check->health->collector, REJECTION_MEMBER, group->name);
    if (rejection == NULL) {
        return;
    }
    check->findings[FINDING_REJECTED].count = 1;
    cluster_rejections_describe(&check->findings[FINDING_REJECTED], rejection);
    for (enum finding_code code = 0; code < FINDING_CODES; code++) {
        if (finding_is_about_absent_members(code)) {
            check->findings[code].remedy = REMEDY_AFTER_REJECTION;
        }
    }
}
