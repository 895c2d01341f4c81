/* One instance of libmicrohttpd, without a thread, which serves a few connections of a port.
 *
 * Each run of an instance serves all its connections that are ready, and to resume one connection
 * it looks at all that are suspended. With ten thousand in one instance, turns would be long and
 * each answer would be costly. So a port has as many desks as it needs, and keeps them. */
#ifndef SERVER_HTTP_DESK_H
#define SERVER_HTTP_DESK_H

#include <stdbool.h>
#include <sys/socket.h>

struct caller;
struct port;

enum {
    DESK_CONNECTIONS = 32,
    DESK_DESCRIPTORS = 2 /* beside those of its connections */
};

/* Gives a new connection to a desk with room, or closes it and returns NULL. */
struct caller *desk_take(struct port *port,
                         int fd,
                         const struct sockaddr *from,
                         socklen_t from_len);
/* Runs the desk whose work has waited longest. */
void desk_run_next(struct port *port);
void desk_close_all(struct port *port);

#endif
