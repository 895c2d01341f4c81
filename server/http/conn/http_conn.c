#include "server/http/conn/http_conn.h"

#include <stdlib.h>
#include <sys/epoll.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/http/conn/address_limit.h"
#include "server/http/conn/flood_log.h"
#include "server/http/exchange.h"
#include "server/http/port_env.h"
#include "server/http/rate_limit.h"
#include "server/net/conn_user.h"
#include "server/net/sources.h"

static void start_timeout(struct http_conn *conn, bool is_served)
{
    conn->since_ms = (int64_t)uv_now(conn->port->env.loop);
    conn->is_served = is_served;
    TAILQ_INSERT_TAIL(&conn->port->timed, conn, link);
    address_limit_allow_eviction(conn);
}

static void stop_timeout(struct http_conn *conn)
{
    TAILQ_REMOVE(&conn->port->timed, conn, link);
    address_limit_prevent_eviction(conn);
}

void http_conn_reset_timeout(struct http_conn *conn, bool is_served)
{
    stop_timeout(conn);
    start_timeout(conn, is_served);
}

void http_conn_suspend(struct http_conn *conn)
{
    stop_timeout(conn);
    conn->is_held = true;
}

static void enqueue(struct http_conn *conn, enum run_class class)
{
    run_queue_push(&conn->port->runnable, &conn->in_runnable, class, conn->client.bytes);
    port_wake(conn->port);
}

void http_conn_resume(struct http_conn *conn)
{
    conn->is_held = false;
    start_timeout(conn, true);
    enqueue(conn, RUN_RESUMED);
}

void http_conn_schedule(struct http_conn *conn)
{
    enqueue(conn, conn->user != NULL ? RUN_LOGGED_IN : RUN_ANONYMOUS);
}

bool http_conn_set_user(struct http_conn *conn, struct span name)
{
    bool is_first_login = conn->user == NULL;
    if (!is_first_login && span_equal(conn->user->name, name)) {
        return false;
    }
    if (is_first_login) {
        address_limit_log_in(conn);
    }
    principal_release(conn->user);
    conn->user = principal_new(name, conn->source->address.bytes);
    conn->user->listener = span_from_cstr(conn->port->options.name);
    conn->client = conn_user_client_key(conn->user);
    return true;
}

bool http_conn_lacks_login(const struct http_conn *conn)
{
    return conn->user == NULL && port_requires_login(conn->port);
}

void http_conn_on_events(struct http_conn *conn, uint32_t events)
{
    bool is_first_hang_up =
        (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0 && !conn->has_hung_up;
    if (is_first_hang_up) {
        conn->has_hung_up = true;
    }
    /* Polling is edge-triggered, so the event must be remembered until the socket is read. */
    if ((events & ~(uint32_t)EPOLLOUT) != 0) {
        conn->transport.may_read = true;
    }

    if (!conn->is_held) {
        if (conn->transport.may_read || conn->transport.unsent.len > 0) {
            http_conn_schedule(conn);
        }
        return;
    }

    /* A disconnect ends a long poll early, to release its in-flight slot. */
    struct exchange *exchange = conn->keepalive.exchange;
    if (is_first_hang_up && exchange->on_disconnect != NULL) {
        exchange->on_disconnect(exchange);
    }
}

void http_conn_run(struct http_conn *conn)
{
    conn->is_new = false;

    enum keepalive_need need;
    if (conn->is_remote) {
        need = remote_step(conn);
    } else {
        need = keepalive_step(conn);
    }

    if (http_conn_lacks_login(conn)) {
        flood_log_count_step(conn, need == KEEPALIVE_END);
    }

    if (need == KEEPALIVE_AGAIN) {
        http_conn_schedule(conn);
    } else if (need == KEEPALIVE_END) {
        http_conn_free(conn);
    }
}

static struct http_conn *new_conn(struct port *port, struct address address)
{
    struct http_conn *conn = memory_alloc(sizeof *conn);
    *conn = (struct http_conn){.port = port, .client = address, .is_new = true};
    conn->source = sources_add(&port->sources, address);
    address_limit_add(conn);
    conn->anonymous = principal_new(SPAN_LITERAL(PRINCIPAL_ANONYMOUS), address.bytes);
    conn->anonymous->listener = span_from_cstr(port->options.name);
    return conn;
}

struct http_conn *http_conn_open_remote(struct port *port, struct address address)
{
    struct http_conn *conn = new_conn(port, address);
    conn->is_remote = true;
    start_timeout(conn, true);
    return conn;
}

void http_conn_open(struct port *port, int fd, struct address address)
{
    const struct port_env *env = &port->env;
    struct http_conn *conn = new_conn(port, address);
    conn->is_over_rate = !quota_meter_allows_connection(env->meter, driver_state(env->driver),
                                                        address.bytes, driver_now_ms(env->driver));
    port->counters.connections++;
    port->conns_count++;
    transport_open(conn, fd);
    keepalive_open(conn);
    start_timeout(conn, false);
    http_conn_schedule(conn);
}

void http_conn_free(struct http_conn *conn)
{
    struct port *port = conn->port;
    ensure(!conn->is_held);

    /* The exchange ends first, since it still uses the connection's source and principals. */
    keepalive_close(conn);
    if (conn->is_remote) {
        remote_close(conn);
    } else {
        transport_close(conn);
        port->conns_count--;
    }

    run_queue_remove(&port->runnable, &conn->in_runnable);
    stop_timeout(conn);
    address_limit_remove(conn);
    rate_limit_detach_user(conn);
    principal_release(conn->anonymous);
    principal_release(conn->user);
    sources_remove(&port->sources, conn->source);
    free(conn);
}
