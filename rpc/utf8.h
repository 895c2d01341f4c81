/* UTF-8, as RFC 3629 defines it. */
#ifndef RPC_UTF8_H
#define RPC_UTF8_H

#include "rpc/span.h"

/* Overlong forms and surrogates are not valid. */
bool utf8_is_valid(struct span text);

#endif
