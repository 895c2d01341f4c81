#include "server/core/state/security/quota_entity.h"

#include <stdio.h>

#include "server/core/limits.h"
#include "server/core/state/security/acl_host.h"

const char *const quota_entity_types[QUOTA_TYPES] = {"user", "client-id", "ip"};
const char *const quota_entity_keys[QUOTA_KEYS] = {"producer_byte_rate", "consumer_byte_rate",
                                                   "request_percentage", "controller_mutation_rate",
                                                   "connection_creation_rate"};

static int find(const char *const *names, int count, struct span name)
{
    for (int i = 0; i < count; i++) {
        if (span_equal(span_from_cstr(names[i]), name)) {
            return i;
        }
    }
    return -1;
}

int quota_entity_find_type(struct span name)
{
    return find(quota_entity_types, QUOTA_TYPES, name);
}

int quota_entity_find_key(struct span name)
{
    return find(quota_entity_keys, QUOTA_KEYS, name);
}

const char *quota_entity_add(struct quota_entity *entity,
                             struct span type,
                             struct span name,
                             struct arena *arena)
{
    int found = quota_entity_find_type(type);
    if (found < 0) {
        return "The entity type must be user, client-id or ip.";
    }
    if (quota_entity_has(entity, found)) {
        return "Duplicate entity type.";
    }
    if (found == QUOTA_IP && !span_is_null(name)) {
        struct acl_host host;
        bool is_parsed = acl_host_parse(name, &host);
        if (!is_parsed || host.bits != 8 * ACL_HOST_BYTES) {
            return "An ip must be a single address, not a range or a host name.";
        }
        name = arena_copy(arena, span_of(host.address, sizeof host.address));
    }
    entity->types = (int8_t)(entity->types | 1 << found);
    entity->names[found] = name;
    return NULL;
}

static_assert(LIMIT_QUOTA_NAME_BYTES == 256, "the message below states this limit");

static bool has_valid_length(int type, struct span name)
{
    if (type == QUOTA_IP) {
        return name.len == ACL_HOST_BYTES;
    }
    return name.len > 0 && name.len <= LIMIT_QUOTA_NAME_BYTES;
}

const char *quota_entity_validate(const struct quota_entity *entity)
{
    /* QUOTA_IP has the highest bit, so any combination with it is a larger number. */
    if (entity->types <= 0 || entity->types > 1 << QUOTA_IP) {
        return "An entity must be a user, a client-id, both, or an ip alone.";
    }
    for (int type = 0; type < QUOTA_TYPES; type++) {
        struct span name = entity->names[type];
        if (span_is_null(name)) {
            continue;
        }
        if (!quota_entity_has(entity, type) || !has_valid_length(type, name)) {
            return "The name of a user or client-id must be 1 to 256 bytes.";
        }
    }
    return NULL;
}

const char *quota_entity_validate_value(const struct quota_entity *entity, int key, double value)
{
    if (quota_entity_has(entity, QUOTA_IP) != (key == QUOTA_CONNECTION_RATE)) {
        return "connection_creation_rate applies only to an ip, and is its only quota.";
    }
    if (!(value > 0 && value <= 0x1p63)) { /* also rejects NaN */
        return "A quota must be greater than 0 and at most 2^63.";
    }
    bool may_have_fraction = key == QUOTA_REQUEST_PERCENTAGE || key == QUOTA_MUTATION_RATE;
    bool has_fraction = (double)(uint64_t)value < value;
    if (has_fraction && !may_have_fraction) {
        return "Byte and connection rates must be integers.";
    }
    return NULL;
}

const char *quota_entity_validate_enforced(int key)
{
    if (key == QUOTA_PRODUCER_BYTE_RATE || key == QUOTA_CONSUMER_BYTE_RATE) {
        return "Roster does not enforce producer_byte_rate or consumer_byte_rate, because it "
               "stores "
               "no records. To limit a client's load, set request_percentage.";
    }
    return NULL;
}

/* Formats an address as Java's InetAddress does. */
static struct span print_address(const uint8_t *at, struct arena *arena)
{
    enum { TEXT_BYTES = 41 };
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    char *text = arena_alloc(arena, TEXT_BYTES);
    int len = 0;
    if (memcmp(at, mapped, sizeof mapped) == 0) {
        len = snprintf(text, TEXT_BYTES, "%d.%d.%d.%d", at[12], at[13], at[14], at[15]);
        return span_of(text, (size_t)len);
    }
    for (int i = 0; i < ACL_HOST_BYTES; i += 2) {
        len += snprintf(text + len, (size_t)(TEXT_BYTES - len),
                        "%x:", (unsigned)(at[i] << 8 | at[i + 1]));
    }
    return span_of(text, (size_t)len - 1); /* without the last colon */
}

/* Returns the name as a client writes it, in [arena]; null for the default entity. */
static struct span print_name(const struct quota_entity *entity, int type, struct arena *arena)
{
    struct span name = entity->names[type];
    if (span_is_null(name)) {
        return name;
    }
    if (type == QUOTA_IP) {
        return print_address(name.data, arena);
    }
    return arena_copy(arena, name);
}

struct client_quota_part *quota_entity_parts(const struct quota_entity *entity,
                                             struct arena *arena,
                                             int32_t *count)
{
    enum { PARTS_MAX = 2 }; /* a user and a client id */
    struct client_quota_part *parts = arena_alloc(arena, PARTS_MAX * sizeof *parts);
    *count = 0;
    for (int type = 0; type < QUOTA_TYPES; type++) {
        struct span name = print_name(entity, type, arena);
        if (quota_entity_has(entity, type)) {
            parts[(*count)++] = (struct client_quota_part){
                .entity_type = span_from_cstr(quota_entity_types[type]), .entity_name = name};
        }
    }
    return parts;
}
