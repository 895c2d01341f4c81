/* Percent encoding, as URLs have it. */
#ifndef SERVER_HTTP_PERCENT_H
#define SERVER_HTTP_PERCENT_H

#include "rpc/base/arena.h"
#include "rpc/base/span.h"

/* Decodes percent signs, and with [plus_is_blank] also a '+' as a blank, as in a query. Returns
 * false if two hexadecimal digits do not follow a '%'. */
bool percent_decode(struct arena *arena, struct span text, bool plus_is_blank, struct span *out);
/* Encodes one segment of a path: all characters but letters, digits and "-._~". Returns [before]
 * and the segment, with a zero byte at the end. */
char *percent_encode(struct arena *arena, const char *before, struct span segment);

#endif
