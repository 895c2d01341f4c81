/* Reports rejected members as the cause of a group's other findings. */
#include "server/admin/health/check.h"
#include "server/admin/nodes/cluster_rejections.h"
#include "server/system/clock.h"

enum { SEARCH_STEPS = 16 };

static bool has_finding(const struct check *check, enum finding_code code)
{
    return check->findings[code].count > 0 && !check->is_disabled[code];
}

static bool has_symptom(const struct check *check)
{
    for (enum finding_code code = 0; code < FINDING_CODES; code++) {
        if (finding_is_about_absent_members(code) && has_finding(check, code)) {
            return true;
        }
    }
    return has_finding(check, FINDING_UNOWNED) || has_finding(check, FINDING_STALLED);
}

/* An empty group gets a symptom only after a threshold, and none if its lag is unknown. */
static bool may_need_members(const struct check *check)
{
    bool is_idle_on_purpose =
        check->is_disabled[FINDING_NO_MEMBERS] || check->findings[FINDING_AT_END].count > 0;
    return check->slot->committed->members_count == 0 && !is_idle_on_purpose;
}

/* For example, a job has waited for its topic, and has then joined, worked and left. */
static bool has_had_members_since(const struct check *check, const struct rejection *rejection)
{
    int64_t age_ms = clock_monotonic_ms() - rejection->last_ms;
    return group_ext(check->slot->committed)->empty_since_ms > check->wall_ms - age_ms;
}

void check_rejections(struct check *check)
{
    /* Any user can get itself rejected, which must not make a working group unhealthy. */
    const struct group *group = check->slot->committed;
    bool is_affected = has_symptom(check) || may_need_members(check);
    if (!is_affected || check->is_disabled[FINDING_REJECTED]) {
        return;
    }

    check->yield->steps += SEARCH_STEPS;
    const struct rejection *rejection =
        cluster_rejections_find(check->health->collector, REJECTION_MEMBER, group->name);
    if (rejection == NULL) {
        return;
    }
    if (!has_symptom(check) && has_had_members_since(check, rejection)) {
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
