#include "server/core/request/access.h"

#include "rpc/kafka/errors.h"
#include "server/core/state/state.h"

bool access_is_on(const struct access *access)
{
    return access != NULL && access->policy->is_on;
}

uint64_t access_version(const struct access *access)
{
    if (!access_is_on(access)) {
        return 0;
    }
    return acls_of(access->state)->version;
}

static bool is_blank(uint8_t byte)
{
    return byte <= ' ';
}

static bool is_separator(uint8_t byte)
{
    return byte == ';' || is_blank(byte);
}

bool access_next_super(struct span *rest, struct span *principal)
{
    while (rest->len > 0 && is_separator(rest->data[0])) {
        *rest = span_of(rest->data + 1, rest->len - 1);
    }
    if (rest->len == 0) {
        return false;
    }

    const uint8_t *end = memchr(rest->data, ';', rest->len);
    size_t len = end == NULL ? rest->len : (size_t)(end - rest->data);
    *principal = span_of(rest->data, len);
    *rest = span_of(rest->data + len, rest->len - len);

    /* The first byte is not blank, so this stops there at the latest. */
    while (is_blank(principal->data[principal->len - 1])) {
        principal->len--;
    }
    return true;
}

/* Whether an entry of super.users is "User:" followed by [name]. */
static bool names_user(struct span entry, struct span name)
{
    const struct span prefix = SPAN_LITERAL("User:");
    if (entry.len != prefix.len + name.len) {
        return false;
    }
    return span_equal(span_of(entry.data, prefix.len), prefix) &&
           span_compare(span_of(entry.data + prefix.len, name.len), name) == 0;
}

static bool bypasses_acls(const struct access *access, const struct principal *principal)
{
    if (!access_is_on(access) || principal == NULL) {
        return true;
    }
    struct span rest = span_from_cstr(access->policy->super_users);
    struct span entry;
    while (access_next_super(&rest, &entry)) {
        if (names_user(entry, principal->name)) {
            return true;
        }
    }
    return false;
}

bool access_is_super(const struct access *access, const struct principal *principal)
{
    if (principal == NULL) {
        return true;
    }
    return !principal->is_relayed && bypasses_acls(access, principal);
}

static struct acl_query query_of(const struct principal *principal,
                                 enum acl_resource resource,
                                 struct span name)
{
    return (struct acl_query){principal->name, principal->address, resource, name};
}

static struct acl_permissions permissions_of(const struct acls *acls,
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
        bool may_match = known->resource == resource && known->name_len == name.len;
        if (may_match && span_compare(span_of(known->name, name.len), name) == 0) {
            return known->permissions;
        }
    }

    struct acl_query query = query_of(principal, resource, name);
    struct acl_permissions permissions = acls_permissions(acls, &query);
    if (name.len > 0 && name.len <= PRINCIPAL_CACHE_NAME_BYTES) {
        struct principal_acl_entry *entry = &cache->entries[cache->next % PRINCIPAL_CACHE_ENTRIES];
        cache->next++;
        entry->permissions = permissions;
        entry->resource = (uint8_t)resource;
        entry->name_len = (uint8_t)name.len;
        memcpy(entry->name, name.data, name.len);
    }
    return permissions;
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
    struct acl_permissions permissions =
        permissions_of(acls_of(access->state), principal, resource, name);
    if (!permissions.is_covered && access->policy->allows_uncovered) {
        return UINT16_MAX;
    }
    return permissions.allowed & ~permissions.denied;
}

/* Whether Kafka decides on this operation. */
static bool is_delegated(const struct access *access,
                         const struct principal *principal,
                         enum acl_operation operation,
                         enum acl_resource resource,
                         struct span name)
{
    bool is_relayed = principal != NULL && principal->is_relayed;
    if (access == NULL || !is_relayed) {
        return false;
    }
    if (resource == ACL_TOPIC) {
        /* An unknown topic may be one of Kafka's that the gateway has not seen yet. */
        const struct topic *topic = state_topic(access->state, name);
        return topic == NULL || topic->is_upstream;
    }
    if (resource == ACL_CLUSTER) {
        return operation == ACL_DESCRIBE;
    }
    return resource == ACL_GROUP;
}

/* Whether it is a group of workers that has started one of Roster's own topics. O(topics). */
static bool is_own_workers_group(const struct state *state, struct span name)
{
    const struct group_slot *slot = state_group(state, name);
    if (slot == NULL || !slot->committed->had_workers) {
        return false;
    }
    const struct range_set *started = &group_shards_of(slot->committed)->started;
    for (int32_t i = 0; i < started->count; i++) {
        const struct topic *topic = state_topic_by_id(state, started->ranges[i].topic);
        if (topic != NULL && !topic->is_upstream) {
            return true;
        }
    }
    return false;
}

/* Whether Roster's ACLs withhold an operation on which Kafka decides. Group names are shared, so a
 * wildcard in Kafka also covers groups that Kafka's admins have never seen. To delete those, a user
 * needs both permissions. */
static bool is_withheld(const struct access *access,
                        struct principal *principal,
                        enum acl_operation operation,
                        enum acl_resource resource,
                        struct span name)
{
    if (bypasses_acls(access, principal)) {
        return false;
    }
    int32_t bit = 1 << operation;
    bool deletes_group = resource == ACL_GROUP && operation == ACL_DELETE;
    if (deletes_group && is_own_workers_group(access->state, name)) {
        return (granted(access, principal, resource, name) & bit) == 0;
    }
    return (permissions_of(acls_of(access->state), principal, resource, name).denied & bit) != 0;
}

enum access_decision access_decide(const struct access *access,
                                   struct principal *principal,
                                   enum acl_operation operation,
                                   enum acl_resource resource,
                                   struct span name)
{
    int32_t bit = 1 << operation;
    if (!is_delegated(access, principal, operation, resource, name)) {
        bool is_granted = (granted(access, principal, resource, name) & bit) != 0;
        return is_granted ? ACCESS_ALLOWED : ACCESS_DENIED;
    }

    /* R33 (no wider access): Roster's ACLs can deny, but only Kafka can allow. */
    if (is_withheld(access, principal, operation, resource, name)) {
        return ACCESS_DENIED;
    }
    struct principal_delegate *delegate = principal->delegate;
    if (delegate == NULL) {
        return ACCESS_UNDECIDED;
    }
    return delegate->decide(delegate, operation, resource, name);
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

    (*access->denials)++;
    if (access->denied != NULL) {
        struct acl_query query = query_of(principal, resource, name);
        struct access_denial denial = {
            .principal = principal,
            .operation = operation,
            .resource = resource,
            .name = name,
            .rule = acls_find_deny(acls_of(access->state), &query, operation),
            .is_upstream = is_delegated(access, principal, operation, resource, name) &&
                           !is_withheld(access, principal, operation, resource, name),
        };
        access->denied(access->ctx, &denial);
    }
    return false;
}

/* The mask of the operations that apply to a type of resource. */
static int32_t supported_operations(enum acl_resource resource)
{
    enum {
        OF_ALL = 1 << ACL_DESCRIBE | 1 << ACL_DESCRIBE_CONFIGS | 1 << ACL_ALTER_CONFIGS,
        OF_GROUP = OF_ALL | 1 << ACL_READ | 1 << ACL_DELETE,
        OF_TOPIC = OF_GROUP | 1 << ACL_WRITE | 1 << ACL_CREATE | 1 << ACL_ALTER,
        OF_CLUSTER = OF_ALL | 1 << ACL_CREATE | 1 << ACL_ALTER | 1 << ACL_CLUSTER_ACTION |
                     1 << ACL_IDEMPOTENT_WRITE,
    };
    switch (resource) {
        case ACL_TOPIC:
            return OF_TOPIC;
        case ACL_GROUP:
            return OF_GROUP;
        default:
            return OF_CLUSTER;
    }
}

int32_t access_operations(const struct access *access,
                          struct principal *principal,
                          enum acl_resource resource,
                          struct span name)
{
    int32_t supported = supported_operations(resource);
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
    switch (resource) {
        case ACL_TOPIC:
            return KAFKA_TOPIC_AUTHORIZATION_FAILED;
        case ACL_GROUP:
            return KAFKA_GROUP_AUTHORIZATION_FAILED;
        default:
            return KAFKA_CLUSTER_AUTHORIZATION_FAILED;
    }
}
