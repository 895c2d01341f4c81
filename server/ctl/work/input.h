/* The standard input of a command: a pipe, and a queue of what does not fit into it yet. Nothing
 * here blocks, and nothing is dropped while the command keeps its end open. */
#ifndef SERVER_CTL_WORK_INPUT_H
#define SERVER_CTL_WORK_INPUT_H

#include <jansson.h>
#include <stdint.h>
#include <uv.h>

/* With this much in the queue, input_is_full() asks for a pause. */
constexpr size_t INPUT_QUEUE_BYTES = 65536;

struct input;

/* The caller closes [*read_fd]. Returns null on failure, with a libuv code in [*error]. */
struct input *input_new(uv_loop_t *loop, int *read_fd, int *error);
void input_free(struct input *input);

/* Queues [event] as one line, and frees it. Returns how many bytes have ever been queued. */
uint64_t input_put(struct input *input, json_t *event);

/* Begins to write the queue. The loop wakes when it should be called again. */
void input_flush(struct input *input);

/* Closes the pipe if the queue is empty. Returns whether it is closed. */
bool input_end(struct input *input);

bool input_is_full(const struct input *input);

/* Whether a write has failed, since no process has the other end any more. */
bool input_is_broken(const struct input *input);

/* Whether the command has something to read, and has never read anything. */
bool input_is_neglected(const struct input *input);

/* How many bytes the command had read at the last input_flush(). */
uint64_t input_read_bytes(const struct input *input);

#endif
