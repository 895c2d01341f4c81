/* Prints the rows of a snapshot as lines. */
#ifndef JEPSEN_LOGDUMP_STATE_ROWS_H
#define JEPSEN_LOGDUMP_STATE_ROWS_H

#include <stdint.h>

#include "rpc/base/buf.h"
#include "rpc/base/span.h"
#include "server/core/state/state.h"

/* Appends a line for each row of [snapshot]. [state] was restored from it, or encoded as it.
 * [*lines] counts the lines. */
void state_rows_print(struct buf *out,
                      struct span snapshot,
                      const struct state *state,
                      uint64_t index,
                      uint64_t *lines);

#endif
