/* UTF-8, as RFC 3629 defines it. */
#ifndef RPC_BASE_UTF8_H
#define RPC_BASE_UTF8_H

#include "rpc/base/span.h"

/* Overlong forms and surrogates are not valid. */
bool utf8_is_valid(struct span text);
/* The length of the character at [at], or 0 if it is invalid. [left] must be positive. */
size_t utf8_sequence_len(const uint8_t *at, size_t left);

#endif
