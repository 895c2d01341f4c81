#include "server/net/conns.h"

#include <stdio.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "server/net/conn.h"
#include "server/net/conn_pipeline.h"
#include "server/net/conn_queue.h"
#include "server/net/conn_response.h"
#include "server/net/conns_reaper.h"

enum {
    RELEASES_PER_ITERATION = 10000,
    ACCEPTS_BUCKET = 1, /* the key of the only bucket in conns->accepts */
    ACCEPTS_BURST_MS = 1000,
    /* The part of an iteration for connections that had to wait. */
    WAITING_REQUESTS = LOOP_BUDGET_REQUESTS / 2,
    WAITING_US = LOOP_BUDGET_US / 2,
};

static int64_t now_of(const struct conns *conns)
{
    return (int64_t)uv_now(conns->loop);
}

static int64_t now_us(void *ctx)
{
    const struct conns *conns = ctx;
    return conns->events.clocks.monotonic_us();
}

/* ---- Held responses ---- */

static void on_hold_over(void *ctx, struct deadline *deadline)
{
    (void)ctx;
    conn_response_release(container_of(deadline, struct conn_request, hold));
}

static void release_due(void *ctx)
{
    struct conns *conns = ctx;
    deadlines_run(&conns->holds, NULL, now_of(conns), RELEASES_PER_ITERATION);
}

void conns_stop_holding(struct conns *conns)
{
    conns->is_stopping = true;
    /* At this time all deadlines are due that are set; INT64_MAX stands for those that are not. */
    bool has_more = true;
    while (has_more) {
        has_more = deadlines_run(&conns->holds, NULL, INT64_MAX - 1, RELEASES_PER_ITERATION);
    }
}

/* ---- Reading ---- */

static bool may_read(void *ctx)
{
    struct conns *conns = ctx;
    return loop_budget_has_time(&conns->loop_budget, LOOP_WORK_READ) &&
           loop_budget_has_time(&conns->loop_budget, LOOP_WORK_REQUEST);
}

static void on_read(void *ctx, void *owner, ssize_t got)
{
    struct conns *conns = ctx;
    loop_budget_count(&conns->loop_budget, LOOP_WORK_READ);
    conn_read(owner, got);
    conns_reaper_shed(conns);
}

/* The alarm only prevents the loop from waiting for events. conns_end_iteration() then runs after
 * the timers. */
static void on_wakeup(void *ctx)
{
    (void)ctx;
}

/* ---- Life cycle ---- */

void conns_init(struct conns *conns,
                uv_loop_t *loop,
                const struct conns_limits *limits,
                const struct conns_events *events,
                void *events_ctx)
{
    memset(conns, 0, sizeof *conns);
    conns->loop = loop;
    conns->limits = *limits;
    conns->events = *events;
    conns->events_ctx = events_ctx;

    memory_budget_init(&conns->budget, limits->queued_bytes_max);
    static const struct read_poller_events poller = {may_read, on_read, now_us};
    read_poller_init(&conns->poller, loop, &poller, conns, conns->read_buffer, CONNS_READ_BYTES);
    TAILQ_INIT(&conns->ready);
    TAILQ_INIT(&conns->dirty);
    fair_queue_init(&conns->dirty_backlog);
    fair_queue_init(&conns->waiting);
    TAILQ_INIT(&conns->unauth.all);
    TAILQ_INIT(&conns->unauth.large);
    deadlines_init(&conns->unauth.ranks);
    loop_budget_init(&conns->loop_budget, events->clocks);
    conn_request_pool_init(&conns->requests, loop, on_hold_over);
    outbox_pool_init(&conns->outbufs, loop);
    deadlines_init(&conns->holds);
    alarm_init(&conns->hold_alarm, loop, release_due, conns);
    alarm_init(&conns->wakeup, loop, on_wakeup, conns);
    conns_reaper_begin(conns);
}

void conns_close(struct conns *conns)
{
    ensure(conns->count == 0);
    ensure(TAILQ_EMPTY(&conns->ready) && TAILQ_EMPTY(&conns->dirty));
    ensure(conns->budget.used == 0);

    read_poller_close(&conns->poller);
    fair_queue_close(&conns->dirty_backlog);
    fair_queue_close(&conns->waiting);
    alarm_close(&conns->hold_alarm);
    alarm_close(&conns->sweep_alarm);
    alarm_close(&conns->wakeup);
    alarm_close(&conns->unauth.alarm);
    deadlines_close(&conns->unauth.ranks);
    buf_close(&conns->plain);
    conn_request_pool_close(&conns->requests);
    outbox_pool_close(&conns->outbufs);
    deadlines_close(&conns->holds);
    sources_close(&conns->sources);
    addresses_close(&conns->users);
    token_buckets_close(&conns->logins);
    token_buckets_close(&conns->accepts);
}

/* ---- Accepting ---- */

/* Returns the limit that forbids this connection, or NULL. [rate] then limits its log lines. */
static const char *find_limit(struct conns *conns, const struct conn *conn, struct log_rate **rate)
{
    const struct conns_limits *limits = &conns->limits;
    uv_os_fd_t fd = -1;
    uv_fileno((const uv_handle_t *)&conn->socket.tcp, &fd);
    if (fd >= limits->descriptors_max) {
        conns->counters.limit_descriptors++;
        *rate = &conns->rates.limit_descriptors;
        return "open-files";
    }
    if (conns->count > limits->connections_max) {
        conns->counters.limit_connections++;
        *rate = &conns->rates.limit_connections;
        return "max.connections";
    }
    if (conn->source->conns_count > limits->connections_per_ip_max) {
        conns->counters.limit_per_ip++;
        *rate = &conns->rates.limit_per_ip;
        return "max.connections.per.ip";
    }
    return NULL;
}

/* Counts a connection for max.connection.creation.rate. Returns false if it has to wait. */
static bool take_accept_token(struct conns *conns)
{
    size_t rate = conns->limits.connection_rate_max;
    if (rate == 0) {
        return true;
    }

    int64_t wait_ms = token_buckets_take(&conns->accepts, ACCEPTS_BUCKET, now_of(conns),
                                         (double)rate, ACCEPTS_BURST_MS);
    /* Every iteration offers the deferred connection again. Only a new wake-up counts as a wait. */
    if (wait_ms > 0 && conns->wakeup.at_ms > now_of(conns) + wait_ms) {
        conns->counters.limit_accept_rate++;
        log_limited(&conns->rates.limit_accept_rate, LOG_LEVEL_WARN,
                    "limit key=max.connection.creation.rate effect=waits rate=%zu", rate);
        alarm_schedule(&conns->wakeup, now_of(conns) + wait_ms);
    }
    return wait_ms == 0;
}

static void admit(struct conns *conns, struct conn *conn)
{
    conns->counters.connections_accepted++;

    /* Eviction comes before the limits, so that unauthenticated connections lock nobody out. */
    conns_reaper_make_room(conn);
    struct log_rate *rate;
    const char *limit = find_limit(conns, conn, &rate);
    if (limit != NULL) {
        log_limited(rate, LOG_LEVEL_WARN, "limit key=%s effect=rejected client=%s connections=%zu",
                    limit, conn->client_host, conns->count - 1);
        conn_close(conn);
        return;
    }
    if (conns->events.admits != NULL) {
        if (!conns->events.admits(conns->events_ctx, conn)) {
            conn_close(conn);
            return;
        }
    }

    if (conn->listener->has_tls || conn->listener->has_sasl) {
        conns_reaper_watch(conn);
    }
    conn_start(conn);
}

/* conns_begin_iteration() retries a connection that is deferred here. */
static bool on_accept(void *ctx, const struct listener_conn *accepted)
{
    struct conns *conns = ctx;
    if (!loop_budget_has_time(&conns->loop_budget, LOOP_WORK_ACCEPT)) {
        return false;
    }
    if (!take_accept_token(conns)) {
        return false;
    }
    loop_budget_count(&conns->loop_budget, LOOP_WORK_ACCEPT);
    struct conn *conn = conn_open(conns, accepted);
    admit(conns, conn);
    return true;
}

bool conns_listen(struct conns *conns,
                  const struct config *config,
                  char *message,
                  size_t message_len)
{
    for (size_t i = 0; i < config->listeners_count; i++) {
        char label[sizeof config->bound[i].name + sizeof "listener ://"];
        snprintf(label, sizeof label, "listener %s://", config->listener[i].name);
        struct listener_spec spec = {&config->listener[i], &config->bound[i].at,
                                     (int)config->listen_backlog, label,
                                     "change the address in listeners"};
        if (!listener_bind(&conns->listener, &spec, message, message_len)) {
            return false;
        }
        listener_log_open(spec.config, spec.at, &config->advertised[i].at);
    }

    struct listener_protocol protocol = {on_accept, conns, &conns->counters.limit_open_files,
                                         &conns->counters.accept_failed};
    listener_start(&conns->listener, conns->loop, protocol);
    return true;
}

/* ---- The iteration ---- */

static void run_ready(struct conns *conns)
{
    struct conn *conn;
    while ((conn = TAILQ_FIRST(&conns->ready)) != NULL) {
        conn_queue_remove_ready(conn);
        conn_resume(conn);
        conns_reaper_shed(conns);
    }
}

static bool may_flush(struct conns *conns)
{
    return conn_queue_has_dirty(conns) &&
           loop_budget_has_time(&conns->loop_budget, LOOP_WORK_WRITE);
}

static void run_dirty(struct conns *conns)
{
    while (may_flush(conns)) {
        struct conn *conn = conn_queue_pop_dirty(conns);
        loop_budget_count(&conns->loop_budget, LOOP_WORK_WRITE);
        conn_flush(conn);
    }
}

/* Waiting connections get at most half of an iteration's requests and time. The rest is for those
 * that have not been read from yet. */
static void run_waiting(struct conns *conns)
{
    struct loop_budget *budget = &conns->loop_budget;
    int64_t total_us = 0;
    while (!fair_queue_is_empty(&conns->waiting)) {
        bool has_used_share =
            budget->done[LOOP_WORK_REQUEST] >= WAITING_REQUESTS || total_us >= WAITING_US;
        if (has_used_share || !loop_budget_has_time(budget, LOOP_WORK_REQUEST)) {
            return;
        }
        struct conn *conn = conn_queue_take_waiting(conns);
        if (!conn_pipeline_has_time(conn)) {
            conn_queue_add_waiting(conn); /* it has run in this iteration already */
            return;
        }

        int64_t began_us = now_us(conns);
        conn_resume(conn);
        conns_reaper_shed(conns);
        int64_t used_us = now_us(conns) - began_us;
        fair_queue_charge(&conns->waiting, used_us, LOOP_BUDGET_TURN_US);
        total_us += used_us;
    }
}

static void wake_paused(struct conns *conns)
{
    struct conn *conn;
    LIST_FOREACH (conn, &conns->all, link) {
        if (conn->is_paused) {
            conn_queue_add_ready(conn);
        }
    }
}

void conns_end_iteration(struct conns *conns)
{
    if (conns->paused > 0 && !memory_budget_is_over(&conns->budget)) {
        wake_paused(conns);
    }

    /* Resuming a connection produces responses, and sending those may let it resume again. */
    do {
        run_ready(conns);
        run_dirty(conns);
    } while (!TAILQ_EMPTY(&conns->ready) || may_flush(conns));
    alarm_schedule(&conns->hold_alarm, deadlines_next(&conns->holds));
}

void conns_begin_iteration(struct conns *conns)
{
    loop_budget_begin(&conns->loop_budget);
    conn_queue_carry_dirty_over(conns);
    /* No socket event announces work that is left over, so the loop must not block. */
    if (!fair_queue_is_empty(&conns->waiting) || conn_queue_has_dirty(conns)) {
        alarm_schedule(&conns->wakeup, now_of(conns));
    }
    listener_resume(&conns->listener);
    run_waiting(conns);
}

void conns_finish_others(struct conns *conns)
{
    conns_stop_holding(conns);
    struct conn *conn;
    LIST_FOREACH (conn, &conns->all, link) {
        if (!conn->is_group_member) {
            conn_end(conn);
        }
    }
}

void conns_finish(struct conns *conns)
{
    conns_stop_holding(conns);
    struct conn *conn;
    LIST_FOREACH (conn, &conns->all, link) {
        conn_end(conn);
    }
}

void conns_close_all(struct conns *conns)
{
    while (!LIST_EMPTY(&conns->all)) {
        conn_close(LIST_FIRST(&conns->all));
    }
}
