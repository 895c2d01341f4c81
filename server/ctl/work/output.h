/* Passes the commands' output on to our own, with the shard in front of each line:
 *
 *     jobs/3: fetched 17 pages
 *
 * Never blocks. It keeps what cannot be written at once. When it has kept too much
 * (output_is_full()), the worker stops reading from the commands, so that they wait as for any slow
 * reader. */
#ifndef CTL_WORK_OUTPUT_H
#define CTL_WORK_OUTPUT_H

#include "rpc/base/buf.h"

/* A stopping command is read even if the buffer is full. Beyond the second limit, lines are lost.
 */
enum { OUTPUT_BYTES_MAX = 64 * 1024, OUTPUT_DROP_BYTES = 4 << 20 };

struct output {
    struct buf pending;
    size_t lost; /* lines dropped since the last one that was kept */
    int fd;
    bool is_broken; /* the reader has gone, so everything is dropped */
};

void output_init(struct output *output, int fd);
void output_close(struct output *output);

/* Queues a line. [label] is its prefix, or NULL. */
void output_put(struct output *output, const char *label, struct span line);

/* Writes as much as possible. Returns false if something is left. */
bool output_flush(struct output *output);

static inline bool output_is_full(const struct output *output)
{
    return output->pending.len >= OUTPUT_BYTES_MAX;
}

#endif
