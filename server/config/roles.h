/* Roles: predefined sets of ACLs (operations/acls.md). A role is not stored. It expands to
 * ACLs when it is granted. */
#ifndef SERVER_CONFIG_ROLES_H
#define SERVER_CONFIG_ROLES_H

#include "server/core/state/security/acl.h"

struct role {
    const char *name;
    /* A role with permissions on the cluster sees all groups, so names cannot limit it. This is the
     * error for such names. NULL: the role applies to the groups and topics that it must be given.
     */
    const char *names_error;
    /* The bit 1 << operation for each one that is allowed on a topic, a group, the cluster. */
    uint16_t operations[ACL_CLUSTER + 1];
};

#define ROLES_NAMES "worker, operator or monitor"

/* NULL: there is none of this name. */
const struct role *roles_find(struct span name);

#endif
