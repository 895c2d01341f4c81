#include "server/auth/sasl_session.h"

#include "rpc/base/memory.h"
#include "rpc/kafka/frame.h"
#include "server/core/coordinator.h"
#include "server/net/conn.h"
#include "server/net/conn_response.h"

static void close_session(struct conn_session *base)
{
    struct sasl_session *session = (struct sasl_session *)(void *)base;
    struct authenticator *auth = session->auth;
    sasl_response_cleanup(session);
    deadline_clear(&auth->deadlines, &session->closing);
    if (session->request != NULL) {
        conn_response(session->request, NULL);
    }
    if (session->has_logged_in) {
        TAILQ_REMOVE(&auth->sessions, session, link);
    }
    free(session);
}

static struct sasl_session *session_of(struct authenticator *auth, struct conn *conn)
{
    if (conn->session == NULL) {
        struct sasl_session *session = memory_new(sizeof *session);
        *session = (struct sasl_session){.base.close = close_session, .auth = auth, .conn = conn};
        deadline_init(&session->closing, sasl_response_on_deadline);
        conn->session = &session->base;
    }
    return (struct sasl_session *)(void *)conn->session;
}

/* ---- Requests that are not allowed ---- */

static void log_out_of_order(struct sasl_session *session, const struct conn_request *request)
{
    struct authenticator *auth = session->auth;
    auth->counters.out_of_order++;
    log_limited(
        &auth->rates.out_of_order, LOG_LEVEL_WARN,
        "login_missing effect=closed client=%s listener=%s api=%s advice=\"set the client's "
        "security.protocol=%s\"",
        session->conn->client_host, session->conn->listener->name,
        request->api != NULL ? request->api->name : "none", session->conn->listener->protocol);
}

static void log_session_end(struct sasl_session *session, const char *why)
{
    struct authenticator *auth = session->auth;
    struct log_text name;
    auth->counters.sessions_ended++;
    log_limited(&auth->rates.sessions_ended, LOG_LEVEL_INFO,
                "session_ended effect=closed client=%s user=\"%s\" why=%s",
                session->conn->client_host, log_text(&name, session->conn->principal->name), why);
}

/* NULL: the body cannot be read, or may take long to read. */
static const void *decode(struct conn_request *request, struct reader body, size_t max)
{
    const struct kafka_schema *schema = request->api->request();
    struct request *req = &request->req;
    void *decoded = arena_alloc(req->arena, schema->size);
    if (reader_left(&body) > max) {
        return NULL;
    }
    if (codec_decode(schema, req->api_version, &body, req->arena, decoded) != CODEC_OK) {
        return NULL;
    }
    req->body = decoded;
    return decoded;
}

/* NULL: there is no response of this API that only has an error. */
static const void *make_illegal(struct conn_request *request, struct reader body)
{
    struct request *req = &request->req;
    const struct request_handler *handler = coordinator_find_handler(req->api_key);
    if (req->api_key == API_SaslHandshake) {
        struct sasl_handshake_response *response =
            codec_new(req->arena, sasl_handshake_response_schema(), 1);
        response->error_code = KAFKA_ILLEGAL_SASL_STATE;
        return response;
    }

    if (handler == NULL) {
        return NULL;
    }
    /* An error response may repeat parts of the request, such as its topics. */
    if (decode(request, body, LOGIN_EARLY_REQUEST_BYTES) == NULL) {
        return NULL;
    }
    return handler->error(req, KAFKA_ILLEGAL_SASL_STATE);
}

/* The request only waits for the end. It must not look like a join, which net/ may abandon. */
static void reject(struct sasl_session *session,
                   struct conn_request *request,
                   const void *final_response)
{
    log_out_of_order(session, request);
    request->req.api_key = API_SaslAuthenticate;
    session->request = request;
    sasl_respond_and_close(session, final_response, 0);
}

/* ---- SaslHandshake ---- */

/* Lists the listener's mechanisms, and finds the one that is asked for; CONFIG_MECHANISMS: none. */
static enum config_mechanism offer(const struct config_listener *listener,
                                   struct request *req,
                                   struct sasl_handshake_response *response)
{
    const struct sasl_handshake_request *asked = req->body;
    enum config_mechanism found = CONFIG_MECHANISMS;
    response->mechanisms = arena_alloc(req->arena, CONFIG_MECHANISMS * sizeof(struct span));
    for (enum config_mechanism i = 0; i < CONFIG_MECHANISMS; i++) {
        struct span name = span_from_cstr(config_mechanism_name(i));
        if ((listener->mechanisms >> i & 1) != 0) {
            response->mechanisms[response->mechanisms_count++] = name;
            if (span_equal(name, asked->mechanism)) {
                found = i;
            }
        }
    }
    return found;
}

static void on_handshake(struct sasl_session *session, struct conn_request *request)
{
    struct request *req = &request->req;
    struct sasl_handshake_response *response =
        codec_new(req->arena, sasl_handshake_response_schema(), 1);
    enum config_mechanism mechanism = offer(session->conn->listener, req, response);

    /* Re-authentication must use the mechanism of the first login. */
    bool is_offered = mechanism != CONFIG_MECHANISMS;
    bool has_changed = session->has_logged_in && mechanism != session->mechanism;
    if (!is_offered || has_changed) {
        session->request = request;
        session->mechanism = mechanism;
        response->error_code = KAFKA_UNSUPPORTED_SASL_MECHANISM;
        sasl_response_log_failure(
            session, &(struct login_result){.outcome = LOGIN_REJECTED, .why = "other-mechanism"});
        sasl_respond_and_close(session, response, session->auth->config->failed_delay_ms);
        return;
    }

    session->state = SASL_SESSION_EXCHANGING;
    session->mechanism = mechanism;
    session->is_bare = req->api_version == 0;
    conn_response(request, response);
}

static size_t frame_bytes_max(const struct sasl_session *session)
{
    return (size_t)session->conn->listener->sasl_frame_bytes_max;
}

/* ---- The states ---- */

/* Returns false if the request is left to the ordinary dispatch. */
static bool take_new(struct sasl_session *session,
                     struct conn_request *request,
                     enum codec_error error,
                     struct reader body)
{
    int16_t key = request->api != NULL ? request->api->key : -1;
    if (key == API_ApiVersions) {
        return false;
    }

    const void *handshake = NULL;
    if (key == API_SaslHandshake && error == CODEC_OK) {
        handshake = decode(request, body, frame_bytes_max(session));
    }
    if (handshake != NULL) {
        on_handshake(session, request);
    } else {
        reject(session, request, NULL);
    }
    return true;
}

static void take_exchanging(struct sasl_session *session,
                            struct conn_request *request,
                            enum codec_error error,
                            struct reader body)
{
    if (session->is_bare) {
        request->api = api_find(API_SaslAuthenticate); /* what looked like a header is none */
        request->req.api_key = API_SaslAuthenticate;
        request->req.client_id = SPAN_EMPTY;
        session->request = request;
        sasl_mechanism_step(session, span_of(request->frame.data + FRAME_PREFIX_BYTES,
                                             request->frame.len - FRAME_PREFIX_BYTES));
        return;
    }
    if (error != CODEC_OK) {
        reject(session, request, NULL);
        return;
    }

    const struct sasl_authenticate_request *step = NULL;
    if (request->api->key == API_SaslAuthenticate) {
        step = decode(request, body, frame_bytes_max(session));
    }
    if (step == NULL) {
        const void *response = make_illegal(request, body);
        reject(session, request, response);
        return;
    }
    session->request = request;
    sasl_mechanism_step(session, step->auth_bytes);
}

/* Returns false after logging that the session's login was revoked. The user is looked up only
 * after some user has changed. */
static bool confirm_user(struct sasl_session *session)
{
    struct authenticator *auth = session->auth;
    uint64_t revocations = user_revocations(driver_state(auth->driver));
    if (session->revocations == revocations) {
        return true;
    }
    /* A token or a relayed login does not depend on the users, and ends at session->ends_ms. */
    if (session->grant.user != 0) {
        enum login_validity validity = login_validity(auth, &session->grant);
        if (validity != LOGIN_VALID) {
            log_session_end(session, validity == LOGIN_ENDED ? "user-deleted" : "password-changed");
            return false;
        }
    }

    /* The sessions that the sweep has yet to check stay at the front of the list. */
    session->revocations = revocations;
    TAILQ_REMOVE(&auth->sessions, session, link);
    TAILQ_INSERT_TAIL(&auth->sessions, session, link);
    return true;
}

static bool may_reauthenticate(const struct sasl_session *session,
                               const struct conn_request *request)
{
    /* Only a session with an end can be renewed, and not with the bare messages of version 0. */
    if (session->ends_ms == INT64_MAX || request->req.api_version <= 0) {
        return false;
    }
    return session->renewed_ms == 0 || request->arrived_ms - session->renewed_ms >= LOGIN_REAUTH_MS;
}

/* Returns false if the request is left to the ordinary dispatch. That also rejects a SaslHandshake
 * which may not renew the session. */
static bool take_open(struct sasl_session *session,
                      struct conn_request *request,
                      enum codec_error error,
                      struct reader body)
{
    bool is_handshake = error == CODEC_OK && request->api->key == API_SaslHandshake;
    /* An idle client may renew its session even after the end. */
    if (request->arrived_ms >= session->ends_ms && !is_handshake) {
        log_session_end(session, "not-renewed");
        conn_response_reject(request);
        return true;
    }
    if (!confirm_user(session)) {
        conn_response_reject(request);
        return true;
    }

    if (!is_handshake || !may_reauthenticate(session, request)) {
        return false;
    }
    if (decode(request, body, frame_bytes_max(session)) == NULL) {
        return false;
    }
    session->renewed_ms = request->arrived_ms;
    on_handshake(session, request);
    return true;
}

bool sasl_session_intercept(void *ctx,
                            struct conn_request *request,
                            enum codec_error error,
                            struct reader body)
{
    struct sasl_session *session = session_of(ctx, request->conn);
    if (session->state == SASL_SESSION_OPEN) {
        return take_open(session, request, error, body);
    }
    if (session->state == SASL_SESSION_NEW) {
        return take_new(session, request, error, body);
    }
    take_exchanging(session, request, error, body);
    return true;
}

/* ---- Revoked logins ---- */

bool sasl_session_sweep_is_due(const struct authenticator *auth)
{
    const struct sasl_session *first = TAILQ_FIRST(&auth->sessions);
    return first != NULL && first->revocations != user_revocations(driver_state(auth->driver));
}

/* An operator who revokes their own login still gets the response, which has left by now. */
void sasl_session_sweep(struct authenticator *auth)
{
    enum { CHECKS_PER_CLOSE = 100 };
    for (int steps = 0; steps < LOGIN_BATCH * CHECKS_PER_CLOSE && sasl_session_sweep_is_due(auth);
         steps++) {
        struct sasl_session *session = TAILQ_FIRST(&auth->sessions);
        if (!confirm_user(session)) {
            conn_close(session->conn);
            steps += CHECKS_PER_CLOSE;
        }
    }
}
