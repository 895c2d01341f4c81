#include "server/driver/driver.h"

#include <string.h>

#include "rpc/base/ensure.h"
#include "server/core/coordinator.h"
#include "server/system/clock.h"
#include "server/system/log/audit_log.h"
#include "server/system/log/log.h"

/* [is_more]: the log accepted the previous proposal of this input. The queue limit then does not
 * apply, since both may be parts of one write. */
static enum raftlog_error enqueue(struct raftlog *log, const struct effect *effect, bool is_more)
{
    if (log == NULL) {
        return RAFTLOG_NOT_LEADER;
    }
    if (effect->is_read) {
        return raftlog_propose_read(log, effect->number);
    }
    if (effect->linger_ms > 0) {
        return raftlog_propose_lingering(log, effect->number, effect->records,
                                         (unsigned)effect->linger_ms);
    }
    if (is_more) {
        return raftlog_propose_more(log, effect->number, effect->records);
    }
    return raftlog_propose(log, effect->number, effect->records);
}

/* Returns whether the log has accepted the proposal. */
static bool propose(struct driver *driver,
                    const struct effect *effect,
                    bool is_more,
                    int64_t now_ms)
{
    enum raftlog_error error = enqueue(driver->log, effect, is_more);
    if (error == RAFTLOG_OK) {
        return true;
    }

    if (error == RAFTLOG_TOO_LARGE) {
        log_limited(&driver->rejection_rate, LOG_LEVEL_ERROR,
                    "proposal_too_large number=%llu bytes=%zu", (unsigned long long)effect->number,
                    effect->records.len);
    } else if (error == RAFTLOG_FULL) {
        log_limited(&driver->rejection_rate, LOG_LEVEL_WARN,
                    "proposal_rejected limit=raft.queue.max.bytes bytes=%zu "
                    "reason=\"the log is slow, or its disk nearly full\"",
                    effect->records.len);
    }
    bool is_full = error != RAFTLOG_NOT_LEADER;
    coordinator_proposal_rejected(driver->coordinator, effect->number, is_full, now_ms);
    return false;
}

void driver_end_input(struct driver *driver, int64_t now_ms)
{
    struct effects *effects = coordinator_effects(driver->coordinator);
    const struct effect *effect;
    bool is_more = false;
    ensure(!driver->is_draining);
    driver->is_draining = true;
    while ((effect = effects_next(effects)) != NULL) {
        if (effect->kind != EFFECT_LOG && effect->kind != EFFECT_AUDIT) {
            effect_log_flush(&driver->effect_log); /* log lines precede their response */
        }
        switch (effect->kind) {
            case EFFECT_RESPONSE:
                driver->events.response(driver->events.ctx, effect->req, effect->response);
                break;
            case EFFECT_BUILD_RESPONSE:
                driver->events.build_response(driver->events.ctx, effect->req);
                break;
            case EFFECT_PROPOSE:
                /* After an accepted proposal, the next one is its continuation, which a full queue
                 * does not reject: raftlog_propose_more(). */
                is_more = propose(driver, effect, is_more, now_ms);
                break;
            case EFFECT_COMPUTE:
                compute_start(&driver->compute, effect->job);
                break;
            case EFFECT_AUDIT:
                audit_log_write(effect->event);
                break;
            case EFFECT_LOG:
                effect_log_write(&driver->effect_log, now_ms, effect);
                break;
        }
    }
    effect_log_flush(&driver->effect_log);
    effects_reset(effects);
    driver->is_draining = false;
}

int64_t driver_now_ms(const struct driver *driver)
{
    return (int64_t)uv_now(driver->loop);
}

int64_t driver_billing_us(const struct driver *driver)
{
    return clock_monotonic_us() - driver->unbilled_us;
}

static void report_pause(struct driver *driver, int64_t gap_ms)
{
    const struct coordinator_counters *counters = coordinator_counters(driver->coordinator);
    uint64_t before = counters->suspensions;
    int64_t now_ms = driver_now_ms(driver);
    coordinator_no_contact(driver->coordinator, gap_ms);
    coordinator_suspended(driver->coordinator, now_ms);
    if (counters->suspensions != before) {
        log_event(LOG_LEVEL_WARN, "node_paused ms=%lld effect=\"serves after a new barrier\"",
                  (long long)gap_ms);
    }
    driver_end_input(driver, now_ms);
}

/* Detects a process pause: R9 (frozen leader). libuv's cached time cannot: after a pause in the
 * middle of an iteration, the loop reads new requests with the old time. */
int64_t driver_begin_input(struct driver *driver)
{
    int64_t gap_ms = clock_monotonic_ms() - driver->polled_ms;
    ensure(!driver->is_draining);
    if (gap_ms > driver->election_timeout_ms) {
        driver->polled_ms += gap_ms;
        uv_update_time(driver->loop);
        report_pause(driver, gap_ms);
    }
    return driver_now_ms(driver);
}

void driver_poll(struct driver *driver)
{
    driver_begin_input(driver);
    driver->polled_ms = clock_monotonic_ms();
    int64_t at_ms = coordinator_next_deadline(driver->coordinator);
    alarm_schedule(&driver->alarm, at_ms);
}

static void on_alarm(void *ctx)
{
    struct driver *driver = ctx;
    int64_t now_ms = driver_begin_input(driver);
    int64_t wall_ms = -1; /* unknown, so nothing expires */
    if (driver->log != NULL) {
        wall_ms = raftlog_expiry_clock_ms(driver->log);
    }
    coordinator_hold_moves(driver->coordinator, log_is_backed_up());
    coordinator_tick(driver->coordinator, now_ms, wall_ms);
    driver_end_input(driver, now_ms);
}

static void on_computed(void *ctx, struct job *job)
{
    struct driver *driver = ctx;
    int64_t now_ms = driver_begin_input(driver);
    coordinator_computed(driver->coordinator, job, now_ms);
    driver_end_input(driver, now_ms);
    /* A shutdown waits for both the log and the jobs. Whichever ends last reports it. */
    if (driver->is_log_closed && driver->compute.running == 0) {
        driver->closed(driver->closed_ctx);
    }
}

/* ---- Lifecycle ---- */

static void on_denied(void *ctx, const struct access_denial *denial)
{
    struct driver *driver = ctx;
    denial_log_write(&driver->denial_log, driver_now_ms(driver), denial);
}

void driver_init(struct driver *driver,
                 uv_loop_t *loop,
                 const struct coordinator_limits *limits,
                 uint64_t node_id,
                 struct driver_events events)
{
    memset(driver, 0, sizeof *driver);
    driver->loop = loop;
    driver->node_id = node_id;
    driver->events = events;
    driver->election_timeout_ms = limits->election_timeout_ms;
    driver->polled_ms = clock_monotonic_ms();
    driver->leader_lost_ms = driver_now_ms(driver);
    effect_log_init(&driver->effect_log);
    driver->coordinator = coordinator_new(limits, node_id);
    coordinator_access(driver->coordinator)->denied = on_denied;
    coordinator_access(driver->coordinator)->ctx = driver;
    alarm_init(&driver->alarm, loop, on_alarm, driver);
    compute_init(&driver->compute, loop, on_computed, driver);
}

void driver_close(struct driver *driver)
{
    alarm_close(&driver->alarm);
    coordinator_free(driver->coordinator);
    driver->coordinator = NULL;
}

void driver_set_registration(struct driver *driver, struct span registration)
{
    int64_t now_ms = driver_begin_input(driver);
    coordinator_node(driver->coordinator, driver->node_id, registration, now_ms);
    driver_end_input(driver, now_ms);
}

/* ---- Inputs from the daemon ---- */

void driver_request(struct driver *driver, struct request *req)
{
    int64_t now_ms = driver_begin_input(driver);
    /* This input may first decide the requests of others, which its client's quota must not pay
     * for. */
    bool is_unbilled = coordinator_has_undecided_requests(driver->coordinator);
    int64_t began_us = 0;
    if (is_unbilled) {
        began_us = clock_monotonic_us();
    }
    coordinator_request(driver->coordinator, req, now_ms);
    driver_end_input(driver, now_ms);
    if (is_unbilled) {
        driver->unbilled_us += clock_monotonic_us() - began_us;
    }
}

void driver_response_built(struct driver *driver, struct request *req, const void *response)
{
    int64_t now_ms = driver_begin_input(driver);
    coordinator_response_built(driver->coordinator, req, response, now_ms);
    driver_end_input(driver, now_ms);
}

void driver_disconnected(struct driver *driver, struct request *req)
{
    int64_t now_ms = driver_begin_input(driver);
    coordinator_disconnected(driver->coordinator, req, now_ms);
    driver_end_input(driver, now_ms);
}

void driver_end_long_poll(struct driver *driver, struct request *req)
{
    int64_t now_ms = driver_begin_input(driver);
    coordinator_end_long_poll(driver->coordinator, req, now_ms);
    driver_end_input(driver, now_ms);
}

void driver_stopping(struct driver *driver)
{
    int64_t now_ms = driver_begin_input(driver);
    coordinator_stopping(driver->coordinator, now_ms);
    driver_end_input(driver, now_ms);
}

/* ---- Accessors ---- */

const struct state *driver_state(const struct driver *driver)
{
    return coordinator_state(driver->coordinator);
}

const struct access *driver_access(const struct driver *driver)
{
    return coordinator_access(driver->coordinator);
}

const struct coordinator_limits *driver_limits(const struct driver *driver)
{
    return coordinator_limits(driver->coordinator);
}

bool driver_is_leading(const struct driver *driver)
{
    return coordinator_is_leading(driver->coordinator);
}

uint64_t driver_leader_id(const struct driver *driver)
{
    bool is_self = driver->leader_id == driver->node_id;
    if (is_self && !driver_is_leading(driver)) {
        return 0;
    }
    return driver->leader_id;
}

bool driver_expects_leader(const struct driver *driver)
{
    bool has_had_leader = driver->leader_changes > 0;
    if (!has_had_leader || driver_leader_id(driver) != 0) {
        return false;
    }
    /* Unlike driver_leaderless_ms(), this also grows while this node leads and does not serve. */
    int64_t waited_ms = driver_now_ms(driver) - driver->leader_lost_ms;
    return waited_ms < DRIVER_FAILOVER_TIMEOUTS * driver->election_timeout_ms;
}

int64_t driver_leaderless_ms(const struct driver *driver)
{
    if (driver->leader_id != 0) {
        return 0;
    }
    return driver_now_ms(driver) - driver->leader_lost_ms;
}

bool driver_has_caught_up(const struct driver *driver)
{
    return raftlog_has_caught_up(driver->log);
}

bool driver_is_peer_active(const struct driver *driver, uint64_t node_id)
{
    return raftlog_is_peer_active(driver->log, node_id);
}

size_t driver_delayed_requests(const struct driver *driver)
{
    return coordinator_delayed_requests(driver->coordinator);
}
