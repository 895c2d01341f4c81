#include "server/auth/scram_keys.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "rpc/base/ensure.h"
#include "server/system/entropy.h"

static const EVP_MD *digest_of(int8_t mechanism)
{
    return mechanism == USER_SHA_256 ? EVP_sha256() : EVP_sha512();
}

void scram_keys_hmac(int8_t mechanism, struct span key, struct span text, uint8_t *digest)
{
    ensure(HMAC(digest_of(mechanism), key.data, (int)key.len, text.data, text.len, digest, NULL) !=
           NULL);
}

void scram_keys_hash(int8_t mechanism, struct span text, uint8_t *digest)
{
    ensure(EVP_Digest(text.data, text.len, digest, NULL, digest_of(mechanism), NULL) == 1);
}

struct record_credential scram_keys_credential(const struct scram_keys *salted)
{
    size_t key_bytes = user_key_bytes(salted->mechanism);
    return (struct record_credential){
        .mechanism = salted->mechanism,
        .rounds = salted->rounds,
        .salt = span_of(salted->salt, salted->salt_len),
        .stored_key = span_of(salted->stored_key, key_bytes),
        .server_key = span_of(salted->server_key, key_bytes),
    };
}

struct scram_keys scram_keys_copy(const struct record_credential *credential)
{
    struct scram_keys salted = {.mechanism = credential->mechanism,
                                .rounds = credential->rounds,
                                .salt_len = credential->salt.len};
    memcpy(salted.salt, credential->salt.data, credential->salt.len);
    memcpy(salted.stored_key, credential->stored_key.data, credential->stored_key.len);
    memcpy(salted.server_key, credential->server_key.data, credential->server_key.len);
    return salted;
}

static struct scram_keys with_salt(int8_t mechanism, const uint8_t random[SCRAM_SALT_BYTES])
{
    static const char digits[] = "0123456789abcdefghijklmnopqrstuvwxyz";
    struct scram_keys salted = {
        .mechanism = mechanism, .rounds = LIMIT_ROUNDS_MIN, .salt_len = SCRAM_SALT_BYTES};
    for (size_t i = 0; i < SCRAM_SALT_BYTES; i++) {
        salted.salt[i] = (uint8_t)digits[random[i] % (sizeof digits - 1)];
    }
    return salted;
}

struct scram_keys scram_keys_random_salt(int8_t mechanism)
{
    uint8_t random[SCRAM_SALT_BYTES];
    entropy_fill(random, sizeof random);
    return with_salt(mechanism, random);
}

/* Anybody can request a decoy's salt and test guesses against it. So it depends on two values that
 * must be guessed together: [secret] and the oldest user's key. The decoy's keys are zero, a hash
 * with no known preimage. */
struct scram_keys scram_keys_decoy(const struct state *state,
                                   struct span secret,
                                   int8_t mechanism,
                                   struct span name)
{
    uint64_t at = 0;
    const struct user *oldest = user_next(state, &at);
    struct span user_key =
        oldest != NULL ? oldest->credentials[0].server_key : SPAN_LITERAL("none");

    uint8_t key[USER_KEY_BYTES_MAX];
    uint8_t random[USER_KEY_BYTES_MAX];
    scram_keys_hmac(USER_SHA_512, secret, user_key, key);
    scram_keys_hmac(mechanism, span_of(key, sizeof key), name, random);
    struct scram_keys decoy = with_salt(mechanism, random);
    if (oldest != NULL) {
        decoy.rounds = oldest->credentials[0].rounds;
    }
    return decoy;
}

static void derive(struct scram_keys *salted, struct span salted_password, uint8_t *client_key)
{
    int8_t mechanism = salted->mechanism;
    scram_keys_hmac(mechanism, salted_password, SPAN_LITERAL("Client Key"), client_key);
    scram_keys_hash(mechanism, span_of(client_key, user_key_bytes(mechanism)), salted->stored_key);
    scram_keys_hmac(mechanism, salted_password, SPAN_LITERAL("Server Key"), salted->server_key);
}

void scram_keys_from_salted(struct scram_keys *salted, struct span salted_password)
{
    uint8_t client_key[USER_KEY_BYTES_MAX];
    derive(salted, salted_password, client_key);
    OPENSSL_cleanse(client_key, sizeof client_key);
}

void scram_keys_of_client(struct scram_keys *salted, struct span password, uint8_t *client_key)
{
    uint8_t bytes[USER_KEY_BYTES_MAX];
    size_t len = user_key_bytes(salted->mechanism);
    ensure(PKCS5_PBKDF2_HMAC((const char *)password.data, (int)password.len, salted->salt,
                             (int)salted->salt_len, salted->rounds, digest_of(salted->mechanism),
                             (int)len, bytes) == 1);
    derive(salted, span_of(bytes, len), client_key);
    OPENSSL_cleanse(bytes, sizeof bytes);
}

void scram_keys_from_password(struct scram_keys *salted, struct span password)
{
    uint8_t client_key[USER_KEY_BYTES_MAX];
    scram_keys_of_client(salted, password, client_key);
    OPENSSL_cleanse(client_key, sizeof client_key);
}

bool scram_keys_verify(const struct scram_keys *salted, struct span password)
{
    struct scram_keys tried = *salted;
    scram_keys_from_password(&tried, password);
    size_t len = user_key_bytes(salted->mechanism);
    return CRYPTO_memcmp(tried.stored_key, salted->stored_key, len) == 0;
}
