/* Shows a position that is no offset (core/state/group/position.h) in a response. */
#ifndef SERVER_ADMIN_ROUTES_CURSOR_FIELDS_H
#define SERVER_ADMIN_ROUTES_CURSOR_FIELDS_H

#include "rpc/base/buf.h"
#include "server/core/state/group/position.h"

/* Adds "cursor" or "start_timestamp_ms" to the open object, or nothing if the position is an
 * offset. */
void cursor_fields_set(struct buf *out, struct position position);
/* The same with "previous_cursor" and "previous_start_timestamp_ms". */
void cursor_fields_set_previous(struct buf *out, struct position position);

#endif
