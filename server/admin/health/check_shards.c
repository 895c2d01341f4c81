/* Checks each shard of a group's topics.
 *
 * A shard is stalled if it has work and does not advance. With a known lag that is exact. Most
 * shards of workers have none, so they are compared with the rest of their topic: a *round* ends
 * when nine tenths of the running shards have advanced, and a shard that misses many rounds is
 * taken to have work. This holds at any pace, and a topic with many idle shards has no rounds. */

#include "rpc/base/minmax.h"
#include "server/admin/health/check.h"
#include "server/admin/lag.h"
#include "server/core/containers/hash.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/placement/failures.h"
#include "server/core/group/consumer/placement/strikes.h"
#include "server/core/state/group/group_policy.h"

enum { ROUND_SHARDS_MIN = 5, MISSED_ROUNDS = 6, SHARD_BYTES = 3 * YIELD_STEP_BYTES };

/* One shard at this moment. */
struct sample {
    struct topic_track *topic;
    int32_t partition;
    struct shard_track *track;
    const struct member *owner;
    const struct offset_row *row;
    int64_t lag; /* -1: unknown */
};

/* Returns the finding if this is its first shard, for the caller to add the detail. */
static struct finding *report(struct check *check, enum finding_code code, const struct sample *s)
{
    struct finding *finding = &check->findings[code];
    finding_add_shard(finding, s->topic->id, s->partition);
    if (s->owner != NULL) {
        finding_add_member(finding, s->owner->id);
    }
    return finding->count++ == 0 ? finding : NULL;
}

/* ---- Progress ---- */

static uint32_t checkpoint_of(const struct sample *s, bool has_text)
{
    uint64_t hash =
        hash_word(hash_begin(0), s->row == NULL ? UINT64_MAX : (uint64_t)s->row->offset);
    return (uint32_t)(has_text && s->row != NULL ? hash_span(hash, offset_row_metadata(s->row))
                                                 : hash);
}

/* [may_run]: the shard was expected to advance since the last check. */
static void track_progress(struct check *check, const struct sample *s, bool may_run)
{
    struct shard_track *track = s->track;
    bool is_compared = s->lag < 0 && check->slot->committed->had_workers;
    uint32_t checkpoint = checkpoint_of(s, is_compared);
    uint32_t rounds = s->topic->round - track->round;
    if (!may_run || (s->lag <= 0 && !is_compared)) {
        track->round = s->topic->round - 1;
        track->progress_ms = check->track->now_ms;
    } else if (checkpoint != track->checkpoint) {
        /* The decay keeps one hang from hiding the next. */
        track->usual_rounds = (uint16_t)min(max(rounds, track->usual_rounds * 7U / 8), UINT16_MAX);
        track->round = s->topic->round;
        track->progress_ms = check->track->now_ms;
    }
    track->checkpoint = checkpoint;
    bool has_work = s->lag > 0 || rounds > MISSED_ROUNDS + 2U * track->usual_rounds;
    int64_t stalled_ms = has_work ? check->track->now_ms - track->progress_ms : 0;
    track->is_stalled = stalled_ms >= check->threshold_ms;
    check->result.stalled_ms = max(check->result.stalled_ms, stalled_ms);
}

static void report_stalled(struct check *check, const struct sample *s)
{
    struct finding *first = report(check, FINDING_STALLED, s);
    long long seconds = (check->track->now_ms - s->track->progress_ms) / 1000;
    if (first != NULL && s->lag > 0) {
        finding_set_detail(first, "the same offset for %lld s, with a lag of %lld", seconds,
                           (long long)s->lag);
    } else if (first != NULL) {
        finding_set_detail(first, "nothing saved for %lld s, while the other shards advance",
                           seconds);
    }
}

/* ---- The other statuses ---- */

/* A single failure that a retry cures is no finding. A finding outlasts a move, during which no
 * owner reports. */
static void check_failing(struct check *check, const struct sample *s, int64_t age_ms)
{
    const struct failure_report *failure = failures_of(check->slot, s->topic->id, s->partition);
    bool is_lasting = age_ms >= check->threshold_ms / 4;
    if (s->track->status == SHARD_STATUS_FAILING) {
        s->track->is_failing |= is_lasting || failure->count >= LIMIT_FAILURE_ATTEMPTS;
    } else if (is_lasting || s->track->status == SHARD_STATUS_PAUSED) {
        s->track->is_failing = false;
    }
    struct finding *first = s->track->is_failing ? report(check, FINDING_FAILING, s) : NULL;
    if (first != NULL && failure != NULL && failure->error.len > 0) {
        finding_set_detail(first, "%.*s", (int)failure->error.len,
                           (const char *)failure->error.data);
    }
}

static void report_paused(struct check *check, const struct sample *s)
{
    struct span reason =
        group_policy_pause(check->slot->committed, s->topic->id, s->partition)->text;
    struct finding *first = report(check, FINDING_PAUSED, s);
    if (first != NULL && reason.len > 0) {
        finding_set_detail(first, "%.*s", (int)reason.len, (const char *)reason.data);
    }
}

static void report_moving(struct check *check, const struct sample *s, int64_t age_ms)
{
    struct finding *stuck = &check->findings[FINDING_REBALANCE_STUCK];
    if (report(check, FINDING_REBALANCE_STUCK, s) != NULL) {
        finding_set_detail(stuck, "not released for %lld s", (long long)age_ms / 1000);
    }
    stuck->count = stuck->members_count;
}

/* Lists the shards with the most strikes first: one that causes the crashes is hit by them all. */
static void report_suspect(struct check *check, const struct sample *s, int32_t strikes)
{
    struct finding *finding = &check->findings[FINDING_BACKING_OFF];
    report(check, FINDING_BACKING_OFF, s);
    for (int32_t i = finding->shards_count - 1; i >= 0 && check->strikes[i] < strikes; i--) {
        if (i + 1 < finding->shards_count) {
            finding->shards[i + 1] = finding->shards[i];
            check->strikes[i + 1] = check->strikes[i];
        }
        finding->shards[i] = (struct range){s->topic->id, s->partition, 1};
        check->strikes[i] = strikes;
    }
    if (finding->count == 1) {
        finding_set_detail(finding, "%d crashes", strikes);
    } else {
        finding_set_detail(finding, "%d crashes with the first shard, at most %d with any other",
                           check->strikes[0], check->strikes[1]);
    }
}

static void check_unowned(struct check *check, const struct sample *s, bool is_lasting)
{
    const struct group *group = check->slot->committed;
    if (s->topic->is_subscribed) {
        bool has_limit = group_policy_setting(group, GROUP_SETTING_MAX_SHARDS, 0) > 0;
        check->result.unowned[has_limit ? UNOWNED_LIMIT : UNOWNED_UNASSIGNED]++;
        if (is_lasting) {
            report(check, FINDING_UNOWNED, s);
        }
    } else if (s->lag > 0 || (s->lag < 0 && group->had_workers)) {
        check->result.unowned[UNOWNED_NO_SUBSCRIBER]++;
        if (is_lasting && (group->members_count > 0 || !group->had_workers)) {
            report(check, FINDING_NO_SUBSCRIBER, s);
        }
    }
}

static void check_status(struct check *check, const struct sample *s, enum shard_status status)
{
    bool has_first_subscriber = s->topic->is_subscribed && !s->topic->was_subscribed;
    if (status != s->track->status || has_first_subscriber) {
        s->track->status = (uint8_t)status;
        s->track->status_ms = check->track->now_ms;
    }
    int64_t age_ms = check->track->now_ms - s->track->status_ms;
    check_failing(check, s, age_ms);
    if (status == SHARD_STATUS_STALLED && !s->track->is_failing) {
        report_stalled(check, s);
    } else if (status == SHARD_STATUS_UNOWNED) {
        check_unowned(check, s, age_ms >= check->threshold_ms);
    } else if (status == SHARD_STATUS_MOVING && age_ms >= check->threshold_ms) {
        report_moving(check, s, age_ms);
    } else if (status == SHARD_STATUS_PAUSED) {
        check->result.unowned[UNOWNED_PAUSED]++;
        report_paused(check, s);
    } else if (status == SHARD_STATUS_BACKING_OFF) {
        if (s->owner == NULL) {
            check->result.unowned[UNOWNED_BACKING_OFF]++;
        }
    }
    /* Also between back-offs, so that the finding lasts as long as the crash loop. */
    int32_t strikes = strikes_of(check->slot, s->topic->id, s->partition).strikes;
    if (status != SHARD_STATUS_PAUSED && status != SHARD_STATUS_INACTIVE && strikes > 1) {
        report_suspect(check, s, strikes);
    }
}

/* ---- All shards ---- */

static double load_of(const struct check *check, const struct sample *s)
{
    const struct group_runtime *runtime = check->slot->runtime;
    const struct topic_loads *loads =
        runtime == NULL || runtime->consumer == NULL
            ? NULL
            : sorted_array_find(&runtime->consumer->balance.loads.topics, s->topic->id);
    const struct shard_load *shard =
        loads == NULL ? NULL : sparse_find(&loads->shards, sizeof *shard, s->partition);
    return shard != NULL && shard->known_until_ms > check->track->checked_ms ? (double)shard->load
                                                                             : 0;
}

static bool is_running(enum shard_status status)
{
    return status == SHARD_STATUS_RUNNING || status == SHARD_STATUS_STALLED;
}

static void check_shard(struct check *check, const struct topic *topic, struct sample *s)
{
    const struct group *group = check->slot->committed;
    s->owner = group->consumer != NULL ? consumer_owner(group, topic->id, s->partition)
                                       : group_member_by_id(group, s->track->classic_owner);
    s->track->classic_owner = 0;
    s->row = offsets_find(&group->offsets, topic->id, s->partition);
    struct lag lag = lag_of(check->health->server, topic, s->partition, s->row, check->wall_ms);
    bool is_empty = lag.end == max(lag.start, 0); /* retention may have deleted all records */
    /* Kafka's last offset may be a transaction marker, which consumers need not commit. */
    s->lag = is_empty || (topic->is_upstream && lag.offsets == 1) ? 0 : lag.offsets;
    track_progress(check, s, s->owner != NULL && is_running(s->track->status));
    enum shard_status status =
        shard_status_of(check->health, check->slot, topic, s->partition, s->owner);
    check_status(check, s, status);
    if (status == SHARD_STATUS_INACTIVE) {
        check->finished_count++;
        return;
    }
    if (s->topic->is_subscribed) {
        check->shards_count++;
    }
    if (s->lag == 0) {
        check->finished_count++;
    }
    if (s->lag != 0 && status != SHARD_STATUS_PAUSED) {
        check->waiting_count++;
    }
    check->lag += status == SHARD_STATUS_RUNNING && s->lag > 0 ? (double)s->lag : 0;
    check->result.load += load_of(check, s);
}

static void check_partitions(struct check *check, struct topic_track *track)
{
    int32_t running = 0;
    int32_t behind = 0;
    size_t cursor = 0;
    const struct topic *topic;
    for (int32_t i = 0; (topic = state_topic_in_order(check->state, track->id, &cursor)) != NULL &&
                        i < min(track->count, topic->partitions_count);
         i++) {
        struct sample s = {.topic = track, .partition = i, .track = &track->shards[i]};
        check_shard(check, topic, &s);
        if (is_running(s.track->status) && s.lag < 0) {
            running++;
            if (s.track->round != track->round) {
                behind++;
            }
        }
        check_step(check, SHARD_BYTES + (s.row == NULL ? 0 : offset_row_metadata(s.row).len));
    }
    if (running >= ROUND_SHARDS_MIN && behind <= max(1, running / 10)) {
        track->round++;
    }
}

static void track_committed_topics(struct check *check)
{
    uint64_t last = 0;
    uint32_t at = check->slot->committed->offsets.count;
    for (const struct offset_row *row;
         (row = offsets_previous(&check->slot->committed->offsets, &at)) != NULL;
         check_step(check, 0)) {
        struct topic_track *track =
            row->topic == last ? NULL
                               : check_topic(check, state_topic_by_id(check->state, row->topic));
        if (track != NULL) {
            track->has_offsets = true;
        }
        last = row->topic;
    }
}

void check_shards(struct check *check)
{
    track_committed_topics(check);
    /* A worker in a crash loop may never live long enough to be seen by a check. */
    for (uint64_t id = 0; (id = strikes_next_topic(check->slot, id)) != 0; check_step(check, 0)) {
        check_topic(check, state_topic_by_id(check->state, id));
    }
    uint64_t at = 0;
    for (struct topic_track *track; (track = sorted_array_next(&check->track->topics, &at)) != NULL;
         check_step(check, 0)) {
        /* Workers that never save leave no other trace of their topics. */
        const struct group *group = check->slot->committed;
        bool is_kept = group->had_workers && group->members_count == 0 &&
                       state_topic_by_id(check->state, track->id) != NULL;
        if (track->is_subscribed || track->has_offsets || is_kept) {
            check_partitions(check, track);
            track->was_subscribed = track->is_subscribed;
            track->is_subscribed = track->has_offsets = false;
        } else {
            check_drop_topic(check->health, check->track, track);
        }
    }
}
