/* Backpressure and billing. The connections are real. The test plays the
 * coordinator, the log, the clock and the meter: see the linker's options. */
#include <criterion/criterion.h>
#include <sys/socket.h>
#include <time.h>

#include "rpc/kafka/frame.h"
#include "server/core/coordinator.h"
#include "server/core/group/worker/worker_requests.h"
#include "server/core/request/coordinator_private.h"
#include "server/http/conn/http_conn.h"
#include "server/http/exchange.h"
#include "server/http/rate_limit.h"
#include "server/server.h"
#include "tests/unit/server/net/fixture.h"

enum { DECISION_US = 7 };

static struct server server;
static struct raftlog_stats stats;
static int64_t now_us, billed_us;
static bool defers_forever = true; /* so that a slow machine does not change the order */
static char decided[16];           /* the offsets that the coordinator has got, as digits */

typeof(coordinator_request) __wrap_coordinator_request;
typeof(raftlog_stats) __wrap_raftlog_stats;
typeof(clock_gettime) __wrap_clock_gettime;
typeof(quota_meter_charge) __wrap_quota_meter_charge;

void __wrap_coordinator_request(struct coordinator *target, struct request *req, int64_t now_ms)
{
    static const struct offset_commit_response response;
    const struct offset_commit_request *request = req->body;
    (void)target, (void)now_ms;
    now_us += DECISION_US;
    if (req->api_key == API_OffsetCommit) {
        decided[strlen(decided)] = (char)('0' + request->topics[0].partitions[0].committed_offset);
        conn_response(conn_request_of_request(req), &response);
    }
}

void __wrap_raftlog_stats(const struct raftlog *log, struct raftlog_stats *out)
{
    (void)log;
    *out = stats;
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *time)
{
    (void)clock;
    *time = (struct timespec){.tv_nsec = now_us * 1000};
    return 0;
}

void __wrap_quota_meter_charge(struct quota_meter *meter,
                               const struct request_quotas *shares,
                               int64_t used_us,
                               int64_t now_ms)
{
    (void)meter, (void)shares, (void)now_ms;
    billed_us += used_us;
}

static void begin(void)
{
    static char memory; /* of a log that nobody looks at */
    struct config config;
    config_init(&config);
    struct coordinator_limits limits = config_limits(&config);
    config_close(&config);
    fixture_set_up();
    fixture.receiver = dispatch_request;
    fixture.receiver_ctx = &server.dispatch;
    fixture_begin();
    driver_init(&server.driver, &fixture.loop, &limits, 1, (struct driver_events){0});
    server.driver.log = (struct raftlog *)(void *)&memory;
    dispatch_init(&server.dispatch, &server.driver, "cluster", 1);
    server.dispatch.meter.percent_per_ip = 100;
}

static void end(void)
{
    dispatch_close(&server.dispatch);
    server.driver.log = NULL;
    driver_close(&server.driver);
    fixture_end();
}

TestSuite(dispatch, .init = begin, .fini = end);

#define RUN_UNTIL(condition)                             \
    for (int turns = 0; !(condition); turns++) {         \
        cr_assert_lt(turns, 60000, "never " #condition); \
        fixture_run_for(0);                              \
    }

/* Sends a commit, and waits until the node has read it. */
static void commit_to(int fd, struct span group, int64_t offset)
{
    struct offset_commit_request_partition partition = {.committed_offset = offset};
    struct offset_commit_request_topic topic = {.partitions = &partition, .partitions_count = 1};
    struct offset_commit_request request = {.group_id = group, .topics = &topic, .topics_count = 1};
    struct buf bytes = BUF_EMPTY;
    fixture_put_request(&bytes, API_OffsetCommit, 2, (int32_t)offset);
    codec_encode(offset_commit_request_schema(), 2, &request, &bytes);
    size_t size = bytes.len - FRAME_PREFIX_BYTES;
    bytes.data[FRAME_PREFIX_BYTES - 2] = (uint8_t)(size >> 8);
    bytes.data[FRAME_PREFIX_BYTES - 1] = (uint8_t)size;
    uint64_t before = fixture.conns.counters.requests;
    fixture_send_all(fd, &bytes);
    buf_close(&bytes);
    RUN_UNTIL(fixture.conns.counters.requests > before);
    fixture_iteration();
    for (struct request *req = server.dispatch.deferred.first; req != NULL; req = req->next) {
        req->deadline_ms = defers_forever ? INT64_MAX : req->deadline_ms;
    }
}

static void commit(int fd, char group, int64_t offset)
{
    commit_to(fd, span_of(&group, 1), offset);
}

static void next_batch(void)
{
    stats.queue_bytes = 0;
    RUN_UNTIL(server.dispatch.deferred.count == 0);
    fixture_iteration();
}

/* A client commits 1 and 2 to group g, which wait. */
static int commit_and_wait(bool gives_up)
{
    int fd = fixture_dial();
    stats.queue_bytes = DISPATCH_LONG_QUEUE_BYTES;
    commit(fd, 'g', 1);
    commit(fd, 'g', 2);
    if (gives_up) {
        shutdown(fd, SHUT_WR);
        RUN_UNTIL(fixture_only_conn()->is_shut);
    }
    return fd;
}

Test(dispatch, a_small_commit_waits_only_if_the_queue_is_long)
{
    int fd = fixture_dial();
    stats.queue_bytes = DISPATCH_LONG_QUEUE_BYTES - 1;
    commit(fd, 'g', 1);
    stats.queue_bytes = DISPATCH_LONG_QUEUE_BYTES;
    commit(fd, 'g', 2);
    cr_assert_str_eq(decided, "1");
    next_batch();
    cr_assert_str_eq(decided, "12");
}

Test(dispatch, a_commit_goes_on_if_the_log_stalls)
{
    int fd = fixture_dial();
    int64_t sent_ms = driver_now_ms(&server.driver);
    defers_forever = false;
    stats.queue_bytes = DISPATCH_LONG_QUEUE_BYTES;
    commit(fd, 'g', 1);
    RUN_UNTIL(decided[0] == '1');
    cr_assert_geq(driver_now_ms(&server.driver) - sent_ms, DISPATCH_DEFER_MS);
}

Test(dispatch, commits_that_their_client_gave_up_do_not_undo_its_next_one)
{
    int old = commit_and_wait(true);
    commit(fixture_dial(), 'g', 3);
    next_batch();
    cr_assert_str_eq(decided, "13");
    RUN_UNTIL(fixture_next_response(old) == 1);
    fixture_run_until_closed(old);
}

Test(dispatch, they_take_effect_if_only_another_group_has_committed)
{
    commit_and_wait(true);
    commit(fixture_dial(), 'h', 3);
    next_batch();
    cr_assert_str_eq(decided, "132");
}

Test(dispatch, they_take_effect_if_their_client_still_waits)
{
    commit_and_wait(false);
    commit(fixture_dial(), 'g', 3);
    next_batch();
    cr_assert_str_eq(decided, "132");
}

/* A new connection of [user] sends a commit that is so large that a task decodes it. */
static void commit_large(const char *user, int64_t offset)
{
    static const char group[DISPATCH_LARGE_BYTES];
    int fd = fixture_dial();
    fixture_log_in(user);
    commit_to(fd, span_of(group, sizeof group), offset);
}

Test(dispatch, tasks_of_two_users_at_one_address_take_turns)
{
    commit_large("bob", 1);
    commit_large("bob", 2);
    commit_large("bob", 3);
    commit_large("ann", 9);
    scheduler_run(&server.dispatch.scheduler);
    cr_assert_str_eq(decided, "1923");
}

Test(dispatch, a_commit_is_billed_once_on_each_of_its_ways)
{
    enum { COMMIT_US = QUOTA_METER_REQUEST_US + DECISION_US };
    int fd = fixture_dial();
    commit(fd, 'g', 1);
    cr_assert_eq(billed_us, COMMIT_US, "decided at once");
    stats.queue_bytes = DISPATCH_LONG_QUEUE_BYTES;
    commit(fd, 'g', 2);
    next_batch();
    cr_assert_eq(billed_us, 2 * COMMIT_US, "deferred");
}

/* The coordinator then decides those requests, and the new one stands behind them: ready_decide().
 */
Test(dispatch, a_commit_is_not_billed_for_requests_that_have_waited_for_the_leader)
{
    struct coordinator *core = server.driver.coordinator;
    core->ready.undecided = 1;
    commit(fixture_dial(), 'g', 1);
    core->ready.undecided = 0;
    cr_assert_eq(billed_us, QUOTA_METER_REQUEST_US);
}

static void decide_heartbeat(struct exchange *exchange)
{
    driver_request(&server.driver, &exchange->req);
}

Test(dispatch, an_http_request_is_not_billed_for_them_either)
{
    struct principal nobody = {.name = SPAN_LITERAL(PRINCIPAL_ANONYMOUS)};
    struct port_env env = {.driver = &server.driver, .meter = &server.dispatch.meter};
    struct exchange exchange = {
        .env = &env,
        .conn = &(struct http_conn){0},
        .route = &(struct route){.path = "/v1/groups/{group}/members/{member}"},
        .principal = &nobody,
        .agent = "",
        .req.api_key = WORKER_REQUEST_WorkerHeartbeat};
    rate_limit_serve(&exchange, decide_heartbeat);
    cr_assert_eq(billed_us, QUOTA_METER_REQUEST_US + DECISION_US, "while no calls wait");
    struct coordinator *core = server.driver.coordinator;
    billed_us = 0;
    core->ready.undecided = 1;
    rate_limit_serve(&exchange, decide_heartbeat);
    core->ready.undecided = 0;
    cr_assert_eq(billed_us, QUOTA_METER_REQUEST_US);
}
