/* The configuration that a file declares or a cluster has (docs/guides/apply.md), in a normal form
 * that can be compared. Each section is a JSON object. Entries from a file also have a "line". */
#ifndef SERVER_CTL_MANIFEST_MANIFEST_H
#define SERVER_CTL_MANIFEST_MANIFEST_H

#include "server/core/state/security/acl.h"
#include "server/core/state/security/quota_entity.h"
#include "server/ctl/ctl.h"

struct manifest {
    /* name: {"partitions": N}, {"shards": {name: weight}}, or {} for a topic of Kafka. The weight
     * is -1 if a file has none. For a shard that must not be created, it is the reason: "sealed",
     * "retired", "deleting", "a deleted parent" or "a stream shard". Named shards may also
     * have "requires": {name: [label]}. */
    json_t *topics;
    /* name: {"values": the settings as in the admin API} */
    json_t *groups;
    /* user: {description: {"grant": as in the admin API, for one permission, resource and host}} */
    json_t *acls;
    /* description: {"entity": as in the admin API, "values": {quota: number}} */
    json_t *quotas;
};

#define MANIFEST_DEFAULT_ENTITY "<default>"
extern const char *const manifest_entity_keys[QUOTA_TYPES];

void manifest_init(struct manifest *manifest);
void manifest_close(struct manifest *manifest);

/* Returns false after reporting an error. */
bool manifest_read(struct manifest *manifest, const char *path);
/* Gets what is needed to apply [scope], or everything if it is NULL. */
enum ctl_status manifest_fetch(struct manifest *manifest,
                               struct ctl *ctl,
                               const struct manifest *scope);

void manifest_add_acl(struct manifest *manifest, const char *user, const struct acl *acl, int line);
/* Takes ownership of [entity]. Returns its empty "values", or NULL if it is a duplicate. */
json_t *manifest_add_quota(struct manifest *manifest, json_t *entity, int line);

/* These convert a setting or quota of the admin API to its form in a file. The value is a new
 * reference, or NULL if it is not set. */
const char *manifest_key(const char *field);
json_t *manifest_value(const char *field, json_t *value);
/* Returns a new string for a scalar, or for an array of strings, which are joined by commas. */
json_t *manifest_format(const json_t *value);

/* Returns the member [key], which is [initial] if it was absent. Takes ownership of [initial]. */
json_t *manifest_get_or_add(json_t *object, const char *key, json_t *initial);
bool manifest_contains(const json_t *array, const json_t *item);

#endif
