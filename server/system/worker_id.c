#include "server/system/worker_id.h"

/* This runs for every heartbeat, and the digest functions of OpenSSL 3 allocate. */
#define OPENSSL_API_COMPAT 10101

#include <ctype.h>
#include <openssl/sha.h>

#include "rpc/base/ensure.h"

static bool fits_form(uint8_t byte, char form)
{
    if (form == '-') {
        return byte == '-';
    }
    return isxdigit(byte) != 0;
}

bool worker_id_derive(struct span secret, char id[WORKER_ID_LEN + 1])
{
    uint8_t lower[sizeof WORKER_SECRET_FORM - 1];
    if (secret.len != sizeof lower) {
        return false;
    }
    for (size_t i = 0; i < secret.len; i++) {
        if (!fits_form(secret.data[i], WORKER_SECRET_FORM[i])) {
            return false;
        }
        lower[i] = (uint8_t)tolower(secret.data[i]);
    }
    SHA256_CTX sha;
    uint8_t digest[SHA256_DIGEST_LENGTH];
    ensure(SHA256_Init(&sha));
    ensure(SHA256_Update(&sha, lower, sizeof lower));
    ensure(SHA256_Final(digest, &sha));

    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < WORKER_ID_LEN / 2; i++) {
        id[2 * i] = digits[digest[i] >> 4];
        id[2 * i + 1] = digits[digest[i] & 0xf];
    }
    id[WORKER_ID_LEN] = '\0';
    return true;
}
