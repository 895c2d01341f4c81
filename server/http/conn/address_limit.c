#include "server/http/conn/address_limit.h"

#include "rpc/base/minmax.h"
#include "server/http/conn/http_conn.h"
#include "server/http/limits.h"
#include "server/net/sources.h"

static size_t served_count(const struct source *source)
{
    return source->conns_count - source->excess_count;
}

static bool has_room(const struct port *port, const struct source *source)
{
    size_t served = served_count(source);
    if (served < port->options.connections_per_ip_max) {
        return true;
    }
    size_t connections_max = port->options.connections_max;
    size_t left_for_others = connections_max - min(served, connections_max);
    return source->excess_count * 100 < left_for_others * HTTP_EXCESS_PERCENT;
}

bool address_limit_make_room(struct port *port, struct address address)
{
    struct source *source = sources_find(&port->sources, &address);
    if (source == NULL || has_room(port, source)) {
        return true;
    }
    port_report_limit(port, &port->counters.limit_connections_per_ip, "max.connections.per.ip",
                      port->options.connections_per_ip_max, source->host);
    if (TAILQ_EMPTY(&source->evictable)) {
        return false;
    }
    http_conn_free(TAILQ_FIRST(&source->evictable));
    return true;
}

static void set_excess(struct http_conn *conn, bool is_excess)
{
    if (conn->is_excess) {
        conn->source->excess_count--;
    }
    conn->is_excess = is_excess;
    if (conn->is_excess) {
        conn->source->excess_count++;
    }
}

void address_limit_add(struct http_conn *conn)
{
    set_excess(conn, served_count(conn->source) > conn->port->options.connections_per_ip_max);
}

/* Makes the connection without a login that has waited longest excess. */
static void displace_stranger(struct source *source)
{
    struct http_conn *stranger;
    TAILQ_FOREACH (stranger, &source->evictable, evictable_link) {
        if (!stranger->is_excess) {
            set_excess(stranger, true);
            return;
        }
    }
}

void address_limit_log_in(struct http_conn *conn)
{
    struct source *source = conn->source;
    size_t per_ip_max = conn->port->options.connections_per_ip_max;
    address_limit_prevent_eviction(conn);
    if (port_requires_login(conn->port)) {
        set_excess(conn, source->logged_in_count >= per_ip_max);
    }
    if (served_count(source) > per_ip_max) {
        displace_stranger(source); /* or the address could have twice its limit */
    }
    if (!conn->is_excess) {
        source->logged_in_count++;
    }
}

void address_limit_remove(struct http_conn *conn)
{
    if (conn->user != NULL && !conn->is_excess) {
        conn->source->logged_in_count--;
    }
    set_excess(conn, false);
}

void address_limit_allow_eviction(struct http_conn *conn)
{
    conn->is_evictable = !conn->is_remote && http_conn_lacks_login(conn);
    if (conn->is_evictable) {
        TAILQ_INSERT_TAIL(&conn->source->evictable, conn, evictable_link);
    }
}

void address_limit_prevent_eviction(struct http_conn *conn)
{
    if (conn->is_evictable) {
        conn->is_evictable = false;
        TAILQ_REMOVE(&conn->source->evictable, conn, evictable_link);
    }
}
