/* Tells whether the consumers of an empty group that has never committed were stopped on purpose.
 *
 * A consumer that is blocked in its first batch sends the same request as one that is closed. But
 * it does so at a known time: max.poll.interval.ms after it got that batch. One that leaves earlier
 * has been closed. So has one that leaves later, because it must have kept polling. */

#include <stdlib.h>

#include "server/admin/health/history_cursor.h"

/* Checks see joins and Kafka's ends late, and a client needs time for its first fetch. */
enum { TOLERANCE_MS = 30000 };

/* Whether a consumer would leave about now if it had been blocked for so long. */
static bool is_near_poll_timeout(const struct check *check, int64_t blocked_ms)
{
    return llabs(blocked_ms - check->track->poll_ms) <= TOLERANCE_MS;
}

static bool is_poll_timeout_due(const struct check *check)
{
    const struct group_track *track = check->track;
    int64_t occupied_ms = check_elapsed_ms(check, track->empty_ms);

    /* The batch came with the first assignment, with the latest one, or with the first records. */
    if (is_near_poll_timeout(check, occupied_ms) ||
        is_near_poll_timeout(check, check_elapsed_ms(check, track->members_ms))) {
        return true;
    }
    return track->waited_ms > 0 && is_near_poll_timeout(check, track->waited_ms);
}

void check_departure(struct check *check)
{
    struct group_track *track = check->track;
    const struct group *group = check->slot->committed;
    if (group->members_count > 0) {
        track->was_poll_timeout_due = is_poll_timeout_due(check);
        return;
    }
    track->empty_ms = track->now_ms;

    bool has_other_evidence = group->had_workers || group->offsets.count > 0;
    if (has_other_evidence || track->was_poll_timeout_due) {
        return;
    }
    /* A member that has crashed sends no request, and neither does a blocked static one. */
    struct history_cursor cursor = history_cursor_newest(1);
    struct rebalance entry;
    if (history_cursor_read(check, &cursor, &entry)) {
        check->were_consumers_closed = entry.cause == CAUSE_LEAVE;
    }
}
