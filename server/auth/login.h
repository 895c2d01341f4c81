/* Verifies passwords and bearer tokens for all listeners.
 *
 * A check takes milliseconds, so checks run one at a time in a thread. Source networks are served
 * round-robin, so a client that guesses passwords mostly delays itself. An unknown user takes as
 * long as a wrong password. Successes are cached until the user changes or the token expires.
 *
 * A fleet with an old password has thousands of addresses, so round-robin does not contain it.
 * Wrong passwords are therefore cached too, until any user changes. A hit saves only the key
 * derivation: the login still waits for current state, and for the delay. A token's rejection is
 * not cached, since time or a new key can make the token valid.
 *
 * Some clients treat a rejection as fatal. So a node rejects a password only after confirming that
 * its state is current. If it cannot do so in time, the outcome is LOGIN_UNDECIDED.
 *
 * All functions and callbacks run on the loop thread. */
#ifndef SERVER_AUTH_LOGIN_H
#define SERVER_AUTH_LOGIN_H

#include <stdint.h>

#include "rpc/base/span.h"
#include "server/core/request/principal.h"

struct login;         /* one check that is under way */
struct authenticator; /* authenticator.h */
struct scram_keys;    /* scram_keys.h */
struct user;          /* core/state/security/user.h */

enum login_kind { LOGIN_PASSWORD, LOGIN_TOKEN };

/* The credentials that a client presents. */
struct login_credentials {
    enum login_kind kind;
    struct span name; /* empty for a token */
    struct span secret;
};

/* What the validity of a successful login depends on. */
struct login_grant {
    uint64_t user;   /* the user's id (core/state/security/user.h); 0 for a token */
    int64_t ends_ms; /* by the wall clock; INT64_MAX: never */
    /* The user's credential against which the password was checked. */
    int8_t mechanism;
    uint64_t credential_hash;
};

enum login_outcome {
    LOGIN_ACCEPTED,
    LOGIN_REJECTED,
    LOGIN_UNDECIDED, /* the node is busy, or lacks state or keys; the client should retry */
};

struct login_result {
    enum login_outcome outcome;
    struct span name; /* who the client is, or has claimed to be. It is borrowed */
    struct login_grant grant;
    const char *why;  /* unless it is accepted: a reason for the log, not for the client */
    bool is_mismatch; /* it is undecided, but the password is wrong for this node's stale state */
};

/* Looks the credentials up in the cache. On a valid hit, fills [result], whose name is valid until
 * control returns to the loop. It costs one digest, so call it before login_check(). */
bool login_from_cache(struct authenticator *auth,
                      const struct login_credentials *credentials,
                      struct login_result *result);

/* Whether the credentials are a cached wrong password. This node may be stale, so only
 * login_check() can reject them. */
bool login_is_known_wrong(const struct authenticator *auth,
                          const struct login_credentials *credentials);

/* The login is freed when this returns. */
typedef void login_done(void *ctx, const struct login_result *result);

/* Copies the credentials and checks them. Calls [done] once, asynchronously, within LOGIN_WAIT_MS.
 * A rejection is delayed by connection.failed.authentication.delay.ms. The caller writes the audit
 * log. */
struct login *login_check(struct authenticator *auth,
                          const uint8_t address[PRINCIPAL_ADDRESS_BYTES],
                          const struct login_credentials *credentials,
                          login_done *done,
                          void *ctx);

/* Derives SCRAM credentials from a new password for each of USER_MECHANISMS, in the same queue as
 * checks. [done] gets NULL after LOGIN_WAIT_MS. */
struct login *login_salt(struct authenticator *auth,
                         const uint8_t address[PRINCIPAL_ADDRESS_BYTES],
                         struct span password,
                         void (*done)(void *ctx, const struct scram_keys *salted),
                         void *ctx);

/* Frees a login whose [done] has not been called. It will not be called. */
void login_cancel(struct login *login);

/* The grant of a login with SCRAM. [user] must have a credential for [mechanism]. */
struct login_grant login_grant_of_scram(const struct user *user, int8_t mechanism);
/* The grant of a login that sends the password itself, as PLAIN and HTTP's Basic do. */
struct login_grant login_grant_of_password(const struct user *user);

enum login_validity {
    LOGIN_VALID,
    LOGIN_ENDED,            /* the user was deleted, or the token has expired */
    LOGIN_PASSWORD_CHANGED, /* its credential was removed or set, even to the same password */
};

enum login_validity login_validity(const struct authenticator *auth,
                                   const struct login_grant *grant);

#endif
