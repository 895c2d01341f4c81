/* The kinds of failure between the gateway and Kafka, with advice for the operator. */
#ifndef SERVER_GATEWAY_CLIENT_UPSTREAM_ERROR_H
#define SERVER_GATEWAY_CLIENT_UPSTREAM_ERROR_H

#include "server/config/endpoint.h"
#include "server/system/log/log_hint.h"

enum upstream_error {
    UPSTREAM_ERROR_NONE,
    UPSTREAM_ERROR_DNS,       /* the host name does not resolve */
    UPSTREAM_ERROR_CONNECT,   /* refused or timed out */
    UPSTREAM_ERROR_TLS,       /* the handshake failed */
    UPSTREAM_ERROR_PROTOCOL,  /* invalid data, or the wrong security protocol */
    UPSTREAM_ERROR_CLOSED,    /* by the broker */
    UPSTREAM_ERROR_TIMEOUT,   /* no response in time */
    UPSTREAM_ERROR_TOO_LARGE, /* a response exceeds its limit */
    UPSTREAM_ERROR_LOGIN,     /* the gateway's authentication failed */
    UPSTREAM_ERROR_DENIED,    /* the gateway's user is not authorized */
    UPSTREAM_ERROR_VERSION,   /* no common API version */
    UPSTREAM_ERROR_NO_BROKER, /* unknown broker id, or no coordinator */
    UPSTREAM_ERROR_ROSTER,    /* the peer is a Roster node */
    UPSTREAM_ERRORS
};

/* The identifier for logs and JSON, such as "tls". */
const char *upstream_error_name(enum upstream_error error);
/* What the operator should do, as a sentence without quotes. */
const char *upstream_error_advice(enum upstream_error error);

/* Logs at most once a minute per broker and kind. [detail] may be untrusted text. */
void upstream_error_log(struct log_hints *hints,
                        int64_t now_ms,
                        enum upstream_error error,
                        const struct endpoint *broker,
                        const char *detail);

#endif
