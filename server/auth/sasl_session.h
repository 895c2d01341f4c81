/* SASL on a client's connection, as Kafka's clients expect it.
 *
 *   NEW --SaslHandshake--> EXCHANGING --the mechanism's last message--> OPEN
 *                           ^      |                                     |
 *                           |      '--> the connection is closed         |
 *                           '---------SaslHandshake, if the session has an end (KIP-368)
 *
 * NEW         allows ApiVersions, too. Anything else closes the connection without a response.
 * EXCHANGING  allows only SaslAuthenticate or, after SaslHandshake v0, the mechanism's bare
 *             messages. Anything else closes the connection; a coordinator request gets
 *             ILLEGAL_SASL_STATE before that.
 * OPEN        allows everything. A request that arrives after the session's end closes the
 *             connection, and so does the deletion of the user, or a change of the credential with
 *             which it has logged in. */
#ifndef SERVER_AUTH_SASL_SESSION_H
#define SERVER_AUTH_SASL_SESSION_H

#include "rpc/kafka/codec.h"
#include "server/auth/authenticator.h"
#include "server/auth/scram.h"
#include "server/net/conn_state.h"

/* dispatch_auth.intercept (kafka/dispatch.h). [ctx] is the struct authenticator. */
bool sasl_session_intercept(void *ctx,
                            struct conn_request *request,
                            enum codec_error error,
                            struct reader body);

/* Closes some of the connections whose user was deleted, or whose credential has changed. */
void sasl_session_sweep(struct authenticator *auth);
bool sasl_session_sweep_is_due(const struct authenticator *auth);

/* ---- For the session's files, and for authenticator_relay ---- */

enum sasl_session_state { SASL_SESSION_NEW, SASL_SESSION_EXCHANGING, SASL_SESSION_OPEN };

struct sasl_session {
    struct conn_session base; /* must be the first field */
    struct authenticator *auth;
    struct conn *conn;
    enum sasl_session_state state;
    enum config_mechanism mechanism;
    bool is_bare; /* its messages come without Kafka's header */

    /* Of the exchange. */
    struct conn_request *request; /* waits for its response; NULL: none does */
    struct login *login;          /* NULL: no check is under way */
    struct read_wait read_wait;
    struct scram *scram;
    void *relayed;      /* NULL: the relay has no state */
    uint64_t user_hash; /* of the user whose salt the client has got; 0: it has got a decoy */
    bool is_current;    /* the state was current at that time */
    struct buf authzid;
    bool is_token_rejected;     /* the client has been told, and has to acknowledge that */
    const void *final_response; /* the last response; NULL: there is none */
    struct deadline closing;

    /* Since the first login. */
    bool has_logged_in;
    struct login_grant grant;
    int64_t ends_ms;      /* by the loop's clock; INT64_MAX: never */
    int64_t renewed_ms;   /* when it last began to log in again; 0: never */
    uint64_t revocations; /* user_revocations(), when the user was last seen */
    TAILQ_ENTRY(sasl_session) link;
};

/* Whether the connection is on a gateway listener, where Kafka authenticates the client. */
static inline bool sasl_session_is_relayed(const struct sasl_session *session)
{
    return session->auth->config->gateway.ports[session->conn->listener->index].count > 0;
}

/* sasl_mechanism.c: takes the next message of the mechanism. One of the functions below responds to
 * session->request, now or later. */
void sasl_mechanism_step(struct sasl_session *session, struct span message);
/* Ends a login that is not accepted, as its mechanism demands, and without a delay. */
void sasl_mechanism_fail(struct sasl_session *session, const struct login_result *result);

/* sasl_response.c. [message] is the server's next one, or its last. */
void sasl_response_challenge(struct sasl_session *session, struct span message);
void sasl_response_success(struct sasl_session *session,
                           const struct login_result *result,
                           struct span message);
/* Counts, logs and audits a login that is not accepted. */
void sasl_response_log_failure(struct sasl_session *session, const struct login_result *result);
/* Sends [final_response], unless that is NULL, after [delay_ms]. Then it closes the connection. */
void sasl_respond_and_close(struct sasl_session *session,
                            const void *final_response,
                            int64_t delay_ms);
/* The response that rejects a login. It does not say why. */
const void *sasl_response_error(struct sasl_session *session);
/* Frees what the exchange has held. */
void sasl_response_cleanup(struct sasl_session *session);
deadline_fn sasl_response_on_deadline;

#endif
