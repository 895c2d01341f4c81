/* What the sender of a request may do and see (core/call/access.h). Each route names the right that
 * it needs. A view that shows further groups or topics asks for each of them. */
#ifndef SERVER_HTTP_CLEARANCE_H
#define SERVER_HTTP_CLEARANCE_H

#include <stdbool.h>

#include "server/core/facts/acl.h"

struct exchange;

/* Whether the request's route needs not even a login. */
bool clearance_is_public(const struct exchange *exchange);

/* These two return true if they have answered. The answer is 403, or 503 if this node may not know
 * the newest rules. Until a node has caught up, only super users get further. */
bool clearance_refuse_route(struct exchange *exchange);
bool clearance_refuse(struct exchange *exchange,
                      enum acl_operation operation,
                      enum acl_resource resource,
                      struct span name);

/* Whether an answer may show the group, the topic or the cluster's figures. In a chore this counts
 * its steps, but it does not pause. */
bool clearance_shows(const struct exchange *exchange, enum acl_resource resource, struct span name);

#endif
