#include "server/auth/base64.h"

#include <ctype.h>
#include <openssl/evp.h>

void base64_append(struct buf *out, struct span bytes)
{
    uint8_t *to = buf_reserve(out, (bytes.len + 2) / 3 * 4 + 1);
    out->len += (size_t)EVP_EncodeBlock(to, bytes.data, (int)bytes.len);
}

bool base64_read(struct buf *out, struct span text)
{
    if (text.len == 0 || text.len % 4 != 0) {
        return false;
    }

    /* OpenSSL decodes the padding as zero bytes, and counts them. */
    uint8_t *to = buf_reserve(out, text.len);
    int len = EVP_DecodeBlock(to, text.data, (int)text.len);
    if (text.data[text.len - 1] == '=') {
        len--;
    }
    if (text.data[text.len - 2] == '=') {
        len--;
    }
    if (len <= 0) {
        return false;
    }

    /* OpenSSL also skips blanks. Encoding the result again detects any text that is not
     * canonical. */
    struct buf again = BUF_EMPTY;
    base64_append(&again, span_of(to, (size_t)len));
    bool is_exact = span_equal(buf_span(&again), text);
    buf_close(&again);
    out->len += (size_t)len;
    return is_exact;
}

bool base64_is_url_encoded(struct span text)
{
    size_t len = text.len;
    while (len > 0 && text.data[len - 1] == '=') {
        len--;
    }
    for (size_t i = 0; i < len; i++) {
        bool is_symbol = text.data[i] == '-' || text.data[i] == '_';
        if (!is_symbol && !isalnum(text.data[i])) {
            return false;
        }
    }
    /* A last group of one character has only six bits, which make no byte. */
    return len % 4 != 1;
}
