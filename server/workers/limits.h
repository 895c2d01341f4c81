/* Fixed limits of the workers' port. Other limits are configuration keys (workers.*). */
#ifndef SERVER_WORKERS_LIMITS_H
#define SERVER_WORKERS_LIMITS_H

enum {
    /* A connection's memory for the request line (longer: status 414) and headers (431). */
    WORKERS_HEAD_BYTES = 8192,
    /* Beats in one PUT /v1/beats. More are answered with status 400. */
    WORKERS_BEATS = 100,
};

#endif
