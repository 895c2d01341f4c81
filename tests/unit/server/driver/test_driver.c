/* Closing the log, a log with a newer feature level, and the count of leader changes. The linker
 * replaces raftlog with stubs. */
#include <criterion/criterion.h>

#include "server/config/config.h"
#include "server/core/coordinator.h"
#include "server/core/state/records/feature_level.h"
#include "server/core/state/records/record.h"
#include "server/core/state/state.h"
#include "server/driver/driver_log.h"

enum { TERM = 1 };

static uv_loop_t loop;
static struct driver driver;
static int proposals;
static void (*log_closed)(void *ctx);
static bool is_closed;

enum raftlog_error __wrap_raftlog_propose(struct raftlog *log, uint64_t number, struct span data);
void __wrap_raftlog_close(struct raftlog *log, void (*closed)(void *ctx));

enum raftlog_error __wrap_raftlog_propose(struct raftlog *log, uint64_t number, struct span data)
{
    (void)log;
    (void)number;
    (void)data;
    proposals++;
    return RAFTLOG_OK;
}

void __wrap_raftlog_close(struct raftlog *log, void (*closed)(void *ctx))
{
    (void)log;
    log_closed = closed;
}

static void on_closed(void *ctx)
{
    (void)ctx;
    is_closed = true;
}

/* A leader that was paused proposes a barrier, R9 (frozen leader). */
static void simulate_pause(void)
{
    driver.polled_ms -= 100 * driver.election_timeout_ms;
}

Test(driver, proposes_nothing_to_a_closed_log)
{
    static char memory; /* of a log that nobody looks at */
    struct config config;
    config_init(&config);
    struct coordinator_limits limits = config_limits(&config);
    config_close(&config);
    cr_assert_eq(uv_loop_init(&loop), 0);
    driver_init(&driver, &loop, &limits, 1, (struct driver_events){0});
    driver.log = (struct raftlog *)(void *)&memory;
    coordinator_winning(driver.coordinator, TERM, driver_now_ms(&driver));
    coordinator_elected(driver.coordinator, TERM, driver_now_ms(&driver));
    simulate_pause();
    driver_poll(&driver);
    cr_assert_eq(proposals, 1, "while the log is open");

    void *frozen = driver_log_freeze(&driver);
    driver_log_close(&driver, on_closed, NULL);
    cr_assert(log_closed == NULL, "a backup is being made");
    driver_log_release(&driver, frozen);
    simulate_pause();
    log_closed(&driver);
    cr_assert(is_closed);
    cr_assert_eq(proposals, 1);
    driver_close(&driver);
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert_eq(uv_loop_close(&loop), 0);
    config_close(&config);
}

/* ---- Feature levels ---- */

static const struct raftlog_events *log_events;

typeof(raftlog_open) __wrap_raftlog_open;
typeof(raftlog_cluster_identity) __wrap_raftlog_cluster_identity;

enum raftlog_error __wrap_raftlog_open(struct raftlog **log,
                                       const struct raftlog_options *options,
                                       const struct raftlog_events *events,
                                       void *ctx,
                                       char *message,
                                       size_t message_len)
{
    (void)log, (void)options, (void)ctx, (void)message, (void)message_len;
    log_events = events;
    return RAFTLOG_OK;
}

uint64_t __wrap_raftlog_cluster_identity(const struct raftlog *log)
{
    (void)log;
    return 1;
}

static void open_driver(void)
{
    struct config config;
    config_init(&config);
    struct coordinator_limits limits = config_limits(&config);
    config_close(&config);
    cr_assert_eq(uv_loop_init(&loop), 0);
    driver_init(&driver, &loop, &limits, 1, (struct driver_events){0});
    cr_assert_eq(driver_log_open(&driver, &(struct raftlog_options){0}, NULL, 0), START_OK);
}

/* Opens a driver, and returns a record that raises the level beyond this build. */
static struct span open_before_a_higher_level(void)
{
    static struct buf records;
    open_driver();
    record_append(&records, RECORD_FEATURE_LEVEL,
                  &(struct record_feature_level){feature_level_highest + 1});
    return buf_span(&records);
}

Test(driver, ends_at_an_entry_with_a_higher_level, .exit_code = 78)
{
    struct raftlog_entry entry = {.index = 1, .term = TERM, .data = open_before_a_higher_level()};
    log_events->apply(&driver, &entry);
}

Test(driver, ends_at_a_snapshot_with_a_higher_level, .exit_code = 78)
{
    struct state *state = state_new();
    struct buf snapshot = BUF_EMPTY;
    state_apply(state, 1, TERM, 0, open_before_a_higher_level(), NULL, 0);
    state_encode(state_freeze(state), &snapshot);
    buf_put_u8(&snapshot, 255); /* a row that this build does not know */
    log_events->restore(&driver, buf_span(&snapshot));
}

/* ---- Leader changes ---- */

static uint64_t log_term;

typeof(raftlog_stats) __wrap_raftlog_stats;

void __wrap_raftlog_stats(const struct raftlog *log, struct raftlog_stats *stats)
{
    (void)log;
    *stats = (struct raftlog_stats){.term = log_term};
}

static void report_leader(uint64_t node_id, uint64_t term)
{
    log_term = term;
    log_events->leader(&driver, node_id);
}

/* On a slow link a follower loses and finds the same leader. The doctor must see no election. */
Test(driver, counts_the_leader_of_each_term_once)
{
    static char memory; /* of a log that nobody looks at */
    open_driver();
    driver.log = (struct raftlog *)(void *)&memory;
    report_leader(2, TERM);
    cr_assert_eq(driver.leader_changes, 1);

    report_leader(0, TERM);
    cr_assert(driver_expects_leader(&driver));
    report_leader(2, TERM);
    cr_assert_eq(driver.leader_changes, 1, "its heartbeats were only late");

    report_leader(0, TERM + 1);
    report_leader(2, TERM + 1);
    cr_assert_eq(driver.leader_changes, 2, "the same node has won another election");

    report_leader(3, TERM + 5);
    cr_assert_eq(driver.leader_changes, 3, "terms without a leader do not count");
}
