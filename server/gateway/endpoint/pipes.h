/* The pipes through which one thread splices bytes from socket to socket. They are made when they
 * are first needed, and lent only for as long as they hold bytes. */
#ifndef SERVER_GATEWAY_ENDPOINT_PIPES_H
#define SERVER_GATEWAY_ENDPOINT_PIPES_H

#include <stdbool.h>
#include <stddef.h>

#include "server/gateway/endpoint/limits.h"

struct pipe {
    int read_end, write_end;
    size_t size; /* put no more into it */
    size_t held; /* the bytes in it; its borrower counts them */
};

/* Zeroed, it is ready. */
struct pipes {
    struct pipe idle[RELAY_PIPES];
    int idle_count, lent_count, large_count;
};

/* Give all pipes back first. */
void pipes_close(struct pipes *pipes);

/* Returns false if there is none. */
bool pipes_take(struct pipes *pipes, struct pipe *pipe);
/* A pipe that still holds bytes is closed, so nobody else can get them. */
void pipes_give(struct pipes *pipes, struct pipe *pipe);

#endif
