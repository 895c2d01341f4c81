/* A per-thread pool of pipes for splice(2). Pipes are created on demand, and are in use only while
 * they hold data. */
#ifndef SERVER_GATEWAY_PROXY_PIPE_POOL_H
#define SERVER_GATEWAY_PROXY_PIPE_POOL_H

#include <stddef.h>

#include "server/gateway/proxy/limits.h"

struct pipe {
    int read_end, write_end;
    size_t size; /* capacity in bytes */
    size_t held; /* bytes in the pipe, maintained by its user */
};

/* Initialize with zeros. */
struct pipe_pool {
    struct pipe idle[PROXY_PIPES];
    int idle_count, used_count, large_count;
};

/* All pipes must have been released. */
void pipe_pool_close(struct pipe_pool *pipes);

/* Returns false if no pipe is available. */
bool pipe_pool_acquire(struct pipe_pool *pipes, struct pipe *pipe);
/* Closes a pipe that still holds data, so that it cannot leak to another connection. */
void pipe_pool_release(struct pipe_pool *pipes, struct pipe *pipe);

#endif
