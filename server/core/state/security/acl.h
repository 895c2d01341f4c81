/* A single ACL, which allows or denies an operation on a resource pattern to a principal and host.
 * Names and numbers are Kafka's (KIP-140, KIP-290). See docs/operations/acls.md. */
#ifndef SERVER_CORE_STATE_SECURITY_ACL_H
#define SERVER_CORE_STATE_SECURITY_ACL_H

#include <stdint.h>

#include "rpc/base/arena.h"
#include "rpc/base/span.h"

/* In a filter, matches any value of the four enums below. [replicated] */
enum { ACL_ANY = 1 };

/* Roster has only the first three resource types. It stores ACLs for the others, for compatibility
 * with tools. */
enum acl_resource {
    ACL_TOPIC = 2,
    ACL_GROUP,
    ACL_CLUSTER,
    ACL_TRANSACTIONAL_ID,
    ACL_DELEGATION_TOKEN,
    ACL_USER,
};

/* ACL_MATCH is for filters: all ACLs that cover the name. */
enum acl_pattern { ACL_MATCH = 2, ACL_LITERAL, ACL_PREFIXED };

enum acl_operation {
    ACL_ALL = 2,
    ACL_READ,
    ACL_WRITE,
    ACL_CREATE,
    ACL_DELETE,
    ACL_ALTER,
    ACL_DESCRIBE,
    ACL_CLUSTER_ACTION,
    ACL_DESCRIBE_CONFIGS,
    ACL_ALTER_CONFIGS,
    ACL_IDEMPOTENT_WRITE,
    ACL_CREATE_TOKENS,
    ACL_DESCRIBE_TOKENS,
    ACL_TWO_PHASE_COMMIT,
};

enum acl_permission { ACL_DENY = 2, ACL_ALLOW };

/* [replicated] */
#define ACL_CLUSTER_NAME SPAN_LITERAL("kafka-cluster")
/* Matches everything as a literal resource name, user name or host. */
#define ACL_WILDCARD SPAN_LITERAL("*")

/* An ACL or a filter. In a filter, a null string matches anything. */
struct acl {
    int8_t resource;
    int8_t pattern;
    int8_t operation;
    int8_t permission;
    struct span name;
    struct span principal; /* "User:NAME" */
    struct span host;      /* security/acl_host.h */
};

/* Copy between a struct acl and a row of a record or a message, whose fields have Kafka's names. */
#define ACL_OF(row)                                                            \
    ((struct acl){(row)->resource_type, (row)->pattern_type, (row)->operation, \
                  (row)->permission_type, (row)->resource_name, (row)->principal, (row)->host})
#define ACL_FIELDS(acl)                                                  \
    .resource_type = (acl)->resource, .pattern_type = (acl)->pattern,    \
    .operation = (acl)->operation, .permission_type = (acl)->permission, \
    .resource_name = (acl)->name, .principal = (acl)->principal, .host = (acl)->host

/* Both return an error message, or NULL if valid. Apply calls acl_validate(), so the set of ACLs
 * that it accepts must never change. */
const char *acl_validate(const struct acl *acl);
const char *acl_validate_filter(const struct acl *filter);

bool acl_matches(const struct acl *filter, const struct acl *acl);
struct acl acl_copy(struct arena *arena, const struct acl *acl);

/* Selects an enum, to convert between its values and names such as "describe_configs". */
enum acl_field { ACL_FIELD_RESOURCE, ACL_FIELD_PATTERN, ACL_FIELD_OPERATION, ACL_FIELD_PERMISSION };
/* NULL: the field has no such value. */
const char *acl_value_name(enum acl_field field, int value);
/* Parses a name, ignoring case. Returns 0 if it is unknown. */
int8_t acl_value(enum acl_field field, struct span word);

#endif
