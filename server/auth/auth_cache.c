#include "server/auth/auth_cache.h"

#include <openssl/evp.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/auth/limits.h"
#include "server/system/entropy.h"

void auth_cache_init(struct auth_cache *auth_cache)
{
    *auth_cache = (struct auth_cache){0};
    TAILQ_INIT(&auth_cache->by_age);
    entropy_fill(auth_cache->key, sizeof auth_cache->key);
}

static uint64_t hash_of(const uint8_t *digest)
{
    uint64_t hash;
    memcpy(&hash, digest, sizeof hash);
    return hash;
}

static void forget(struct auth_cache *auth_cache, struct cached_login *cached_login)
{
    table_remove(&auth_cache->by_digest, hash_of(cached_login->digest), cached_login);
    TAILQ_REMOVE(&auth_cache->by_age, cached_login, link);
    free(cached_login);
}

void auth_cache_close(struct auth_cache *auth_cache)
{
    while (!TAILQ_EMPTY(&auth_cache->by_age)) {
        forget(auth_cache, TAILQ_FIRST(&auth_cache->by_age));
    }
    table_close(&auth_cache->by_digest);
    if (auth_cache->hasher != NULL) {
        EVP_MD_CTX_free(auth_cache->hasher);
    }
}

/* No digest leaves the process, so a key prefix is as good as an HMAC. The hasher is reused: every
 * HTTP request needs a digest, and setting up a hasher costs several times as much as using it. */
static void digest_of(const struct auth_cache *auth_cache,
                      const struct login_credentials *credentials,
                      uint8_t *digest)
{
    EVP_MD_CTX *hasher = auth_cache->hasher;
    /* Without the name's length, "ab" with the password "c" would equal "a" with "bc". */
    uint32_t frame[] = {credentials->kind, (uint32_t)credentials->name.len};
    ensure(EVP_DigestInit_ex2(hasher, NULL, NULL));
    ensure(EVP_DigestUpdate(hasher, auth_cache->key, sizeof auth_cache->key));
    ensure(EVP_DigestUpdate(hasher, frame, sizeof frame));
    ensure(EVP_DigestUpdate(hasher, credentials->name.data, credentials->name.len));
    ensure(EVP_DigestUpdate(hasher, credentials->secret.data, credentials->secret.len));
    ensure(EVP_DigestFinal_ex(hasher, digest, NULL));
}

static bool has_digest(const void *item, const void *key)
{
    return memcmp(((const struct cached_login *)item)->digest, key, AUTH_CACHE_DIGEST_BYTES) == 0;
}

const struct cached_login *auth_cache_find(const struct auth_cache *auth_cache,
                                           const struct login_credentials *credentials)
{
    uint8_t digest[AUTH_CACHE_DIGEST_BYTES];
    if (auth_cache->hasher == NULL) {
        return NULL;
    }
    digest_of(auth_cache, credentials, digest);
    return table_find(&auth_cache->by_digest, hash_of(digest), has_digest, digest);
}

void auth_cache_put(struct auth_cache *auth_cache,
                    const struct login_credentials *credentials,
                    const struct login_result *result,
                    uint64_t basis)
{
    if (auth_cache->hasher == NULL) {
        auth_cache->hasher = EVP_MD_CTX_new();
        ensure(auth_cache->hasher != NULL);
        ensure(EVP_DigestInit_ex2(auth_cache->hasher, EVP_sha256(), NULL));
    }

    /* The name follows the entry in the same allocation. */
    struct cached_login *cached_login = memory_new(sizeof *cached_login + result->name.len);
    cached_login->grant = result->grant;
    cached_login->basis = basis;
    memcpy(cached_login + 1, result->name.data, result->name.len);
    cached_login->name = span_of(cached_login + 1, result->name.len);
    digest_of(auth_cache, credentials, cached_login->digest);

    uint64_t hash = hash_of(cached_login->digest);
    struct cached_login *old =
        table_find(&auth_cache->by_digest, hash, has_digest, cached_login->digest);
    if (old != NULL) {
        forget(auth_cache, old);
    } else if (auth_cache->by_digest.count == LOGIN_CACHE_ENTRIES) {
        forget(auth_cache, TAILQ_FIRST(&auth_cache->by_age));
    }
    table_put(&auth_cache->by_digest, hash, cached_login);
    TAILQ_INSERT_TAIL(&auth_cache->by_age, cached_login, link);
}
