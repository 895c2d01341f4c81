/* TLS record framing (RFC 8446, section 5.1): a five-byte header with type, version and length. */
#ifndef SERVER_NET_TLS_TLS_RECORD_H
#define SERVER_NET_TLS_TLS_RECORD_H

#include "rpc/base/span.h"

enum {
    TLS_RECORD_ALERT = 21,
    TLS_RECORD_HANDSHAKE = 22,
    TLS_RECORD_MAJOR_VERSION = 3, /* in every version of TLS */
    TLS_RECORD_HEAD_BYTES = 5,
    TLS_RECORD_PLAIN_BYTES = 16384,
    TLS_RECORD_BODY_BYTES_MAX = TLS_RECORD_PLAIN_BYTES + 2048
};

/* Whether these first bytes of a connection can be the beginning of a record of this type. */
static inline bool tls_record_begins(struct span bytes, uint8_t type)
{
    if (bytes.len == 0 || bytes.data[0] != type) {
        return false;
    }
    return bytes.len < 2 || bytes.data[1] == TLS_RECORD_MAJOR_VERSION;
}

/* The length of the first record, or 0 if it is not whole yet. Of one that claims too much, this is
 * the length of its head, which OpenSSL will reject. */
static inline size_t tls_record_length(struct span bytes)
{
    if (bytes.len < TLS_RECORD_HEAD_BYTES) {
        return 0;
    }
    size_t body = (size_t)bytes.data[3] << 8 | bytes.data[4];
    if (body > TLS_RECORD_BODY_BYTES_MAX) {
        return TLS_RECORD_HEAD_BYTES;
    }
    size_t len = TLS_RECORD_HEAD_BYTES + body;
    return len <= bytes.len ? len : 0;
}

#endif
