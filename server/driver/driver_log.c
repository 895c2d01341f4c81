#include "server/driver/driver_log.h"

#include <inttypes.h>
#include <stdio.h>

#include "rpc/base/ensure.h"
#include "server/core/coordinator.h"
#include "server/core/state/records/feature_level.h"
#include "server/core/state/records/record.h"
#include "server/core/state/snapshot/snapshot.h"
#include "server/core/state/state.h"
#include "server/core/state/state_size.h"
#include "server/system/crash.h"
#include "server/system/exit_now.h"
#include "server/system/log/log.h"

/* EX_SOFTWARE of <sysexits.h>: the service manager restarts the node. */
enum { EXIT_FATAL = 70 };

/* EX_CONFIG: no restart, since it would not help. */
enum { EXIT_WRONG_RELEASE = 78 };

/* Exits before this build encounters records that it cannot decode. */
static void require_level(int32_t level)
{
    if (level > feature_level_highest) {
        log_event(
            LOG_LEVEL_ERROR,
            "build_too_old feature_level=%d highest=%d reason=\"the cluster uses features that "
            "this rosterd does not support; install the release that the other nodes run\"",
            level, feature_level_highest);
        exit_now(EXIT_WRONG_RELEASE);
    }
}

static void on_apply(void *ctx, const struct raftlog_entry *entry)
{
    struct driver *driver = ctx;
    int64_t now_ms = driver_begin_input(driver);
    struct applied applied = {
        .index = entry->index,
        .term = entry->term,
        .number = entry->number,
        .stamp_ms = entry->stamp_ms,
        .own = entry->own,
        .records = entry->data,
    };
    crash_set_entry(entry->raft_index);
    coordinator_apply(driver->coordinator, &applied, now_ms);
    require_level(state_totals(driver_state(driver))->feature_level);
    driver_end_input(driver, now_ms);
    crash_set_entry(0);
}

static void on_confirmed(void *ctx, uint64_t number)
{
    struct driver *driver = ctx;
    int64_t now_ms = driver_begin_input(driver);
    coordinator_confirmed(driver->coordinator, number, now_ms);
    driver_end_input(driver, now_ms);
}

static void on_winning(void *ctx, uint64_t term)
{
    struct driver *driver = ctx;
    int64_t now_ms = driver_begin_input(driver);
    coordinator_winning(driver->coordinator, term, now_ms);
    driver_end_input(driver, now_ms);
}

static void on_elected(void *ctx, uint64_t term)
{
    struct driver *driver = ctx;
    int64_t now_ms = driver_begin_input(driver);
    coordinator_elected(driver->coordinator, term, now_ms);
    driver_end_input(driver, now_ms);
    log_event(LOG_LEVEL_INFO, "leading term=%llu", (unsigned long long)term);
}

static void on_deposed(void *ctx)
{
    struct driver *driver = ctx;
    int64_t now_ms = driver_begin_input(driver);
    coordinator_deposed(driver->coordinator, now_ms);
    driver_end_input(driver, now_ms);
    log_event(LOG_LEVEL_INFO, "deposed");
}

/* Keeps a copy, because responses are still encoded after the log has been closed. */
static void copy_cluster_identity(struct driver *driver)
{
    uint64_t identity = raftlog_cluster_identity(driver->log);
    if (identity != 0) {
        snprintf(driver->cluster_identity.text, sizeof driver->cluster_identity.text, "%016" PRIx64,
                 identity);
    }
}

static void on_leader(void *ctx, uint64_t node_id)
{
    struct driver *driver = ctx;
    int64_t now_ms = driver_begin_input(driver);
    if (driver->leader_id != node_id) {
        if (node_id == 0) {
            driver->leader_lost_ms = now_ms;
        }
        log_event(LOG_LEVEL_INFO, "leader node=%llu", (unsigned long long)node_id);
    }
    driver->leader_id = node_id;
    struct raftlog_stats stats = {0};
    if (driver->log != NULL) {
        raftlog_stats(driver->log, &stats);
        copy_cluster_identity(driver);
    }
    /* A follower forgets a leader whose messages are late, and then finds it again in the same
     * term. That is no change of leader. */
    if (node_id != 0 && stats.term != driver->leader_term) {
        driver->leader_term = stats.term;
        driver->leader_changes++;
    }
    coordinator_leader(driver->coordinator, node_id, stats.term, now_ms);
    driver_end_input(driver, now_ms);
}

static void on_peer_registration(void *ctx, uint64_t node_id, struct span registration)
{
    struct driver *driver = ctx;
    int64_t now_ms = driver_begin_input(driver);
    coordinator_node(driver->coordinator, node_id, registration, now_ms);
    driver_end_input(driver, now_ms);
}

static void *on_freeze(void *ctx, uint64_t bytes_max)
{
    struct driver *driver = ctx;
    const struct state_totals *totals = state_totals(driver_state(driver));
    if (state_size_total(totals) > bytes_max) {
        return NULL;
    }
    return coordinator_freeze(driver->coordinator);
}

static void on_release(void *ctx, void *frozen)
{
    struct driver *driver = ctx;
    coordinator_release(driver->coordinator, frozen);
}

static bool on_read_ahead(void *ctx, struct span snapshot, size_t bytes)
{
    struct driver *driver = ctx;
    return coordinator_read_ahead(driver->coordinator, snapshot, bytes);
}

static int on_restore(void *ctx, struct span snapshot)
{
    struct driver *driver = ctx;
    int64_t now_ms = driver_begin_input(driver);
    require_level(snapshot_feature_level(snapshot));
    int failed = coordinator_restore(driver->coordinator, snapshot);
    driver_end_input(driver, now_ms);
    return failed;
}

static uint64_t on_state_hash(void *ctx)
{
    struct driver *driver = ctx;
    return coordinator_state_hash(driver->coordinator);
}

static void on_log(void *ctx, enum raftlog_level level, const char *line)
{
    static const enum log_level levels[] = {
        [RAFTLOG_DEBUG] = LOG_LEVEL_DEBUG,
        [RAFTLOG_INFO] = LOG_LEVEL_INFO,
        [RAFTLOG_WARN] = LOG_LEVEL_WARN,
        [RAFTLOG_ERROR] = LOG_LEVEL_ERROR,
    };
    (void)ctx;
    log_event(levels[level], "%s", line);
}

/* Exits immediately: no exit handler or queued work may run. */
static void on_fatal(void *ctx, const char *message)
{
    (void)ctx;
    log_event(LOG_LEVEL_ERROR, "fatal message=\"%s\"", message);
    exit_now(EXIT_FATAL);
}

static void on_replay_mismatch(void *ctx, const char *message)
{
    (void)ctx;
    log_event(LOG_LEVEL_ERROR, "replay_mismatch reason=\"%s\"", message);
    exit_now(EXIT_WRONG_RELEASE);
}

static const struct raftlog_events events = {
    .apply = on_apply,
    .confirmed = on_confirmed,
    .winning = on_winning,
    .elected = on_elected,
    .deposed = on_deposed,
    .leader = on_leader,
    .peer_registration = on_peer_registration,
    .freeze = on_freeze,
    .encode = coordinator_encode,
    .release = on_release,
    .read_ahead = on_read_ahead,
    .restore = on_restore,
    .state_hash = on_state_hash,
    .log = on_log,
    .fatal = on_fatal,
    .replay_mismatch = on_replay_mismatch,
};

/* ---- Lifecycle ---- */

enum start_result driver_log_open(struct driver *driver,
                                  struct raftlog_options *options,
                                  char *message,
                                  size_t message_len)
{
    options->loop = driver->loop;
    enum raftlog_error error =
        raftlog_open(&driver->log, options, &events, driver, message, message_len);
    if (error == RAFTLOG_MISMATCH) {
        return START_MISMATCH;
    }
    if (error != RAFTLOG_OK) {
        return START_FAILED;
    }
    copy_cluster_identity(driver);
    return START_OK;
}

static void on_log_closed(void *ctx)
{
    struct driver *driver = ctx;
    driver->log = NULL; /* driver_begin_input() may make a proposal */
    int64_t now_ms = driver_begin_input(driver);
    coordinator_deposed(driver->coordinator, now_ms);
    coordinator_flush(driver->coordinator);
    driver_end_input(driver, now_ms);
    driver->is_log_closed = true;
    if (driver->compute.running == 0) {
        driver->closed(driver->closed_ctx);
    }
}

static void close_if_due(struct driver *driver)
{
    if (driver->closed != NULL && driver->frozen == 0) {
        raftlog_close(driver->log, on_log_closed);
    }
}

void driver_log_close(struct driver *driver, void (*closed)(void *ctx), void *ctx)
{
    compute_stop(&driver->compute);
    driver->closed = closed;
    driver->closed_ctx = ctx;
    close_if_due(driver);
}

void *driver_log_freeze(struct driver *driver)
{
    ensure(driver->closed == NULL);
    driver->frozen++;
    return coordinator_freeze(driver->coordinator);
}

void driver_log_release(struct driver *driver, void *frozen)
{
    coordinator_release(driver->coordinator, frozen);
    driver->frozen--;
    close_if_due(driver);
}
