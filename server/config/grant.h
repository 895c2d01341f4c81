/* A grant gives permissions to a user, or takes them away. In the admin API:
 *
 *   {"user": "ann", "role": "worker", "groups": ["crawl-*"], "topics": ["jobs"]}
 *   {"user": "ann", "deny": ["delete"], "topics": ["*"], "cluster": true, "host": "10.0.0.0/8"}
 *
 * It stands for one ACL for each operation and resource. A name that ends with "*" is a prefix. */
#ifndef SERVER_CONFIG_GRANT_H
#define SERVER_CONFIG_GRANT_H

#include "server/core/state/security/acl.h"

struct grant_list {
    struct span *at;
    int32_t count;
};

struct grant_fields {
    struct span user;
    struct span host, role; /* null: omitted */
    struct grant_list allow, deny, groups, topics;
    bool has_cluster, is_cluster; /* whether the field is given, and its value */
    bool are_filters;             /* omitted fields match anything */
};

struct grant {
    struct acl *acls;
    int32_t count;
};

/* Fills [grant], which is in [arena] and borrows the strings of [fields]. Returns an error message,
 * or NULL. */
const char *grant_expand(const struct grant_fields *fields,
                         struct arena *arena,
                         struct grant *grant);

#endif
