/* Authorizes HTTP requests against the ACLs (core/request/access.h). Each route declares the
 * permission that it needs. A handler that shows further groups or topics checks each of them. */
#ifndef SERVER_HTTP_AUTH_AUTHZ_H
#define SERVER_HTTP_AUTH_AUTHZ_H

#include "server/core/state/security/acl.h"

struct exchange;

/* Whether the route needs no authentication. */
bool authz_is_public(const struct exchange *exchange);

/* Both return true if they have denied the request: with 403, or with 503 if this node's ACLs may
 * be stale. Until a node has caught up, only super users are allowed. */
bool authz_deny_route(struct exchange *exchange);
bool authz_deny(struct exchange *exchange,
                enum acl_operation operation,
                enum acl_resource resource,
                struct span name);

/* Whether the user has the permission. In a task, these count steps but do not yield. */
bool authz_allows(const struct exchange *exchange,
                  enum acl_operation operation,
                  enum acl_resource resource,
                  struct span name);
bool authz_may_describe(const struct exchange *exchange,
                        enum acl_resource resource,
                        struct span name);

#endif
