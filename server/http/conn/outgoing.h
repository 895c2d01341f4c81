/* Serializes an HTTP response in chunks. */
#ifndef SERVER_HTTP_CONN_OUTGOING_H
#define SERVER_HTTP_CONN_OUTGOING_H

#include "rpc/base/span.h"

struct exchange;

/* Returns the next chunk of the response, in the port's scratch. With the first one, it counts and
 * logs the response, and may set exchange->is_last. With the last one, it sets
 * exchange->is_sent. */
struct span outgoing_next(struct exchange *exchange);
/* Takes the chunk that the leader has serialized from exchange->text, which must not be empty. With
 * the first one, it counts the response and may set exchange->is_last. The leader has logged it. */
struct span outgoing_relay(struct exchange *exchange);

#endif
