#include "server/ctl/work/cron.h"

#include <time.h>

#include "rpc/base/minmax.h"

enum { MINUTE_S = 60, HOUR_S = 3600, DAY_S = 86400, WEEK = 7 };

/* Within this time every date falls on every weekday. */
static const int64_t horizon_s = 41LL * 366 * DAY_S;

/* ---- Local time ----
 *
 * Times in this section have their UTC offset added, so gmtime_r() gives the local date. */

static bool has_bit(uint64_t bits, int bit)
{
    return ((bits >> bit) & 1) != 0;
}

static bool has(const struct cron *cron, int field, int value)
{
    return has_bit(cron->fields[field], value);
}

/* Whether [at_s] is in the last [days] of its month. */
static bool is_in_last_days(time_t at_s, int days)
{
    time_t later_s = at_s + days * DAY_S;
    struct tm later;
    return gmtime_r(&later_s, &later)->tm_mday <= days;
}

static bool has_weekday(const struct cron *cron, time_t at_s, const struct tm *at)
{
    int nth = (at->tm_mday - 1) / WEEK + 1;
    if (has(cron, CRON_WEEKDAY, at->tm_wday) ||
        has_bit(cron->nth_weekdays, WEEK * nth + at->tm_wday)) {
        return true;
    }
    bool wants_last = has_bit(cron->nth_weekdays, at->tm_wday);
    return wants_last && is_in_last_days(at_s, WEEK);
}

static bool has_day(const struct cron *cron, time_t at_s, const struct tm *at)
{
    bool is_wanted_last_day = cron->has_last_day && is_in_last_days(at_s, 1);
    bool is_day = has(cron, CRON_DAY, at->tm_mday) || is_wanted_last_day;
    bool is_weekday = has_weekday(cron, at_s, at);
    if (cron->is_either_day) {
        return is_day || is_weekday;
    }
    return is_day && is_weekday;
}

/* The length of the largest unit around [at_s] that does not match, or 0 if the time matches. */
static int64_t mismatch_s(const struct cron *cron, time_t at_s)
{
    struct tm at;
    gmtime_r(&at_s, &at);
    if (!has(cron, CRON_MONTH, at.tm_mon + 1) || !has_day(cron, at_s, &at)) {
        return DAY_S;
    }
    if (!has(cron, CRON_HOUR, at.tm_hour)) {
        return HOUR_S;
    }
    if (!has(cron, CRON_MINUTE, at.tm_min)) {
        return MINUTE_S;
    }
    return has(cron, CRON_SECOND, at.tm_sec) ? 0 : 1;
}

/* The first matching local time from [from_s] on, or CRON_NEVER. */
static int64_t find_local(const struct cron *cron, int64_t from_s)
{
    for (int64_t at_s = max(from_s, 0); at_s < from_s + horizon_s;) {
        int64_t unit_s = mismatch_s(cron, (time_t)at_s);
        if (unit_s == 0) {
            return at_s;
        }
        at_s += unit_s - at_s % unit_s;
    }
    return CRON_NEVER;
}

/* ---- Time zones ---- */

static int64_t utc_offset_s(int64_t at_s)
{
    struct tm at;
    return localtime_r(&(time_t){(time_t)at_s}, &at)->tm_gmtoff;
}

/* The first change of the UTC offset in (from_s, to_s], or -1. No zone has two in one week. */
static int64_t find_change(int64_t from_s, int64_t to_s)
{
    int64_t offset_s = utc_offset_s(from_s);
    int64_t step_s = WEEK * DAY_S;
    while (from_s < to_s) {
        int64_t at_s = min(from_s + step_s, to_s);
        if (utc_offset_s(at_s) == offset_s) {
            from_s = at_s;
        } else if (step_s > 1) {
            step_s /= 2; /* the change is within this step, so approach it with shorter ones */
        } else {
            return at_s;
        }
    }
    return -1;
}

/* Whether the local time has occurred before, because the clocks were set back. */
static bool is_repeated(int64_t at_s)
{
    int64_t before_s = utc_offset_s(at_s - DAY_S);
    int64_t shift_s = before_s - utc_offset_s(at_s);
    return shift_s > 0 && utc_offset_s(at_s - shift_s) == before_s;
}

/* Searches as if the present UTC offset stayed. If it changes before the match, the search begins
 * again at that change. */
static int64_t find_in_zone(const struct cron *cron, int64_t from_s)
{
    int64_t until_s = from_s + horizon_s;
    while (from_s < until_s) {
        int64_t offset_s = utc_offset_s(from_s);
        /* If the clocks have just been set forward, a fixed time may lie in the gap. */
        int64_t before_s = cron->is_fixed_time ? utc_offset_s(from_s - 1) : offset_s;
        int64_t local_s = find_local(cron, from_s + min(before_s, offset_s));
        if (local_s == CRON_NEVER) {
            break;
        }
        int64_t at_s = max(local_s - offset_s, from_s);
        int64_t change_s = find_change(from_s, at_s);
        if (change_s >= 0) {
            from_s = change_s;
        } else if (cron->is_fixed_time && is_repeated(at_s)) {
            from_s = at_s + 1; /* such a job runs only at the first occurrence */
        } else {
            return at_s;
        }
    }
    return CRON_NEVER;
}

/* ---- Runs ---- */

int64_t cron_after(const struct cron *cron, int64_t after_s)
{
    if (cron->every_s != 0) {
        return after_s - after_s % cron->every_s + cron->every_s;
    }
    if (cron->has_zone) {
        return find_in_zone(cron, after_s + 1);
    }
    return find_local(cron, after_s + 1);
}

int64_t cron_next(const struct cron *cron, enum cron_missed missed, int64_t last_s, int64_t now_s)
{
    int64_t run_s = cron_after(cron, last_s);
    if (run_s >= now_s || missed == CRON_MISSED_ALL) {
        return run_s;
    }
    /* Very many times may have been missed, so the latest is found by binary search. */
    int64_t high_s = now_s;
    while (run_s < high_s) {
        int64_t middle_s = run_s + (high_s - run_s) / 2;
        int64_t later_s = cron_after(cron, middle_s);
        if (later_s <= now_s) {
            run_s = later_s;
        } else {
            high_s = middle_s;
        }
    }
    bool is_skipped = missed == CRON_MISSED_NONE && now_s - run_s > CRON_LATE_S;
    return is_skipped ? cron_after(cron, now_s) : run_s;
}
