/* What happens to a frame in one direction between two ports.
 *
 * The steps are, in this order: drop (all frames, or those above the MTU), loss (at random) and
 * duplication. Then each copy may get one wrong byte, or be held (until it is released, in order).
 * The rate comes next, with a queue of LINK_BACKLOG_MS, beyond which frames are dropped, and then
 * delay and jitter. Frames keep their order, except those that "reorder" delays further.
 *
 * The code is pure: it gets the time as a parameter, and returns what has to be done. */
#ifndef JEPSEN_NET_LINK_H
#define JEPSEN_NET_LINK_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/base/buf.h"

enum {
    LINK_COPIES_MAX = 2,
    LINK_BACKLOG_MS = 500,          /* of a rate cap's queue */
    LINK_HELD_BYTES_MAX = 16 << 20, /* what a hold keeps */
    /* Ethernet's header, in which no byte is changed, so that the address stays right */
    LINK_PROTECTED_BYTES = 14,
};

struct link_rule {
    bool drop;
    bool hold;
    uint32_t loss_ppm;
    uint32_t duplicate_ppm;
    uint32_t reorder_ppm;
    uint32_t corrupt_ppm;
    uint64_t delay_us;
    uint64_t jitter_us;
    uint64_t reorder_us; /* additional delay of a reordered frame */
    uint64_t rate_bytes; /* per second; 0: any */
    uint64_t mtu;        /* the largest IP packet that passes, in bytes; 0: any */
};

struct link_counters {
    uint64_t frames; /* offered */
    uint64_t bytes;
    uint64_t delivered;
    uint64_t dropped;
    uint64_t lost;
    uint64_t duplicated;
    uint64_t reordered;
    uint64_t corrupted;
    uint64_t held;
    uint64_t overflowed;
};

struct link {
    struct link_rule rule;
    struct link_counters counters;
    uint64_t line_free_ns; /* when the rate allows the next frame */
    uint64_t last_due_ns;
    struct buf held; /* for each frame its length (u32 in host order) and its bytes */
};

enum link_outcome { LINK_GONE, LINK_HELD, LINK_DUE };

struct link_copy {
    enum link_outcome outcome;
    uint64_t due_ns;     /* LINK_DUE: when it is due */
    size_t corrupt_at;   /* 0: not */
    uint8_t corrupt_xor; /* not 0 */
};

void link_close(struct link *link);

/* Decides on one frame. Returns the number of copies. LINK_HELD ones are for link_hold(). */
size_t link_decide(struct link *link,
                   size_t len,
                   uint64_t now_ns,
                   uint64_t *rng,
                   struct link_copy copies[LINK_COPIES_MAX]);

/* Keeps a frame. */
void link_hold(struct link *link, const uint8_t *frame, size_t len);

/* Reads the held frame at [*at] and moves on. Returns false at the end. Call link_forget() when all
 * are out. */
bool link_next_held(const struct link *link, size_t *at, const uint8_t **frame, size_t *len);
void link_forget(struct link *link);

/* Sets a key of the rule from text: drop, hold (0 or 1), loss, duplicate, reorder, corrupt (ppm),
 * delay_us, jitter_us, reorder_us, rate_bytes, mtu. Returns false if there is no such key or value.
 */
bool link_set(struct link_rule *rule, const char *key, const char *value);

/* Removes all faults from the line. Queues are forgotten, and the caller sends the held frames. */
void link_clear(struct link *link);

#endif
