/* Requests that reveal what Kafka allows a login, and change nothing. Any broker can respond to
 * them, because it authorizes a request before it checks that it coordinates the group, or that the
 * group exists. A group's authorized operations (KIP-430) would come only from its coordinator. No
 * I/O.
 */
#ifndef SERVER_GATEWAY_REWRITE_ACL_PROBE_H
#define SERVER_GATEWAY_REWRITE_ACL_PROBE_H

#include "rpc/base/buf.h"
#include "server/core/state/security/acl.h"

enum acl_probe_kind {
    ACL_PROBE_READ_GROUP,      /* Heartbeat without a member */
    ACL_PROBE_DELETE_GROUP,    /* OffsetDelete without topics */
    ACL_PROBE_CLUSTER,         /* Metadata with authorized operations */
    ACL_PROBE_TOPICS,          /* the same */
    ACL_PROBE_DESCRIBE_GROUPS, /* DescribeGroups */
    ACL_PROBE_KINDS
};

enum { ACL_PROBE_NAMES = 64 };

struct acl_probe {
    enum acl_probe_kind kind;
    int32_t correlation_id;
    int32_t count; /* 1 to acl_probe_capacity() */
    struct span names[ACL_PROBE_NAMES];
    int32_t allowed[ACL_PROBE_NAMES]; /* the result: the bit 1 << operation for each allowed one */
};

/* Returns ACL_PROBE_KINDS if no probe reveals this permission. */
enum acl_probe_kind acl_probe_kind_of(enum acl_operation operation, enum acl_resource resource);
int32_t acl_probe_capacity(enum acl_probe_kind kind);

/* Appends the request to [frame]. */
void acl_probe_write(struct acl_probe *probe, struct buf *frame);
/* Sets [allowed]. Returns false unless [encoded] decides on every name. */
bool acl_probe_read(struct acl_probe *probe, struct span encoded);

#endif
