#include "server/backup/backup_job.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/driver/driver_log.h"
#include "server/system/clock.h"

struct backup_job {
    uv_work_t work;
    struct driver *driver;
    struct backup_origin origin;
    struct snapshot_view *frozen;
    struct backup_tail tail;
    enum backup_result result;
    struct buf file;
    backup_job_done *done;
    void *ctx;
};

/* Makes [state] a copy of the frozen one. */
static bool copy_state(const struct backup_job *job, struct state *state)
{
    struct buf encoded = BUF_EMPTY;
    state_encode(job->frozen, &encoded);
    int rv = state_restore(state, buf_span(&encoded));
    buf_close(&encoded);
    return rv == 0;
}

/* The tail may never be committed, so it is applied to a state of its own. */
static void encode_with_tail(struct backup_job *job)
{
    struct state *state = state_new();
    if (copy_state(job, state)) {
        job->result = backup_encode_with_tail(&job->origin, state, &job->tail, &job->file);
    } else {
        job->result = BACKUP_UNREADABLE;
    }
    state_free(state);
}

static void in_thread(uv_work_t *work)
{
    struct backup_job *job = work->data;
    bool has_tail = job->tail.proposals.len > 0 || job->tail.required_hash.index != 0;
    if (job->result == BACKUP_OK && has_tail) {
        encode_with_tail(job);
    } else if (job->result == BACKUP_OK) {
        backup_encode(&job->origin, job->frozen, &job->file);
    }
    buf_close(&job->tail.proposals);
}

static void on_encoded(uv_work_t *work, int status)
{
    struct backup_job *job = work->data;
    ensure(status == 0);
    job->done(job->ctx, job->result, job->file);
    driver_log_release(job->driver, job->frozen);
    free(job);
}

void backup_job_start(const struct config *config,
                      struct driver *driver,
                      bool with_tail,
                      backup_job_done *done,
                      void *ctx)
{
    struct backup_job *job = memory_new(sizeof *job);
    *job = (struct backup_job){.work.data = job,
                               .driver = driver,
                               .origin = {.cluster_id = config->cluster_id,
                                          .identity = driver->cluster_identity,
                                          .made_s = clock_wall_ms() / 1000},
                               .result = BACKUP_OK,
                               .done = done,
                               .ctx = ctx};

    /* Both are taken on the loop's thread, so the tail begins exactly where the view ends. */
    job->frozen = driver_log_freeze(driver);
    if (with_tail) {
        bool is_readable = raftlog_tail_visit(driver->log, backup_tail_append, &job->tail);
        job->result = is_readable ? BACKUP_OK : BACKUP_UNREADABLE;
        job->tail.required_hash = raftlog_tail_required_hash(driver->log);
    }
    ensure(uv_queue_work(driver->loop, &job->work, in_thread, on_encoded) == 0);
}
