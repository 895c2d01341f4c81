/* A finding about a worker's shards ends when that worker dies, and the one about its missing
 * successor appears only after a threshold. In between, the group has not recovered. */

#include "server/admin/health/check.h"

/* The finding that will follow if the shards stay without an owner, or FINDING_CODES. */
static enum finding_code expected_finding(const struct check *check)
{
    if (check->stopped[STOP_NO_SUBSCRIBER].count > 0) {
        bool is_empty = check->slot->committed->members_count == 0;
        bool had_workers = check->slot->committed->had_workers;
        return is_empty && had_workers ? FINDING_NO_MEMBERS : FINDING_NO_SUBSCRIBER;
    }
    if (check->stopped[STOP_ASSIGNING].count + check->stopped[STOP_RESERVED].count > 0) {
        return FINDING_UNOWNED;
    }
    return FINDING_CODES;
}

static bool is_unhealthy(const struct check *check)
{
    for (enum finding_code code = 0; code < FINDING_CODES; code++) {
        bool is_reported = check->findings[code].count > 0 && !check->is_disabled[code];
        if (is_reported && finding_kinds[code].severity >= SEVERITY_WARNING) {
            return true;
        }
    }
    return false;
}

void check_recovery(struct check *check)
{
    struct group_track *track = check->track;
    if (is_unhealthy(check)) {
        track->was_unhealthy = true;
        track->unhealthy_ms = track->now_ms;
        return;
    }

    /* If no finding has followed in twice its time, none will. Kafka consumers may have stopped on
     * purpose, and the threshold of such a job may be a day. */
    bool had_workers = check->slot->committed->had_workers;
    int64_t wait_ms = 2 * (had_workers ? check->threshold_ms : check->brief_ms);
    enum finding_code expected = expected_finding(check);
    bool has_waited = check_elapsed_ms(check, track->unhealthy_ms) >= wait_ms;
    if (expected == FINDING_CODES || has_waited) {
        track->was_unhealthy = false;
    }
    if (track->was_unhealthy) {
        check_await(check, expected);
    }
}
