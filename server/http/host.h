/* Under which names a port may be asked.
 *
 * Whoever owns a public name can let it lead to this node, and serve a page under the same name
 * (DNS rebinding). To a browser that page and this port are then one site, so the page reads and
 * changes what it likes. Only the Host header tells such a request from others. */
#ifndef SERVER_HTTP_HOST_H
#define SERVER_HTTP_HOST_H

#include <stdbool.h>

struct config;

/* Whether the value of a Host header is an address, a name that no stranger can own, or a name of
 * the configuration. */
bool host_is_allowed(const struct config *config, const char *header);

#endif
