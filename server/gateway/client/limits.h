/* Fixed limits of the Kafka client. The configurable ones are in config.def. */
#ifndef SERVER_GATEWAY_CLIENT_LIMITS_H
#define SERVER_GATEWAY_CLIENT_LIMITS_H

enum {
    DNS_LOOKUP_ADDRESSES = 8, /* per host name; others are ignored */
    DNS_LOOKUP_TTL_MS = 2000, /* for both results and failures */
    DNS_LOOKUP_THREADS = 2,

    /* Connections served per loop iteration, in FIFO order. Each writes and reads one chunk. */
    BROKER_CONN_ITERATION_CHUNKS = 16,
    BROKER_CONN_ITERATION_US = 500, /* time budget, since page faults can be slow */
    BROKER_CONN_CHUNK_BYTES = 20480,

    /* Sessions per broker. Each has at most one request in flight. */
    KAFKA_CLIENT_POOL_SIZE = 4,
    KAFKA_CLIENT_PROBE_MS = 1000, /* idle time until an ApiVersions health check */
    /* How long a broker must be unreachable until a node stops serving it. */
    KAFKA_CLIENT_LOST_MS = 1000,
    /* A new session is opened if all are busy and have received nothing for this long. */
    KAFKA_CLIENT_STUCK_MS = 2000,
    /* Bounds of the exponential backoff after a failure. */
    KAFKA_CLIENT_BACKOFF_MS_MIN = 100,
    KAFKA_CLIENT_BACKOFF_MS_MAX = 2000,
    /* Memory for a decoded response, as a multiple of gateway.response.max.bytes. */
    KAFKA_CLIENT_STRUCTS_FACTOR = 8,
    KAFKA_CLIENT_COORDINATORS = 16384,    /* entries in the coordinator cache */
    KAFKA_CLIENT_HANDSHAKE_BYTES = 65536, /* of an ApiVersions or SASL response */
    KAFKA_CLIENT_TOKEN_BYTES = 32768,     /* of gateway.sasl.token.file */
};

#endif
