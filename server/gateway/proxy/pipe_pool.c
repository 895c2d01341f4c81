#include "server/gateway/proxy/pipe_pool.h"

#include <fcntl.h>
#include <unistd.h>

static void destroy(const struct pipe *pipe)
{
    close(pipe->read_end);
    close(pipe->write_end);
}

void pipe_pool_close(struct pipe_pool *pipes)
{
    while (pipes->idle_count > 0) {
        destroy(&pipes->idle[--pipes->idle_count]);
    }
}

static bool is_large(const struct pipe *pipe)
{
    return pipe->size == PROXY_PIPE_LARGE_BYTES;
}

/* Failure is harmless: a smaller pipe is only slower. */
static void resize(struct pipe *pipe, int size)
{
    fcntl(pipe->read_end, F_SETPIPE_SZ, size);
    pipe->size = (size_t)size;
}

/* Prefers a large pipe. */
static struct pipe take_idle(struct pipe_pool *pipes)
{
    struct pipe *best = pipes->idle;
    struct pipe *last = &pipes->idle[--pipes->idle_count];
    while (best < last && !is_large(best)) {
        best++;
    }
    struct pipe pipe = *best;
    *best = *last;
    return pipe;
}

static bool create(const struct pipe_pool *pipes, struct pipe *pipe)
{
    if (pipes->used_count >= PROXY_PIPES) {
        return false;
    }
    int ends[2];
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) {
        return false;
    }
    *pipe = (struct pipe){.read_end = ends[0], .write_end = ends[1]};
    resize(pipe, PROXY_PIPE_BYTES);
    return true;
}

bool pipe_pool_acquire(struct pipe_pool *pipes, struct pipe *pipe)
{
    if (pipes->idle_count > 0) {
        *pipe = take_idle(pipes);
    } else if (!create(pipes, pipe)) {
        return false;
    }
    if (!is_large(pipe) && pipes->large_count < PROXY_PIPES_LARGE) {
        resize(pipe, PROXY_PIPE_LARGE_BYTES);
        pipes->large_count++;
    }
    pipes->used_count++;
    return true;
}

void pipe_pool_release(struct pipe_pool *pipes, struct pipe *pipe)
{
    pipes->used_count--;
    if (pipe->held == 0) {
        pipes->idle[pipes->idle_count++] = *pipe;
    } else {
        if (is_large(pipe)) {
            pipes->large_count--;
        }
        destroy(pipe);
    }
    pipe->held = 0;
}
