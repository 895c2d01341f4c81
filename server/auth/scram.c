#include "server/auth/scram.h"

#include <openssl/crypto.h>
#include <stdio.h>

#include "server/auth/base64.h"
#include "server/auth/limits.h"
#include "server/auth/sasl_parse.h"

static void append(struct buf *to, struct span text)
{
    buf_append(to, text.data, text.len);
}

void scram_close(struct scram *scram)
{
    buf_close(&scram->name);
    buf_close(&scram->binding);
    buf_close(&scram->nonce);
    buf_close(&scram->transcript);
    OPENSSL_cleanse(&scram->keys, sizeof scram->keys);
}

static bool is_nonce(struct span nonce)
{
    for (size_t i = 0; i < nonce.len; i++) {
        if (nonce.data[i] <= ' ' || nonce.data[i] > '~') {
            return false;
        }
    }
    return nonce.len > 0 && nonce.len <= LOGIN_NONCE_BYTES;
}

/* Takes the next attribute off [rest]. Returns its value, or null unless it begins with
 * [prefix]. */
static struct span take_attribute(struct span *rest, const char *prefix)
{
    struct span value = sasl_parse_field(rest, ',');
    if (!sasl_parse_prefix(&value, prefix)) {
        return SPAN_NULL;
    }
    return value;
}

/* Reads client-first after its header: "n=NAME,r=NONCE", and any extensions. */
static const char *read_bare(struct scram *scram, struct span rest)
{
    struct span name = take_attribute(&rest, "n=");
    if (!sasl_parse_name(name, &scram->name)) {
        return "malformed";
    }
    struct span nonce = take_attribute(&rest, "r=");
    if (!is_nonce(nonce)) {
        return "malformed";
    }
    append(&scram->nonce, nonce);

    while (!span_is_null(rest)) {
        struct span extension = sasl_parse_field(&rest, ',');
        if (span_equal(extension, SPAN_LITERAL("tokenauth=true"))) {
            return "delegation-token";
        }
        if (sasl_parse_prefix(&extension, "m=")) {
            return "mandatory-extension";
        }
    }
    return NULL;
}

const char *scram_begin(struct scram *scram, struct span client_first)
{
    if (client_first.len > LOGIN_SCRAM_BYTES) {
        return "too-long";
    }

    struct span bare = client_first;
    struct buf authzid = BUF_EMPTY;
    const char *why = sasl_parse_header(&bare, &authzid);
    if (why == NULL) {
        base64_append(&scram->binding, span_of(client_first.data, client_first.len - bare.len));
        append(&scram->transcript, bare);
        why = read_bare(scram, bare);
    }

    bool acts_as_other = authzid.len > 0 && !span_equal(buf_span(&authzid), buf_span(&scram->name));
    if (why == NULL && acts_as_other) {
        why = "other-authzid";
    }
    buf_close(&authzid);
    return why;
}

struct span scram_challenge(struct scram *scram, const struct scram_keys *keys, struct span nonce)
{
    /* The message is built inside the transcript, where a comma precedes it. */
    struct buf *transcript = &scram->transcript;
    size_t start = transcript->len + 1;
    char rounds[32];
    snprintf(rounds, sizeof rounds, ",i=%d", keys->rounds);
    scram->keys = *keys;
    append(&scram->nonce, nonce);
    append(transcript, SPAN_LITERAL(",r="));
    append(transcript, buf_span(&scram->nonce));
    append(transcript, SPAN_LITERAL(",s="));
    base64_append(transcript, span_of(keys->salt, keys->salt_len));
    append(transcript, span_from_cstr(rounds));
    return span_of(transcript->data + start, transcript->len - start);
}

/* Older releases of librdkafka write their own nonce once more before the whole one. That is
 * harmless, since the proof signs our nonce in any case. */
static bool is_our_nonce(const struct scram *scram, struct span nonce)
{
    struct span whole = buf_span(&scram->nonce);
    if (nonce.len < whole.len) {
        return false;
    }
    size_t repeated_len = nonce.len - whole.len;
    if (repeated_len >= whole.len) {
        return false;
    }

    struct span repeated = span_of(nonce.data, repeated_len);
    struct span rest = span_of(nonce.data + repeated_len, whole.len);
    return span_equal(rest, whole) && span_equal(repeated, span_of(whole.data, repeated_len));
}

/* Checks that client-final repeats the header of client-first, and the nonce. */
static const char *check_final(const struct scram *scram, struct span rest)
{
    struct span binding = take_attribute(&rest, "c=");
    struct span nonce = take_attribute(&rest, "r=");
    if (span_is_null(binding) || span_is_null(nonce)) {
        return "malformed";
    }

    /* franz-go always sends "biws", which is the header "n,," in base64. */
    if (!span_equal(binding, buf_span(&scram->binding)) &&
        !span_equal(binding, SPAN_LITERAL("biws"))) {
        return "other-header";
    }
    return is_our_nonce(scram, nonce) ? NULL : "other-nonce";
}

static bool is_proved(const struct scram *scram, struct span proof)
{
    const struct scram_keys *keys = &scram->keys;
    size_t len = user_key_bytes(keys->mechanism);
    uint8_t client_key[USER_KEY_BYTES_MAX];
    uint8_t stored_key[USER_KEY_BYTES_MAX];
    if (proof.len != len) {
        return false;
    }

    /* The proof is ClientKey XOR HMAC(StoredKey, transcript). A second XOR recovers ClientKey,
     * whose hash must be StoredKey (RFC 5802, section 3). */
    scram_keys_hmac(keys->mechanism, span_of(keys->stored_key, len), buf_span(&scram->transcript),
                    client_key);
    for (size_t i = 0; i < len; i++) {
        client_key[i] ^= proof.data[i];
    }
    scram_keys_hash(keys->mechanism, span_of(client_key, len), stored_key);
    OPENSSL_cleanse(client_key, sizeof client_key);
    return CRYPTO_memcmp(stored_key, keys->stored_key, len) == 0;
}

static void sign(const struct scram *scram, struct buf *server_final)
{
    size_t len = user_key_bytes(scram->keys.mechanism);
    uint8_t signature[USER_KEY_BYTES_MAX];
    scram_keys_hmac(scram->keys.mechanism, span_of(scram->keys.server_key, len),
                    buf_span(&scram->transcript), signature);
    append(server_final, SPAN_LITERAL("v="));
    base64_append(server_final, span_of(signature, len));
}

/* [text] is ",p=" and the proof in base64. */
static bool read_proof(struct span text, struct buf *proof)
{
    if (!sasl_parse_prefix(&text, ",p=")) {
        return false;
    }
    return base64_read(proof, text);
}

const char *scram_finish(struct scram *scram, struct span client_final, struct buf *server_final)
{
    if (client_final.len > LOGIN_SCRAM_BYTES) {
        return "too-long";
    }
    if (client_final.len == 0) {
        return "malformed";
    }

    /* The proof is the last attribute, and signs everything before it. */
    const uint8_t *comma = memrchr(client_final.data, ',', client_final.len);
    if (comma == NULL) {
        return "malformed";
    }
    struct span without_proof = span_of(client_final.data, (size_t)(comma - client_final.data));
    struct span text = span_of(comma, client_final.len - without_proof.len);
    struct buf proof = BUF_EMPTY;
    const char *why = "malformed";
    if (read_proof(text, &proof)) {
        why = check_final(scram, without_proof);
    }

    buf_put_u8(&scram->transcript, ',');
    append(&scram->transcript, without_proof);
    if (why == NULL && !is_proved(scram, buf_span(&proof))) {
        why = "wrong-password";
    }
    if (why == NULL) {
        sign(scram, server_final);
    }
    buf_close(&proof);
    return why;
}
