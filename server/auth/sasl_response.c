/* Sends the responses of a SASL exchange, and applies its outcome to the connection. */
#include <stdlib.h>

#include "rpc/base/minmax.h"
#include "server/auth/limits.h"
#include "server/auth/sasl_session.h"
#include "server/net/conn.h"
#include "server/net/conn_pipeline.h"
#include "server/net/conn_response.h"
#include "server/net/conn_user.h"
#include "server/system/clock.h"
#include "server/system/log/audit_log.h"
#include "server/system/log/rejections.h"

void sasl_response_cleanup(struct sasl_session *session)
{
    read_wait_cancel(&session->auth->read_waits, &session->read_wait);
    if (session->login != NULL) {
        login_cancel(session->login);
        session->login = NULL;
    }
    if (session->scram != NULL) {
        scram_close(session->scram);
        free(session->scram);
        session->scram = NULL;
    }
    if (session->relayed != NULL) {
        session->auth->relay.drop(session->relayed);
        session->relayed = NULL;
    }
    buf_close(&session->authzid);
}

static void respond(struct sasl_session *session, struct span message, int64_t lifetime_ms)
{
    struct conn_request *request = session->request;
    struct sasl_authenticate_response response = {.auth_bytes = message,
                                                  .session_lifetime_ms = lifetime_ms};
    /* After SaslHandshake v0 a message has only a length prefix, and [response] is not encoded. */
    if (session->is_bare) {
        buf_put_be32(&request->encoded, (uint32_t)message.len);
        buf_append(&request->encoded, message.data, message.len);
    }
    session->request = NULL;
    conn_response(request, &response);
}

void sasl_response_challenge(struct sasl_session *session, struct span message)
{
    respond(session, message, 0);
}

static void audit(const struct sasl_session *session, const struct login_result *result)
{
    bool is_accepted = result->outcome == LOGIN_ACCEPTED;
    struct span claimed = is_accepted ? SPAN_NULL : result->name;
    audit_log_write(&(struct audit_event){
        .kind = AUDIT_LOGIN,
        .outcome = is_accepted ? AUDIT_DONE : AUDIT_FAILED,
        .who = session->conn->principal,
        .claimed = claimed,
        .listener = span_from_cstr(session->conn->listener->name),
        .client = session->request->req.client_id,
        .action = span_from_cstr(config_mechanism_name(session->mechanism)),
        .why = span_from_cstr(result->why),
    });
}

void sasl_response_log_failure(struct sasl_session *session, const struct login_result *result)
{
    struct authenticator *auth = session->auth;
    bool is_rejected = result->outcome == LOGIN_REJECTED;
    struct log_rate *rate;
    if (is_rejected) {
        auth->counters.rejected++;
        rate = &auth->rates.rejected;
        rejections_add_login(session->conn->principal, session->conn->listener->name, result->name,
                             result->why);
    } else {
        auth->counters.undecided++;
        rate = &auth->rates.undecided;
    }

    struct log_text name;
    log_limited(rate, LOG_LEVEL_WARN, "%s client=%s listener=%s user=\"%s\" mechanism=%s why=%s",
                is_rejected ? "login_rejected" : "login_undecided", session->conn->client_host,
                session->conn->listener->name, log_text(&name, result->name),
                config_mechanism_name(session->mechanism), result->why);
    audit(session, result);
}

/* 0: the session has no end. */
static int64_t lifetime_of(const struct sasl_session *session, const struct login_grant *grant)
{
    int64_t most_ms = session->conn->listener->reauth_ms;
    if (grant->ends_ms == INT64_MAX) {
        return most_ms;
    }

    /* A token that has just expired must not yield 0, which would mean no end. */
    int64_t left_ms = max(grant->ends_ms - clock_wall_ms(), 1);
    if (most_ms == 0) {
        return left_ms;
    }
    return min(most_ms, left_ms);
}

static void reject_other_user(struct sasl_session *session, struct span name)
{
    struct login_result result = {.outcome = LOGIN_REJECTED, .name = name, .why = "other-user"};
    sasl_response_log_failure(session, &result);
    const void *response = sasl_response_error(session);
    sasl_respond_and_close(session, response, session->auth->config->failed_delay_ms);
}

/* Gives the connection its user, at its first login. */
static void set_principal(struct sasl_session *session, struct span name)
{
    struct conn *conn = session->conn;
    principal_release(conn->principal);
    if (sasl_session_is_relayed(session)) {
        conn->principal = principal_new_relayed(name, conn->address.bytes);
    } else {
        conn->principal = principal_new(name, conn->address.bytes);
    }
    conn->principal->listener = span_from_cstr(conn->listener->name);
    session->has_logged_in = true;
    conn->has_logged_in = true;
    conn_user_attach(conn);
}

void sasl_response_success(struct sasl_session *session,
                           const struct login_result *result,
                           struct span message)
{
    struct authenticator *auth = session->auth;
    if (session->has_logged_in) {
        /* Re-authentication must not change the connection's user (KIP-368). */
        if (!span_equal(result->name, principal_login_name(session->conn->principal))) {
            reject_other_user(session, result->name);
            return;
        }
        TAILQ_REMOVE(&auth->sessions, session, link);
    } else {
        set_principal(session, result->name);
    }

    /* The list is ordered by [revocations], and this session now has the highest value. */
    int64_t lifetime_ms = lifetime_of(session, &result->grant);
    TAILQ_INSERT_TAIL(&auth->sessions, session, link);
    session->state = SASL_SESSION_OPEN;
    session->grant = result->grant;
    session->revocations = user_revocations(driver_state(auth->driver));
    session->ends_ms = lifetime_ms == 0 ? INT64_MAX : driver_now_ms(auth->driver) + lifetime_ms;

    /* The audit needs the request, which responding releases. Cleaning up may free the name. */
    auth->counters.accepted++;
    audit(session, result);
    respond(session, message, lifetime_ms);
    sasl_response_cleanup(session);
}

const void *sasl_response_error(struct sasl_session *session)
{
    static const char wrong_token[] = "Authentication failed: invalid token.";
    static const char wrong_password[] = "Authentication failed: invalid user name or password.";
    if (session->is_bare) {
        return NULL;
    }
    struct sasl_authenticate_response *response =
        codec_new(&session->request->arena, sasl_authenticate_response_schema(), 1);
    response->error_code = KAFKA_SASL_AUTHENTICATION_FAILED;
    response->error_message =
        span_from_cstr(session->mechanism == CONFIG_OAUTHBEARER ? wrong_token : wrong_password);
    return response;
}

/* Even without a delay a timer does it, since a connection cannot end while its request begins. */
void sasl_respond_and_close(struct sasl_session *session,
                            const void *final_response,
                            int64_t delay_ms)
{
    struct authenticator *auth = session->auth;
    session->final_response = final_response;
    conn_pipeline_hold(session->conn, true);
    authenticator_set_deadline(auth, &session->closing, driver_now_ms(auth->driver) + delay_ms);
}

void sasl_response_on_deadline(void *ctx, struct deadline *deadline)
{
    struct sasl_session *session = container_of(deadline, struct sasl_session, closing);
    struct conn_request *request = session->request;
    const void *final_response = session->final_response;
    (void)ctx;
    if (final_response == NULL) {
        conn_end(session->conn);
        return;
    }

    /* The connection closes at a second deadline, so that the client reads the response first. */
    session->request = NULL;
    sasl_respond_and_close(session, NULL, LOGIN_LINGER_MS);
    conn_response(request, final_response);
}
