/* One HTTP connection: its scheduling and its timeout.
 *
 * It is closed request.timeout.ms after it was accepted, or after its last response began or ended.
 * The timeout is paused while its request is suspended, because every exchange has its own
 * deadline. */
#ifndef SERVER_HTTP_CONN_HTTP_CONN_H
#define SERVER_HTTP_CONN_HTTP_CONN_H

#include "server/http/conn/keepalive.h"
#include "server/http/conn/transport.h"
#include "server/http/forward/remote.h"
#include "server/http/port.h"

struct principal;

struct http_conn {
    struct port *port;
    struct http_transport transport;
    struct remote remote;
    struct keepalive keepalive;
    struct principal *anonymous; /* for requests without a login */
    struct principal *user;      /* the last authenticated user, or NULL */
    struct principal *counted;   /* the user whose connection limit it counts against, or NULL */
    struct source *source;       /* of its address */
    struct address client;       /* [user] at its network, as the key by which clients take turns */
    unsigned anonymous_steps;    /* flood_log.h */
    int64_t since_ms;
    bool is_remote;    /* it has [remote] instead of [transport] */
    bool is_held;      /* its exchange waits. Otherwise it is in port.timed */
    bool is_new;       /* has not been read yet, so it does not count as idle */
    bool is_served;    /* its request has arrived, so it does not count as idle */
    bool is_over_rate; /* it is beyond connection_creation_rate, and ends after one response */
    bool is_excess;    /* exceeds max.connections.per.ip (address_limit.h) */
    bool is_evictable; /* it is in source.evictable */
    bool has_hung_up;  /* also set by a half-close */
    TAILQ_ENTRY(http_conn) link;
    TAILQ_ENTRY(http_conn) evictable_link;
    struct run_entry in_runnable;
};

/* Takes ownership of [fd]. http_conn_run() frees the connection when it has ended. */
void http_conn_open(struct port *port, int fd, struct address address);
/* Opens a connection for one forwarded request (remote.h). The caller schedules it. */
struct http_conn *http_conn_open_remote(struct port *port, struct address address);
/* Closes the connection, and drops what was not sent. It must not be held. */
void http_conn_free(struct http_conn *conn);

/* Makes [name] the connection's user, after a login. Returns whether the user has changed. */
bool http_conn_set_user(struct http_conn *conn, struct span name);
/* Whether its port requires a login, and none of its requests has had one. */
bool http_conn_lacks_login(const struct http_conn *conn);

/* Handles the epoll events of its socket. Does not free the connection. */
void http_conn_on_events(struct http_conn *conn, uint32_t events);
/* Appends the connection to the port's run queue. */
void http_conn_schedule(struct http_conn *conn);
/* Runs one step of a connection that was taken from the run queue. May free it. */
void http_conn_run(struct http_conn *conn);

/* Restarts the timeout. */
void http_conn_reset_timeout(struct http_conn *conn, bool is_served);
/* Called when its exchange is suspended, and when it resumes. */
void http_conn_suspend(struct http_conn *conn);
void http_conn_resume(struct http_conn *conn);

#endif
