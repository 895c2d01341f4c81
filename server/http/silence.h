/* Closes connections whose time is over.
 *
 * Silent connections must not keep a health probe out. So while all connections of a port are in
 * use, those whose request has not arrived have little time (limits.h). */
#ifndef SERVER_HTTP_SILENCE_H
#define SERVER_HTTP_SILENCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct port;

/* How long any connection may be silent while the port is full. */
int64_t silence_least_ms(const struct port *port);
/* Closes only some, so that the turn stays short. Returns the milliseconds after which further ones
 * may be due. */
int64_t silence_end_late(struct port *port);
/* Frees a place (places.h) for a holder that has [own] of them, by closing a connection that does
 * not read its answer. That must be a silent one, or one whose holder has two more places. Returns
 * false if there is none. */
bool silence_end_unread(struct port *port, size_t own);

#endif
