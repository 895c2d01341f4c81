/* Checks whether a shard's work advances, and keeps up. Workers report a hang themselves. All else
 * is inferred from the offset and the lag. */

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/admin/health/check.h"
#include "server/admin/routes/cron_list.h"
#include "server/core/group/consumer/failures/failures.h"
#include "server/server.h"

enum {
    ABORTED_LAG_MAX = 100,
    WORKER_THRESHOLDS = 5, /* a worker that reports no hang may be asleep, or in a long batch */
    LAGGING_THRESHOLDS = 5,
    LAGGING_WINDOWS = 3,
};

/* Sets s->lag, and returns the next offset to process, or -1. */
static int64_t measure(const struct check *check, const struct topic *topic, struct sample *s)
{
    const struct lag *raw = &s->raw;
    s->lag = raw->offsets;
    if (raw->is_reported) {
        return min(max(raw->committed, 0), INT64_MAX - s->lag);
    }
    int64_t position = raw->committed;
    /* An owner without a commit may have started at the end, so only later records count. */
    if (position < 0 && raw->end >= 0 && s->owner != NULL) {
        int64_t stale_ms =
            topic->is_upstream ? 2 * check->health->server->config->gateway_ends_ms : 0;
        bool has_started =
            shard_status_is_running(s->track->status) && s->track->end >= 0 &&
            (s->track->is_stalled || check->track->now_ms - s->track->status_ms >= stale_ms);
        position = has_started ? min(s->track->position, raw->end) : raw->end;
        s->lag = raw->end - position;
    } else if (position < 0 && s->track->is_abandoned) {
        position = s->track->position;
        s->lag = raw->end < 0 ? -1 : max(raw->end - position, 0);
    }
    /* Retention may have deleted all records. Consumers need not commit a transaction marker. */
    if (raw->end == max(raw->start, 0) || (topic->is_upstream && s->lag == 1)) {
        s->lag = 0;
    }
    s->may_be_aborted = topic->is_upstream && s->lag > 0 && s->lag <= ABORTED_LAG_MAX;
    return position;
}

/* A consumer may exceed max.poll.interval.ms in its first batch before it counts as stalled. */
static bool was_blocked(const struct check *check, const struct sample *s)
{
    return s->track->is_stalled ||
           (s->row == NULL && s->track->backlog != NULL && !check->is_disabled[FINDING_STALLED] &&
            s->track->status == SHARD_STATUS_RUNNING && check->track->poll_ms > 0 &&
            check->track->now_ms - s->track->status_ms >= check->track->poll_ms);
}

void check_progress_track(struct check *check, const struct topic *topic, struct sample *s)
{
    struct shard_track *track = s->track;
    int64_t now_ms = check->track->now_ms;
    track->is_abandoned = check->slot->committed->members_count == 0 && track->position >= 0 &&
                          (track->is_abandoned || was_blocked(check, s));
    int64_t position = measure(check, topic, s);
    int64_t end = s->lag < 0 || position < 0 ? -1 : position + s->lag;
    if (s->lag == 0 || position < 0) {
        free(track->backlog);
        track->backlog = NULL;
    } else if (s->lag > 0) {
        track->backlog =
            track->backlog != NULL ? track->backlog : memory_new(sizeof *track->backlog);
        backlog_add(track->backlog, position, (struct backlog_point){end, now_ms},
                    check->threshold_ms);
    }
    if (s->owner == NULL || !shard_status_is_running(track->status) || s->lag <= 0 ||
        position != track->position || end < track->end) {
        track->progress_ms = track->excused_ms = now_ms;
    }
    if (end != track->end && track->end >= 0) {
        track->end_ms = now_ms;
    }
    track->position = position;
    track->end = end;
    bool is_worker = s->owner != NULL && consumer_is_worker(s->owner);
    bool has_rebalanced = check->track->members_ms > track->progress_ms && !track->is_stalled;
    s->stall_ms = check->threshold_ms * (is_worker ? WORKER_THRESHOLDS : has_rebalanced ? 2 : 1);
    if ((s->may_be_aborted || s->raw.is_reported) && !track->is_stalled &&
        now_ms - track->end_ms >= s->stall_ms / 2) {
        track->excused_ms = now_ms;
    }
    track->is_stalled =
        now_ms - track->excused_ms >= s->stall_ms && !check->is_disabled[FINDING_STALLED];
    check->result.stalled_ms = max(check->result.stalled_ms, now_ms - track->excused_ms);
}

void check_progress_report_uncertain(struct check *check, const struct sample *s)
{
    finding_set_detail(check_report(check, FINDING_LAG_UNCERTAIN, s), "a constant lag of %lld%s",
                       (long long)s->lag,
                       s->raw.is_reported ? " is reported by a worker that may be asleep"
                                          : " under an unmoving end may be an aborted transaction");
}

static void check_backlog(struct check *check, const struct sample *s)
{
    struct shard_track *track = s->track;
    const struct backlog *backlog = track->backlog;
    int64_t idle_ms = check->track->now_ms - track->progress_ms;
    bool is_between_runs = consumer_is_worker(s->owner) && s->raw.commit_age_ms > check->brief_ms &&
                           s->raw.commit_age_ms < check->threshold_ms;
    /* An extrapolated age is shown, but only the observed part of it is judged. */
    int64_t age_ms = backlog_age_ms(backlog, track->position);
    int64_t observed_ms = min(age_ms, check->track->now_ms - backlog->ends[0].ms);
    if (check->track->now_ms - track->excused_ms >= s->stall_ms) {
        finding_set_detail(check_report(check, FINDING_STALLED, s),
                           "%s for %lld s, with a lag of %lld",
                           s->raw.committed < 0 ? "no first commit" : "the same offset",
                           (long long)idle_ms / 1000, (long long)s->lag);
    } else if (idle_ms >= s->stall_ms && !check->is_disabled[FINDING_STALLED]) {
        check_progress_report_uncertain(check, s);
    } else if (observed_ms >= LAGGING_THRESHOLDS * check->threshold_ms &&
               backlog->trend >= LAGGING_WINDOWS) {
        finding_set_detail(check_report(check, FINDING_LAGGING, s),
                           "about %lld s behind, with a lag of %lld", (long long)age_ms / 1000,
                           (long long)s->lag);
    } else if (track->is_unverified && !is_between_runs) {
        bool has_advanced = track->progress_ms > backlog->ends[0].ms;
        bool keeps_up = track->position >= backlog->ends[0].offset || backlog->trend < 0 ||
                        s->raw.committed < 0;
        track->is_unverified = !has_advanced || !keeps_up;
        check_await(check, has_advanced ? FINDING_LAGGING : FINDING_STALLED);
    }
}

/* A consumer has not committed in a partition that has records, and none have arrived since. */
static void check_uncommitted(struct check *check, const struct sample *s)
{
    if (check->slot->committed->offsets.count > 0) {
        s->track->is_unverified &= !check_lasts(check, FINDING_STALLED, 0, check->brief_ms);
    } else if (check_lasts(check, FINDING_STALLED, s->track->status_ms, s->stall_ms)) {
        finding_set_detail(check_report(check, FINDING_LAG_UNCERTAIN, s),
                           "the group has never committed, and may have started at the end");
    }
}

static void check_missing_end(struct check *check, const struct sample *s)
{
    struct finding *finding = &check->findings[FINDING_LAG_UNCERTAIN];
    if (check->track->now_ms < 2 * check->health->server->config->gateway_ends_ms) {
        check_await(check, FINDING_LAG_UNCERTAIN); /* Kafka may not have been asked yet */
    } else if (check_report(check, FINDING_LAG_UNCERTAIN, s) != NULL) {
        finding_set_detail(finding, "Kafka has not returned a recent end offset");
        finding->remedy = REMEDY_NO_ENDS;
    }
    check->lacks_ends = s->track->is_unverified = true;
    free(s->track->backlog);
    s->track->backlog = NULL;
}

void check_progress(struct check *check, const struct topic *topic, const struct sample *s)
{
    const struct stall_report *stall = failures_stall_of(check->slot, topic->id, s->partition);
    bool is_running = shard_status_is_running(s->track->status) && !s->track->is_failing;
    if (stall != NULL) {
        int64_t silent_ms = check->track->checked_ms - stall->since_ms;
        bool has_location = stall->location.len > 0;
        check->result.stalled_ms = max(check->result.stalled_ms, silent_ms);
        finding_set_detail(check_report(check, FINDING_STALLED, s), "silent for %lld s%s%.*s",
                           (long long)silent_ms / 1000, has_location ? " at " : "",
                           (int)stall->location.len,
                           has_location ? (const char *)stall->location.data : "");
        struct finding *finding = &check->findings[FINDING_STALLED];
        finding->remedy = finding->members_count == 1 ? REMEDY_HUNG_WORKER : REMEDY_HUNG_WORKERS;
        if (cron_list_is_job(s->row)) {
            finding->remedy = REMEDY_HUNG_RUN;
        }
    } else if (topic->is_upstream && s->raw.end < 0 && s->lag < 0) {
        check_missing_end(check, s);
    } else if (is_running && s->lag > 0) {
        check_backlog(check, s);
    } else if (is_running && s->raw.offsets < 0 && s->raw.end > max(s->raw.start, 0) &&
               !consumer_is_worker(s->owner) && !check->is_disabled[FINDING_STALLED]) {
        check_uncommitted(check, s);
    } else if (s->lag == 0) {
        s->track->is_unverified = false;
    }
}
