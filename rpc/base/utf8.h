/* UTF-8, as RFC 3629 defines it. */
#ifndef RPC_BASE_UTF8_H
#define RPC_BASE_UTF8_H

#include "rpc/base/span.h"

/* Overlong forms and surrogates are not valid. */
bool utf8_is_valid(struct span text);
/* The length of the character at [at], or 0 if it is invalid. [left] must be positive. */
size_t utf8_sequence_len(const uint8_t *at, size_t left);

/* The number of characters in a valid text. */
size_t utf8_count(struct span text);
/* Decodes one valid character. */
uint32_t utf8_code_point(struct span character);

/* Whether [text] is valid, and has no character that controls a terminal, breaks a line or changes
 * the direction of text, and no space of zero width. All of those are below U+10000. */
bool utf8_is_printable(struct span text);

/* Copies [text], with \xNN for each byte that is not part of a printable character. Omits what
 * exceeds [room] bytes, and adds no NUL. Returns the number of bytes written. */
enum { UTF8_ESCAPE_BYTES = 4 };
size_t utf8_escape(char *out, size_t room, struct span text);

#endif
