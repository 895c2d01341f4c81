#include "server/gateway/listener/sasl_relay.h"

#include "rpc/base/memory.h"
#include "rpc/kafka/errors.h"
#include "server/auth/limits.h"
#include "server/auth/sasl_session.h"
#include "server/gateway/listener/listener_session.h"
#include "server/gateway/listener/sasl_observer.h"
#include "server/gateway/rewrite/request_codec.h"
#include "server/system/clock.h"

enum { SASL_VERSION = 1 };

struct sasl_relay {
    struct sasl_session *session;
    struct upstream_conn *upstream; /* borrowed; used exclusively during the login */
    struct sasl_observer observer;
    struct request_codec codec;
    struct span message; /* borrowed from the client's pending request */
};

static void on_response(void *ctx, struct buf *frame);

static void destroy(void *relayed)
{
    struct sasl_relay *login = relayed;
    sasl_observer_close(&login->observer);
    free(login);
}

/* ---- Completion ---- */

static struct login_result result_of(const struct sasl_relay *login,
                                     enum login_outcome outcome,
                                     const char *why)
{
    return (struct login_result){
        .outcome = outcome, .name = buf_span(&login->observer.name), .why = why};
}

static void fail(struct sasl_relay *login, enum login_outcome outcome, const char *why)
{
    struct login_result result = result_of(login, outcome, why);
    login->session->relayed = NULL;
    sasl_mechanism_fail(login->session, &result);
    destroy(login);
}

/* The client's handshake has received a response already, so this error comes one step late. */
static void reject_mechanism(struct sasl_relay *login)
{
    struct sasl_session *session = login->session;
    struct login_result result = result_of(login, LOGIN_REJECTED, "kafka-lacks-mechanism");
    struct sasl_authenticate_response *response =
        codec_new(&session->request->arena, sasl_authenticate_response_schema(), 1);
    response->error_code = KAFKA_UNSUPPORTED_SASL_MECHANISM;
    response->error_message = SPAN_LITERAL("Kafka's brokers do not offer this mechanism.");
    sasl_response_log_failure(session, &result);
    sasl_respond_and_close(session, session->is_bare ? NULL : response, 0);
    sasl_response_cleanup(session);
}

/* sasl_response_success() rejects re-authentication as another user, and blocks further requests.
 */
static void succeed(struct sasl_relay *login, struct span last_message)
{
    struct sasl_session *session = login->session;
    struct login_result result = result_of(login, LOGIN_ACCEPTED, NULL);
    result.grant.ends_ms = login->observer.ends_ms;
    session->relayed = NULL;
    sasl_response_success(session, &result, last_message);
    destroy(login);
}

/* ---- To Kafka ---- */

static void send_request(struct sasl_relay *login, enum api_key key, const void *request)
{
    struct sasl_observer_config rules = {login->session->conn->listener->mechanisms,
                                         login->session->auth->config->token_name_claim};
    struct buf frame = BUF_EMPTY;
    struct buf unused = BUF_EMPTY;
    login->codec =
        (struct request_codec){api_find((int)key), SASL_VERSION, login->codec.correlation_id + 1};
    request_codec_write(&login->codec, request, &frame, NULL);
    enum sasl_observer_action action =
        sasl_observer_request(&login->observer, &rules, buf_span(&frame), clock_wall_ms(), &unused);
    if (action == SASL_OBSERVER_RELAY) {
        upstream_conn_send(login->upstream, &frame, LOGIN_WAIT_MS, on_response, login);
    } else {
        fail(login, LOGIN_REJECTED, login->observer.why);
    }
    buf_close(&frame);
    buf_close(&unused);
}

static void send_message(struct sasl_relay *login)
{
    send_request(login, API_SaslAuthenticate, &(struct sasl_authenticate_request){login->message});
}

static void on_client_message(void *ctx, struct sasl_session *session, struct span message)
{
    struct sasl_relay *login = session->relayed;
    if (login != NULL) {
        login->message = message;
        send_message(login);
        return;
    }

    /* The first message waits until a new connection to Kafka has agreed on the mechanism. */
    login = memory_alloc(sizeof *login);
    session->relayed = login;
    struct upstream_conn *upstream = listener_session_renew_upstream(ctx, session->conn);
    *login = (struct sasl_relay){.session = session, .upstream = upstream, .message = message};
    struct span mechanism = span_from_cstr(config_mechanism_name(session->mechanism));
    send_request(login, API_SaslHandshake, &(struct sasl_handshake_request){mechanism});
}

/* ---- From Kafka ---- */

static void on_handshake(struct sasl_relay *login, const struct sasl_handshake_response *response)
{
    if (login->observer.state == SASL_OBSERVER_EXCHANGING) {
        upstream_conn_bind(login->upstream);
        send_message(login);
    } else if (response->error_code == KAFKA_UNSUPPORTED_SASL_MECHANISM) {
        reject_mechanism(login);
    } else {
        fail(login, LOGIN_UNDECIDED, "kafka-sasl-disabled");
    }
}

/* Only SCRAM has a real challenge. For OAUTHBEARER it means rejection (RFC 7628, 3.2.2). */
static void on_authenticate(struct sasl_relay *login,
                            const struct sasl_authenticate_response *response)
{
    const struct sasl_observer *observer = &login->observer;
    bool continues = observer->state == SASL_OBSERVER_EXCHANGING && observer->messages == 1;
    bool is_token_rejected = continues && observer->mechanism == CONFIG_OAUTHBEARER;
    if (observer->state == SASL_OBSERVER_ACCEPTED && observer->name.len > 0) {
        succeed(login, response->auth_bytes);
    } else if (observer->state == SASL_OBSERVER_ACCEPTED) {
        fail(login, LOGIN_REJECTED, "user-name-unknown");
    } else if (response->error_code == KAFKA_SASL_AUTHENTICATION_FAILED || is_token_rejected) {
        fail(login, LOGIN_REJECTED, "kafka-rejected");
    } else if (continues && observer->mechanism != CONFIG_PLAIN) {
        sasl_response_challenge(login->session, response->auth_bytes);
    } else {
        fail(login, LOGIN_UNDECIDED, "kafka-protocol-error");
    }
}

static void on_response(void *ctx, struct buf *frame)
{
    struct sasl_relay *login = ctx;
    if (frame == NULL) {
        fail(login, LOGIN_UNDECIDED, "kafka-unreachable");
        return;
    }
    struct arena arena;
    const void *response = NULL;
    arena_init(&arena, KAFKA_CLIENT_HANDSHAKE_BYTES);
    sasl_observer_response(&login->observer, buf_span(frame), clock_wall_ms());
    enum codec_error error = CODEC_LIMIT;
    if (frame->len <= KAFKA_CLIENT_HANDSHAKE_BYTES) {
        error = request_codec_read(&login->codec, buf_span(frame), &arena, &response, NULL);
    }

    if (error != CODEC_OK) {
        fail(login, LOGIN_UNDECIDED, "kafka-protocol-error");
    } else if (login->codec.api->key == API_SaslHandshake) {
        on_handshake(login, response);
    } else {
        on_authenticate(login, response);
    }
    arena_close(&arena);
}

void sasl_relay_install(struct frontend *frontend)
{
    frontend->server->auth->relay =
        (struct authenticator_relay){on_client_message, destroy, frontend};
}
