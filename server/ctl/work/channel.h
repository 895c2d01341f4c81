/* The socket over which the process of --all-shards gets events and sends lines. Each process has a
 * new one. Nothing here blocks, and no event is dropped while the process keeps its end open.
 *
 * It takes one connection. That must know the secret path (socket_file.h), and must come from a
 * descendant of the process's shim, since no other process would be killed when a lease ends. */
#ifndef SERVER_CTL_WORK_CHANNEL_H
#define SERVER_CTL_WORK_CHANNEL_H

#include <jansson.h>
#include <stdint.h>
#include <uv.h>

#include "server/ctl/work/lines.h"

/* With this much in the queue, channel_is_full() asks for a pause. */
constexpr size_t CHANNEL_QUEUE_BYTES = 65536;

enum channel_state {
    CHANNEL_LISTENING,
    CHANNEL_CONNECTED,
    CHANNEL_LOST, /* the process has closed its end, in one direction or both */
};

struct channel;

/* [on_line] gets what the process sends. Returns null on failure, with a libuv code in [*error]. */
struct channel *channel_new(uv_loop_t *loop, lines_callback *on_line, void *ctx, int *error);
void channel_free(struct channel *channel);

/* The value of ROSTER_SOCKET. */
const char *channel_path(const struct channel *channel);

/* Names the shim whose descendants may connect. Call it before the loop runs again. */
void channel_admit(struct channel *channel, pid_t shim);

enum channel_state channel_state(const struct channel *channel);

/* Queues [event] as one line, and frees it. Returns how many bytes have ever been queued. */
uint64_t channel_put(struct channel *channel, json_t *event);

/* Begins to write the queue. The loop wakes when it should be called again. */
void channel_flush(struct channel *channel);

/* Ends the events if the queue is empty, also for a process that connects later. Lines are still
 * read. Returns whether the events have ended. */
bool channel_end(struct channel *channel);

/* Passes on the lines that a process has sent before its end. */
void channel_drain(struct channel *channel);

bool channel_is_full(const struct channel *channel);

/* Whether the process has something to read, and is not known to have ever read anything. */
bool channel_is_neglected(const struct channel *channel);

/* The process has shown that it has read [bytes], a result of channel_put(). The kernel tells that
 * only when all that was written together has been read. */
void channel_note_read(struct channel *channel, uint64_t bytes);

/* How many bytes the process had at least read at the last channel_flush(). It is exact if the
 * process had read all. */
uint64_t channel_read_bytes(const struct channel *channel);

#endif
