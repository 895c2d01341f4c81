/* ssl.principal.mapping.rules, with the meaning that they have in Kafka:
 *
 *   RULE:^CN=(.*?),OU=workers,.*$/$1/L, DEFAULT
 *
 * The first rule whose pattern matches the whole subject counts. Then each match of the pattern is
 * replaced, also an empty one at the end. Several threads may use the same rules at once.
 *
 * The patterns are PCRE2's. So, unlike in Java, && is rejected, classes do not nest, and (?i)
 * covers Unicode. L and U map single characters, so they leave a sharp s unchanged. */
#ifndef SERVER_NET_TLS_TLS_MAPPING_H
#define SERVER_NET_TLS_TLS_MAPPING_H

#include "rpc/base/buf.h"

/* What a subject may cost: the steps of one search, the searches of one rule, and the name. */
enum { TLS_MAPPING_STEPS_MAX = 100000, TLS_MAPPING_MATCHES_MAX = 64, TLS_USER_BYTES_MAX = 1024 };

struct tls_mapping;

/* Returns NULL if the text is wrong; [message] then says which rule, and why. */
struct tls_mapping *tls_mapping_new(struct span text, char *message, size_t message_len);
void tls_mapping_free(struct tls_mapping *rules); /* [rules] may be NULL. */

/* Appends the name for [subject]. Returns false, and appends nothing, if no rule matches, if the
 * name would be empty, or if a limit is exceeded. */
bool tls_mapping_apply(const struct tls_mapping *rules, struct span subject, struct buf *user);

#endif
