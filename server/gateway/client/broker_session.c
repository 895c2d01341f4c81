#include "server/gateway/client/broker_session.h"

#include <stdio.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/gateway/client/sasl_client.h"
#include "server/kafka/api_versions.h"

/* Every Kafka release with topic ids supports these versions. */
enum { API_VERSIONS_VERSION = 3, SASL_VERSION = 1 };

static int64_t clock_ms(const struct broker_session *session)
{
    return (int64_t)uv_now(session->conns->loop);
}

static void fail(struct broker_session *session,
                 enum upstream_error error,
                 const char *what,
                 struct span more)
{
    char detail[512];
    snprintf(detail, sizeof detail, "%s%.*s", what, (int)min(more.len, 400),
             more.len == 0 ? "" : (const char *)more.data);
    upstream_error_log(&session->conns->hints, clock_ms(session), error,
                       broker_conn_broker(session->conn), detail);
    session->callbacks->failed(session, error);
}

/* Sends a request of the handshake or a health check. The session itself handles the response. */
static void send_own(struct broker_session *session,
                     enum api_key key,
                     int16_t version,
                     const void *request)
{
    const struct config *config = session->conns->config;
    struct buf frame = BUF_EMPTY;
    session->last_id++;
    session->own = (struct request_codec){api_find((int)key), version, session->last_id};
    request_codec_write(&session->own, request, &frame, NULL);
    int64_t ms = key == API_ApiVersions ? config->gateway_connect_ms : config->gateway_request_ms;
    broker_conn_send_frame(session->conn, &frame,
                           (struct broker_conn_response){KAFKA_CLIENT_HANDSHAKE_BYTES, ms});
}

void broker_session_probe(struct broker_session *session)
{
    struct api_versions_request request = {.client_software_name = API_VERSIONS_GATEWAY,
                                           .client_software_version = SPAN_LITERAL("1")};
    send_own(session, API_ApiVersions, API_VERSIONS_VERSION, &request);
}

static void become_ready(struct broker_session *session)
{
    session->is_ready = true;
    session->callbacks->ready(session);
}

/* ---- SASL ---- */

static void on_stepped(void *ctx, enum sasl_client_state state, struct span text)
{
    struct broker_session *session = ctx;
    if (state == SASL_CLIENT_CONTINUE) {
        send_own(session, API_SaslAuthenticate, SASL_VERSION,
                 &(struct sasl_authenticate_request){.auth_bytes = text});
    } else if (state == SASL_CLIENT_FAILED) {
        fail(session, UPSTREAM_ERROR_LOGIN, "", text);
    } else {
        sasl_client_free(session->sasl);
        session->sasl = NULL;
        become_ready(session);
    }
}

static void on_handshake(struct broker_session *session,
                         const struct sasl_handshake_response *response)
{
    if (response->error_code == KAFKA_NONE) {
        session->sasl = sasl_client_new(
            session->conns->config, session->conns->tls->listeners->threads, on_stepped, session);
        sasl_client_step(session->sasl, SPAN_EMPTY);
    } else if (response->error_code == KAFKA_UNSUPPORTED_SASL_MECHANISM) {
        struct buf offered = BUF_EMPTY;
        for (int32_t i = 0; i < response->mechanisms_count; i++) {
            buf_put_u8(&offered, ' ');
            buf_append(&offered, response->mechanisms[i].data, response->mechanisms[i].len);
        }
        fail(session, UPSTREAM_ERROR_LOGIN,
             "the broker offers only these mechanisms:", buf_span(&offered));
        buf_close(&offered);
    } else {
        fail(session, UPSTREAM_ERROR_PROTOCOL, "the broker's listener does not use SASL",
             SPAN_EMPTY);
    }
}

/* An expiring session is replaced, which costs about the same as re-authenticating (KIP-368). */
static void on_authenticate(struct broker_session *session,
                            const struct sasl_authenticate_response *response)
{
    int64_t lifetime_ms = response->session_lifetime_ms;
    if (response->error_code != KAFKA_NONE) {
        fail(session, UPSTREAM_ERROR_LOGIN, "rejected by Kafka: ", response->error_message);
        return;
    }
    if (lifetime_ms > 0) {
        session->stale_ms = clock_ms(session) + lifetime_ms / 4 * 3;
    }
    sasl_client_step(session->sasl, response->auth_bytes);
}

static void on_versions(struct broker_session *session,
                        const struct api_versions_response *response)
{
    const struct config *config = session->conns->config;
    /* Roster recognizes a gateway by its software name, and responds with this error. */
    if (response->error_code == KAFKA_POLICY_VIOLATION) {
        fail(session, UPSTREAM_ERROR_ROSTER, "this is a Roster node, not a Kafka broker",
             SPAN_EMPTY);
        return;
    }
    session->has_versions = true;
    for (int32_t i = 0; i < response->api_keys_count; i++) {
        const struct api_versions_response_api_key *row = &response->api_keys[i];
        const struct api *api = api_find(row->api_key);
        if (api != NULL) {
            session->versions.of[api->row].is_supported = true;
            session->versions.of[api->row].min = row->min_version;
            session->versions.of[api->row].max = row->max_version;
        }
    }

    bool was_health_check = session->is_ready;
    if (was_health_check || !config->listener[CONFIG_LISTENER_KAFKA].has_sasl) {
        become_ready(session);
        return;
    }
    struct span mechanism = span_from_cstr(config_mechanism_name(config->gateway.mechanism));
    send_own(session, API_SaslHandshake, SASL_VERSION, &(struct sasl_handshake_request){mechanism});
}

/* ---- Connection callbacks ---- */

/* A broker that lacks the version of ApiVersions responds in version 0, with the error first. */
static bool is_too_old(const struct request_codec *own, struct span frame)
{
    struct reader reader = reader_of(frame);
    reader_take(&reader, FRAME_PREFIX_BYTES + sizeof own->correlation_id);
    return reader_be16(&reader) == KAFKA_UNSUPPORTED_VERSION;
}

static void on_responded(void *ctx, struct buf *frame)
{
    struct broker_session *session = ctx;
    struct request_codec own = session->own;
    session->last_response_ms = clock_ms(session);
    session->own.api = NULL;
    if (own.api == NULL) {
        session->callbacks->responded(session, frame);
        return;
    }
    struct arena arena;
    const void *response;
    arena_init(&arena, 16 * KAFKA_CLIENT_HANDSHAKE_BYTES);
    if (is_too_old(&own, buf_span(frame))) {
        fail(session, UPSTREAM_ERROR_VERSION, "the broker is too old for ",
             span_from_cstr(own.api->name));
    } else if (request_codec_read(&own, buf_span(frame), &arena, &response, NULL) != CODEC_OK) {
        fail(session, UPSTREAM_ERROR_PROTOCOL, "invalid response to ",
             span_from_cstr(own.api->name));
    } else if (own.api->key == API_ApiVersions) {
        on_versions(session, response);
    } else if (own.api->key == API_SaslHandshake) {
        on_handshake(session, response);
    } else {
        on_authenticate(session, response);
    }
    arena_close(&arena);
}

static void on_failed(void *ctx, enum upstream_error error)
{
    struct broker_session *session = ctx;
    if (error == UPSTREAM_ERROR_CLOSED && !broker_session_is_idle(session)) {
        fail(session, error, "the broker disconnected before responding", SPAN_EMPTY);
    } else {
        session->callbacks->failed(session, error);
    }
}

struct broker_session *broker_session_new(struct broker_conns *conns,
                                          const struct endpoint *broker,
                                          const struct broker_session_callbacks *callbacks,
                                          void *ctx)
{
    static const struct broker_conn_callbacks conn_callbacks = {.responded = on_responded,
                                                                .failed = on_failed};
    struct broker_session *session = memory_alloc(sizeof *session);
    *session = (struct broker_session){
        .conns = conns, .callbacks = callbacks, .ctx = ctx, .stale_ms = INT64_MAX};
    session->conn = broker_conn_new(conns, broker, &conn_callbacks, session);
    broker_session_probe(session);
    return session;
}

void broker_session_free(struct broker_session *session)
{
    if (session->sasl != NULL) {
        sasl_client_free(session->sasl);
    }
    broker_conn_free(session->conn);
    free(session);
}

bool broker_session_is_idle(const struct broker_session *session)
{
    return session->is_ready && broker_conn_in_flight(session->conn) == 0;
}

void broker_session_send(struct broker_session *session, struct buf *frame, int64_t timeout_ms)
{
    size_t bytes_max = (size_t)session->conns->config->gateway_response_bytes_max;
    broker_conn_send_frame(session->conn, frame,
                           (struct broker_conn_response){bytes_max, timeout_ms});
}
