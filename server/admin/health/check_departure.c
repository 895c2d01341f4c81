/* Tells whether the Kafka consumers of an empty group were stopped on purpose.
 *
 * A nightly job reads what has arrived, and leaves. The records that then pile up are only the
 * warning `no_subscriber`. They are the error `no_members` if the last consumer has timed out, was
 * blocked, or has left a backlog.
 *
 * A static consumer of KIP-848 stays a member for a session timeout after it has left. It is judged
 * by the time of its leave, since the records that arrive later are no backlog of its own. */

#include <stdlib.h>

#include "rpc/base/minmax.h"
#include "server/admin/health/history_cursor.h"

enum {
    /* Checks see joins and Kafka's ends late, and a client needs time for its first fetch. */
    TOLERANCE_MS = 30000,
    /* A consumer that keeps up is less than this part of the threshold behind. */
    BACKLOGS_PER_THRESHOLD = 4,
};

/* ---- A group that has never committed ----
 *
 * A consumer that is blocked in its first batch sends the same request as one that is closed. But
 * it does so at a known time: max.poll.interval.ms after it got that batch. One that leaves earlier
 * has been closed. So has one that leaves later, because it must have kept polling. */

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

/* Sets check->has_last_departed. */
static void notice_departure(struct check *check)
{
    struct group_track *track = check->track;
    const struct group *group = check->slot->committed;

    /* The last member may have left while check_members() yielded. */
    if (group->members_count == 0) {
        check->has_present_member = false;
    }

    /* A short run may begin and end between two checks, so the members would not show it. */
    int64_t empty_since_ms = group_ext(group)->empty_since_ms;
    bool has_become_empty = empty_since_ms >= 0 && empty_since_ms != track->empty_since_ms;
    bool are_all_away = group->members_count > 0 && !check->has_present_member;
    if (!track->were_all_away) {
        check->has_last_departed = has_become_empty || are_all_away;
    }
    track->empty_since_ms = empty_since_ms;
    track->were_all_away = are_all_away;
}

void check_departure(struct check *check)
{
    struct group_track *track = check->track;
    const struct group *group = check->slot->committed;

    notice_departure(check);
    if (check->has_present_member) {
        track->was_poll_timeout_due = is_poll_timeout_due(check);
    }
    if (group->members_count > 0) {
        return;
    }
    track->empty_ms = track->now_ms;

    bool has_other_evidence = group->had_workers || group->offsets.count > 0;
    if (has_other_evidence || track->was_poll_timeout_due) {
        return;
    }
    /* A member that has crashed sends no request, and neither does a blocked static one of the
     * classic protocol. */
    struct history_cursor cursor = history_cursor_newest(1);
    struct rebalance entry;
    if (history_cursor_read(check, &cursor, &entry)) {
        check->were_consumers_closed = entry.cause == CAUSE_LEAVE;
    }
}

/* ---- What the last consumer has left in a shard ---- */

/* While producers write, even a consumer that keeps up leaves the latest records behind. */
static bool has_backlog(const struct check *check, const struct sample *sample)
{
    const struct shard_track *track = sample->track;
    if (sample->lag <= 0 || track->backlog == NULL || sample->may_be_aborted) {
        return false;
    }
    if (sample->position < track->first_end) {
        return true; /* it has not even read what was there at the start */
    }
    /* An extrapolated age would make a sudden burst look old. */
    int64_t age_ms = min(backlog_age_ms(track->backlog, sample->position),
                         check_elapsed_ms(check, track->backlog->ends[0].ms));
    return age_ms >= check->threshold_ms / BACKLOGS_PER_THRESHOLD;
}

static enum leftover leftover_of(const struct check *check, const struct sample *sample)
{
    if (check->is_inherited && check->track->now_ms == CHECK_FIRST_MS) {
        return LEFTOVER_UNSEEN;
    }
    if (sample->track->is_abandoned) {
        return LEFTOVER_BLOCKED;
    }
    /* A job that has moved on to other topics may keep its offsets in the old ones. */
    if (sample->topic->is_unused) {
        return LEFTOVER_NONE;
    }
    return has_backlog(check, sample) ? LEFTOVER_BACKLOG : LEFTOVER_NONE;
}

void check_departure_track(const struct check *check, const struct sample *sample)
{
    /* Only the first check after the departure can tell old records from those that came later. */
    bool is_at_end = sample->row != NULL && sample->lag == 0;
    if (is_at_end || check->has_present_member) {
        sample->track->leftover = LEFTOVER_NONE;
    } else if (check->has_last_departed) {
        sample->track->leftover = (uint8_t)leftover_of(check, sample);
    }
}

/* ---- The finding ---- */

/* The entry in which the group became empty; without one, its cause is CAUSE_NONE. The history is
 * replicated, so a new leader knows this too. May yield. */
static struct rebalance find_last_departure(struct check *check)
{
    struct history_cursor cursor = history_cursor_newest(REBALANCE_HISTORY_ENTRIES);
    struct rebalance entry;
    while (history_cursor_read(check, &cursor, &entry)) {
        /* An empty group also gets entries, for example when its settings change. */
        bool had_members = entry.members_before > 0 || entry.cause == CAUSE_JOIN;
        if (had_members) {
            return entry;
        }
    }
    return (struct rebalance){.cause = CAUSE_NONE};
}

static void report_no_members(struct check *check, enum remedy_id remedy, const char *detail)
{
    struct finding *finding = &check->findings[FINDING_NO_MEMBERS];
    finding->count = 1;
    finding->remedy = remedy;
    finding_set_detail(finding, "%s", detail);
    check->findings[FINDING_NO_SUBSCRIBER].count = 0;
}

/* The previous leader may have reported the error. A warning alone would resolve its alert, and
 * `not_observed` would keep all other alerts of the group firing until a consumer returns. */
static void report_unseen(struct check *check)
{
    struct finding *finding = &check->findings[FINDING_LAG_UNCERTAIN];
    finding->count = max(finding->count, 1);
    finding->remedy = REMEDY_UNSEEN_DEPARTURE;
    finding_set_detail(finding, "the last consumer may have left a backlog");
}

void check_departure_conclude(struct check *check)
{
    bool is_empty = check->slot->committed->members_count == 0;
    bool has_waiting_work = check->findings[FINDING_NO_SUBSCRIBER].count > 0;
    if (!is_empty || !has_waiting_work || check->is_disabled[FINDING_NO_MEMBERS]) {
        return;
    }

    struct rebalance departure = find_last_departure(check);
    if (check->leftover == LEFTOVER_BLOCKED) {
        report_no_members(check, REMEDY_BLOCKED_AND_LEFT,
                          "the last consumer was making no progress");
    } else if (departure.cause == CAUSE_SESSION) {
        /* Some clients send nothing when they are closed, which looks like a crash. */
        report_no_members(check, REMEDY_SESSION_EXPIRED,
                          "the last consumer has crashed or timed out, or was closed without "
                          "leaving the group");
    } else if (history_cursor_is_failure(&departure)) {
        report_no_members(check, REMEDY_NO_MEMBERS, "the last consumer has crashed or timed out");
    } else if (check->leftover == LEFTOVER_BACKLOG) {
        report_no_members(check, REMEDY_NO_MEMBERS, "the last consumer has left a backlog");
    } else if (check->leftover == LEFTOVER_UNSEEN && check->result.lag > 0) {
        report_unseen(check);
    }
}
