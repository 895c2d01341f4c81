/* The leader logs each change of the owner history, with the id of every shard.
 *
 * The log drops what its reader does not take at once, and one rebalance can move thousands of
 * shards. So these lines wait in a queue, and are written at a pace that leaves room for the other
 * events. What does not fit in the queue is only counted. */
#ifndef SERVER_CORE_REQUEST_MOVE_LOG_H
#define SERVER_CORE_REQUEST_MOVE_LOG_H

#include <stddef.h>
#include <stdint.h>

struct coordinator;
struct group;
struct owner_change;

/* Zero-initialize it. */
struct move_log {
    struct move_line *first;
    struct move_line *last;
    size_t bytes;
    int64_t window_end_ms; /* until then, [window_lines] have been written */
    int32_t window_lines;
    bool is_held; /* coordinator_hold_moves() */
};

void move_log_close(struct move_log *log);
void move_log_add(struct coordinator *c,
                  const struct group *group,
                  const struct owner_change *change);
/* Writes the lines that are due. A deposed leader still does. */
void move_log_tick(struct coordinator *c);

static inline int64_t move_log_due_ms(const struct move_log *log)
{
    return log->first == nullptr ? INT64_MAX : log->window_end_ms;
}

#endif
