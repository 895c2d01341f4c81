/* Limits for one message. The codec checks them while it reads, so all other code can rely on
 * them. Apply decodes records and the subscriptions of classic members with the same codec, so
 * most of these limits are replicated. */
#ifndef RPC_KAFKA_LIMITS_H
#define RPC_KAFKA_LIMITS_H

enum {
    /* Default of socket.request.max.bytes: the longest frame, without its length prefix. A client
     * that announces a longer one is cut off. */
    RPC_FRAME_BYTES_DEFAULT = 100 * 1024 * 1024,

    /* The longest string. Kafka's older encoding allows no longer ones, and a string that came in
     * the newer encoding may have to leave in the older one. [replicated] */
    RPC_STRING_BYTES_MAX = 32767,

    /* The number of array elements in a message, all arrays together. [replicated] */
    RPC_ELEMENTS_MAX = 1024 * 1024,
    /* Of these, the number of structs and strings, which are the expensive ones to process. It
     * allows for all partitions of the largest topic. */
    RPC_STRUCTS_MAX = 128 * 1024,

    /* The number of tagged fields in one struct, whether this program knows them or not.
     * [replicated] */
    RPC_TAGGED_FIELDS_MAX = 64,

    /* The limit of a request's arena (arena_init()), which holds the decoded arrays. The
     * arena of apply has the same. [replicated] */
    RPC_REQUEST_ARENA_BYTES = 64 * 1024 * 1024,
};

#endif
