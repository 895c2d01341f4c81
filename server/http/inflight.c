#include "server/http/inflight.h"

#include "server/http/conn/http_conn.h"
#include "server/http/conn/idle_timeout.h"
#include "server/http/exchange.h"
#include "server/http/limits.h"
#include "server/net/conn_user.h"
#include "server/net/sources.h"

static struct address client_of(const struct exchange *exchange)
{
    if (principal_is_user(exchange->principal)) {
        return conn_user_key(exchange->principal);
    }
    return exchange->conn->source->network->address;
}

size_t inflight_count(const struct exchange *exchange)
{
    struct address client = client_of(exchange);
    return addresses_count(&exchange->port->inflight, &client);
}

bool inflight_acquire(struct exchange *exchange)
{
    struct port *port = exchange->port;
    if (port->options.requests_max == SIZE_MAX) {
        return true;
    }

    /* A client's share shrinks with the free slots, so that it leaves some for others. */
    size_t own = inflight_count(exchange);
    size_t free_count = port->options.requests_max - port->served_count;
    bool has_used_share = own / HTTP_SLOTS_PER_FREE >= free_count;
    if (has_used_share) {
        if (!idle_timeout_evict_slow_reader(port, own)) {
            return false;
        }
    }

    struct address client = client_of(exchange);
    addresses_add(&port->inflight, &client);
    port->served_count++;
    exchange->is_served = true;
    return true;
}

void inflight_release(struct exchange *exchange)
{
    if (exchange->is_served) {
        struct address client = client_of(exchange);
        addresses_remove(&exchange->port->inflight, &client);
        exchange->port->served_count--;
    }
}
