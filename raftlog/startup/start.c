#include "raftlog/startup/start.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "raftlog/clocks.h"
#include "raftlog/disk/disk_error.h"
#include "raftlog/disk/epoch_file.h"
#include "raftlog/disk/raft_crc.h"
#include "raftlog/libraft.h"
#include "raftlog/membership/cluster_identity.h"
#include "raftlog/membership/members.h"
#include "raftlog/raftlog.h"
#include "raftlog/raftlog_state.h"
#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"

bool raftlog_awaits_initial_snapshot(const struct raftlog *log)
{
    bool is_needed = log->options.has_initial_snapshot && log->startup.join_state == HELLO_EMPTY;
    return is_needed && log->initial_snapshot.len == 0;
}

void raftlog_set_initial_snapshot(struct raftlog *log,
                                  const struct raftlog_initial_snapshot *snapshot)
{
    struct log_snapshot_header header = {.index = snapshot->index,
                                         .state_hash = snapshot->state_hash};
    ensure(raftlog_awaits_initial_snapshot(log));
    log_snapshot_encode(&header, snapshot->state, &log->initial_snapshot);
}

static int write_and_sync(int fd, struct span bytes)
{
    for (size_t at = 0; at < bytes.len;) {
        ssize_t n = write(fd, bytes.data + at, bytes.len - at);
        if (n < 0) {
            return -errno;
        }
        at += (size_t)n;
    }
    if (fsync(fd) != 0) {
        return -errno;
    }
    return 0;
}

static int write_file(const char *dir, const char *name, struct span bytes)
{
    char path[DATA_DIR_PATH_MAX + RAFT_FILES_NAME_LEN];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0) {
        return -errno;
    }
    int rv = write_and_sync(fd, bytes);
    close(fd);
    return rv;
}

/* libraft's form has four little-endian u64: its version, a checksum of all that follows, the index
 * of the list of voters, and the length of that list. Then the list follows. */
static void encode_meta(struct span voters, struct buf *out)
{
    uint64_t head[] = {htole64(1), 0, htole64(1), htole64(voters.len)};
    buf_append(out, head, sizeof head);
    buf_append(out, voters.data, voters.len);
    size_t summed_at = 2 * sizeof *head;
    head[1] = htole64(raft_crc(0, out->data + summed_at, out->len - summed_at));
    memcpy(out->data, head, sizeof head);
}

/* Bootstraps a cluster from a backup. Every node's log starts with the same snapshot instead of the
 * first entry, so nodes that join later receive it through InstallSnapshot.
 *
 * Replaces what raft_bootstrap() has written. False: [message] says why that failed. */
static bool write_initial_snapshot(struct raftlog *log, char *message, size_t len)
{
    const char *dir = log->data.raft_dir;
    char first_entry[RAFT_FILES_NAME_LEN];
    struct buf meta = BUF_EMPTY;
    raft_files_name_closed(&(struct raft_files_range){1, 1}, first_entry);
    encode_meta(log->transport.configuration, &meta);
    int rv = write_file(dir, RAFT_FILES_INITIAL_SNAPSHOT, buf_span(&log->initial_snapshot));
    if (rv == 0) {
        rv = write_file(dir, RAFT_FILES_INITIAL_SNAPSHOT ".meta", buf_span(&meta));
    }
    if (rv == 0) {
        rv = raft_files_remove(dir, first_entry); /* this also syncs the directory */
    }
    buf_close(&meta);
    if (rv != 0) {
        return disk_error_format(message, len, rv, "cannot write the first snapshot to %s", dir);
    }
    return true;
}

static const char *const join_state_texts[] = {"empty", "bootstrapped", "voter", "rejoining"};

/* Writes, for example, "2:voter,3:unknown". */
static void format_join_states(const struct peers *peers, char *text, size_t size)
{
    size_t at = 0;
    text[0] = '\0';
    for (size_t i = 0; i < peers->count && at < size; i++) {
        const struct peer *peer = &peers->items[i];
        const char *separator = i == 0 ? "" : ",";
        const char *state = peer->is_known ? join_state_texts[peer->join_state] : "unknown";
        int n = snprintf(text + at, size - at, "%s%" PRIu64 ":%s", separator, peer->id, state);
        at += (size_t)max(n, 0);
    }
}

/* Logs the join states of this node and its peers. */
static void log_wait(struct raftlog *log)
{
    uint64_t suppressed = 0;
    if (!report_limit_allows(&log->waiting, uv_now(log->loop), &suppressed)) {
        return;
    }
    if (cluster_identity_is_disputed(&log->peers, 0)) {
        report_log(&log->report, RAFTLOG_ERROR,
                   "raftlog_peers_disagree: the other nodes belong to different clusters, so this "
                   "node joins none; see their logs, stop the wrong node, and restart this one");
        return;
    }
    if (!raftlog_members_has_self(log)) {
        report_log(&log->report, RAFTLOG_INFO,
                   "raftlog_asks_to_join: the cluster was formed without this node; run: rosterctl "
                   "cluster add %" PRIu64,
                   log->options.node_id);
        return;
    }

    char others[REPORT_LINE_MAX / 2];
    format_join_states(&log->peers, others, sizeof others);
    const char *hint = "";
    if (raftlog_awaits_initial_snapshot(log)) {
        hint = ": cluster.id names a backup; upload it with rosterctl backup restore";
    }
    report_log(&log->report, RAFTLOG_INFO, "raftlog_waiting join_state=%s peers=%s%s",
               join_state_texts[log->startup.join_state], others, hint);
}

static bool set_marker(struct raftlog *log, enum data_dir_marker marker, char *message, size_t len)
{
    int rv;
    if (marker == DATA_DIR_MARKER_NONE) {
        rv = data_dir_clear_marker(&log->data);
    } else {
        rv = data_dir_set_marker(&log->data, marker);
    }
    if (rv != 0) {
        return disk_error_format(message, len, rv, "cannot write %s/voter", log->data.dir);
    }
    return true;
}

uint64_t raftlog_cluster_identity(const struct raftlog *log)
{
    return log->epoch.identity;
}

/* Saves the identity of the cluster that a node with an empty disk joins. 0 draws a new one. */
static bool save_identity(struct raftlog *log, uint64_t identity, char *message, size_t len)
{
    if (log->epoch.identity != 0) {
        return true;
    }
    while (identity == 0) {
        ensure(getrandom(&identity, sizeof identity, 0) == sizeof identity);
    }
    log->epoch.identity = identity;
    log->record.len = 0;
    config_epoch_encode(&log->epoch, &log->record);
    int rv = epoch_file_write(&log->data, log->disk, &log->epoch);
    if (rv != 0) {
        return disk_error_format(message, len, rv, "cannot write %s/config_epoch", log->data.dir);
    }
    return true;
}

/* Writes the first entry of a new cluster's log: the list of its voters. */
static bool bootstrap(struct raftlog *log, char *message, size_t len)
{
    int rv = raft_bootstrap(&log->raft, &log->initial_voters);
    if (rv != 0) {
        snprintf(
            message, len,
            "cannot write the first entry to %s: %s (%s); check this disk, then restart the node",
            log->data.raft_dir, raft_strerror(rv), log->io.errmsg);
        return false;
    }
    if (log->options.has_initial_snapshot) {
        if (!write_initial_snapshot(log, message, len)) {
            return false;
        }
    }
    log->startup.join_state = HELLO_BOOTSTRAPPED;
    log->startup.term = 1;
    report_log(&log->report, RAFTLOG_INFO, "raftlog_bootstrapped nodes=%zu", log->peers.count + 1);
    /* The marker comes last. After a crash before it, the next start discards these files. */
    return set_marker(log, DATA_DIR_MARKER_FRESH, message, len);
}

static bool has_restore_failed(const struct raftlog *log)
{
    return log->fsm.failure[0] != '\0';
}

/* When libraft loads its files it first completes what a crash has interrupted. If it fails after
 * that, a second load may succeed. */
static int start_library(struct raftlog *log)
{
    int rv = raft_start(&log->raft);
    bool may_retry = !has_restore_failed(log) && log->raft.state == RAFT_UNAVAILABLE;
    if (rv != 0 && may_retry) {
        report_log(&log->report, RAFTLOG_WARN, "raftlog_load_retried dir=%s error='%s' detail='%s'",
                   log->data.raft_dir, raft_strerror(rv), log->io.errmsg);
        rv = raft_start(&log->raft);
    }
    return rv;
}

static void format_load_error(const struct raftlog *log, int rv, char *message, size_t len)
{
    if (has_restore_failed(log)) {
        snprintf(message, len, "cannot load %s: %s", log->data.raft_dir, log->fsm.failure);
    } else {
        snprintf(message, len, "cannot load %s: %s (%s); %s", log->data.raft_dir, raft_strerror(rv),
                 log->io.errmsg, raftlog_libraft_advice(log, rv, log->io.errmsg));
    }
}

static void on_votes_release(uv_timer_t *timer)
{
    struct raftlog *log = timer->data;
    log->guard.hold_votes = false;
}

/* From epoch 1 on the marker means that this disk has a term, and has lost no data under its
 * current disk id. */
static bool enter_epoch(struct raftlog *log, char *message, size_t len)
{
    raftlog_epoch_switch_update_join_state(log);
    if (log->data.marker == DATA_DIR_MARKER_VOTER) {
        return true;
    }
    return set_marker(log, DATA_DIR_MARKER_VOTER, message, len);
}

static bool start(struct raftlog *log, char *message, size_t len)
{
    log->guard.is_rejoining = log->epoch.number == 0 && log->startup.join_state == HELLO_REJOINING;
    /* This disk may have lost acknowledged entries (R18, lost disks). Votes are withheld until
     * every peer has sent its acked_index, or for one election timeout. */
    log->guard.hold_votes = log->peers.count > 0;
    buf_close(&log->initial_snapshot);
    int rv = start_library(log);
    if (rv != 0) {
        format_load_error(log, rv, message, len);
        return false;
    }
    entry_cache_begin(&log->entry_cache, &log->raft);
    if (log->epoch.number > 0) {
        if (!enter_epoch(log, message, len)) {
            return false;
        }
    }

    log->is_started = true;
    log->fsm.is_started = true;
    report_log(&log->report, RAFTLOG_INFO,
               "raftlog_started node=%" PRIu64 " term=%llu last_index=%" PRIu64
               " join_state=%s cluster_identity=%016" PRIx64,
               log->options.node_id, log->raft.current_term, raftlog_libraft_last_index(log),
               join_state_texts[log->startup.join_state], log->epoch.identity);
    if (log->has_control) {
        peer_control_set_period(&log->control, PEER_CONTROL_PERIOD_MS);
    }
    uv_timer_start(&log->votes_release, on_votes_release, log->options.election_timeout_ms, 0);
    raftlog_members_announce(log);
    guard_poll(&log->guard);
    return true;
}

/* Durably sets a term that is higher than every term in which this node may have voted before it
 * lost its log. The new term also deposes a leader that still counts on entries which this disk
 * once had. */
static bool take_term(struct raftlog *log, uint64_t term, char *message, size_t len)
{
    int rv = log->io.set_term(&log->io, term);
    if (rv != 0) {
        snprintf(message, len,
                 "cannot write the term to %s: %s; check this disk, then restart the node",
                 log->data.raft_dir, log->io.errmsg);
        return false;
    }
    report_log(&log->report, RAFTLOG_WARN,
               "raftlog_rejoining term=%" PRIu64
               ": this node's log was lost; it does not vote until it has caught up",
               term);
    log->startup.join_state = HELLO_REJOINING;
    log->startup.needs_term = false;
    log->startup.term = term;
    /* No marker with a term above 1 means "rejoining, term taken" (recover.c), so a restart does
     * not depose the leader again. */
    if (log->data.marker == DATA_DIR_MARKER_NONE) {
        return true;
    }
    return set_marker(log, DATA_DIR_MARKER_NONE, message, len);
}

static enum startup_step next_step(const struct raftlog *log, struct startup_values *values)
{
    /* Later epochs list the disks that may vote, so the peers need not be asked. */
    if (log->epoch.number > 0) {
        return STARTUP_START;
    }
    enum startup_step step =
        startup_decide(&log->startup, log->options.node_id, &log->peers, values);
    if (step == STARTUP_BOOTSTRAP && raftlog_awaits_initial_snapshot(log)) {
        return STARTUP_WAIT;
    }
    return step;
}

/* The cluster's identity is saved before any entry or term (cluster_identity.h). */
static bool run_step(struct raftlog *log,
                     enum startup_step step,
                     const struct startup_values *values,
                     char *message,
                     size_t len)
{
    switch (step) {
        case STARTUP_BOOTSTRAP:
            if (!save_identity(log, values->identity, message, len)) {
                return false;
            }
            return bootstrap(log, message, len);
        case STARTUP_VOTE:
            log->startup.join_state = HELLO_VOTER;
            return set_marker(log, DATA_DIR_MARKER_VOTER, message, len);
        case STARTUP_TAKE_TERM:
            if (!save_identity(log, values->identity, message, len)) {
                return false;
            }
            return take_term(log, values->term, message, len);
        default:
            ensure(step == STARTUP_START);
            return start(log, message, len);
    }
}

bool raftlog_start_advance(struct raftlog *log, char *message, size_t len)
{
    if (log->startup.join_state == HELLO_EMPTY || log->startup.join_state == HELLO_BOOTSTRAPPED) {
        raftlog_clocks_init(log); /* a cluster forms with the clock as it is set now */
    }

    /* If the epoch is ending, epoch_switch.c calls this again once the next one has begun. */
    while (!log->is_started && !log->is_closing && !log->guard.is_ending) {
        struct startup_values values = {0};
        enum startup_step step = next_step(log, &values);
        if (step == STARTUP_WAIT) {
            log_wait(log);
            return true;
        }
        if (!run_step(log, step, &values, message, len)) {
            return false;
        }
    }
    return true;
}

void raftlog_start_if_possible(struct raftlog *log)
{
    char message[REPORT_LINE_MAX / 2];
    if (!raftlog_start_advance(log, message, sizeof message)) {
        report_fatal(&log->report, "raftlog_start_failed: %s", message);
    }
}
