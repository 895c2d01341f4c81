/* Checks each shard of a group's topics. */

#include "rpc/base/minmax.h"
#include "server/admin/health/check.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/failures/failures.h"
#include "server/core/group/consumer/failures/strikes.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/group_seek.h"
#include "server/gateway/gateway.h"
#include "server/gateway/metadata/metadata_sync.h"

enum {
    SHARD_BYTES = 3 * YIELD_STEP_BYTES,
    RESTART_THRESHOLDS = 5, /* how long a supervisor may take to restart a crashed worker */
};

struct finding *check_report(struct check *check, enum finding_code code, const struct sample *s)
{
    struct finding *finding = &check->findings[code];
    finding_add_shard(finding, s->topic->id, s->partition);
    if (s->owner != NULL) {
        finding_add_member(finding, s->owner->id);
    }
    return finding->count++ == 0 ? finding : NULL;
}

/* ---- Statuses ---- */

/* A single failure that a retry cures is no finding. A finding outlasts a move, during which no
 * owner reports. */
static void check_failing(struct check *check, const struct sample *s, int64_t age_ms)
{
    const struct failure_report *failure = failures_of(check->slot, s->topic->id, s->partition);
    if (s->track->status == SHARD_STATUS_FAILING) {
        s->track->is_failing |=
            failure->count >= LIMIT_FAILURE_ATTEMPTS || age_ms >= check->brief_ms / 4;
        if (!s->track->is_failing) {
            /* A new leader gets the report with the next heartbeat. */
            check_lasts(check, FINDING_FAILING, 0, check->brief_ms);
        }
    } else if (age_ms >= check->brief_ms / 4 || s->track->status == SHARD_STATUS_PAUSED) {
        s->track->is_failing = false;
    }
    struct finding *first = s->track->is_failing ? check_report(check, FINDING_FAILING, s) : NULL;
    if (first != NULL && failure != NULL && failure->error.len > 0) {
        finding_set_detail(first, "%.*s", (int)failure->error.len,
                           (const char *)failure->error.data);
    }
}

static void report_paused(struct check *check, const struct sample *s)
{
    const struct group *group = check->slot->committed;
    const struct policy_rule *pause = group_policy_pause(group, s->topic->id, s->partition);
    struct finding *finding = &check->findings[FINDING_PAUSED];
    if (check_report(check, FINDING_PAUSED, s) != NULL && pause->text.len > 0) {
        finding_set_detail(finding, "%.*s", (int)pause->text.len, (const char *)pause->text.data);
    }
    if (group_seek_is_waiting(group)) {
        finding->remedy = REMEDY_WAITING_SEEK;
    } else if (pause->partition < 0 || finding->count > FINDING_EXAMPLES) {
        finding->remedy = REMEDY_WIDE_PAUSE;
    }
}

static void report_moving(struct check *check, const struct sample *s, int64_t age_ms)
{
    struct finding *stuck = &check->findings[FINDING_REBALANCE_STUCK];
    if (check_report(check, FINDING_REBALANCE_STUCK, s) != NULL) {
        finding_set_detail(stuck, "not released for %lld s", (long long)age_ms / 1000);
    }
    stuck->count = stuck->members_count;
}

/* A crash loop also lasts between back-offs, until an owner survives or none returns. */
static bool is_crashing(const struct check *check, const struct sample *s, int64_t until_ms)
{
    const struct member_session *session =
        s->owner == NULL ? NULL : session_of(check->slot->runtime, s->owner);
    if (session == NULL) {
        return check->track->checked_ms - until_ms < RESTART_THRESHOLDS * check->brief_ms;
    }
    return session->consumer->heard_ms - max(until_ms, session->consumer->began_ms) <
           check->brief_ms / 2;
}

/* Lists only the shards with the most strikes: one that causes the crashes is hit by them all. */
static void check_strikes(struct check *check, const struct sample *s)
{
    struct shard_strikes shard = strikes_of(check->slot, s->topic->id, s->partition);
    int64_t saved_ms = s->row == NULL ? 0 : offset_row_commit_ms(s->row);
    check->any_saved_ms = max(check->any_saved_ms, saved_ms);
    if (shard.strikes >= check->most_strikes[1]) {
        check->most_strikes[1] = min(shard.strikes, check->most_strikes[0]);
        check->most_strikes[0] = max(shard.strikes, check->most_strikes[0]);
    }
    if (shard.strikes < max(check->strikes, 2) || s->track->status == SHARD_STATUS_PAUSED ||
        !is_crashing(check, s, shard.until_ms)) {
        return;
    }
    if (shard.strikes > check->strikes) {
        check->strikes = shard.strikes;
        check->saved_ms = saved_ms;
        check->findings[FINDING_BACKING_OFF] = (struct finding){.remedy = REMEDY_BACKING_OFF};
    }
    finding_set_detail(check_report(check, FINDING_BACKING_OFF, s), "%d crashes", shard.strikes);
}

static void check_unowned(struct check *check, const struct sample *s)
{
    const struct group *group = check->slot->committed;
    int64_t since_ms = s->track->status_ms;
    if (s->topic->is_subscribed) {
        bool has_limit = group_policy_setting(group, GROUP_SETTING_MAX_SHARDS, 0) > 0;
        check->result.unowned[has_limit ? UNOWNED_LIMIT : UNOWNED_UNASSIGNED]++;
        if (check_lasts(check, FINDING_UNOWNED, since_ms, check->threshold_ms)) {
            check_report(check, FINDING_UNOWNED, s);
        }
    } else if (s->lag > 0 || (s->lag < 0 && group->had_workers)) {
        bool is_empty = group->members_count == 0;
        int64_t period_ms = s->track->is_abandoned ? 0 : check->threshold_ms;
        check->result.unowned[UNOWNED_NO_SUBSCRIBER]++;
        if ((is_empty && (group->had_workers || check->is_disabled[FINDING_NO_MEMBERS])) ||
            check->is_disabled[FINDING_NO_SUBSCRIBER] ||
            !check_lasts(check, FINDING_NO_SUBSCRIBER, since_ms, period_ms)) {
            return;
        }
        if (is_empty && !s->track->is_abandoned && s->may_be_aborted &&
            s->track->end_ms <= since_ms) {
            check_progress_report_uncertain(check, s);
        } else if (check_report(check, FINDING_NO_SUBSCRIBER, s) != NULL && !is_empty) {
            check->findings[FINDING_NO_SUBSCRIBER].remedy = REMEDY_LEFT_TOPIC;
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
    if (status == SHARD_STATUS_UNOWNED) {
        check_unowned(check, s);
    } else if (status == SHARD_STATUS_MOVING &&
               check_lasts(check, FINDING_REBALANCE_STUCK, s->track->status_ms,
                           check->threshold_ms)) {
        report_moving(check, s, age_ms);
    } else if (status == SHARD_STATUS_PAUSED) {
        check->result.unowned[UNOWNED_PAUSED]++;
        report_paused(check, s);
    } else if (status == SHARD_STATUS_BACKING_OFF) {
        if (s->owner == NULL) {
            check->result.unowned[UNOWNED_BACKING_OFF]++;
        }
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

static void check_shard(struct check *check, const struct topic *topic, struct sample *s)
{
    const struct group *group = check->slot->committed;
    s->owner = group->consumer != NULL ? consumer_owner(group, topic->id, s->partition)
                                       : group_member_by_id(group, s->track->classic_owner);
    s->track->classic_owner = 0;
    s->row = offsets_find(&group->offsets, topic->id, s->partition);
    s->raw = lag_of(check->health, check->slot, topic, s->partition, s->row, check->wall_ms);
    check_progress_track(check, topic, s);
    enum shard_status status =
        shard_status_of(check->health, check->slot, topic, s->partition, s->owner);
    check_status(check, s, status);
    if (status == SHARD_STATUS_INACTIVE) {
        check->finished_count++;
        return;
    }
    check_strikes(check, s);
    check_progress(check, topic, s);
    if (s->topic->is_subscribed) {
        check->shards_count++;
    }
    if (s->lag == 0) {
        check->finished_count++;
    }
    if (s->lag != 0 && status != SHARD_STATUS_PAUSED) {
        check->waiting_count++;
    }
    if (s->raw.offsets >= 0) {
        check->result.lag =
            min(max(check->result.lag, 0), INT64_MAX - s->raw.offsets) + s->raw.offsets;
    }
    check->result.lag_ms = max(check->result.lag_ms, s->raw.time_ms);
    check->result.load += load_of(check, s);
}

static void check_partitions(struct check *check, struct topic_track *track)
{
    const struct gateway *gateway = check->health->server->to_kafka;
    if (gateway != NULL && !track->has_offsets) {
        metadata_sync_watch(gateway->metadata_sync, state_topic_by_id(check->state, track->id));
    }
    track->had_backlog = false;
    size_t cursor = 0;
    const struct topic *topic;
    for (int32_t i = 0; (topic = state_topic_in_order(check->state, track->id, &cursor)) != NULL &&
                        i < min(track->count, topic->partitions_count);
         i++) {
        struct sample s = {.topic = track, .partition = i, .track = &track->shards[i]};
        check_shard(check, topic, &s);
        track->had_backlog |= s.track->backlog != NULL || s.track->is_abandoned;
        check_step(check, SHARD_BYTES + (s.row == NULL ? 0 : offset_row_metadata(s.row).len));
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
        /* Members that never commit leave no other trace of their topics. */
        const struct group *group = check->slot->committed;
        bool is_kept = (group->had_workers || track->had_backlog) && group->members_count == 0 &&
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
