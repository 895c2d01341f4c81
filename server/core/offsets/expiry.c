/* The leader scans all groups every offsets.retention.check.interval.ms, one bounded batch per
 * tick. It proposes each batch's deletions and waits for them to be applied. Between these regular
 * passes, early passes remove only the offsets of deleted topics.
 *
 * The records are conditional, R5 (conditional decisions): an offset expires only if it was not
 * committed again. While the wall clock is untrusted, R19 (wall clock), only the offsets of deleted
 * topics expire. */
#include "server/core/offsets/expiry.h"

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/offsets/expiry_batch.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group_routes.h"
#include "server/core/state/records/record.h"

enum {
    RETRY_MS = 1000,     /* poll interval while a batch is in flight */
    MEMBERS_PER_ROW = 8, /* this many subscriptions cost as much to scan as one row */
    SHARDS_PER_ROW = 20  /* the same for the shards that apply visits to revoke grants */
};

struct expiry {
    struct deadline due;
    enum { PASS_NONE, PASS_REGULAR, PASS_EARLY } pass; /* the pass in progress */
    int64_t regular_ms;                                /* when the next regular pass is due */
    int64_t early_ms; /* when an early pass is due; INT64_MAX: none is scheduled */
    uint64_t at;      /* cursor for state_next_group() */
    uint64_t group;   /* the group in which the last batch stopped; 0: none */
    uint32_t row;     /* cursor for offsets_next() */
    /* The search for progress in that group. It precedes the scan, and uses the same cursor. */
    enum { PROGRESS_UNKNOWN, PROGRESS_NONE, PROGRESS_FOUND } progress;
    int64_t work; /* remaining budget of this batch, in rows */
    struct expiry_rule rule;
    struct record_expired_offset expired[LIMIT_SCAN_BATCH]; /* scratch space for a record */
    struct expiry_batch batch;
    bool is_in_flight;            /* the batch is proposed but not yet applied */
    struct sorted_array retained; /* the ids of expiry_retain_group(); the items mean nothing */
};

/* Schedules the next batch: at [earliest_ms] during a pass, and otherwise when a pass is due. */
static void set_due(struct coordinator *c, int64_t earliest_ms)
{
    struct expiry *expiry = c->expiry;
    int64_t due_ms = earliest_ms;
    if (expiry->pass == PASS_NONE) {
        int64_t next_pass_ms = min(expiry->early_ms, expiry->regular_ms);
        due_ms = max(due_ms, next_pass_ms);
    }
    deadline_set(&c->deadlines, &expiry->due, due_ms);
}

void expiry_schedule_early(struct coordinator *c)
{
    bool is_started = c->role != ROLE_FOLLOWING && c->has_begun;
    bool is_scheduled = c->expiry->early_ms != INT64_MAX;
    if (is_started && !is_scheduled) {
        c->expiry->early_ms = c->now_ms + LIMIT_EXPIRE_EARLY_MS;
        set_due(c, c->now_ms + 1);
    }
}

void expiry_retain_group(struct coordinator *c, uint64_t group, bool is_retained)
{
    struct sorted_array *retained = &c->expiry->retained;
    bool was_retained = sorted_array_find(retained, group) != NULL;
    if (is_retained && !was_retained) {
        sorted_array_put(retained, group, c->expiry);
    } else if (was_retained && !is_retained) {
        sorted_array_remove(retained, group);
    }
}

/* ---- Scanning ---- */

/* Finds out whether the group has made progress, unless that does not matter. Returns false if the
 * budget is spent first. */
static bool search_progress(struct coordinator *c, const struct group *group)
{
    struct expiry *expiry = c->expiry;
    bool matters = c->limits.keeps_progress && expiry->pass == PASS_REGULAR && !group->had_workers;
    if (!matters && expiry->progress == PROGRESS_UNKNOWN) {
        expiry->progress = PROGRESS_NONE;
        expiry->row = 0;
    }
    while (expiry->progress == PROGRESS_UNKNOWN) {
        if (expiry->work <= 0) {
            return false;
        }
        const struct offset_row *row = offsets_next(&group->offsets, &expiry->row);
        if (row == NULL || expiry_rule_is_progress(c->state, row)) {
            expiry->progress = row == NULL ? PROGRESS_NONE : PROGRESS_FOUND;
            expiry->row = 0;
        } else {
            expiry->work--;
        }
    }
    return true;
}

/* Scans rows until the budget is spent. Lists the [*expired] ones in expiry->expired, for the
 * record, and behind the batch's rows, for the log. Returns true at the end of the group. */
static bool scan_rows(struct coordinator *c, const struct group_slot *slot, int32_t *expired)
{
    struct expiry *expiry = c->expiry;
    struct expiry_batch *batch = &expiry->batch;
    struct expiry_rule *rule = &expiry->rule;
    bool has_ended = false;
    expiry_rule_init(rule, c, slot, expiry->progress == PROGRESS_FOUND);
    if (expiry->pass == PASS_EARLY) {
        rule->scope = EXPIRES_NONE; /* the offsets of deleted topics expire in any scope */
    }

    *expired = 0;
    /* The subscriptions that the rule has scanned count against the budget too. */
    while (expiry->work > rule->work / MEMBERS_PER_ROW) {
        const struct offset_row *row = offsets_next(&slot->committed->offsets, &expiry->row);
        if (row == NULL) {
            has_ended = true;
            break;
        }
        enum expiry_reason reason = expiry_rule_of(rule, row);
        expiry->work--;
        if (reason != EXPIRY_KEEP) {
            batch->rows[batch->rows_count + *expired] =
                (struct expiry_row){row->topic, row->partition, reason};
            expiry->expired[(*expired)++] =
                (struct record_expired_offset){.topic = row->topic,
                                               .partition = (uint64_t)row->partition,
                                               .version = offset_row_version(row)};
        }
    }
    expiry->work -= rule->work / MEMBERS_PER_ROW;
    return has_ended;
}

/* Whether the group must be kept even without offsets. */
static bool is_in_use(const struct state *state, const struct group_slot *slot)
{
    const struct group *group = slot->committed;
    if (runtime_phase(slot) != GROUP_EMPTY || group->pending_count > 0) {
        return true;
    }
    /* R29 (mirror): offsets that were deleted only here would be imported again. */
    if (group_cutover_needs_mirror(group, NULL)) {
        return true;
    }
    /* R32 (moves): a move hands over its starts only for a group that exists. */
    if (group_routes_is_moving(state, group->name)) {
        return true;
    }
    /* R34 (start): a new group of this name could start later. */
    if (group_start_keeps_group(state, group)) {
        return true;
    }
    /* Neither an operator's policy nor the pause of R35 (lost offsets) may be forgotten. */
    return group_policy_exists(state, group) || group_ext(group)->was_paused_for_loss;
}

/* Whether an empty group is kept as the only evidence that its work has stopped. Workers need not
 * save offsets. */
static bool awaits_members(const struct expiry *expiry, const struct group *group)
{
    bool expects_members =
        group->had_workers || sorted_array_find(&expiry->retained, group->id) != NULL;
    return expects_members && !expiry_rule_is_group_expired(&expiry->rule);
}

static void scan_group(struct coordinator *c, const struct group_slot *slot, struct buf *records)
{
    struct expiry *expiry = c->expiry;
    const struct group *group = slot->committed;
    if (!search_progress(c, group)) {
        expiry->group = group->id;
        return;
    }

    int32_t expired = 0;
    uint32_t first_row = expiry->row;
    bool has_ended = scan_rows(c, slot, &expired);
    expiry->group = has_ended ? 0 : group->id;
    if (!has_ended && expired > 0) {
        expiry->row = first_row; /* removal moves other rows into these positions */
    }

    bool has_nothing_left = has_ended && (uint32_t)expired == group->offsets.count;
    bool may_delete = expiry->pass == PASS_REGULAR && has_nothing_left;
    bool is_deleted = may_delete && !is_in_use(c->state, slot) && !awaits_members(expiry, group);
    if (expired == 0 && !is_deleted) {
        return;
    }

    struct expiry_group *found = expiry_batch_add(&expiry->batch, group);
    if (expired > 0) {
        struct record_offsets_expired record = {.group = group->id,
                                                .version = group->version,
                                                .offsets = expiry->expired,
                                                .offsets_count = expired};
        record_append(records, RECORD_OFFSETS_EXPIRED, &record);
        found->rows_count = expired;
        expiry->batch.rows_count += expired;
        expiry->work -= group_shards_search_cost(c->state, group) / SHARDS_PER_ROW;
    }
    if (is_deleted) {
        /* A commit may be applied first, and then the group stays. */
        struct record_group_deleted record = {.group = group->id, .only_without_offsets = true};
        record_append(records, RECORD_GROUP_DELETED, &record);
        found->is_deleted = true;
    }
}

/* Returns the group in which the last batch stopped, or the next one; NULL at the end. */
static struct group_slot *next_group(struct coordinator *c)
{
    struct expiry *expiry = c->expiry;
    if (expiry->group != 0) {
        struct group_slot *slot = state_group_by_id(c->state, expiry->group);
        if (slot != NULL) {
            return slot;
        }
    }
    expiry->row = 0;
    expiry->progress = PROGRESS_UNKNOWN;
    return state_next_group(c->state, &expiry->at);
}

/* Returns true if the pass is complete. */
static bool scan_groups(struct coordinator *c, struct buf *records)
{
    c->expiry->work = LIMIT_SCAN_BATCH;
    for (int n = 0; n < LIMIT_SCAN_BATCH && c->expiry->work > 0; n++) {
        const struct group_slot *slot = next_group(c);
        if (slot == NULL) {
            return true;
        }
        scan_group(c, slot, records);
    }
    return false;
}

/* ---- Proposing a batch ---- */

static void batch_done(struct coordinator *c,
                       struct proposal *proposal,
                       const struct apply_result *apply_results,
                       int count)
{
    struct expiry *expiry = c->expiry;
    (void)proposal;
    if (expiry_batch_log(c, &expiry->batch, apply_results, count, expiry->group)) {
        expiry->group = 0; /* the group is changing; leave it to the next pass */
    }
    for (int i = 0; i < count; i++) {
        if (apply_results[i].error == KAFKA_REBALANCE_IN_PROGRESS) {
            expiry_schedule_early(c); /* the remaining rows may belong to a deleted topic */
        }
    }
    expiry->is_in_flight = false;
    set_due(c, c->now_ms + 1);
}

static void give_up(struct coordinator *c,
                    struct proposal *proposal,
                    int16_t error,
                    bool is_rejected)
{
    struct expiry *expiry = c->expiry;
    (void)proposal;
    (void)error;
    expiry_schedule_early(c);
    if (is_rejected) {
        expiry->batch.is_rejected = true;
    }
}

static void drop(void *data)
{
    struct expiry *expiry = data;
    if (!expiry->batch.is_rejected) {
        expiry_batch_log_unknown(&expiry->batch);
    }
    expiry->is_in_flight = false;
}

static void propose(struct coordinator *c, struct buf *records)
{
    struct proposal *proposal = proposal_submit(c, NULL, records, batch_done);
    proposal->data = c->expiry;
    proposal->failed = give_up;
    proposal->drop = drop;
    c->expiry->is_in_flight = true;
}

static void begin_pass(struct coordinator *c)
{
    struct expiry *expiry = c->expiry;
    expiry->pass = expiry->regular_ms <= c->now_ms ? PASS_REGULAR : PASS_EARLY;
    if (expiry->pass == PASS_REGULAR) {
        expiry->regular_ms = c->now_ms + c->limits.offsets_check_interval_ms;
    }
    expiry->early_ms = INT64_MAX;
    expiry->at = 0;
    expiry->group = 0;
    expiry->row = 0;
}

/* The delay before an early pass counts from the end of the previous pass. Otherwise a client that
 * keeps deleting topics could make the leader scan continuously. */
static void end_pass(struct coordinator *c)
{
    struct expiry *expiry = c->expiry;
    expiry->pass = PASS_NONE;
    if (expiry->early_ms != INT64_MAX) {
        expiry->early_ms = c->now_ms + LIMIT_EXPIRE_EARLY_MS;
    }
}

static void run_batch(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct expiry *expiry = c->expiry;
    struct buf records = BUF_EMPTY;
    (void)deadline;
    if (expiry->is_in_flight) {
        set_due(c, c->now_ms + RETRY_MS);
        return;
    }

    if (expiry->pass == PASS_NONE) {
        begin_pass(c);
    }
    expiry_batch_clear(&expiry->batch);
    if (scan_groups(c, &records)) {
        end_pass(c);
    }
    if (expiry->batch.groups_count > 0) {
        propose(c, &records);
    }

    int64_t pause_ms = expiry->is_in_flight ? RETRY_MS : 1;
    set_due(c, c->now_ms + pause_ms);
}

/* ---- Lifecycle ---- */

void expiry_init(struct coordinator *c)
{
    c->expiry = memory_new(sizeof *c->expiry);
    deadline_init(&c->expiry->due, run_batch);
    expiry_batch_init(&c->expiry->batch, &c->effects);
}

void expiry_close(struct coordinator *c)
{
    expiry_batch_close(&c->expiry->batch);
    sorted_array_close(&c->expiry->retained);
    free(c->expiry);
    c->expiry = NULL;
}

void expiry_start(struct coordinator *c)
{
    c->expiry->pass = PASS_NONE;
    c->expiry->regular_ms = c->now_ms + c->limits.offsets_check_interval_ms;
    c->expiry->early_ms = c->now_ms + LIMIT_EXPIRE_EARLY_MS;
    set_due(c, c->now_ms);
}

void expiry_stop(struct coordinator *c)
{
    deadline_clear(&c->deadlines, &c->expiry->due);
}
