/* Base64 with padding (RFC 4648), as SCRAM writes it, and a check of the variant in tokens. */
#ifndef SERVER_AUTH_BASE64_H
#define SERVER_AUTH_BASE64_H

#include "rpc/base/buf.h"

void base64_append(struct buf *out, struct span bytes);
/* Appends the bytes that [text] stands for. Returns false unless base64_append() writes them so. */
bool base64_read(struct buf *out, struct span text);

/* Whether [text] is base64url (RFC 4648, section 5), with or without padding. Check this before
 * cjose decodes a text: it aborts the process on a misplaced "=". */
bool base64_is_url_encoded(struct span text);

#endif
