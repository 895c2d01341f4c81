/* Frames on their way, in the order in which they are due. Frames that are due at the same moment
 * keep the order in which they were added. */
#ifndef JEPSEN_NET_FRAMES_H
#define JEPSEN_NET_FRAMES_H

#include <stddef.h>
#include <stdint.h>

struct frame {
    uint64_t due_ns;
    uint64_t number;
    uint32_t link; /* the caller's */
    uint32_t len;
    uint8_t *bytes; /* owned */
};

struct frames {
    struct frame *items; /* a heap */
    size_t count;
    size_t capacity;
    uint64_t number;
};

void frames_close(struct frames *frames);

/* Copies the bytes. */
void frames_put(struct frames *frames,
                uint64_t due_ns,
                uint32_t link,
                const uint8_t *bytes,
                size_t len);

/* Takes out the first frame if it is due. The caller frees its bytes. */
bool frames_take(struct frames *frames, uint64_t now_ns, struct frame *frame);

/* UINT64_MAX: none. */
uint64_t frames_next_ns(const struct frames *frames);

/* Makes all frames of a link due at once, in their order. */
void frames_make_due(struct frames *frames, uint32_t link);

#endif
