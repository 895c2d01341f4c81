/* Finds work that is done but not stored: commits that keep being rejected, and applications that
 * never commit (docs/reference/health.md).
 *
 * The core keeps only the latest rejected commit of each fault. This stage compares it with that of
 * the previous check, and follows a *series* for each fault. The rejections within a twelfth of a
 * threshold are one *burst*, so neither a client's retries nor the size of the group add to it.
 *
 * For example, take a threshold of one minute, and a worker whose save is rejected every second.
 * Its series gains a burst every five seconds or so, and is a finding after a minute. */

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/admin/health/check.h"
#include "server/core/coordinator.h"
#include "server/core/request/rejected_commits.h"

enum {
    BURSTS_PER_THRESHOLD = 12,
    BURSTS = 5,                 /* this many over a threshold are a finding */
    GAP_THRESHOLDS = 10,        /* without a rejection end a series */
    LATE_BURSTS_PER_MEMBER = 4, /* two in a deploy, and two in its rollback */
    LATE_BURSTS_OF_DROPOUTS = 3,
};

/* Times are on the loop's clock. */
struct commit_series {
    int64_t bursts; /* 0: there is no series */
    int64_t first_ms, last_ms;
    int64_t burst_ms;    /* when the last burst began */
    int64_t gap_ms;      /* the longest between two rejections that the checks have seen */
    int32_t generation;  /* of the group, when the series began */
    int32_t members_max; /* the largest size of the group */
};

static const struct {
    const char *cause; /* follows the client's name */
    enum remedy_id consumer_remedy, worker_remedy;
    bool is_normal_in_rebalance;
} faults[COMMIT_FAULTS] = {
    [COMMIT_FAULT_DENIED] = {"is denied permission to read a topic", REMEDY_DENIED_COMMIT,
                             REMEDY_DENIED_COMMIT, false},
    [COMMIT_FAULT_UNSUPPORTED] = {"uses a version of OffsetCommit that has no member epoch",
                                  REMEDY_OLD_COMMIT_VERSION, REMEDY_OLD_COMMIT_VERSION, false},
    [COMMIT_FAULT_TOO_LARGE] = {"sends a commit that is too large", REMEDY_LARGE_COMMIT,
                                REMEDY_LARGE_SAVE, false},
    [COMMIT_FAULT_QUOTA] = {"exceeds a limit on the stored state", REMEDY_COMMIT_QUOTA,
                            REMEDY_COMMIT_QUOTA, false},
    [COMMIT_FAULT_LOWER_OFFSET] = {"commits a lower offset", REMEDY_LOWER_COMMIT, REMEDY_LOWER_SAVE,
                                   false},
    [COMMIT_FAULT_CLOCK_AHEAD] = {"has a clock that is ahead of the cluster's", REMEDY_CLOCK_AHEAD,
                                  REMEDY_CLOCK_AHEAD, false},
    [COMMIT_FAULT_LATE] = {"commits after it has lost its membership", REMEDY_LATE_COMMIT,
                           REMEDY_LATE_SAVE, false},
    [COMMIT_FAULT_STALE] = {"commits with a stale generation or epoch", REMEDY_STALE_COMMIT,
                            REMEDY_STALE_COMMIT, true},
    [COMMIT_FAULT_UNKNOWN_SHARD] = {"commits to a topic or shard that is not found",
                                    REMEDY_COMMITS_REJECTED, REMEDY_COMMITS_REJECTED, true},
    [COMMIT_FAULT_NOT_OWNER] = {"commits to a shard that it does not own", REMEDY_COMMITS_REJECTED,
                                REMEDY_COMMITS_REJECTED, true},
    [COMMIT_FAULT_NOT_MEMBER] = {"commits without being a member", REMEDY_OUTSIDE_COMMIT,
                                 REMEDY_OUTSIDE_COMMIT, true},
};

/* ---- The series ---- */

/* A delayed heartbeat has a lower offset too: R25 (unordered heartbeats). But then a later one has
 * just been stored. */
static bool may_be_delayed_heartbeat(const struct check *check,
                                     const struct rejected_commit *commit)
{
    if (commit->fault != COMMIT_FAULT_LOWER_OFFSET || !commit->is_from_worker) {
        return false;
    }
    const struct offset_row *row =
        offsets_find(&check->slot->committed->offsets, commit->topic, commit->partition);
    int64_t rejected_wall_ms = check->wall_ms - (check->track->checked_ms - commit->at_ms);
    return row != NULL && rejected_wall_ms - offset_row_commit_ms(row) < check->brief_ms / 2;
}

static bool is_expired(const struct check *check, int64_t at_ms)
{
    return check->track->checked_ms - at_ms > GAP_THRESHOLDS * check->threshold_ms;
}

static void add_rejection(const struct check *check,
                          struct commit_series *series,
                          const struct rejected_commit *commit)
{
    const struct group *group = check->slot->committed;
    bool has_new_excuse =
        faults[commit->fault].is_normal_in_rebalance && group->generation != series->generation;
    if (series->bursts == 0 || is_expired(check, series->last_ms) || has_new_excuse) {
        *series = (struct commit_series){.bursts = 1,
                                         .first_ms = commit->at_ms,
                                         .last_ms = commit->at_ms,
                                         .burst_ms = commit->at_ms,
                                         .generation = group->generation};
    }

    if (commit->at_ms - series->burst_ms >= check->brief_ms / BURSTS_PER_THRESHOLD) {
        series->bursts++;
        series->burst_ms = commit->at_ms;
    }
    series->gap_ms = max(series->gap_ms, commit->at_ms - series->last_ms);
    series->last_ms = commit->at_ms;
    series->members_max = max(series->members_max, group->members_count);
}

/* Returns the series of the commit's fault, or NULL if that has not occurred recently. */
static const struct commit_series *update_series(struct check *check,
                                                 const struct rejected_commit *commit)
{
    struct group_track *track = check->track;
    if (is_expired(check, commit->at_ms)) {
        return NULL;
    }
    if (track->commit_series == NULL) {
        track->commit_series = memory_new(COMMIT_FAULTS * sizeof *track->commit_series);
    }

    struct commit_series *series = &track->commit_series[commit->fault];
    bool is_new = series->bursts == 0 || commit->at_ms > series->last_ms;
    if (is_new && !may_be_delayed_heartbeat(check, commit)) {
        add_rejection(check, series, commit);
    }
    return series;
}

static int64_t bursts_needed(const struct check *check,
                             enum commit_fault fault,
                             const struct commit_series *series)
{
    if (fault != COMMIT_FAULT_LATE) {
        return BURSTS;
    }
    /* check_history() has already told the departures from a deploy. */
    bool has_dropouts = check->findings[FINDING_FREQUENT_REBALANCES].count > 0;
    if (has_dropouts && !check->is_disabled[FINDING_FREQUENT_REBALANCES]) {
        return LATE_BURSTS_OF_DROPOUTS;
    }
    /* A group is empty while its only consumer is late. */
    return BURSTS + LATE_BURSTS_PER_MEMBER * (int64_t)max(series->members_max, 1);
}

static bool keeps_occurring(const struct check *check,
                            enum commit_fault fault,
                            const struct commit_series *series)
{
    bool has_lasted = series->last_ms - series->first_ms >= check->brief_ms;
    /* Commits come at the application's own pace. The finding ends when two more were due. */
    int64_t absent_ms = check->track->checked_ms - series->last_ms;
    bool is_ongoing = absent_ms <= max(check->brief_ms, 2 * series->gap_ms);
    return has_lasted && is_ongoing && series->bursts >= bursts_needed(check, fault, series);
}

/* ---- Findings ---- */

static void report(struct check *check,
                   const struct rejected_commit *commit,
                   const struct commit_series *series)
{
    struct finding *finding = &check->findings[FINDING_COMMITS_REJECTED];
    finding->count = 1;
    finding->remedy = commit->is_from_worker ? faults[commit->fault].worker_remedy
                                             : faults[commit->fault].consumer_remedy;
    if (commit->topic != 0 && commit->fault != COMMIT_FAULT_UNKNOWN_SHARD) {
        finding_add_shard(finding, commit->topic, commit->partition);
    }
    if (group_member_by_id(check->slot->committed, commit->member) != NULL) {
        finding_add_member(finding, commit->member);
    }

    const char *cause = faults[commit->fault].cause;
    if (commit->lacks_epoch) {
        cause = "commits without being a member: it has never joined, or it has left";
        finding->remedy = REMEDY_OUTSIDE_OR_LATE;
    }
    long long lasted_s = (series->last_ms - series->first_ms) / 1000;
    if (commit->fault == COMMIT_FAULT_LOWER_OFFSET) {
        finding_set_detail(finding, "for %lld s; %s %s: it committed %lld, and %lld is stored",
                           lasted_s, commit->client, cause, (long long)commit->offset,
                           (long long)commit->stored_offset);
    } else {
        finding_set_detail(finding, "for %lld s; %s %s", lasted_s, commit->client, cause);
    }
}

static bool names_member(const struct finding *finding, uint64_t member)
{
    for (int32_t i = 0; i < finding->members_count; i++) {
        if (finding->members[i] == member) {
            return true;
        }
    }
    return false;
}

/* The usual advice for these findings takes the process to be dead or blocked. */
static void explain_symptoms(struct check *check, const struct rejected_commit *commit)
{
    /* A client that has never joined is not the cause of the members' symptoms. */
    bool is_late = commit->fault == COMMIT_FAULT_LATE && !commit->lacks_epoch;
    struct finding *rebalances = &check->findings[FINDING_FREQUENT_REBALANCES];
    if (is_late && rebalances->remedy == REMEDY_SESSION_TIMEOUT) {
        rebalances->remedy = check->findings[FINDING_COMMITS_REJECTED].remedy;
    }

    struct finding *stalled = &check->findings[FINDING_STALLED];
    bool is_cause = is_late || names_member(stalled, commit->member);
    if (is_cause && stalled->remedy == REMEDY_STALLED) {
        stalled->remedy = check->findings[FINDING_COMMITS_REJECTED].remedy;
    }
}

static void check_rejected(struct check *check)
{
    const struct rejected_commits *commits =
        coordinator_rejected_commits(check->health->coordinator);
    bool has_series = false;
    for (enum commit_fault fault = 0; fault < COMMIT_FAULTS; fault++) {
        const struct rejected_commit *commit = rejected_commits_find(commits, check->id, fault);
        if (commit == NULL) {
            continue;
        }
        const struct commit_series *series = update_series(check, commit);
        if (series == NULL) {
            continue;
        }

        has_series = true;
        bool is_first = check->findings[FINDING_COMMITS_REJECTED].count == 0;
        if (is_first && keeps_occurring(check, fault, series)) {
            report(check, commit, series);
            explain_symptoms(check, commit);
        }
    }

    if (!has_series) {
        free(check->track->commit_series);
        check->track->commit_series = NULL;
    }
}

/* A group that has committed in other shards has the code to do so, and keeps the usual advice. */
static void check_never_committed(struct check *check)
{
    const struct group *group = check->slot->committed;
    struct finding *stalled = &check->findings[FINDING_STALLED];
    bool has_usual_advice = stalled->count > 0 && stalled->remedy == REMEDY_STALLED;
    if (!has_usual_advice || group->offsets.count > 0) {
        return;
    }
    const struct member *owner = group_member_by_id(group, stalled->members[0]);
    if (owner != NULL) {
        stalled->remedy = consumer_is_worker(owner) ? REMEDY_NEVER_SAVED : REMEDY_NEVER_COMMITTED;
    }
}

void check_commits(struct check *check)
{
    /* This comes first, because a group whose commits are all rejected has no offsets either. */
    check_rejected(check);
    check_never_committed(check);
}
