/* Finds cron jobs that have an owner, and still leave a run undone (docs/reference/health.md).
 *
 * Their stored status (admin/cron_status.h) is by the workers' clocks, and is compared with the
 * leader's. Periods are multiples of check->brief_ms, since none depends on how long a run takes.
 */

#include <time.h>

#include "rpc/base/minmax.h"
#include "server/admin/cron_status.h"
#include "server/admin/health/check.h"

enum {
    SOON_THRESHOLDS = 5, /* a job that resumes by itself within this time is no finding */
    NEXT_START_MS = 2000 /* how long an owner may take from the end of a run to the next */
};

struct date {
    char text[32];
};

static struct date date_of(int64_t time_ms)
{
    struct date date = {"an unknown time"};
    struct tm at;
    if (time_ms >= 0 && gmtime_r(&(time_t){(time_t)(time_ms / 1000)}, &at) != NULL) {
        strftime(date.text, sizeof date.text, "%FT%TZ", &at);
    }
    return date;
}

/* No time runs twice, so nothing runs until the clocks have reached the recorded one. */
static bool is_in_future(const struct check *check, const struct cron_status *job)
{
    int64_t tolerance_ms = max(SOON_THRESHOLDS * check->brief_ms, CRON_STATUS_TOLERANCE_MS);
    return job->last_ms > check->wall_ms + tolerance_ms;
}

static void check_overdue(struct check *check,
                          const struct sample *sample,
                          const struct cron_status *job)
{
    /* After an outage a job is late too, until its new owner has caught up. */
    bool is_catching_up = sample->raw.commit_age_ms < NEXT_START_MS;
    if (is_catching_up) {
        return;
    }
    if (check_lasts(check, FINDING_CRON_OVERDUE, sample->track->status_ms, check->brief_ms)) {
        check_report_detail(check, FINDING_CRON_OVERDUE, sample, "it was due at %s",
                            date_of(job->next_ms).text);
    }
}

static void check_interrupted(struct check *check,
                              const struct sample *sample,
                              const struct cron_status *job)
{
    bool is_due_soon = job->next_ms <= check->wall_ms + SOON_THRESHOLDS * check->brief_ms;
    if (!is_due_soon) {
        check_report_detail(check, FINDING_CRON_INTERRUPTED, sample,
                            "it is the run of %s, and the next is at %s",
                            date_of(job->last_ms).text, date_of(job->next_ms).text);
    }
}

void check_cron(struct check *check, const struct sample *sample)
{
    /* For a job that is paused, moving or unowned, check_shards.c reports that cause instead. */
    enum shard_status status = sample->track->status;
    bool is_scheduled = status == SHARD_STATUS_RUNNING || status == SHARD_STATUS_FAILING;
    if (!cron_status_is_job(sample->row) || sample->owner == NULL || !is_scheduled) {
        return;
    }

    struct cron_status job = cron_status_of(sample->row);
    if (is_in_future(check, &job)) {
        check_report_detail(check, FINDING_CRON_IN_FUTURE, sample,
                            "it has the time %s, so the next run is at %s",
                            date_of(job.last_ms).text, date_of(job.next_ms).text);
        return;
    }
    if (job.outcome == CRON_OUTCOME_BEGUN) {
        return; /* its owner reports a run that takes too long as a hang */
    }
    if (cron_status_is_overdue(&job, check->wall_ms)) {
        check_overdue(check, sample, &job);
        return;
    }

    /* A run that a signal has killed is both a failure and interrupted. One finding is enough. */
    bool is_interrupted = job.outcome == CRON_OUTCOME_INTERRUPTED;
    bool can_be_repeated = is_interrupted || job.outcome == CRON_OUTCOME_FAILED;
    if (sample->track->is_failing && can_be_repeated) {
        check->findings[FINDING_FAILING].remedy = REMEDY_FAILED_RUN;
    } else if (is_interrupted) {
        check_interrupted(check, sample, &job);
    }
}
