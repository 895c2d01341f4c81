/* Handles the client messages of PLAIN, OAUTHBEARER and SCRAM. */
#include "rpc/base/memory.h"
#include "server/auth/base64.h"
#include "server/auth/sasl_parse.h"
#include "server/auth/sasl_session.h"
#include "server/system/entropy.h"

enum { NONCE_RANDOM_BYTES = 24 };

static void fail(struct sasl_session *session, const struct login_result *result, int64_t delay_ms)
{
    sasl_response_log_failure(session, result);

    /* An undecided login gets no response. A client retries after a disconnect, but may treat an
     * error as fatal. */
    const void *response = NULL;
    if (result->outcome == LOGIN_REJECTED) {
        response = sasl_response_error(session);
    }
    sasl_respond_and_close(session, response, delay_ms);
}

static void fail_for(struct sasl_session *session,
                     enum login_outcome outcome,
                     struct span name,
                     const char *why)
{
    fail(session, &(struct login_result){.outcome = outcome, .name = name, .why = why},
         session->auth->config->failed_delay_ms);
}

void sasl_mechanism_fail(struct sasl_session *session, const struct login_result *result)
{
    if (result->outcome == LOGIN_REJECTED && session->mechanism == CONFIG_OAUTHBEARER) {
        /* RFC 7628 sends the error as a challenge, which the client must acknowledge. */
        session->is_token_rejected = true;
        sasl_response_log_failure(session, result);
        sasl_response_challenge(session, SPAN_LITERAL("{\"status\":\"invalid_token\"}"));
    } else {
        fail(session, result, 0);
    }
}

/* ---- PLAIN and OAUTHBEARER ---- */

/* login_check() has delayed a rejection already. */
static void on_checked(void *ctx, const struct login_result *result)
{
    struct sasl_session *session = ctx;
    struct span authzid = buf_span(&session->authzid);
    session->login = NULL;
    if (result->outcome != LOGIN_ACCEPTED) {
        sasl_mechanism_fail(session, result);
    } else if (authzid.len > 0 && !span_equal(authzid, result->name)) {
        /* The client asks to act as another user, which is not supported. */
        fail_for(session, LOGIN_REJECTED, result->name, "other-authzid");
    } else {
        sasl_response_success(session, result, SPAN_EMPTY);
    }
}

static void on_credentials(struct sasl_session *session, struct span message)
{
    struct login_credentials credentials = {0};
    const char *why;
    if (session->mechanism == CONFIG_PLAIN) {
        why = sasl_parse_plain(message, &credentials);
    } else {
        why = sasl_parse_bearer(message, &credentials, &session->authzid);
    }

    if (why != NULL) {
        fail_for(session, LOGIN_REJECTED, credentials.name, why);
    } else {
        session->login = login_check(session->auth, session->conn->address.bytes, &credentials,
                                     on_checked, session);
    }
}

/* ---- SCRAM ---- */

static int8_t hash_of(const struct sasl_session *session)
{
    return session->mechanism == CONFIG_SCRAM_SHA_256 ? USER_SHA_256 : USER_SHA_512;
}

/* NULL: nobody of that name has a credential for this mechanism. */
static const struct user *user_of(const struct sasl_session *session)
{
    const struct user *user =
        user_find(driver_state(session->auth->driver), buf_span(&session->scram->name));
    return user_credential(user, hash_of(session)) != NULL ? user : NULL;
}

/* A stale salt cannot be retracted, so every client first waits for current state. */
static void challenge(struct read_wait *read_wait, enum read_wait_result end)
{
    struct sasl_session *session = container_of(read_wait, struct sasl_session, read_wait);
    struct span name = buf_span(&session->scram->name);
    if (end == READ_WAIT_UNAVAILABLE) {
        fail_for(session, LOGIN_UNDECIDED, name, read_waits_reason(&session->auth->read_waits));
        return;
    }

    /* An unknown user gets a decoy's salt. It is computed for every name, so that neither the
     * challenge nor its time reveals which users exist. */
    const struct user *user = user_of(session);
    struct scram_keys keys = login_decoy(session->auth, hash_of(session), name);
    if (user != NULL) {
        keys = scram_keys_copy(user_credential(user, hash_of(session)));
    }

    uint8_t random[NONCE_RANDOM_BYTES];
    struct buf nonce = BUF_EMPTY;
    entropy_fill(random, sizeof random);
    base64_append(&nonce, span_of(random, sizeof random));

    session->user_hash = user != NULL ? user->hash : 0;
    session->is_current = end == READ_WAIT_CURRENT;
    struct span server_first = scram_challenge(session->scram, &keys, buf_span(&nonce));
    sasl_response_challenge(session, server_first);
    buf_close(&nonce);
}

static void on_client_first(struct sasl_session *session, struct span message)
{
    session->scram = memory_new(sizeof *session->scram);
    const char *why = scram_begin(session->scram, message);
    if (why != NULL) {
        fail_for(session, LOGIN_REJECTED, buf_span(&session->scram->name), why);
    } else {
        read_wait_begin(&session->auth->read_waits, &session->read_wait, challenge);
    }
}

static const char *why_no_user(const struct sasl_session *session, struct span name)
{
    bool exists = user_find(driver_state(session->auth->driver), name) != NULL;
    return exists ? "no-credential-for-mechanism" : "unknown-user";
}

static void on_client_final(struct sasl_session *session, struct span message)
{
    const struct user *user = user_of(session);
    struct span name = buf_span(&session->scram->name);
    struct buf signature = BUF_EMPTY;
    const char *why = scram_finish(session->scram, message, &signature);

    uint64_t user_hash = user != NULL ? user->hash : 0;
    if (session->user_hash != user_hash) {
        /* The proof is for the keys at the time of the challenge, so it decides nothing. */
        fail_for(session, LOGIN_UNDECIDED, name, "user-changed");
    } else if (why == NULL && user != NULL) {
        struct login_grant grant = login_grant_of_scram(user, hash_of(session));
        struct login_result result = {LOGIN_ACCEPTED, .name = name, .grant = grant};
        sasl_response_success(session, &result, buf_span(&signature));
    } else if (!session->is_current) {
        /* The password may be a new one that this node has not applied yet. */
        fail_for(session, LOGIN_UNDECIDED, name, "no-leader");
    } else if (user == NULL) {
        fail_for(session, LOGIN_REJECTED, name, why_no_user(session, name));
    } else {
        fail_for(session, LOGIN_REJECTED, name, why);
    }
    buf_close(&signature);
}

void sasl_mechanism_step(struct sasl_session *session, struct span message)
{
    const struct authenticator *auth = session->auth;
    if (session->is_token_rejected) {
        /* The message only acknowledges the error of sasl_mechanism_fail(). */
        const void *response = sasl_response_error(session);
        sasl_respond_and_close(session, response, 0);
    } else if (sasl_session_is_relayed(session)) {
        auth->relay.take(auth->relay.ctx, session, message);
    } else if (session->mechanism == CONFIG_PLAIN || session->mechanism == CONFIG_OAUTHBEARER) {
        on_credentials(session, message);
    } else if (session->scram == NULL) {
        on_client_first(session, message);
    } else {
        on_client_final(session, message);
    }
}
