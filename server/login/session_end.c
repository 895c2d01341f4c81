/* The replies of an exchange, and what follows from its outcome. */
#include <stdlib.h>

#include "server/login/limits.h"
#include "server/login/session.h"
#include "server/net/conn.h"
#include "server/net/conn_pipeline.h"
#include "server/net/conn_reply.h"
#include "server/net/conn_user.h"
#include "server/system/audit_log.h"
#include "server/system/clock.h"

void session_end_exchange(struct session *session)
{
    vigil_cancel(&session->logins->vigils, &session->vigil);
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
        session->logins->relay.drop(session->relayed);
        session->relayed = NULL;
    }
    buf_close(&session->acts_as);
}

static void reply(struct session *session, struct span message, int64_t lifetime_ms)
{
    struct request *request = session->request;
    struct sasl_authenticate_response response = {.auth_bytes = message,
                                                  .session_lifetime_ms = lifetime_ms};
    if (session->is_bare) {
        buf_put_be32(&request->encoded, (uint32_t)message.len);
        buf_append(&request->encoded, message.data, message.len);
    }
    session->request = NULL;
    conn_reply(request, &response);
}

void session_end_step(struct session *session, struct span message)
{
    reply(session, message, 0);
}

static void audit(const struct session *session, const struct login_result *result)
{
    bool is_accepted = result->outcome == LOGIN_ACCEPTED;
    audit_log_write(&(struct audit_event){
        .kind = AUDIT_LOGIN,
        .outcome = is_accepted ? AUDIT_DONE : AUDIT_FAILED,
        .who = session->conn->principal,
        .claimed = is_accepted ? SPAN_NULL : result->name,
        .door = span_from_cstr(session->conn->door->name),
        .client = session->request->call.client_id,
        .action = span_from_cstr(config_mechanism_name(session->mechanism)),
        .why = span_from_cstr(result->why),
    });
}

void session_end_note(struct session *session, const struct login_result *result)
{
    struct logins *logins = session->logins;
    bool is_refused = result->outcome == LOGIN_REFUSED;
    struct log_text name;
    ++*(is_refused ? &logins->counters.refused : &logins->counters.undecided);
    log_limited(is_refused ? &logins->rates.refused : &logins->rates.undecided, LOG_LEVEL_WARN,
                "%s client=%s listener=%s user=\"%s\" mechanism=%s why=%s",
                is_refused ? "login_refused" : "login_undecided", session->conn->client_host,
                session->conn->door->name, log_text(&name, result->name),
                config_mechanism_name(session->mechanism), result->why);
    audit(session, result);
}

/* 0: the session has no end. */
static int64_t lifetime_of(const struct session *session, const struct login_grant *grant)
{
    int64_t most_ms = session->conn->door->reauth_ms;
    if (grant->ends_ms == INT64_MAX) {
        return most_ms;
    }
    int64_t left_ms = grant->ends_ms - clock_wall_ms();
    return most_ms != 0 && most_ms < left_ms ? most_ms : left_ms > 0 ? left_ms : 1;
}

void session_end_well(struct session *session,
                      const struct login_result *result,
                      struct span message)
{
    struct logins *logins = session->logins;
    struct conn *conn = session->conn;
    if (session->has_logged_in && !span_equal(result->name, conn->principal->name)) {
        session_end_note(session,
                         &(struct login_result){
                             .outcome = LOGIN_REFUSED, .name = result->name, .why = "other-user"});
        session_end_with(session, session_end_refusal(session), logins->config->failed_delay_ms);
        return;
    }
    if (session->has_logged_in) {
        TAILQ_REMOVE(&logins->sessions, session, link);
    } else {
        principal_release(conn->principal);
        conn->principal = principal_new(result->name, conn->address.bytes);
        conn->principal->door = span_from_cstr(conn->door->name);
        conn->has_logged_in = session->has_logged_in = true;
        conn_user_welcome(conn);
    }
    int64_t lifetime_ms = lifetime_of(session, &result->grant);
    TAILQ_INSERT_TAIL(&logins->sessions, session, link);
    session->state = SESSION_OPEN;
    session->grant = result->grant;
    session->deletions = user_deletions(driver_state(logins->driver));
    session->ends_ms = lifetime_ms == 0 ? INT64_MAX : driver_now_ms(logins->driver) + lifetime_ms;
    logins->counters.accepted++;
    audit(session, result);
    reply(session, message, lifetime_ms);
    session_end_exchange(session);
}

const void *session_end_refusal(struct session *session)
{
    static const char wrong_token[] = "Authentication failed: the token is not valid here.";
    static const char wrong_password[] = "Authentication failed: wrong user name or password.";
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
void session_end_with(struct session *session, const void *farewell, int64_t delay_ms)
{
    struct logins *logins = session->logins;
    session->farewell = farewell;
    conn_pipeline_hold(session->conn, true);
    logins_set_deadline(logins, &session->closing, driver_now_ms(logins->driver) + delay_ms);
}

void session_end_now(void *ctx, struct deadline *deadline)
{
    struct session *session = container_of(deadline, struct session, closing);
    struct request *request = session->request;
    const void *farewell = session->farewell;
    (void)ctx;
    if (farewell == NULL) {
        conn_end(session->conn);
        return;
    }
    session->request = NULL;
    session_end_with(session, NULL, LOGIN_LINGER_MS);
    conn_reply(request, farewell);
}
