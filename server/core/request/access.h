/* The authorizer. It evaluates this node's copy of the ACLs as Kafka's StandardAuthorizer does
 * (KIP-11, KIP-801):
 *
 * 1. A super user is always allowed. So is the node itself, whose principal is NULL.
 * 2. Otherwise a matching DENY takes precedence over a matching ALLOW.
 * 3. Otherwise access is denied, unless allow.everyone.if.no.acl.found is set and the resource has
 *    no ACL at all.
 *
 * For a relayed login, Kafka decides on groups, on all topics but Roster's own, and on describing
 * the cluster (principal_delegate). There Roster's ACLs can only deny.
 *
 * A repeated check does not allocate. Each principal caches recent results until the ACLs change.
 * [access] may be NULL, which allows everything. */
#ifndef SERVER_CORE_REQUEST_ACCESS_H
#define SERVER_CORE_REQUEST_ACCESS_H

#include "server/core/limits.h"
#include "server/core/request/principal.h"
#include "server/core/state/security/acls.h"

#define ACCESS_OFF_TEXT "ACLs are disabled, because authorizer.class.name is not set."

/* The approximate cost of one check, in yield steps (rpc/base/yield.h). */
enum { ACCESS_STEPS = 32 };

struct access_denial {
    const struct principal *principal;
    enum acl_operation operation;
    enum acl_resource resource;
    struct span name;
    const struct acl *rule; /* the ACL that denies; NULL: none allows */
    bool is_upstream;       /* Kafka's ACLs decide on the resource */
};

struct access {
    const struct state *state;
    const struct access_policy *policy;
    uint64_t *denials; /* the counter */
    /* Writes a denial to the audit log, and does nothing else. May be NULL. */
    void (*denied)(void *ctx, const struct access_denial *denial);
    void *ctx;
    bool has_relayed_logins; /* set by the gateway */
};

bool access_is_on(const struct access *access);
/* Whether the principal passes every check. Never true for a relayed login, and true for all others
 * while the authorizer is disabled. */
bool access_is_super(const struct access *access, const struct principal *principal);

/* Only a check of a relayed login can be undecided. The other functions then do not allow it. */
enum access_decision access_decide(const struct access *access,
                                   struct principal *principal,
                                   enum acl_operation operation,
                                   enum acl_resource resource,
                                   struct span name);
/* Checks without logging, for example to filter a listing. */
bool access_allows(const struct access *access,
                   struct principal *principal,
                   enum acl_operation operation,
                   enum acl_resource resource,
                   struct span name);
/* Checks an operation that a client has requested. Counts and audits a denial. */
bool access_check(const struct access *access,
                  struct principal *principal,
                  enum acl_operation operation,
                  enum acl_resource resource,
                  struct span name);

/* The "authorized operations" of KIP-430: the bit 1 << operation for each allowed operation that
 * applies to this resource type. */
int32_t access_operations(const struct access *access,
                          struct principal *principal,
                          enum acl_resource resource,
                          struct span name);

/* Kafka's error for a denial on a topic, a group or the cluster. */
int16_t access_error(enum acl_resource resource);
/* Changes whenever the result of a check may change. */
uint64_t access_version(const struct access *access);

/* Parses the next principal of super.users and advances [rest]. Returns false at the end. */
bool access_next_super(struct span *rest, struct span *principal);

#endif
