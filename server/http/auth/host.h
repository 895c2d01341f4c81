/* Validates the Host header, as a defense against DNS rebinding.
 *
 * The owner of a public name can point it at this node and serve a page under the same name. A
 * browser treats both as one origin, so the page could read and change anything. Only the Host
 * header distinguishes such requests. */
#ifndef SERVER_HTTP_AUTH_HOST_H
#define SERVER_HTTP_AUTH_HOST_H

#include <stdbool.h>

struct config;

/* Whether [header] is an IP address, a name that cannot be registered, or a configured name. */
bool host_is_allowed(const struct config *config, const char *header);

#endif
