/* The pool of unassigned partitions, as one bitmap per topic. A topic is *whole* while all its
 * partitions are free; its bitmap is initialized lazily. */
#ifndef SERVER_CORE_ASSIGNOR_ASSIGN_POOL_H
#define SERVER_CORE_ASSIGNOR_ASSIGN_POOL_H

#include "rpc/base/minmax.h"
#include "server/core/assignor/assign_ranges.h"

struct assign_pool {
    const struct assignor_topic *topics;
    uint64_t *words;     /* a set bit is a free partition */
    int32_t *word_of;    /* per topic, the index of its bitmap in [words] */
    bool *is_whole;      /* per topic */
    int32_t *assignable; /* per topic, how many are not withheld */
};

/* Initially every partition that is not withheld is free. */
void assign_pool_init(struct assign_pool *pool,
                      const struct assignor_input *input,
                      struct arena *arena);

/* Claims the free partitions of [range], which must exist, and appends them to [taken]. Returns
 * their number. */
int32_t assign_pool_claim(struct assign_pool *pool,
                          struct assignor_range range,
                          struct assign_ranges *taken);

/* Returns claimed partitions to the pool. */
void assign_pool_free(struct assign_pool *pool, struct assignor_range range);

/* Iterates over the free partitions of a list of topics without claiming them. */
struct assign_cursor {
    const int32_t *topics;
    int32_t topic_count;
    int32_t at;        /* current index into [topics] */
    int32_t partition; /* the next partition of that topic */
};

bool assign_pool_seek(const struct assign_pool *pool,
                      struct assign_cursor *cursor,
                      int32_t max,
                      struct assignor_range *range);

/* Stores the next free range, of at most [max] >= 1 partitions, in [range]. Returns false at the
 * end. assign_pool_seek() is the slow path. */
static inline bool assign_pool_next(const struct assign_pool *pool,
                                    struct assign_cursor *cursor,
                                    int32_t max,
                                    struct assignor_range *range)
{
    if (cursor->at < cursor->topic_count) {
        int32_t topic = cursor->topics[cursor->at];
        int32_t first = cursor->partition;
        int32_t left = pool->topics[topic].partition_count - first;
        if (pool->is_whole[topic] && left > 0) {
            *range = (struct assignor_range){topic, first, min(left, max)};
            cursor->partition = first + range->count;
            return true;
        }
    }
    return assign_pool_seek(pool, cursor, max, range);
}

#endif
