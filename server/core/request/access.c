#include "server/core/request/access.h"

#include "rpc/kafka/errors.h"
#include "server/core/state/state.h"

bool access_is_on(const struct access *access)
{
    return access != NULL && access->policy->is_on;
}

uint64_t access_version(const struct access *access)
{
    return access_is_on(access) ? acls_of(access->state)->version : 0;
}

bool access_next_super(struct span *rest, struct span *principal)
{
    while (rest->len > 0 && (rest->data[0] == ';' || rest->data[0] <= ' ')) {
        *rest = span_of(rest->data + 1, rest->len - 1);
    }
    if (rest->len == 0) {
        return false;
    }
    const uint8_t *end = memchr(rest->data, ';', rest->len);
    *principal = span_of(rest->data, end == NULL ? rest->len : (size_t)(end - rest->data));
    *rest = span_of(rest->data + principal->len, rest->len - principal->len);
    while (principal->data[principal->len - 1] <= ' ') {
        principal->len--;
    }
    return true;
}

static bool bypasses_acls(const struct access *access, const struct principal *principal)
{
    if (!access_is_on(access) || principal == NULL) {
        return true;
    }
    const struct span kind = SPAN_LITERAL("User:");
    struct span rest = span_from_cstr(access->policy->super_users);
    for (struct span one; access_next_super(&rest, &one);) {
        if (one.len == kind.len + principal->name.len &&
            span_equal(span_of(one.data, kind.len), kind) &&
            span_compare(span_of(one.data + kind.len, principal->name.len), principal->name) == 0) {
            return true;
        }
    }
    return false;
}

bool access_is_super(const struct access *access, const struct principal *principal)
{
    return principal == NULL || (!principal->is_relayed && bypasses_acls(access, principal));
}

static struct acl_query question_of(const struct principal *principal,
                                    enum acl_resource resource,
                                    struct span name)
{
    return (struct acl_query){principal->name, principal->address, resource, name};
}

static struct acl_permissions rights_of(const struct acls *acls,
                                        struct principal *principal,
                                        enum acl_resource resource,
                                        struct span name)
{
    struct principal_acl_cache *cache = &principal->cache;
    if (cache->version != acls->version) {
        *cache = (struct principal_acl_cache){.version = acls->version};
    }
    for (int i = 0; i < PRINCIPAL_CACHE_ENTRIES; i++) {
        const struct principal_acl_entry *known = &cache->entries[i];
        if (known->resource == resource && known->name_len == name.len &&
            span_compare(span_of(known->name, name.len), name) == 0) {
            return known->rights;
        }
    }
    struct acl_query question = question_of(principal, resource, name);
    struct acl_permissions rights = acls_permissions(acls, &question);
    if (name.len > 0 && name.len <= PRINCIPAL_CACHE_NAME_BYTES) {
        struct principal_acl_entry *entry =
            &cache->entries[cache->next++ % PRINCIPAL_CACHE_ENTRIES];
        entry->rights = rights;
        entry->resource = (uint8_t)resource;
        entry->name_len = (uint8_t)name.len;
        memcpy(entry->name, name.data, name.len);
    }
    return rights;
}

/* Returns a mask with the bit 1 << operation for each allowed operation. */
static int32_t granted(const struct access *access,
                       struct principal *principal,
                       enum acl_resource resource,
                       struct span name)
{
    if (bypasses_acls(access, principal)) {
        return UINT16_MAX;
    }
    struct acl_permissions rights = rights_of(acls_of(access->state), principal, resource, name);
    if (!rights.is_covered && access->policy->allows_uncovered) {
        return UINT16_MAX;
    }
    return rights.allowed & ~rights.denied;
}

static bool is_delegated(const struct access *access,
                         const struct principal *principal,
                         enum acl_operation operation,
                         enum acl_resource resource,
                         struct span name)
{
    if (access == NULL || principal == NULL || !principal->is_relayed) {
        return false;
    }
    if (resource == ACL_TOPIC) {
        const struct topic *topic = state_topic(access->state, name);
        return topic == NULL || topic->is_upstream;
    }
    return resource == ACL_GROUP || (resource == ACL_CLUSTER && operation == ACL_DESCRIBE);
}

enum access_decision access_decide(const struct access *access,
                                   struct principal *principal,
                                   enum acl_operation operation,
                                   enum acl_resource resource,
                                   struct span name)
{
    int32_t bit = 1 << operation;
    if (!is_delegated(access, principal, operation, resource, name)) {
        return (granted(access, principal, resource, name) & bit) != 0 ? ACCESS_ALLOWED
                                                                       : ACCESS_DENIED;
    }
    if (!bypasses_acls(access, principal) &&
        (rights_of(acls_of(access->state), principal, resource, name).denied & bit) != 0) {
        return ACCESS_DENIED;
    }
    struct principal_delegate *delegate = principal->delegate;
    return delegate == NULL ? ACCESS_UNDECIDED
                            : delegate->decide(delegate, operation, resource, name);
}

bool access_allows(const struct access *access,
                   struct principal *principal,
                   enum acl_operation operation,
                   enum acl_resource resource,
                   struct span name)
{
    return access_decide(access, principal, operation, resource, name) == ACCESS_ALLOWED;
}

bool access_check(const struct access *access,
                  struct principal *principal,
                  enum acl_operation operation,
                  enum acl_resource resource,
                  struct span name)
{
    enum access_decision decision = access_decide(access, principal, operation, resource, name);
    if (decision != ACCESS_DENIED) {
        return decision == ACCESS_ALLOWED;
    }
    ++*access->denials;
    if (access->denied != NULL) {
        struct acl_query question = question_of(principal, resource, name);
        const struct acl *rule = acls_find_deny(acls_of(access->state), &question, operation);
        bool is_upstream = is_delegated(access, principal, operation, resource, name);
        access->denied(access->ctx, &(struct access_denial){principal, operation, resource, name,
                                                            rule, is_upstream});
    }
    return false;
}

int32_t access_operations(const struct access *access,
                          struct principal *principal,
                          enum acl_resource resource,
                          struct span name)
{
    enum {
        OF_ALL = 1 << ACL_DESCRIBE | 1 << ACL_DESCRIBE_CONFIGS | 1 << ACL_ALTER_CONFIGS,
        OF_GROUP = OF_ALL | 1 << ACL_READ | 1 << ACL_DELETE,
        OF_TOPIC = OF_GROUP | 1 << ACL_WRITE | 1 << ACL_CREATE | 1 << ACL_ALTER,
        OF_CLUSTER = OF_ALL | 1 << ACL_CREATE | 1 << ACL_ALTER | 1 << ACL_CLUSTER_ACTION |
                     1 << ACL_IDEMPOTENT_WRITE,
    };
    int32_t supported = resource == ACL_TOPIC   ? OF_TOPIC
                        : resource == ACL_GROUP ? OF_GROUP
                                                : OF_CLUSTER;
    if (!is_delegated(access, principal, ACL_DESCRIBE, resource, name)) {
        return supported & granted(access, principal, resource, name);
    }
    for (enum acl_operation each = ACL_READ; each <= ACL_IDEMPOTENT_WRITE; each++) {
        if (!access_allows(access, principal, each, resource, name)) {
            supported &= ~(1 << each);
        }
    }
    return supported;
}

int16_t access_error(enum acl_resource resource)
{
    return resource == ACL_TOPIC   ? KAFKA_TOPIC_AUTHORIZATION_FAILED
           : resource == ACL_GROUP ? KAFKA_GROUP_AUTHORIZATION_FAILED
                                   : KAFKA_CLUSTER_AUTHORIZATION_FAILED;
}
