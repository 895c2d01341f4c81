/* Finds and rewrites the tagged fields at the end of Produce v10+ and Fetch v16+ responses (the
 * "tail"). They may include NodeEndpoints (KIP-951), which holds real broker addresses. In
 * ShareFetch and ShareAcknowledge that is the last ordinary field, and the tail begins with it.
 *
 * Finding the tail requires parsing the whole response. The scanner is incremental, buffers
 * nothing, and reports which bytes it can skip so that they can be spliced. No I/O. */
#ifndef SERVER_GATEWAY_PROXY_RESPONSE_TAIL_H
#define SERVER_GATEWAY_PROXY_RESPONSE_TAIL_H

#include "rpc/base/buf.h"

enum { RESPONSE_TAIL_DEPTH = 4 }; /* topics, partitions, a list in them, its tagged fields */

enum response_tail_state { RESPONSE_TAIL_SCANNING, RESPONSE_TAIL_FOUND, RESPONSE_TAIL_INVALID };

struct response_tail {
    enum response_tail_state state;
    uint32_t left;      /* bytes remaining; the tail's size once it is found */
    uint32_t skippable; /* upcoming bytes that the scanner does not need */
    int key;            /* the API */

    const uint8_t *step;
    uint32_t number, shift; /* a partial varint */
    int depth;
    struct {
        const uint8_t *first_step;
        uint32_t left;
    } lists[RESPONSE_TAIL_DEPTH];
};

/* Whether responses of this API and version have such a tail. */
bool response_tail_exists(int key, int version);
/* Starts a scan after the length prefix, whose value is [len]. */
void response_tail_begin(struct response_tail *tail, int key, int version, uint32_t len);
/* Consumes the next [bytes]. Returns how many of them precede the tail. */
size_t response_tail_scan(struct response_tail *tail, struct span bytes);
/* Skips [len] bytes, at most tail->skippable. */
void response_tail_skip(struct response_tail *tail, size_t len);

/* Returns the address to advertise for a broker, or false if there is none. */
typedef bool response_tail_mapper(const void *ctx,
                                  int32_t broker_id,
                                  struct span *host,
                                  int32_t *port);

/* Appends the tail [bytes] with mapped addresses. Drops unmapped brokers, and unknown fields
 * because they might hold addresses. Returns false if the tail is malformed. */
bool response_tail_rewrite(int key,
                           struct span bytes,
                           response_tail_mapper *mapper,
                           const void *ctx,
                           struct buf *out);
/* Appends [len] bytes of padding: one zero-filled field with an unknown tag. Clients then get the
 * new leader's address from Metadata, as before KIP-951. Returns false if no valid tail has this
 * size. */
bool response_tail_blank(int key, size_t len, struct buf *out);

#endif
