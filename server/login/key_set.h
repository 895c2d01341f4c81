/* The public keys of an identity provider: a JWK Set (RFC 7517). It takes RSA keys of 2,048 to
 * 8,192 bits and keys on elliptic curves, and passes over all others. So no token can be signed
 * with a shared secret. A set never changes, and any thread may read it. */
#ifndef SERVER_LOGIN_KEY_SET_H
#define SERVER_LOGIN_KEY_SET_H

#include <cjose/jwk.h>

#include "rpc/span.h"
#include "server/login/limits.h"

struct key_set {
    cjose_jwk_t *keys[LOGIN_KEYS];
    size_t count;
    uint64_t hash; /* of its text */
    int holders;   /* only the loop's thread counts them */
};

/* The caller is the first holder. NULL: [*why] says what is wrong. */
struct key_set *key_set_new(struct span text, const char **why);
struct key_set *key_set_hold(struct key_set *set);
void key_set_release(struct key_set *set); /* NULL is fine */

/* Finds a key by its id. Without an id, the set must have only one. NULL: there is none. */
const cjose_jwk_t *key_set_find(const struct key_set *set, const char *id);

#endif
