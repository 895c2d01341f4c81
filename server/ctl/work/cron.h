/* Cron schedules. Times are seconds since 1970.
 *
 *     [CRON_TZ=ZONE] [SECOND] MINUTE HOUR DAY MONTH WEEKDAY
 *     [CRON_TZ=ZONE] @daily
 *     @every 1h30m
 *
 * docs/guides/recipes.md describes the syntax, which extends crontab(5). Daylight saving time is
 * handled as in cron(8): a job with a fixed time of day runs at the change if its time is skipped,
 * and once if its time is repeated. */
#ifndef CTL_WORK_CRON_H
#define CTL_WORK_CRON_H

#include <stdint.h>

enum { CRON_SECOND, CRON_MINUTE, CRON_HOUR, CRON_DAY, CRON_MONTH, CRON_WEEKDAY, CRON_FIELDS };

struct cron {
    uint64_t fields[CRON_FIELDS]; /* a bit for each value */
    uint64_t nth_weekdays;        /* bit 7 * N + WEEKDAY: the Nth of the month; N = 0: the last */
    int64_t every_s;              /* if not 0, the schedule is the multiples of this */
    bool has_last_day;
    bool is_either_day; /* one of DAY and WEEKDAY must match, not both */
    bool is_fixed_time;
    bool has_zone; /* false: UTC */
};

/* Which missed runs to catch up on. */
enum cron_missed { CRON_MISSED_LATEST, CRON_MISSED_ALL, CRON_MISSED_NONE };

/* For CRON_MISSED_NONE a time is missed when it is older than this. A takeover takes less. */
enum { CRON_LATE_S = 60 };

/* Returns a static error message, or NULL on success. A time zone becomes that of the process
 * (TZ), so call this before starting threads, and use only one schedule at a time. */
const char *cron_parse(struct cron *cron, const char *text);

#define CRON_NEVER INT64_MAX

/* The first time after [after_s], or CRON_NEVER. */
int64_t cron_after(const struct cron *cron, int64_t after_s);

/* The time of the run after that of [last_s]. It may be before or after [now_s]. */
int64_t cron_next(const struct cron *cron, enum cron_missed missed, int64_t last_s, int64_t now_s);

#endif
