#include "server/http/port.h"

#include <stdio.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/http/auth/authn.h"
#include "server/http/conn/address_limit.h"
#include "server/http/conn/http_conn.h"
#include "server/http/conn/idle_timeout.h"
#include "server/http/limits.h"
#include "server/http/port_env.h"
#include "server/net/listener.h"
#include "server/net/sources.h"
#include "server/net/tls/tls_listeners.h"
#include "server/system/clock.h"

enum {
    /* The port's time slice in one loop iteration. Short slices keep Kafka heartbeats responsive.
     * They grow while the rest of the loop is busy, so that the port is not starved. */
    SLICE_MIN_US = 200,
    SLICE_MAX_US = 1000,
    EVENTS_AT_ONCE = 256,
    /* After a failover all workers connect at once. The kernel caps this at net.core.somaxconn. */
    BACKLOG = 65535,
    /* One loop iteration for each request is expensive. With this many connections, the port polls
     * at intervals and handles events in batches. */
    BATCH_CONNECTIONS = 2000,
    BATCH_MS = 4,
    /* The time for a full port to fill again after it has evicted idle connections. */
    REFILL_MS = BATCH_MS + 1,
};

static int64_t now_of(const struct port *port)
{
    return (int64_t)uv_now(port->env.loop);
}

bool port_requires_login(const struct port *port)
{
    /* Ask the TLS listener: the configuration also has the values of a rejected reload. */
    const struct config_listener *listener = port->options.listener;
    return listener->has_sasl || port->env.tls->listener[listener->index].info.requires_certificate;
}

void port_report_limit(struct port *port,
                       uint64_t *counter,
                       const char *key,
                       size_t limit,
                       const char *host)
{
    ++*counter;
    log_limited(&port->limits, LOG_LEVEL_WARN, "limit key=%s.%s limit=%zu client=%s",
                port->options.name, key, limit, host);
}

/* ---- Accepting ---- */

static void resume_unless_full(struct port *port)
{
    if (!port_is_full(port)) {
        listener_resume(&port->listener);
    }
}

static bool on_accept(void *ctx, const struct listener_conn *accepted)
{
    struct port *port = ctx;
    bool has_room = address_limit_make_room(port, accepted->address);
    if (has_room) {
        http_conn_open(port, accepted->fd, accepted->address);
    } else {
        close(accepted->fd);
    }
    if (port_is_full(port)) {
        char host[ADDRESS_TEXT_BYTES];
        address_format(&accepted->address, host);
        listener_pause(&port->listener);
        port_report_limit(port, &port->counters.limit_connections, "max.connections",
                          port->conns_count, host);
    }
    return true;
}

/* ---- In the loop ---- */

static void set_alarm(struct port *port)
{
    if (!TAILQ_EMPTY(&port->timed)) {
        int64_t due_ms = TAILQ_FIRST(&port->timed)->since_ms + port->options.timeout_ms;
        alarm_schedule(&port->alarm, max(due_ms, now_of(port) + 1));
    }
    /* A full port evicts idle connections long before their timeout. */
    if (port->listener.is_paused) {
        alarm_schedule(&port->alarm, now_of(port) + idle_timeout_min_ms(port));
    }
}

static void on_alarm(void *ctx)
{
    struct port *port = ctx;
    bool was_full = port_is_full(port);
    int64_t wait_ms = idle_timeout_expire(port);
    if (was_full) {
        alarm_schedule(&port->alarm, now_of(port) + max(wait_ms, REFILL_MS));
    }
    resume_unless_full(port);
    set_alarm(port);
}

/* Twice the time that the rest of the loop has taken while connections were waiting. */
static int64_t slice_us(const struct port *port, int64_t now_us)
{
    if (port->paused_us == 0) {
        return SLICE_MIN_US;
    }
    int64_t wanted_us = max(2 * (now_us - port->paused_us), SLICE_MIN_US);
    return min(wanted_us, SLICE_MAX_US);
}

static void run_conns(uv_idle_t *idle)
{
    struct port *port = idle->data;
    int64_t now_us = clock_monotonic_us();
    int64_t end_us = now_us + slice_us(port, now_us);
    while (!run_queue_is_empty(&port->runnable) && now_us < end_us) {
        int64_t began_us = now_us;
        struct run_entry *next = run_queue_pop(&port->runnable);
        http_conn_run(container_of(next, struct http_conn, in_runnable));
        now_us = clock_monotonic_us();
        run_queue_charge(&port->runnable, now_us - began_us);
    }

    port->paused_us = run_queue_is_empty(&port->runnable) ? 0 : now_us;
    if (port->paused_us == 0) {
        uv_idle_stop(idle);
    }
    resume_unless_full(port);
    set_alarm(port);
}

void port_wake(struct port *port)
{
    ensure(uv_idle_start(&port->idle, run_conns) == 0);
}

/* Returns whether more may be waiting. No connection works here, so no connection ends while its
 * event is in the list. */
static bool take_events(struct port *port)
{
    struct epoll_event events[EVENTS_AT_ONCE];
    int count = epoll_wait(port->poll_set, events, EVENTS_AT_ONCE, 0);
    for (int i = 0; i < count; i++) {
        http_conn_on_events(events[i].data.ptr, events[i].events);
    }
    set_alarm(port);
    return count == EVENTS_AT_ONCE;
}

static void on_readable(uv_poll_t *poll, int status, int flags);

/* When the poll starts again, the kernel visits every connection. To make that rare, batching ends
 * only at half the number of connections at which it begins. */
static void on_batch_timer(uv_timer_t *timer)
{
    struct port *port = timer->data;
    if (port->conns_count < BATCH_CONNECTIONS / 2) {
        ensure(uv_poll_start(&port->poll, UV_READABLE, on_readable) == 0);
    } else {
        bool has_more = take_events(port);
        ensure(uv_timer_start(timer, on_batch_timer, has_more ? 1 : BATCH_MS, 0) == 0);
    }
}

static void on_readable(uv_poll_t *poll, int status, int flags)
{
    struct port *port = poll->data;
    (void)status;
    (void)flags;
    if (port->conns_count < BATCH_CONNECTIONS) {
        take_events(port);
    } else {
        uv_poll_stop(poll);
        on_batch_timer(&port->batch_timer);
    }
}

bool port_bind(struct port *port,
               const char *key,
               const struct config_listener *config,
               const struct endpoint *at,
               char *message,
               size_t message_len)
{
    char label[64];
    snprintf(label, sizeof label, "%s ", key);
    struct listener_spec spec = {config, at, BACKLOG, label,
                                 "change this key, or leave it empty to disable the port"};
    *port = (struct port){0};
    return listener_bind(&port->listener, &spec, message, message_len);
}

void port_open(struct port *port, struct port_env env, const struct port_options *options)
{
    port->env = env;
    port->options = *options;
    run_queue_init(&port->runnable);
    TAILQ_INIT(&port->timed);
    tokens_open(&port->tokens, env.loop,
                options->listener->has_sasl ? env.config->http_tokens_file : "");

    port->poll_set = epoll_create1(EPOLL_CLOEXEC);
    ensure(uv_poll_init(env.loop, &port->poll, port->poll_set) == 0);
    ensure(uv_idle_init(env.loop, &port->idle) == 0);
    ensure(uv_timer_init(env.loop, &port->batch_timer) == 0);
    port->poll.data = port;
    port->idle.data = port;
    port->batch_timer.data = port;
    ensure(uv_poll_start(&port->poll, UV_READABLE, on_readable) == 0);
    alarm_init(&port->alarm, env.loop, on_alarm, port);

    struct listener_protocol protocol = {on_accept, port, &env.conns->counters.limit_open_files,
                                         &env.conns->counters.accept_failed};
    listener_start(&port->listener, env.loop, protocol);
    listener_log_open(options->listener, options->at, options->advertised);
}

void port_close(struct port *port)
{
    listener_stop(&port->listener);
    /* Cancelling a login returns its connection to [timed], so that the loop below frees it. */
    authn_cancel_all(port);
    while (!TAILQ_EMPTY(&port->timed)) {
        http_conn_free(TAILQ_FIRST(&port->timed));
    }

    tokens_close(&port->tokens);
    buf_close(&port->received);
    buf_close(&port->decrypted);
    buf_close(&port->encrypted);
    buf_close(&port->scratch);
    ensure(port->conns_count == 0);
    run_queue_close(&port->runnable);
    sources_close(&port->sources);
    addresses_close(&port->inflight);

    uv_close((uv_handle_t *)&port->poll, NULL);
    uv_close((uv_handle_t *)&port->idle, NULL);
    uv_close((uv_handle_t *)&port->batch_timer, NULL);
    alarm_close(&port->alarm);
    close(port->poll_set);
}

bool port_is_busy(const struct port *port)
{
    return port->held_count > 0 || !run_queue_is_empty(&port->runnable);
}
