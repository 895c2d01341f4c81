/* The limits of the endpoints. config.def has those that an operator can change. */
#ifndef SERVER_GATEWAY_ENDPOINT_LIMITS_H
#define SERVER_GATEWAY_ENDPOINT_LIMITS_H

enum {
    /* Requests of one connection whose replies have not begun. A further one waits. */
    RELAY_AWAITED_MAX = 64,
    /* A Produce must have told its acks after so many bytes, and so many tagged fields. */
    RELAY_HEAD_BYTES_MAX = 1 << 17,
    RELAY_HEAD_TAGS_MAX = 16,

    /* Replies up to these sizes are held, so that their NodeEndpoints can be rewritten. Longer ones
     * pass as they come, and lose their NodeEndpoints. */
    RELAY_FETCH_HELD_BYTES = 1 << 16,
    RELAY_PRODUCE_HELD_BYTES = 1 << 20,
    RELAY_TAIL_BYTES_MAX = 1 << 20,

    /* A connection reads once each way, and then the next one has its turn. Within a frame without
     * TLS it may read several times. */
    RELAY_READ_BYTES_MIN = 8 << 10,
    RELAY_READ_BYTES_MAX = 256 << 10,
    RELAY_READS_PER_TURN = 4,
    /* The read after a splice. It is less than a packet, so it can wait for the bytes behind it. */
    RELAY_READ_BYTES_HEAD = 512,
    /* For fewer bytes, one read() and one write() with the head are quicker than a pipe. */
    RELAY_SPLICE_BYTES_MIN = 64 << 10,
    /* Of one thread. A connection keeps one only while its reader is behind. If all are taken, the
     * others copy. */
    RELAY_PIPES = 24,
    /* A large pipe takes all gathered bytes at once. Only a few are large, so that the pipes of
     * eight threads stay within the 64 MiB that Linux gives a user (fs.pipe-user-pages-soft). */
    RELAY_PIPES_LARGE = 2,
    RELAY_PIPE_BYTES = 256 << 10,
    RELAY_PIPE_LARGE_BYTES = 1 << 20,

    /* To wake a thread for each packet costs more than to move it. So the kernel gathers the bytes
     * of a long frame: between these amounts, and until nothing has moved in either direction for
     * this time. The end of a frame never waits. */
    RELAY_GATHER_BYTES_MIN = 64 << 10,
    RELAY_GATHER_BYTES_MAX = 512 << 10,
    RELAY_GATHER_MS = 100,
    /* The gathered bytes come late, and a client with one request under way waits for them. Its
     * frame is therefore gathered in at least so many parts. */
    RELAY_GATHER_PARTS = 8,

    RELAY_THREADS_DEFAULT_MAX = 8,
    RELAY_DESCRIPTORS_OF_THREAD = 9, /* beside its pipes */
    /* Endpoints refuse connections while the listeners still have so many open files. */
    RELAY_DESCRIPTORS_LEFT = 64,
    RELAY_LETTERS_PER_TURN = 16,
    RELAY_BIND_AGAIN_MS = 1000, /* after a port was taken */
    RELAY_STRANGERS_SEEN = 32   /* the oldest ones, of which one must make way for a newcomer */
};

#endif
