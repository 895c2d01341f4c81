/* The entity to which a client quota applies (KIP-546): a user, a client id, both, or an IP
 * address. */
#ifndef SERVER_CORE_STATE_SECURITY_QUOTA_ENTITY_H
#define SERVER_CORE_STATE_SECURITY_QUOTA_ENTITY_H

#include "rpc/base/arena.h"
#include "rpc/kafka/schema.h"

enum quota_type { QUOTA_USER, QUOTA_CLIENT_ID, QUOTA_IP, QUOTA_TYPES };

/* Records have the values in this order. */
enum quota_key {
    QUOTA_PRODUCER_BYTE_RATE, /* the two byte rates are stored but not enforced */
    QUOTA_CONSUMER_BYTE_RATE,
    QUOTA_REQUEST_PERCENTAGE,
    QUOTA_MUTATION_RATE,
    QUOTA_CONNECTION_RATE, /* the only key for QUOTA_IP */
    QUOTA_KEYS
};

/* Kafka's names. */
extern const char *const quota_entity_types[QUOTA_TYPES];
extern const char *const quota_entity_keys[QUOTA_KEYS];
/* These return -1 for an unknown name. */
int quota_entity_find_type(struct span name);
int quota_entity_find_key(struct span name);

struct quota_entity {
    int8_t types; /* bit set of 1 << enum quota_type */
    /* Null for the default entity or an absent type. An address is stored as 16 bytes. */
    struct span names[QUOTA_TYPES];
};

/* Convert between an entity and a record or snapshot row. */
#define QUOTA_ENTITY_OF(row) \
    ((struct quota_entity){(row)->types, {(row)->user, (row)->client_id, (row)->ip}})
#define QUOTA_ENTITY_FIELDS(entity)                                \
    .types = (entity)->types, .user = (entity)->names[QUOTA_USER], \
    .client_id = (entity)->names[QUOTA_CLIENT_ID], .ip = (entity)->names[QUOTA_IP]

static inline bool quota_entity_has(const struct quota_entity *entity, int type)
{
    return (entity->types >> type & 1) != 0;
}

/* Adds a component from a request. Returns an error message, or NULL. */
const char *quota_entity_add(struct quota_entity *entity,
                             struct span type,
                             struct span name,
                             struct arena *arena);
/* Returns an error message, or NULL if the entity is valid. */
const char *quota_entity_validate(const struct quota_entity *entity);
/* Returns an error message, or NULL if the entity may have [value] for [key]. */
const char *quota_entity_validate_value(const struct quota_entity *entity, int key, double value);

/* Returns an error message, or NULL if Roster enforces the quota. Only Kafka's API sets the others,
 * because Kafka's tools expect that it succeeds. */
const char *quota_entity_validate_enforced(int key);

/* Returns the [*count] components for a response, allocated in [arena]. */
struct client_quota_part *quota_entity_parts(const struct quota_entity *entity,
                                             struct arena *arena,
                                             int32_t *count);

#endif
