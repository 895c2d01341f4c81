/* Parses non-negative decimal integers in spans. Unlike strtol(), it accepts no sign or space. */
#ifndef RPC_BASE_DECIMAL_H
#define RPC_BASE_DECIMAL_H

#include "rpc/base/span.h"

/* Removes the leading digits from [text] and returns their value. Returns -1, and leaves [text]
 * unchanged, if there are none or the value exceeds INT64_MAX. */
int64_t decimal_take(struct span *text);

/* Returns -1 unless all of [text] is a number from 0 to [limit]. */
int64_t decimal_parse(struct span text, int64_t limit);

#endif
