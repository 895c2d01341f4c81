/* The socket of an HTTP port. */
#ifndef SERVER_HTTP_LISTEN_H
#define SERVER_HTTP_LISTEN_H

#include <stddef.h>

#include "server/config/endpoint.h"

/* Returns a listening descriptor, or -1; [message] then says what failed and what to do. [key] is
 * the configuration key that has [at]. */
int listen_open(const char *key, const struct endpoint *at, char *message, size_t message_len);

#endif
