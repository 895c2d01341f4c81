/* The copies of one worker (consumer/placement/standbys.h). A plan changes their states:
 *
 *   KEPT ----> OUTGOING     the standby moves to another member
 *   OUTGOING -> KEPT        that member is gone
 *   either --> COMING       the worker is to own the shard
 *   any -----> DROPPED      the plan has no use for it
 *   DROPPED -> RENEWED      a later plan has
 *
 * When the worker confirms its list, a DROPPED copy is forgotten, and a RENEWED one is KEPT. */
#ifndef SERVER_CORE_GROUP_RUNTIME_STANDBY_COPIES_H
#define SERVER_CORE_GROUP_RUNTIME_STANDBY_COPIES_H

#include <stdint.h>

enum copy_state : uint8_t {
    COPY_KEPT,     /* the worker is one of the standbys that the shard wants */
    COPY_OUTGOING, /* it stands in until those are ready */
    COPY_COMING,   /* it stays listed, or the worker would discard it before the shard starts */
    COPY_DROPPED,  /* it has left the list, and the worker may not have seen that */
    COPY_RENEWED,  /* it stays unlisted, or the worker could keep a copy from before a seek */
};

struct standby_copy {
    uint64_t topic; /* topic.id */
    int32_t partition;
    enum copy_state state;
    bool is_ready;        /* it is listed, and the worker has reported that it has loaded it */
    bool is_beside_owner; /* KEPT in the owner's rack, since those in other racks have no room */
    int64_t due_ms;       /* OUTGOING: when it goes at the latest; INT64_MAX: it has no successor */
};

struct standby_copies {
    struct standby_copy *at; /* ordered by standby_copies_compare() */
    int32_t count;
};

/* Whether the worker is told to keep it. */
static inline bool standby_copy_is_listed(const struct standby_copy *copy)
{
    return copy->state != COPY_DROPPED && copy->state != COPY_RENEWED;
}

/* Whether the worker counts as a standby of the shard. */
static inline bool standby_copy_stands_by(const struct standby_copy *copy)
{
    return copy->state != COPY_COMING && copy->state != COPY_DROPPED;
}

/* Compares the copy's shard with another one, as strcmp() does. */
static inline int standby_copies_compare(const struct standby_copy *copy,
                                         uint64_t topic,
                                         int32_t partition)
{
    if (copy->topic != topic) {
        return copy->topic < topic ? -1 : 1;
    }
    return copy->partition - partition;
}

/* The number of copies before the shard. All three take O(log count). */
int32_t standby_copies_before(struct standby_copies copies, uint64_t topic, int32_t partition);
/* NULL: there is none. */
struct standby_copy *standby_copies_find(struct standby_copies copies,
                                         uint64_t topic,
                                         int32_t partition);
bool standby_copies_has_ready(struct standby_copies copies, uint64_t topic, int32_t partition);

#endif
