#include "raftlog/startup/recover.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "raftlog/disk/disk_error.h"
#include "raftlog/disk/epoch_file.h"
#include "raftlog/disk/installation.h"
#include "raftlog/disk/raft_dir.h"
#include "raftlog/membership/members.h"
#include "raftlog/raftlog_state.h"
#include "rpc/base/ensure.h"

/* ---- The join state ---- */

/* There is no marker, so this node has never voted, or its disk was emptied. */
static bool classify_unmarked(struct raftlog *log,
                              const struct raft_dir *found,
                              char *message,
                              size_t len)
{
    if (found->term > 1) { /* an emptied node that rejoins takes a term first (STARTUP_TAKE_TERM) */
        log->startup.join_state = HELLO_REJOINING;
        return true;
    }
    if (found->has_log) {
        snprintf(message, len, "%s holds a log but neither a term nor the file %s/voter: %s",
                 log->data.raft_dir, log->data.dir, raftlog_recovery_hint(log->epoch.count));
        return false;
    }
    int rv = raft_files_remove_all(log->data.raft_dir); /* what a crash left of a bootstrap */
    if (rv != 0) {
        return disk_error_format(message, len, rv, "cannot remove the files in %s",
                                 log->data.raft_dir);
    }
    log->startup = (struct startup_state){.join_state = HELLO_EMPTY};
    return true;
}

/* A voter that has lost its log, or a part of it. */
static bool mark_rejoining(struct raftlog *log, char *message, size_t len)
{
    int rv = data_dir_set_marker(&log->data, DATA_DIR_MARKER_REJOIN);
    if (rv != 0) {
        return disk_error_format(message, len, rv, "cannot write %s/voter", log->data.dir);
    }
    log->startup.join_state = HELLO_REJOINING;
    log->startup.needs_term = true;
    return true;
}

/* The only voter of a cluster has no peer from which it could catch up. */
static bool has_lost_only_copy(const struct raftlog *log)
{
    if (log->epoch.count != 1) {
        return false;
    }
    if (log->epoch.number == 0) {
        return log->startup.join_state == HELLO_REJOINING;
    }
    bool is_listed = config_epoch_has_voter(&log->epoch, log->options.node_id, log->disk);
    return is_listed && log->startup.join_state != HELLO_VOTER;
}

static bool determine_join_state(struct raftlog *log,
                                 const struct raft_dir *found,
                                 char *message,
                                 size_t len)
{
    log->startup = (struct startup_state){.join_state = HELLO_VOTER, .term = found->term};
    bool ok = true;
    switch (log->data.marker) {
        case DATA_DIR_MARKER_NONE:
            ok = classify_unmarked(log, found, message, len);
            break;
        case DATA_DIR_MARKER_FRESH:
            log->startup.join_state = found->term == 0 ? HELLO_EMPTY : HELLO_BOOTSTRAPPED;
            break;
        case DATA_DIR_MARKER_VOTER:
            /* The marker outlives the log files, so it shows that this node has voted and
             * acknowledged before. Starting as a voter without that data could lose committed
             * entries: R18 (lost disks). */
            if (found->term == 0 || found->health == RAFT_DIR_LOST_TAIL) {
                ok = mark_rejoining(log, message, len);
            }
            break;
        case DATA_DIR_MARKER_REJOIN:
            log->startup.join_state = HELLO_REJOINING;
            log->startup.needs_term = true;
            break;
    }
    if (ok && has_lost_only_copy(log)) {
        snprintf(message, len, "%s has lost entries (%s): %s", log->data.raft_dir, found->file,
                 raftlog_recovery_hint(log->epoch.count));
        return false;
    }
    return ok;
}

/* ---- The epoch and the disk id ---- */

static bool read_epoch(struct raftlog *log, char *message, size_t len)
{
    int rv = epoch_file_read(log->data.dir, &log->disk, &log->epoch);
    if (rv != 0) {
        return disk_error_format(message, len, rv, "cannot read %s/config_epoch", log->data.dir);
    }
    raftlog_members_rebuild(log);
    if (!raftlog_voters_check_options(log, message, len)) {
        log->startup.is_mismatched = true;
        return false;
    }
    return true;
}

/* From epoch 1 on, a disk that has lost data gives up its vote by taking a new disk id. */
static bool assign_disk_id(struct raftlog *log, char *message, size_t len)
{
    bool is_empty = log->startup.join_state == HELLO_EMPTY;
    /* An epoch is saved before any of its terms, and an identity before any log. If either is
     * missing, the file was lost, and the configured nodes may not be the voters. */
    bool lacks_epoch = config_epoch_of_term(log->startup.term) > log->epoch.number;
    bool lacks_identity = !is_empty && log->epoch.identity == 0;
    if (lacks_epoch || lacks_identity) {
        snprintf(message, len, "%s/config_epoch is damaged or missing: %s", log->data.dir,
                 raftlog_recovery_hint(log->epoch.count));
        return false;
    }
    if (is_empty && log->epoch.number == 0) {
        raftlog_voters_from_options(log); /* an identity must not outlive its log */
    }
    if (log->epoch.number > 0 && log->startup.join_state != HELLO_VOTER) {
        log->disk = 0;
    }
    if (log->disk != 0 || log->options.peers_count == 1) {
        return true;
    }
    while (log->disk == 0) {
        ensure(getrandom(&log->disk, sizeof log->disk, 0) == sizeof log->disk);
    }
    int rv = epoch_file_write(&log->data, log->disk, &log->epoch);
    if (rv != 0) {
        return disk_error_format(message, len, rv, "cannot write %s/config_epoch", log->data.dir);
    }
    return true;
}

/* ---- Crash recovery ---- */

/* Removes the segment with which libraft would not start (raft_dir.h). */
static bool remove_torn(struct raftlog *log,
                        const struct raft_dir *found,
                        char *message,
                        size_t len)
{
    if (found->torn[0] == '\0') {
        return true;
    }
    int rv = raft_files_remove(log->data.raft_dir, found->torn);
    if (rv != 0) {
        return disk_error_format(message, len, rv, "cannot remove %s/%s", log->data.raft_dir,
                                 found->torn);
    }
    report_log(&log->report, RAFTLOG_WARN,
               "raftlog_torn_file_removed dir=%s file=%s: its first write was torn",
               log->data.raft_dir, found->torn);
    return true;
}

/* Makes our file and libraft's say the same about term and vote. */
static bool reconcile_hard_state(struct raftlog *log,
                                 struct raft_dir *found,
                                 char *message,
                                 size_t len)
{
    int rv = hard_state_open(&log->hard_state, log->data.dir);
    if (rv == 0 && found->term != 0) {
        switch (hard_state_compare(&log->hard_state, found)) {
            case HARD_STATE_SAME:
                break;
            case HARD_STATE_UNKNOWN:
                rv = hard_state_write(&log->hard_state, found->term, found->vote);
                break;
            case HARD_STATE_NEWER:
                report_log(&log->report, RAFTLOG_WARN,
                           "raftlog_hard_state_restored dir=%s term=%" PRIu64 " vote=%" PRIu64
                           " found_term=%" PRIu64 " found_vote=%" PRIu64,
                           log->data.dir, log->hard_state.term, log->hard_state.vote, found->term,
                           found->vote);
                rv = raft_dir_write_metadata(log->data.raft_dir, found, log->hard_state.term,
                                             log->hard_state.vote);
                break;
            case HARD_STATE_DAMAGED:
                snprintf(message, len,
                         "%s/metadata1 or metadata2 is damaged (term %" PRIu64
                         ", where %s/hard_state says %" PRIu64 "): %s",
                         log->data.raft_dir, found->term, log->data.dir, log->hard_state.term,
                         raftlog_recovery_hint(log->epoch.count));
                return false;
        }
    }
    if (rv != 0) {
        return disk_error_format(message, len, rv, "cannot write the term to the files in %s",
                                 log->data.dir);
    }
    return true;
}

static int finish_truncation_at(struct raftlog *log, uint64_t index)
{
    int removed = truncation_finish(log->data.raft_dir, index);
    if (removed < 0) {
        return removed;
    }
    if (removed > 0) {
        report_log(&log->report, RAFTLOG_WARN,
                   "raftlog_truncation_finished dir=%s index=%" PRIu64
                   " files=%d: this node stopped while removing entries that were never committed",
                   log->data.raft_dir, index, removed);
    }
    /* Cleared last, so that the next start continues after a crash in between. */
    return truncation_record(&log->truncation, 0);
}

static bool finish_truncation(struct raftlog *log, char *message, size_t len)
{
    int rv = truncation_open(&log->truncation, log->data.dir);
    uint64_t index = log->truncation.index;
    if (rv == 0 && index != 0) {
        rv = finish_truncation_at(log, index);
    }
    if (rv != 0) {
        return disk_error_format(message, len, rv,
                                 "cannot finish the truncation recorded in %s/truncation",
                                 log->data.dir);
    }
    return true;
}

static bool finish_install(struct raftlog *log, char *message, size_t len)
{
    int removed = installation_recover(log->data.raft_dir);
    if (removed > 0) {
        report_log(&log->report, RAFTLOG_WARN,
                   "raftlog_install_finished dir=%s files=%d: this node stopped while removing "
                   "segments that a peer's snapshot has replaced",
                   log->data.raft_dir, removed);
    }
    if (removed < 0) {
        return disk_error_format(message, len, removed, "cannot check or repair %s",
                                 log->data.raft_dir);
    }
    return true;
}

/* Fills in [found]. Returns false if libraft must not load the log. */
static bool inspect_log(struct raftlog *log, struct raft_dir *found, char *message, size_t len)
{
    int rv = raft_dir_inspect(log->data.raft_dir, found);
    if (rv != 0) {
        return disk_error_format(message, len, rv, "cannot read %s/%s", log->data.raft_dir,
                                 found->file);
    }
    if (found->health == RAFT_DIR_CORRUPT) {
        snprintf(message, len, "%s/%s is damaged: %s", log->data.raft_dir, found->file,
                 raftlog_recovery_hint(log->epoch.count));
        return false;
    }
    if (found->health == RAFT_DIR_LOST_TAIL) {
        report_log(&log->report, RAFTLOG_ERROR,
                   "raftlog_entries_damaged dir=%s file=%s: entries after a damaged one are "
                   "dropped; this node catches up before it votes again",
                   log->data.raft_dir, found->file);
    }
    return true;
}

bool raftlog_recover(struct raftlog *log, char *message, size_t len)
{
    if (!read_epoch(log, message, len)) {
        return false;
    }

    /* Interrupted operations are finished first, or what they have left could count as damage. */
    if (!finish_truncation(log, message, len)) {
        return false;
    }
    if (!finish_install(log, message, len)) {
        return false;
    }
    struct raft_dir found;
    if (!inspect_log(log, &found, message, len)) {
        return false;
    }

    /* The join state depends on the corrected term, and the disk id on the join state. */
    if (!reconcile_hard_state(log, &found, message, len)) {
        return false;
    }
    if (!determine_join_state(log, &found, message, len)) {
        return false;
    }
    if (!assign_disk_id(log, message, len)) {
        return false;
    }

    /* A torn file may be the only evidence of lost entries, so it stays until that is recorded. */
    if (!remove_torn(log, &found, message, len)) {
        return false;
    }
    raft_dir_remove_unused(log->data.raft_dir, &found);
    return true;
}
