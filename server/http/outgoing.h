/* The answer's way out. */
#ifndef SERVER_HTTP_OUTGOING_H
#define SERVER_HTTP_OUTGOING_H

#include <stdbool.h>

struct exchange;

/* Hands the answer to the library, counts it and logs it. Returns false if the connection is lost.
 */
bool outgoing_queue(struct exchange *exchange);

#endif
