/* Fixed limits of the proxy. The configurable ones are in config.def. */
#ifndef SERVER_GATEWAY_PROXY_LIMITS_H
#define SERVER_GATEWAY_PROXY_LIMITS_H

enum {
    /* Requests per connection whose responses have not started. Further requests wait. */
    PROXY_IN_FLIGHT_MAX = 64,
    /* The acks field of Produce must appear within this many bytes and tagged fields. */
    PROXY_HEAD_BYTES_MAX = 1 << 17,
    PROXY_HEAD_TAGS_MAX = 16,

    /* Responses up to these sizes are buffered so that NodeEndpoints can be rewritten. Larger ones
     * are streamed, and their NodeEndpoints are blanked. */
    PROXY_FETCH_HELD_BYTES = 1 << 16,
    PROXY_PRODUCE_HELD_BYTES = 1 << 20,
    PROXY_TAIL_BYTES_MAX = 1 << 20,

    /* For fairness a session reads once per direction and loop iteration, or a few times in the
     * middle of a plaintext frame. */
    PROXY_READ_BYTES_MIN = 8 << 10,
    PROXY_READ_BYTES_MAX = 256 << 10,
    PROXY_READS_PER_ITERATION = 4,
    /* The read after a splice. Smaller than a packet, so it can be sent with the next bytes. */
    PROXY_READ_BYTES_HEAD = 512,
    /* Below this size, read() and write() are faster than splice(). */
    PROXY_SPLICE_BYTES_MIN = 64 << 10,
    /* Per thread. A session holds a pipe only under backpressure. If none is free, it copies. */
    PROXY_PIPES = 24,
    /* A large pipe takes a whole coalesced read. Only a few are large, so that eight threads stay
     * within Linux's 64 MiB per user (fs.pipe-user-pages-soft). */
    PROXY_PIPES_LARGE = 2,
    PROXY_PIPE_BYTES = 256 << 10,
    PROXY_PIPE_LARGE_BYTES = 1 << 20,

    /* Waking a thread for each packet costs more than forwarding it. Within a large frame,
     * SO_RCVLOWAT is therefore set between these sizes, until the session has been inactive for
     * this long. The end of a frame is never delayed. */
    PROXY_COALESCE_BYTES_MIN = 64 << 10,
    PROXY_COALESCE_BYTES_MAX = 512 << 10,
    PROXY_COALESCE_MS = 100,
    /* Coalescing adds latency for a client with a single request in flight, so its frame is
     * forwarded in at least this many parts. */
    PROXY_COALESCE_PARTS = 8,

    PROXY_THREADS_DEFAULT_MAX = 8,
    PROXY_DESCRIPTORS_OF_THREAD = 9, /* excluding pipes */
    /* File descriptors that the proxy leaves for the node's own listeners. */
    PROXY_DESCRIPTORS_RESERVED = 64,
    PROXY_MESSAGES_PER_ITERATION = 16,
    PROXY_TICK_MS = 250, /* an idle thread wakes this often, to tell idleness from a pause */
    /* How often failed ports are retried, and those behind a shared host opened or closed. */
    PROXY_PORTS_INTERVAL_MS = 1000,
    PROXY_EVICTION_CANDIDATES = 32 /* oldest unauthenticated connections considered */
};

#endif
