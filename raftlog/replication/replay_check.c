#include "raftlog/replication/replay_check.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftlog/disk/disk_error.h"
#include "raftlog/disk/hash_file.h"
#include "raftlog/raftlog_state.h"
#include "rpc/base/ensure.h"

/* ---- Comparing ---- */

bool replay_check_is_pending(const struct replay_check *check)
{
    return check->expected.index != 0;
}

bool replay_check_awaits_other_release(const struct replay_check *check)
{
    return replay_check_is_pending(check) && strcmp(check->expected.release, check->release) != 0;
}

void raftlog_describe_replay_mismatch(const struct raftlog_saved_hash *saved,
                                      const char *release,
                                      const char *dir,
                                      char *message,
                                      size_t message_len)
{
    snprintf(message, message_len,
             "release %s does not get the state from this node's log that release %s had at index "
             "%" PRIu64
             "; the data is intact, so run %s again; to change the release, create a backup with "
             "%s and restore it with %s; only if a majority of the nodes still serves with %s, "
             "delete %s/state_hash instead; otherwise that can give groups each other's offsets",
             release, saved->release, saved->index, saved->release, saved->release, release,
             release, dir);
}

static void report_mismatch(const struct replay_check *check, const struct report *report)
{
    /* The same code has given two results, so one of them is the hardware's fault. It is more
     * likely the earlier one, which a long run had time to damage. The replay has repaired that. */
    if (!replay_check_awaits_other_release(check)) {
        report_log(report, RAFTLOG_ERROR,
                   "raftlog_replay_differs index=%" PRIu64
                   " dir=%s: the log gives another state than this node had before it stopped; the "
                   "node continues with the log's; check this machine's memory, and report it",
                   check->expected.index, check->dir);
        return;
    }

    char message[RAFTLOG_MISMATCH_MESSAGE_BYTES];
    raftlog_describe_replay_mismatch(&check->expected, check->release, check->dir, message,
                                     sizeof message);
    report->events->replay_mismatch(report->ctx, message);
    abort(); /* it must not return */
}

void replay_check_advance(struct replay_check *check, const struct report *report, uint64_t index)
{
    if (!replay_check_is_pending(check) || index < check->expected.index) {
        return;
    }
    /* A snapshot can skip the index. It holds a state instead of entries, and has its own hash. */
    if (index == check->expected.index) {
        uint64_t hash = report->events->state_hash(report->ctx);
        if (hash != check->expected.hash) {
            report_mismatch(check, report);
        }
    }
    check->expected.index = 0;
}

/* ---- Saving ---- */

static void log_file_error(const struct raftlog *log, int error)
{
    report_log(&log->report, RAFTLOG_WARN,
               "raftlog_hash_not_saved file=%s/state_hash error='%s': an upgrade or a rollback "
               "could change this node's state unnoticed; check this disk, then restart the node",
               log->data.dir, uv_strerror(error));
}

bool raftlog_replay_check_open(struct raftlog *log, char *message, size_t len)
{
    struct replay_check *check = &log->fsm.replay_check;
    check->dir = log->data.dir;
    check->release = log->options.release;

    /* An empty node may form a new cluster, in which the saved index means something else. */
    int rv = 0;
    if (log->startup.join_state == HELLO_EMPTY) {
        rv = hash_file_remove(check->dir);
    }
    if (rv == 0) {
        rv = hash_file_open(&check->file, check->dir, &check->expected);
    }

    /* An unreadable sector is damage. After another error, such as a wrong owner, the file may be
     * intact, and a start without it would skip the check. */
    if (rv == -EIO) {
        log_file_error(log, rv);
        rv = hash_file_read(check->dir, &check->expected); /* perhaps only a sync has failed */
    }
    if (rv != 0) {
        return disk_error_format(message, len, rv, "cannot use %s/state_hash", check->dir);
    }
    return true;
}

static bool is_save_due(const struct raftlog *log)
{
    const struct replay_check *check = &log->fsm.replay_check;
    /* A save during the replay would replace the hash that is yet to be compared. */
    if (check->file.fd < 0 || replay_check_is_pending(check)) {
        return false;
    }
    return log->fsm.index != check->saved_index;
}

static void write_in_thread(uv_work_t *work)
{
    struct raftlog *log = work->data;
    struct replay_check *check = &log->fsm.replay_check;
    check->result = hash_file_write(&check->file, &check->writing);
}

static void on_written(uv_work_t *work, int status);

static void begin_save(struct raftlog *log)
{
    struct replay_check *check = &log->fsm.replay_check;
    check->writing = (struct raftlog_saved_hash){
        .index = log->fsm.index, .hash = log->report.events->state_hash(log->report.ctx)};
    snprintf(check->writing.release, sizeof check->writing.release, "%s", check->release);
    check->is_writing = true;
    check->work.data = log;
    ensure(uv_queue_work(log->loop, &check->work, write_in_thread, on_written) == 0);
}

static void on_written(uv_work_t *work, int status)
{
    struct raftlog *log = work->data;
    struct replay_check *check = &log->fsm.replay_check;
    ensure(status == 0);
    check->is_writing = false;
    if (check->result == 0) {
        check->saved_index = check->writing.index;
    } else if (!check->has_failed) {
        log_file_error(log, check->result);
    }
    check->has_failed = check->result != 0;

    if (check->closed == NULL) {
        return;
    }
    /* The timer may have begun this write before the last entries were applied. */
    if (check->writing.index != log->fsm.index) {
        begin_save(log);
    } else {
        check->closed(log);
    }
}

void raftlog_replay_check_tick(struct raftlog *log)
{
    if (!log->fsm.replay_check.is_writing && is_save_due(log)) {
        begin_save(log);
    }
}

void raftlog_replay_check_close(struct raftlog *log, void (*closed)(void *log))
{
    struct replay_check *check = &log->fsm.replay_check;
    raftlog_replay_check_tick(log);
    if (check->is_writing) {
        log->open_parts++;
        check->closed = closed;
    }
}
