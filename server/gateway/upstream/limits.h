/* The limits of the way to Kafka. config.def has those that an operator can change. */
#ifndef SERVER_GATEWAY_UPSTREAM_LIMITS_H
#define SERVER_GATEWAY_UPSTREAM_LIMITS_H

enum {
    LOOKUP_ADDRESSES = 8,  /* of one name; further ones are not tried */
    LOOKUP_KEPT_MS = 2000, /* an answer, good or bad, serves so long */
    LOOKUP_THREADS = 2,

    /* In one turn, so many links each write and read one piece. The others wait in order. */
    LINK_TURN_PIECES = 16,
    LINK_TURN_US = 500, /* no further piece begins after this time: new memory can be slow */
    LINK_PIECE_BYTES = 20480,

    /* The gateway's own connections to one broker. Each has one request under way. */
    UPSTREAM_LINES = 4,
    UPSTREAM_PROBE_MS = 1000, /* a broker that nobody has asked for so long gets ApiVersions */
    /* If each line waits for a reply and has heard nothing for so long, a new one is opened. */
    UPSTREAM_STUCK_MS = 2000,
    /* After a failure a broker is left alone. The pause doubles with each further failure. */
    UPSTREAM_PAUSE_MS_MIN = 100,
    UPSTREAM_PAUSE_MS_MAX = 2000,
    /* The structs of a response may take so many times gateway.response.max.bytes. */
    UPSTREAM_STRUCTS_FACTOR = 8,
    UPSTREAM_COORDINATORS = 16384,   /* groups whose coordinator is remembered */
    UPSTREAM_GREETING_BYTES = 65536, /* of a reply to ApiVersions, or in a login */
    UPSTREAM_TOKEN_BYTES = 32768,    /* of gateway.sasl.token.file */
};

#endif
