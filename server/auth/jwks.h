/* The public keys of an identity provider: a JWK Set (RFC 7517). RSA keys of 2,048 to 8,192 bits
 * and elliptic curve keys are accepted, and all others ignored, so no token can be signed with a
 * shared secret. A set is immutable, and any thread may read it. */
#ifndef SERVER_AUTH_JWKS_H
#define SERVER_AUTH_JWKS_H

#include <cjose/jwk.h>

#include "rpc/base/span.h"
#include "server/auth/limits.h"

struct jwks {
    cjose_jwk_t *keys[LOGIN_KEYS];
    size_t count;
    char *issuer;  /* whose keys these are. The fetcher sets it, and the set frees it */
    uint64_t hash; /* of its text and issuer */
    int refs;      /* changed only on the loop thread */
};

/* Returns a set with one reference, or NULL and sets [*why]. */
struct jwks *jwks_new(struct span text, const char **why);
struct jwks *jwks_hold(struct jwks *set);
void jwks_release(struct jwks *set); /* NULL is fine */

/* Finds a key by its id. Without an id, the set must have only one. NULL: there is none. */
const cjose_jwk_t *jwks_find(const struct jwks *set, const char *id);

#endif
