#include "server/http/caller.h"

#include <microhttpd.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>

#include "rpc/ensure.h"
#include "server/http/exchange.h"
#include "server/http/quota.h"
#include "server/http/tunnel.h"
#include "server/server.h"
#include "server/tls/tls_record.h"

static void stop_time(struct caller *caller)
{
    if (caller->is_timed) {
        TAILQ_REMOVE(&caller->port->timed, caller, link);
        caller->is_timed = false;
    }
}

void caller_give_time(struct caller *caller, bool is_served)
{
    stop_time(caller);
    caller->since_ms = (int64_t)uv_now(&caller->port->server->loop);
    caller->is_served = is_served;
    caller->is_timed = true;
    TAILQ_INSERT_TAIL(&caller->port->timed, caller, link);
}

/* The library does not look at a suspended connection, so clients that are gone would keep their
 * places. A client that has only ended its own direction counts as gone, as in the library. */
static void on_hung_up(struct port_source *source)
{
    struct caller *caller = (struct caller *)source;
    caller->has_hung_up = caller->is_end_untold = true;
    caller->desk->ready(caller->desk);
    if (caller->held != NULL && caller->held->hurry != NULL) {
        caller->held->hurry(caller->held);
    }
}

struct caller *caller_new(struct port *port,
                          struct port_source *desk,
                          struct MHD_Connection *connection)
{
    struct caller *caller = malloc(sizeof *caller);
    ensure(caller != NULL);
    *caller = (struct caller){
        .source = {on_hung_up}, .port = port, .desk = desk, .connection = connection};
    caller->fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    struct address address = address_of(
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr);
    caller->quota = quota_add(port, address, &caller->is_excess);
    struct server *server = port->server;
    caller->is_too_soon = !meter_admits(&server->dispatch.meter, driver_state(&server->driver),
                                        address.bytes, driver_now_ms(&server->driver));
    caller->nobody = principal_new(SPAN_LITERAL(PRINCIPAL_ANONYMOUS), address.bytes);
    caller->nobody->door = span_from_cstr(port->options.name);
    port->counters.connections++;
    port->conns_count++;
    port_watch(port, caller->fd, EPOLLRDHUP | EPOLLONESHOT, &caller->source);
    caller_give_time(caller, false);
    return caller;
}

void caller_leave(struct caller *caller)
{
    /* To close the socket is not enough while another process looks at it through /proc. */
    epoll_ctl(caller->port->poll_set, EPOLL_CTL_DEL, caller->fd, NULL);
    caller->connection = NULL;
    if (caller->tunnel != NULL) {
        tunnel_wake(caller->tunnel);
    } else {
        caller_free(caller);
    }
}

void caller_free(struct caller *caller)
{
    struct port *port = caller->port;
    stop_time(caller);
    principal_release(caller->nobody);
    principal_release(caller->user);
    quota_remove(port, caller->quota, caller->is_excess);
    port->conns_count--;
    free(caller);
}

/* The library cannot be told to close a connection, but closes it when its socket has ended. */
void caller_end(struct caller *caller)
{
    stop_time(caller);
    if (caller->tunnel != NULL) {
        tunnel_cut(caller->tunnel);
    } else {
        shutdown(caller->fd, SHUT_RDWR);
    }
}

void caller_refuse_tls(struct caller *caller)
{
    uint8_t first[2];
    if (caller->has_spoken || caller->tunnel != NULL) {
        return;
    }
    ssize_t count = recv(caller->fd, first, sizeof first, MSG_PEEK);
    caller->has_spoken = count > 0;
    if (count > 0 && tls_record_begins(span_of(first, (size_t)count), TLS_RECORD_HANDSHAKE)) {
        struct port *port = caller->port;
        char client[ADDRESS_TEXT_BYTES];
        address_format(&caller->quota->address, client);
        log_limited(&port->in_clear, LOG_LEVEL_WARN,
                    "tls_unexpected listener=%s client=%s effect=closed reason=\"the client speaks "
                    "TLS, and this port speaks %s\"",
                    port->options.name, client, port->options.door->protocol);
        caller_end(caller);
    }
}

/* After the last bytes the library waits for a new event, so it misses an end that came with them.
 * shutdown() makes that event. */
void caller_tell_end(struct caller *caller)
{
    int unread;
    if (caller->is_end_untold && ioctl(caller->fd, FIONREAD, &unread) == 0 && unread == 0) {
        caller->is_end_untold = false;
        shutdown(caller->fd, SHUT_RD);
    }
}

void caller_hold(struct caller *caller, struct exchange *exchange)
{
    stop_time(caller);
    caller->held = exchange;
    MHD_suspend_connection(caller->connection);
}

void caller_resume(struct caller *caller)
{
    caller->held = NULL;
    caller_give_time(caller, true);
    MHD_resume_connection(caller->connection);
    caller->desk->ready(caller->desk);
}
