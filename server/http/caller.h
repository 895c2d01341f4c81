/* A connection of a port, and its time.
 *
 * It is closed request.timeout.ms after it began, or after its last answer began or ended. It has
 * no limit while the node holds its request, because each exchange ends by itself. */
#ifndef SERVER_HTTP_CALLER_H
#define SERVER_HTTP_CALLER_H

#include "server/http/port.h"

struct MHD_Connection;
struct exchange;
struct principal;
struct tunnel;

struct caller {
    struct port_source source; /* tells that the client has hung up */
    struct port *port;
    struct port_source *desk;
    struct MHD_Connection *connection; /* NULL: the library has closed it */
    struct tunnel *tunnel;             /* NULL: the port has no TLS */
    struct principal *nobody;          /* for requests without a login */
    struct principal *user;            /* who has logged in last, or NULL */
    struct quota *quota;               /* of its address */
    int fd;
    struct exchange *held; /* NULL: the connection is not suspended */
    int64_t since_ms;
    bool is_timed;    /* it is in port.timed */
    bool is_served;   /* its request has arrived, so it does not count as silent */
    bool is_too_soon; /* it is beyond connection_creation_rate, and ends after one answer */
    bool is_excess;   /* its address had all the connections that it may have */
    bool has_spoken;  /* its first bytes have been seen */
    bool has_hung_up;
    bool is_end_untold; /* the library may not know that it has hung up */
    TAILQ_ENTRY(caller) link;
    LIST_ENTRY(caller) desk_link;
};

struct caller *caller_new(struct port *port,
                          struct port_source *desk,
                          struct MHD_Connection *connection);
/* The library closes the connection. This frees the caller, or lets its tunnel do so later. */
void caller_leave(struct caller *caller);
void caller_free(struct caller *caller);

/* Its time begins anew. */
void caller_give_time(struct caller *caller, bool is_served);
/* Closes the connection. Its desk frees it later. */
void caller_end(struct caller *caller);
/* Closes the connection if it begins with TLS at a port without it. The library would wait for the
 * end of a line. Call this before each run of the desk. */
void caller_refuse_tls(struct caller *caller);
/* Makes the library notice that the client has hung up. Call this after each run of the desk. */
void caller_tell_end(struct caller *caller);

/* Suspends the connection until [exchange] has its answer, and lets it go on. */
void caller_hold(struct caller *caller, struct exchange *exchange);
void caller_resume(struct caller *caller);

#endif
