/* Caches the results of checks, so that the next login with the same credentials needs no thread.
 * It stores only their digest, keyed with a random per-process secret. */
#ifndef SERVER_AUTH_AUTH_CACHE_H
#define SERVER_AUTH_AUTH_CACHE_H

#include <openssl/types.h>
#include <sys/queue.h>

#include "server/auth/login.h"
#include "server/core/containers/table.h"

enum { AUTH_CACHE_DIGEST_BYTES = 32 };

struct cached_login {
    TAILQ_ENTRY(cached_login) link;
    uint8_t digest[AUTH_CACHE_DIGEST_BYTES];
    struct login_grant grant;
    uint64_t basis; /* the hash of the users or keys that the result depends on */
    struct span name;
};

struct auth_cache {
    struct table by_digest;
    TAILQ_HEAD(, cached_login) by_age;
    uint8_t key[AUTH_CACHE_DIGEST_BYTES];
    EVP_MD_CTX *hasher; /* NULL: nothing was cached yet */
};

void auth_cache_init(struct auth_cache *auth_cache);
void auth_cache_close(struct auth_cache *auth_cache);

/* Returns NULL on a miss. */
const struct cached_login *auth_cache_find(const struct auth_cache *auth_cache,
                                           const struct login_credentials *credentials);
void auth_cache_put(struct auth_cache *auth_cache,
                    const struct login_credentials *credentials,
                    const struct login_result *result,
                    uint64_t basis);

#endif
