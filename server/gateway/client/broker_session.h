/* A broker connection that negotiates API versions and authenticates as the gateway's user. It has
 * one request in flight at a time, since a broker processes a connection serially. */
#ifndef SERVER_GATEWAY_CLIENT_BROKER_SESSION_H
#define SERVER_GATEWAY_CLIENT_BROKER_SESSION_H

#include "server/gateway/client/broker_conn.h"
#include "server/gateway/rewrite/request_codec.h"

/* By enum api_row. */
struct broker_session_versions {
    struct {
        bool is_supported;
        int16_t min, max;
    } of[API_ROWS];
};

struct broker_session;

/* Each callback may free the session. */
struct broker_session_callbacks {
    /* The handshake or a health check has succeeded. */
    void (*ready)(struct broker_session *session);
    /* The response to broker_session_send(); see broker_conn_callbacks.responded(). */
    void (*responded)(struct broker_session *session, struct buf *frame);
    /* Must free the session. The error is already logged, unless the session was idle. */
    void (*failed)(struct broker_session *session, enum upstream_error error);
};

struct broker_session {
    struct broker_conns *conns;
    struct broker_conn *conn;
    const struct broker_session_callbacks *callbacks;
    void *ctx;

    bool has_versions; /* ApiVersions has completed */
    bool is_ready;     /* so has SASL, if required */
    struct broker_session_versions versions;
    int64_t last_response_ms;
    /* After this time the SASL session is about to expire and must be replaced. */
    int64_t stale_ms;

    struct request_codec own; /* handshake or health check in flight; api NULL: none */
    int32_t last_id;
    struct sasl_client *sasl;
};

struct broker_session *broker_session_new(struct broker_conns *conns,
                                          const struct endpoint *broker,
                                          const struct broker_session_callbacks *callbacks,
                                          void *ctx);
void broker_session_free(struct broker_session *session);

/* Whether it is ready with no request in flight. The functions below require this. */
bool broker_session_is_idle(const struct broker_session *session);
/* Sends ApiVersions as a health check. */
void broker_session_probe(struct broker_session *session);
/* Takes ownership of [frame], whose correlation id must be ++session->last_id. */
void broker_session_send(struct broker_session *session, struct buf *frame, int64_t timeout_ms);

#endif
