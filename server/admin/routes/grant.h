/* The body of a request that gives rights to a user, or takes them away:
 *
 *   {"user": "ann", "role": "worker", "groups": ["crawl-*"], "topics": ["jobs"]}
 *   {"user": "ann", "deny": ["delete"], "topics": ["*"], "cluster": true, "host": "10.0.0.0/8"}
 *
 * It stands for one ACL for each operation and resource. A name that ends with "*" is a prefix. */
#ifndef SERVER_ADMIN_ROUTES_GRANT_H
#define SERVER_ADMIN_ROUTES_GRANT_H

#include "server/core/state/security/acl.h"

struct exchange;

/* This is in the arena of the exchange. */
struct grant {
    struct acl *acls;
    int32_t count;
};

/* Parses the body. With [are_filters], omitted fields match anything. If the body is invalid, sends
 * an error response and returns false. */
bool grant_read(struct exchange *exchange, bool are_filters, struct grant *grant);

#endif
