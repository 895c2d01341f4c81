#include "server/gateway/client/scram_client.h"

#include <openssl/crypto.h>

#include "rpc/base/decimal.h"
#include "server/auth/base64.h"
#include "server/auth/sasl_parse.h"

static void append(struct buf *to, struct span text)
{
    buf_append(to, text.data, text.len);
}

void scram_client_init(struct scram_client *client, int8_t mechanism, struct span random)
{
    *client = (struct scram_client){.mechanism = mechanism};
    base64_append(&client->nonce, random);
}

void scram_client_close(struct scram_client *client)
{
    buf_close(&client->nonce);
    buf_close(&client->transcript);
    buf_close(&client->signature);
}

void scram_client_first(struct scram_client *client, struct span name, struct buf *message)
{
    struct buf *bare = &client->transcript;
    append(bare, SPAN_LITERAL("n="));
    for (size_t i = 0; i < name.len; i++) {
        if (name.data[i] == ',' || name.data[i] == '=') {
            buf_append(bare, name.data[i] == ',' ? "=2C" : "=3D", 3);
        } else {
            buf_put_u8(bare, name.data[i]);
        }
    }
    append(bare, SPAN_LITERAL(",r="));
    append(bare, buf_span(&client->nonce));
    append(message, SPAN_LITERAL("n,,"));
    append(message, buf_span(bare));
}

/* Bounds the iteration count, so that a fake broker gets neither a weak hash nor hours of CPU. */
static bool read_rounds(struct span text, int32_t *rounds)
{
    bool ok = sasl_parse_prefix(&text, "i=");
    *rounds = (int32_t)decimal_parse(text, LIMIT_ROUNDS_MAX);
    return ok && *rounds >= LIMIT_ROUNDS_MIN;
}

static bool read_salt(struct span text, struct scram_keys *keys)
{
    if (!sasl_parse_prefix(&text, "s=")) {
        return false;
    }
    struct buf salt = BUF_EMPTY;
    bool is_decoded = base64_read(&salt, text);
    bool fits = salt.len > 0 && salt.len <= sizeof keys->salt;
    bool ok = is_decoded && fits;
    if (ok) {
        keys->salt_len = salt.len;
        memcpy(keys->salt, salt.data, salt.len);
    }
    buf_close(&salt);
    return ok;
}

/* Parses the server-first message, "r=NONCE,s=SALT,i=ROUNDS". */
static bool read_challenge(const struct scram_client *client,
                           struct span rest,
                           struct span *nonce,
                           struct scram_keys *keys)
{
    *nonce = sasl_parse_field(&rest, ',');
    if (!sasl_parse_prefix(nonce, "r=")) {
        return false;
    }
    /* The server appends its nonce to the client's, which ties the challenge to this exchange. */
    if (nonce->len <= client->nonce.len ||
        memcmp(nonce->data, client->nonce.data, client->nonce.len) != 0) {
        return false;
    }
    struct span salt = sasl_parse_field(&rest, ',');
    if (!read_salt(salt, keys)) {
        return false;
    }
    struct span rounds = sasl_parse_field(&rest, ',');
    return read_rounds(rounds, &keys->rounds);
}

/* Appends the ClientProof to [message], and computes the ServerSignature to expect. Wipes [keys].
 */
static void sign(struct scram_client *client,
                 struct scram_keys *keys,
                 struct span password,
                 struct buf *message)
{
    struct span text = buf_span(&client->transcript);
    size_t len = user_key_bytes(keys->mechanism);
    uint8_t client_key[USER_KEY_BYTES_MAX];
    uint8_t digest[USER_KEY_BYTES_MAX];
    scram_keys_of_client(keys, password, client_key);
    scram_keys_hmac(keys->mechanism, span_of(keys->stored_key, len), text, digest);
    for (size_t i = 0; i < len; i++) {
        digest[i] ^= client_key[i];
    }
    append(message, SPAN_LITERAL(",p="));
    base64_append(message, span_of(digest, len));
    scram_keys_hmac(keys->mechanism, span_of(keys->server_key, len), text, digest);
    append(&client->signature, SPAN_LITERAL("v="));
    base64_append(&client->signature, span_of(digest, len));
    OPENSSL_cleanse(client_key, sizeof client_key);
    OPENSSL_cleanse(keys, sizeof *keys);
}

bool scram_client_final(struct scram_client *client,
                        struct span challenge,
                        struct span password,
                        struct buf *message)
{
    struct scram_keys keys = {.mechanism = client->mechanism};
    struct span nonce;
    if (!read_challenge(client, challenge, &nonce, &keys)) {
        return false;
    }

    /* "biws" is the header of the first message, "n,,", in base64. */
    size_t start = message->len;
    append(message, SPAN_LITERAL("c=biws,r="));
    append(message, nonce);

    /* Both sides sign all three messages, up to the proof. */
    buf_put_u8(&client->transcript, ',');
    append(&client->transcript, challenge);
    buf_put_u8(&client->transcript, ',');
    buf_append(&client->transcript, message->data + start, message->len - start);
    sign(client, &keys, password, message);
    return true;
}

bool scram_client_verify(const struct scram_client *client, struct span server_final)
{
    struct span signature = sasl_parse_field(&server_final, ',');
    return client->signature.len > 0 && span_equal(signature, buf_span(&client->signature));
}
