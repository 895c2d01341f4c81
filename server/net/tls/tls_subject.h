/* The subject of a certificate as Java's X500Principal.getName() writes it, because that is what
 * the ACLs and mapping rules of Kafka's operators have. OpenSSL's own form of RFC 2253 differs in
 * the names of attributes, in escapes, and in the order within a part. */
#ifndef SERVER_NET_TLS_TLS_SUBJECT_H
#define SERVER_NET_TLS_TLS_SUBJECT_H

#include <openssl/types.h>

#include "rpc/base/buf.h"

/* Appends the text, which is UTF-8 without a zero byte. Returns false if a value has bytes that are
 * no text. Java would replace these, and so give different subjects the same name. */
bool tls_subject_print(const X509_NAME *name, struct buf *out);

#endif
