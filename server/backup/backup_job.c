#include "server/backup/backup_job.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/build.h"
#include "server/core/state/snapshot/snapshot.h"
#include "server/driver/driver_log.h"
#include "server/system/backup_file.h"
#include "server/system/clock.h"

struct backup_job {
    uv_work_t work;
    const struct config *config;
    struct driver *driver;
    struct cluster_identity identity;
    struct snapshot_view *frozen;
    struct buf tail; /* for each proposal its struct raftlog_entry, then its bytes */
    bool is_readable;
    time_t made_s;
    struct buf file;
    backup_job_done *done;
    void *ctx;
};

static void encode(struct backup_job *job, struct snapshot_view *frozen)
{
    const struct state_totals *totals = &frozen->totals;
    char hash[20];
    char made[32];
    struct tm fields;
    snprintf(hash, sizeof hash, "%016llx", (unsigned long long)totals->hash);
    strftime(made, sizeof made, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&job->made_s, &fields));
    json_t *about =
        json_pack("{ss ss ss ss si sI ss sI sI sI}", "cluster_id", job->config->cluster_id,
                  "cluster_identity", job->identity.text, "made", made, "version", ROSTER_VERSION,
                  "feature_level", totals->feature_level, "index", (json_int_t)totals->index,
                  "state_hash", hash, "topics", (json_int_t)totals->topics, "groups",
                  (json_int_t)totals->groups, "offsets", (json_int_t)totals->offsets);
    backup_file_begin(&job->file, about);
    state_encode(frozen, &job->file);
    backup_file_end(&job->file);
    json_decref(about);
}

static void append_entry(void *ctx, const struct raftlog_entry *entry)
{
    buf_append(ctx, entry, sizeof *entry);
    buf_append(ctx, entry->data.data, entry->data.len);
}

/* Makes [state] a copy of the frozen one. */
static bool copy_state(const struct backup_job *job, struct state *state)
{
    struct buf encoded = BUF_EMPTY;
    state_encode(job->frozen, &encoded);
    int rv = state_restore(state, buf_span(&encoded));
    buf_close(&encoded);
    return rv == 0;
}

static bool apply_tail(const struct buf *tail, struct state *state)
{
    for (size_t at = 0; at < tail->len;) {
        struct raftlog_entry entry;
        memcpy(&entry, tail->data + at, sizeof entry);
        struct span records = span_of(tail->data + at + sizeof entry, entry.data.len);
        if (state_apply(state, entry.index, entry.term, entry.stamp_ms, records, NULL, 0) < 0) {
            return false;
        }
        at += sizeof entry + records.len;
    }
    return true;
}

/* The tail may never be committed, so it is applied to a state of its own. */
static void encode_with_tail(struct backup_job *job)
{
    struct state *state = state_new();
    bool is_valid = copy_state(job, state);
    if (is_valid) {
        is_valid = apply_tail(&job->tail, state);
    }
    if (is_valid) {
        struct snapshot_view *frozen = state_freeze(state);
        encode(job, frozen);
        state_release(state, frozen);
    }
    state_free(state);
}

static void in_thread(uv_work_t *work)
{
    struct backup_job *job = work->data;
    if (job->is_readable && job->tail.len > 0) {
        encode_with_tail(job);
    } else if (job->is_readable) {
        encode(job, job->frozen);
    }
    buf_close(&job->tail);
}

static void on_encoded(uv_work_t *work, int status)
{
    struct backup_job *job = work->data;
    ensure(status == 0);
    job->done(job->ctx, job->file);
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
                               .config = config,
                               .driver = driver,
                               .identity = driver->cluster_identity,
                               .is_readable = true,
                               .made_s = clock_wall_ms() / 1000,
                               .done = done,
                               .ctx = ctx};

    /* Both are taken on the loop's thread, so the tail begins exactly where the view ends. */
    job->frozen = driver_log_freeze(driver);
    if (with_tail) {
        job->is_readable = raftlog_tail_visit(driver->log, append_entry, &job->tail);
    }
    ensure(uv_queue_work(driver->loop, &job->work, in_thread, on_encoded) == 0);
}
