/* The node-wide state of authentication. main.c opens it after server_open(), so simulated nodes
 * have none. Each module of this folder calls only those below it:
 *
 * - authenticator: opens and closes all parts
 * - sasl_session, sasl_mechanism, sasl_response: SASL on a Kafka connection
 * - login: verifies passwords and tokens for any listener
 * - alter_users, bootstrap_users: build the requests that change users
 * - read_wait, auth_cache: wait for current state; cache the results of checks
 * - jwks_fetcher, download: fetch the keys that sign tokens
 * - scram, jwt, jwks, sasl_parse, …: pure functions */
#ifndef SERVER_AUTH_AUTHENTICATOR_H
#define SERVER_AUTH_AUTHENTICATOR_H

#include "server/auth/auth_cache.h"
#include "server/auth/bootstrap_users.h"
#include "server/auth/jwks_fetcher.h"
#include "server/auth/read_wait.h"
#include "server/auth/scram_keys.h"
#include "server/core/containers/deadline.h"
#include "server/system/tasks/fair_queue.h"

struct sasl_session;

/* server/admin/metrics/metrics_expand.h explains the rows. */
#define AUTHENTICATOR_COUNTERS(X, LIMIT)                                          \
    X(accepted, EXPERIMENTAL, "SASL logins that were accepted")                   \
    X(rejected, EXPERIMENTAL, "SASL logins that were rejected")                   \
    X(undecided, EXPERIMENTAL,                                                    \
      "Connections closed because this node could not check their login in time") \
    X(out_of_order, EXPERIMENTAL,                                                 \
      "Connections closed for a request that is not allowed before a login")      \
    X(sessions_ended, EXPERIMENTAL,                                               \
      "Connections closed because their session or user was no longer valid")     \
    X(checks, EXPERIMENTAL, "Password and token verifications, for any port")

struct authenticator_counters {
#define X(name, ...) uint64_t name;
    AUTHENTICATOR_COUNTERS(X, X)
#undef X
};

/* Limits the log lines; each kind has a rate of its own. */
struct authenticator_rates {
#define X(name, ...) struct log_rate name;
    AUTHENTICATOR_COUNTERS(X, X)
#undef X
};

/* Delegates authentication on a gateway listener to Kafka. */
struct authenticator_relay {
    /* Does what sasl_mechanism_step() does. It may keep its state in session->relayed. */
    void (*take)(void *ctx, struct sasl_session *session, struct span message);
    /* Frees that state when the exchange ends. */
    void (*drop)(void *relayed);
    void *ctx;
};

struct authenticator {
    struct driver *driver;
    const struct config *config;
    struct thread_pool threads; /* one for checks, and one for the key source */
    struct read_waits read_waits;
    struct auth_cache accepted;        /* passwords and tokens */
    struct auth_cache wrong_passwords; /* apart, so that guesses evict nothing that was accepted */
    struct jwks_fetcher jwks_fetcher;
    struct bootstrap_users bootstrap_users;
    struct authenticator_relay relay;
    uint8_t own_secret[32]; /* for decoys, if the node has no peer.secret.file */

    struct fair_queue queue;    /* logins that wait for the thread, */
    struct fair_queue keyless;  /* and those that wait for a newer key set */
    bool is_checking;           /* the thread has one */
    struct deadlines deadlines; /* of logins and sessions */
    struct alarm alarm;         /* for those, and for deferred work */
    uv_prepare_t prepare;

    TAILQ_HEAD(, sasl_session) sessions; /* that have logged in, by their [deletions] */

    struct authenticator_counters counters;
    struct authenticator_rates rates;
};

/* False: [message] says what is wrong, and the process must end. */
bool authenticator_open(struct authenticator *auth,
                        const struct config *config,
                        struct driver *driver,
                        char *message,
                        size_t message_len);
/* Ends every pending check with LOGIN_UNDECIDED. [ctx] is the struct authenticator. */
void authenticator_expire_all(void *ctx);
/* All connections must be closed. [ctx] is the struct authenticator. */
void authenticator_close(void *ctx);
/* For --check-config: appends what authenticator_open() would find wrong. */
void authenticator_check(const struct config *config, struct buf *errors);

/* ---- For this folder ---- */

static inline void authenticator_set_deadline(struct authenticator *auth,
                                              struct deadline *deadline,
                                              int64_t at_ms)
{
    deadline_set(&auth->deadlines, deadline, at_ms);
    alarm_schedule(&auth->alarm, at_ms);
}

/* login.c: the credential for a name that has none (scram_keys_decoy()). */
struct scram_keys login_decoy(const struct authenticator *auth, int8_t mechanism, struct span name);
/* login.c: gives the thread the next login, if it has none. */
void login_next(struct authenticator *auth);
/* login.c: jwks_fetcher.arrived. */
void login_keys_arrived(void *ctx);

#endif
