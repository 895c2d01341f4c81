#include "server/gateway/offsets/offset_sync.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/coordinator.h"
#include "server/gateway/offsets/ledger.h"
#include "server/gateway/offsets/move.h"
#include "server/gateway/offsets/move_handover.h"
#include "server/gateway/offsets/offset_sync_state.h"

enum { TICK_MS = 50 };

static void schedule_tick(struct offset_sync *sync)
{
    sync_tasks_schedule(sync, &sync->tick, 0);
}

/* ---- Imports requested by the coordinator ---- */

struct import_job {
    uint64_t number;
    enum import_kind kind;
    struct span topics;
    enum group_start start;
};

static const struct {
    int32_t slots;
    int64_t gap_ms;
} QUEUES[IMPORT_QUEUES] = {
    [IMPORT_QUEUE_KNOWN] = {OFFSET_SYNC_IMPORTS, 0},
    [IMPORT_QUEUE_NEW] = {OFFSET_SYNC_NEW_IMPORTS, OFFSET_SYNC_NEW_IMPORT_GAP_MS},
    [IMPORT_QUEUE_IDLE] = {OFFSET_SYNC_IDLE_IMPORTS, OFFSET_SYNC_IDLE_GAP_MS},
    [IMPORT_QUEUE_MOVES] = {LIMIT_CONCURRENT_MOVES, 0},
};

static struct move_options move_options_of(const struct sync_task *task)
{
    const struct import_job *job = task->data;
    return (struct move_options){
        .is_dry_run = job->kind == IMPORT_CHECK_MOVE_IN || job->kind == IMPORT_CHECK_MOVE_OUT,
        .start = job->start,
    };
}

/* The doctor does not check a group that has moved to Kafka, so the move itself warns of the
 * foreign changes that it overwrites. */
static bool move_to_kafka(struct sync_task *task, struct move_options options)
{
    const struct group *group = sync_task_owned_group(task);
    uint64_t id = group == NULL ? 0 : group->id;
    if (move_out(task, options) != MOVE_OK) {
        return false;
    }
    if (id == 0) {
        return true;
    }
    /* A real move has compared the offsets before it wrote them. */
    if (options.is_dry_run) {
        conflict_check_compare(task);
    }
    if (foreign_changes_find(task->sync, id) != NULL) {
        sync_task_add_caveat(task,
                             "Offsets were changed directly in Kafka, and a move replaces "
                             "them with Roster's. If that change was intended, repeat it "
                             "after the move; see changed_in_kafka in the leader's log.");
    }
    return true;
}

static bool merge_and_resolve(struct sync_task *task)
{
    if (!import_merge(task)) {
        return false;
    }
    return txn_outcome_resolve(task, TXN_OUTCOME_ALL);
}

/* The merge comes first, since a topic that has offsets in Kafka needs no start. */
static bool merge_and_start(struct sync_task *task, struct span topics, enum group_start start)
{
    if (!merge_and_resolve(task)) {
        return false;
    }
    return start_offsets_store(task, topics, start);
}

static bool check_conflict_and_merge(struct sync_task *task)
{
    /* Requests proceed even if the check fails, so they need not wait while Kafka is unreachable.
     */
    struct endpoint any;
    if (!kafka_client_pick(task->sync->kafka, &any)) {
        return false;
    }
    if (!conflict_check_run(task, CONFLICT_CHECK_ONLY)) {
        return false;
    }
    return import_merge(task);
}

static bool execute(struct sync_task *task, const struct import_job *job)
{
    ensure(job->kind != IMPORT_ADOPT); /* see run_adoption() */
    if (!import_covers(task, job->topics)) {
        return false;
    }
    switch (job->kind) {
        case IMPORT_TXN_OUTCOME:
            return txn_outcome_resolve(task, TXN_OUTCOME_ALL);
        case IMPORT_MERGE:
            return merge_and_resolve(task);
        case IMPORT_START_EARLIEST:
            return merge_and_start(task, job->topics, GROUP_START_EARLIEST);
        case IMPORT_START_LATEST:
            return merge_and_start(task, job->topics, GROUP_START_LATEST);
        case IMPORT_CONFLICT_CHECK:
            return check_conflict_and_merge(task);
        case IMPORT_DELETE:
            return import_for_deletion(task);
        case IMPORT_GROUP:
            return move_import(task) == MOVE_OK;
        case IMPORT_MARK:
            return move_mark(task) == MOVE_OK;
        case IMPORT_MOVE_IN:
        case IMPORT_CHECK_MOVE_IN:
            return move_in(task, move_options_of(task)) == MOVE_OK;
        case IMPORT_MOVE_OUT:
        case IMPORT_CHECK_MOVE_OUT:
            return move_to_kafka(task, move_options_of(task));
        default: /* IMPORT_COPY */
            return import_copy(task);
    }
}

static void run_import(struct sync_task *task)
{
    const struct import_job *import_job = task->data;
    struct offset_sync_request done = {.import_id = (int64_t)import_job->number,
                                       .has_failed = true};
    if (group_sync_lock(task)) {
        done.has_failed = !execute(task, import_job);
        done.message = done.has_failed ? task->warning : task->caveat;
        /* The import has found a kind of group that only Kafka coordinates. The mark sends the
         * client's retry there. */
        bool is_mark_or_move = import_job->kind >= IMPORT_MARK;
        bool needs_mark = task->is_share_or_streams && !is_mark_or_move;
        if (needs_mark && !sync_task_is_upstream(task)) {
            move_mark(task);
        }
        group_sync_unlock(task);
    }
    sync_task_call(task, REQUEST_OFFSET_SYNC_IMPORT_DONE, &done);
    schedule_tick(task->sync);
}

/* Retries, because a node that has just started may not reach Kafka yet. The coordinator limits how
 * long requests wait. */
static void run_adoption(struct sync_task *task)
{
    const struct import_job *import_job = task->data;
    struct offset_sync_request done = {.import_id = (int64_t)import_job->number,
                                       .has_failed = true};
    int64_t until_ms = sync_tasks_now_ms(task->sync) + OFFSET_SYNC_ADOPT_MS;
    do {
        if (group_sync_lock(task)) {
            done.has_failed = !import_adopt(task);
            group_sync_unlock(task);
        }
        sync_task_mark_stalled(task);
        /* With a warning, Kafka has responded, and the waiting requests must fail. */
        bool is_decided = !done.has_failed || task->warning.len > 0;
        if (is_decided || sync_tasks_now_ms(task->sync) >= until_ms) {
            break;
        }
    } while (sync_task_sleep(task, OFFSET_SYNC_ADOPT_RETRY_MS));

    /* An overdue adoption has no timeout, so the coordinator must get this. */
    while (sync_task_call(task, REQUEST_OFFSET_SYNC_IMPORT_DONE, &done).error_code != KAFKA_NONE) {
        if (!sync_task_sleep(task, OFFSET_SYNC_ADOPT_RETRY_MS)) {
            break;
        }
    }
    schedule_tick(task->sync);
}

static bool begin_import(struct offset_sync *sync, enum import_queue queue)
{
    struct import_spec spec;
    if (!import_waits_next(sync->server->driver.coordinator, queue, sync_tasks_now_ms(sync),
                           &spec)) {
        return false;
    }

    struct group_sync *group_sync = group_sync_hold(sync, spec.group);
    struct sync_task *task =
        sync_task_new(sync, group_sync, spec.kind == IMPORT_ADOPT ? run_adoption : run_import);
    struct import_job *job = arena_alloc(&task->arena, sizeof *job);
    *job = (struct import_job){
        .number = spec.number,
        .kind = spec.kind,
        .topics = arena_copy(&task->arena, spec.topics),
        .start = spec.start,
    };
    task->data = job;
    task->slot_count = &sync->imports[queue];
    sync->imports[queue]++;

    /* What the import stores counts against the quota of the client that has caused it. */
    if (spec.principal != NULL) {
        task->req.principal = principal_hold(spec.principal);
    }
    task->req.client_host = arena_copy(&task->arena, spec.client_host);
    return true;
}

/* Returns the delay in ms until the queue should be polled again. */
static int64_t begin_imports(struct offset_sync *sync, enum import_queue queue, int64_t now_ms)
{
    int64_t *next_ms = &sync->next_ms[queue];
    while (sync->imports[queue] < QUEUES[queue].slots && now_ms >= *next_ms) {
        if (!begin_import(sync, queue)) {
            break;
        }
        *next_ms = now_ms + QUEUES[queue].gap_ms;
    }
    return *next_ms > now_ms ? *next_ms - now_ms : TICK_MS;
}

/* ---- Background rounds ---- */

/* Whether a stale group has committed since the outage. Until then its clients may yet turn to
 * Kafka, so only a request starts the adoption. */
static bool has_resumed(const struct sync_task *task)
{
    return sync_task_is_stale(task) && group_cutover_of(sync_task_group(task))->changed >
                                           state_totals(offset_sync_state(task->sync))->outage;
}

static void serve_needs(struct sync_task *task)
{
    /* Cleared before the first wait, so that needs that arise during the round get another. */
    unsigned needs = task->group_sync->needs;
    task->group_sync->needs = 0;

    if ((needs & GROUP_SYNC_UNMARK) != 0) {
        move_unmark(task);
    }
    if ((needs & GROUP_SYNC_PROBE) != 0) {
        denial_probe_suspects(task);
    }
    /* These two queue the group again themselves if they leave work undone. */
    if ((needs & GROUP_SYNC_RESOLVE) != 0) {
        txn_outcome_resolve(task, TXN_OUTCOME_PENDING);
    }
    if ((needs & GROUP_SYNC_WRITE) != 0) {
        bool is_written = mirror_write(task, MIRROR_DIRTY);
        if (is_written && has_resumed(task)) {
            import_adopt(task);
        }
    }

    unsigned checks = needs & (GROUP_SYNC_CHECK | GROUP_SYNC_AUDIT);
    if (checks != 0) {
        bool is_audit = (checks & GROUP_SYNC_AUDIT) != 0;
        if (!conflict_check_run(task, is_audit ? CONFLICT_CHECK_AND_REPAIR : CONFLICT_CHECK_ONLY)) {
            group_sync_queue(task->sync, task->group_sync, checks);
        }
    }
}

static void run_round(struct sync_task *task)
{
    if (group_sync_lock(task)) {
        serve_needs(task);
        group_sync_unlock(task);
    } else {
        group_sync_queue(task->sync, task->group_sync, 0); /* it still has its needs */
    }
    schedule_tick(task->sync); /* for a round that waits for this slot */
}

static void begin_rounds(struct offset_sync *sync, int64_t now_ms)
{
    for (int n = 0; n < OFFSET_SYNC_SCAN_GROUPS && sync->rounds < OFFSET_SYNC_ROUNDS; n++) {
        struct group_sync *group_sync = group_sync_next_due(sync, now_ms);
        if (group_sync == NULL) {
            return;
        }
        /* The queue's reference keeps a denial until it expires. */
        if (denial_find(sync, group_sync->name) != NULL) {
            group_sync_queue(sync, group_sync, 0);
        }
        if (group_sync->needs != 0) {
            struct sync_task *task = sync_task_new(sync, group_sync, run_round);
            task->slot_count = &sync->rounds;
            sync->rounds++;
        } else {
            group_sync_release(sync, group_sync);
        }
    }
}

/* ---- Leadership ---- */

static void end_term(struct offset_sync *sync)
{
    sync->term = 0;
    sync->is_loaded = false;
    sync->counters.lag_ms = 0;
    sync_tasks_cancel(sync);
    foreign_changes_forget_all(sync);
    for (struct group_sync *group_sync;
         (group_sync = group_sync_next_due(sync, INT64_MAX)) != NULL;) {
        group_sync_release(sync, group_sync);
    }
}

static void follow_leadership(struct offset_sync *sync)
{
    const struct driver *driver = &sync->server->driver;
    const struct state_totals *totals = state_totals(offset_sync_state(sync));
    uint64_t term = coordinator_term(driver->coordinator);
    if (sync->term != 0 && sync->term != term) {
        end_term(sync);
    }
    if (sync->term == 0 && driver_is_leading(driver)) {
        sync->term = term;
        /* The previous leader's last mirror write may still be on its way to Kafka: R32 (moves). */
        sync->writes_settle_ms =
            sync_tasks_now_ms(sync) + OFFSET_SYNC_FRESH_MS + OFFSET_SYNC_WRITE_MS;
        sync->term_index = totals->index;
        move_resume_all(sync);
        sync_task_new(sync, NULL, group_scan_local);
        sync_task_new(sync, NULL, group_scan_kafka);
        sync_task_new(sync, NULL, group_scan_lag);
        sync_task_new(sync, NULL, foreign_changes_expire);
    }
}

static void tick(void *ctx, struct deadline *deadline)
{
    struct offset_sync *sync = ctx;
    int64_t now_ms = sync_tasks_now_ms(sync);
    follow_leadership(sync);
    int64_t delay_ms = TICK_MS;
    if (sync->term != 0) {
        for (enum import_queue queue = 0; queue < IMPORT_QUEUES; queue++) {
            int64_t ms = begin_imports(sync, queue, now_ms);
            delay_ms = min(delay_ms, ms);
        }
        begin_rounds(sync, now_ms);
    }
    sync_tasks_schedule(sync, deadline, delay_ms);
}

static void on_import_queued(void *ctx)
{
    schedule_tick(ctx);
}

static void on_group_changed(void *ctx, const struct group *group)
{
    foreign_changes_review(ctx, group);
    group_sync_queue_group(ctx, group);
}

/* ---- Public functions ---- */

struct offset_sync *offset_sync_new(struct server *server, struct kafka_client *kafka)
{
    struct offset_sync *sync = memory_new(sizeof *sync);
    sync->server = server;
    sync->kafka = kafka;
    TAILQ_INIT(&sync->groups.queue);
    sync_tasks_init(sync);
    deadline_init(&sync->tick, tick);
    schedule_tick(sync);
    import_waits_observe(server->driver.coordinator,
                         &(struct import_waits_observer){on_import_queued, on_group_changed, sync});
    return sync;
}

static void free_sync(uv_handle_t *handle)
{
    free(container_of(handle, struct offset_sync, tasks.alarm.timer));
}

void offset_sync_free(struct offset_sync *sync)
{
    import_waits_observe(sync->server->driver.coordinator, NULL);
    end_term(sync);
    sync_tasks_close(sync);
    table_close(&sync->groups.by_name);
    sorted_array_close(&sync->groups.by_number);
    sorted_array_close(&sync->kafka_copies);
    uv_close((uv_handle_t *)&sync->tasks.alarm.timer, free_sync);
}

int64_t offset_sync_commits_count(const struct offset_sync *sync)
{
    return sync->commits.used;
}

int16_t offset_sync_check_commit(const struct request *req)
{
    const struct txn_offset_commit_request *request = req->body;
    int64_t size = 0;
    for (int32_t i = 0; i < request->topics_count; i++) {
        /* A topic without partitions counts too, so that this also limits the topics. */
        size += max(request->topics[i].partitions_count, 1);
        if (size > OFFSET_SYNC_COMMIT_PARTITIONS) {
            return KAFKA_INVALID_COMMIT_OFFSET_SIZE;
        }
        if (request->topics[i].name.len > LIMIT_TOPIC_NAME_BYTES) {
            return KAFKA_INVALID_TOPIC_EXCEPTION;
        }
        for (int32_t k = 0; k < request->topics[i].partitions_count; k++) {
            if (request->topics[i].partitions[k].committed_metadata.len > LEDGER_METADATA_BYTES) {
                return KAFKA_OFFSET_METADATA_TOO_LARGE;
            }
        }
    }
    return KAFKA_NONE;
}

void offset_sync_commit(struct offset_sync *sync, struct request *req, offset_sync_done *done)
{
    follow_leadership(sync);
    txn_commit_begin(sync, req, done);
}

const struct offset_sync_counters *offset_sync_counters(const struct offset_sync *sync)
{
    return &sync->counters;
}

bool offset_sync_is_loaded(const struct offset_sync *sync)
{
    return sync->is_loaded;
}

struct span offset_sync_move_hold(const struct offset_sync *sync, struct span group)
{
    const struct group_sync *group_sync = group_sync_find(sync, group);
    if (group_sync == NULL || !group_routes_is_moving(offset_sync_state(sync), group)) {
        return SPAN_EMPTY;
    }
    return buf_span(&group_sync->move_hold);
}

bool offset_sync_next_group(const struct offset_sync *sync,
                            uint64_t *at,
                            struct offset_sync_group *group)
{
    const struct group_sync *group_sync;
    while ((group_sync = sorted_array_next(&sync->groups.by_number, at)) != NULL) {
        if (group_sync->dirty_ms < 0 && group_sync->direct_members == 0) {
            continue;
        }
        *group = (struct offset_sync_group){
            .name = group_sync->name,
            .lag_ms = group_sync_lag_ms(sync, group_sync),
            .error = group_sync->error,
            .direct_members = group_sync->direct_members,
            .client_id = group_sync_text(&group_sync->client_id),
            .client_host = group_sync_text(&group_sync->client_host),
        };
        return true;
    }
    return false;
}
