#include "server/gateway/endpoint/pipes.h"

#include <fcntl.h>
#include <unistd.h>

static void destroy(const struct pipe *pipe)
{
    close(pipe->read_end);
    close(pipe->write_end);
}

void pipes_close(struct pipes *pipes)
{
    while (pipes->idle_count > 0) {
        destroy(&pipes->idle[--pipes->idle_count]);
    }
}

static bool is_large(const struct pipe *pipe)
{
    return pipe->size == RELAY_PIPE_LARGE_BYTES;
}

/* The kernel may refuse this. A smaller pipe only costs more. */
static void resize(struct pipe *pipe, int size)
{
    fcntl(pipe->read_end, F_SETPIPE_SZ, size);
    pipe->size = (size_t)size;
}

/* Takes a large pipe if one is idle. */
static struct pipe take_idle(struct pipes *pipes)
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

bool pipes_take(struct pipes *pipes, struct pipe *pipe)
{
    int ends[2];
    if (pipes->idle_count > 0) {
        *pipe = take_idle(pipes);
    } else if (pipes->lent_count < RELAY_PIPES && pipe2(ends, O_CLOEXEC | O_NONBLOCK) == 0) {
        *pipe = (struct pipe){.read_end = ends[0], .write_end = ends[1]};
        resize(pipe, RELAY_PIPE_BYTES);
    } else {
        return false;
    }
    if (!is_large(pipe) && pipes->large_count < RELAY_PIPES_LARGE) {
        resize(pipe, RELAY_PIPE_LARGE_BYTES);
        pipes->large_count++;
    }
    pipes->lent_count++;
    return true;
}

void pipes_give(struct pipes *pipes, struct pipe *pipe)
{
    pipes->lent_count--;
    if (pipe->held == 0) {
        pipes->idle[pipes->idle_count++] = *pipe;
    } else {
        pipes->large_count -= is_large(pipe) ? 1 : 0;
        destroy(pipe);
    }
    pipe->held = 0;
}
