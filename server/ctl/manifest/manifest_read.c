/* Reads and validates a manifest file. Only the first error is reported, and after it the document
 * looks empty (document.h). So these functions need not return early. */
#include "rpc/base/buf.h"
#include "server/config/grant.h"
#include "server/core/limits.h"
#include "server/core/state/topic/label_list.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/state/topic/topic.h"
#include "server/ctl/commands/group_set.h"
#include "server/ctl/commands/named_shards.h"
#include "server/ctl/commands/typed_label.h"
#include "server/ctl/manifest/document.h"
#include "server/ctl/manifest/manifest.h"

#include <strings.h>

#define TOO_MANY_SHARDS "a topic has at most %d shards"

static void check(struct document *doc, const yaml_node_t *node, const char *error)
{
    if (error != NULL) {
        document_fail(doc, node, "%s", error);
    }
}

static json_t *read_shards(struct document *doc,
                           const yaml_node_t *names,
                           const yaml_node_t *weights)
{
    json_t *shards = json_object();
    for (int i = 0; i < document_sequence(doc, names); i++) {
        const yaml_node_t *item = document_item(doc, names, i);
        const char *name = document_text(doc, item);
        if (!shard_names_is_legal(span_from_cstr(name))) {
            document_fail(doc, item,
                          "a shard name must be 1 to %d characters of a-z, A-Z, 0-9 and ._:@+=~-",
                          LIMIT_SHARD_NAME_BYTES);
        } else if (json_object_get(shards, name) != NULL) {
            document_fail(doc, item, "duplicate shard '%s'", name);
        } else if (i == LIMIT_PARTITIONS) { /* an alias gets past the document's limit */
            document_fail(doc, item, TOO_MANY_SHARDS, LIMIT_PARTITIONS);
        }
        json_object_set_new(shards, name, json_integer(NAMED_SHARDS_NO_WEIGHT));
    }

    int count = document_mapping(doc, weights, NULL);
    for (int i = 0; i < count; i++) {
        const yaml_node_t *key = document_key(doc, weights, i);
        int weight = document_integer(doc, document_value(doc, weights, i), 0, LIMIT_SHARD_WEIGHT);
        const char *name = document_text(doc, key);
        json_t *shard = json_object_get(shards, name);
        if (shard == NULL) {
            document_fail(doc, key, "'%s' is not in the topic's shards", name);
        } else {
            json_integer_set(shard, weight);
        }
    }
    return shards;
}

static json_t *read_labels(struct document *doc, const yaml_node_t *node)
{
    json_t *labels = json_array();
    for (int i = 0; i < document_sequence(doc, node); i++) {
        const yaml_node_t *item = document_item(doc, node, i);
        const char *label = document_text(doc, item);
        if (!label_is_legal(span_from_cstr(label))) {
            document_fail(doc, item, "a label must be " LABEL_FORM);
        } else if (item->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
                   typed_label_has_stray_character(span_from_cstr(label))) {
            document_fail(doc, item,
                          "the label '%s' has a no-break space, a typographic mark or an "
                          "unprintable character; if that is meant, quote it",
                          label);
        }
        json_array_append_new(labels, json_string(label));
    }
    return labels;
}

static json_t *read_requirements(struct document *doc,
                                 const yaml_node_t *node,
                                 const json_t *shards)
{
    json_t *labels_by_name = json_object();
    int count = document_mapping(doc, node, NULL);
    for (int i = 0; i < count; i++) {
        const yaml_node_t *key = document_key(doc, node, i);
        const char *name = document_text(doc, key);
        if (json_object_get(shards, name) == NULL) {
            document_fail(doc, key, "'%s' is not in the topic's shards", name);
        }
        json_object_set_new(labels_by_name, name, read_labels(doc, document_value(doc, node, i)));
    }
    return labels_by_name;
}

static void read_topic(struct manifest *manifest,
                       struct document *doc,
                       const yaml_node_t *key,
                       const yaml_node_t *node)
{
    int count = document_mapping(doc, node, " partitions shards weights requires");
    const yaml_node_t *partitions = document_get(doc, node, "partitions");
    const yaml_node_t *shards = document_get(doc, node, "shards");
    json_t *topic = json_pack("{si}", "line", document_line(key));
    const char *name = document_text(doc, key);
    if (!topic_name_is_legal(span_from_cstr(name))) {
        document_fail(doc, key, "a topic name must be 1 to %d characters of a-z, A-Z, 0-9 and ._-",
                      LIMIT_TOPIC_NAME_BYTES);
    } else if (partitions != NULL && count == 1) {
        int partitions_count = document_integer(doc, partitions, 1, LIMIT_PARTITIONS);
        json_object_set_new(topic, "partitions", json_integer(partitions_count));
    } else if (partitions == NULL && shards != NULL) {
        const yaml_node_t *weights = document_get(doc, node, "weights");
        json_t *weights_by_name = read_shards(doc, shards, weights);
        json_object_set_new(topic, "shards", weights_by_name);
        const yaml_node_t *required = document_get(doc, node, "requires");
        json_object_set_new(topic, "requires", read_requirements(doc, required, weights_by_name));
    } else {
        document_fail(
            doc, key,
            "a topic needs either partitions, or shards with optional weights and requires");
    }
    json_object_set_new(manifest->topics, name, topic);
}

static json_t *read_setting(struct document *doc,
                            const struct group_set_option *option,
                            const yaml_node_t *node)
{
    json_t *value;
    if (node->type == YAML_SEQUENCE_NODE && strcmp(option->key, "disabled_findings") == 0) {
        value = json_array();
        for (int i = 0; i < document_sequence(doc, node); i++) {
            const char *code = document_text(doc, document_item(doc, node, i));
            json_array_append_new(value, json_string(code));
        }
    } else {
        const char *text = document_text(doc, node);
        const char *error = group_set_parse(option, text, &value);
        check(doc, node, error);
    }

    /* An empty list is the default, and must compare equal to it. */
    if (json_is_array(value) && json_array_size(value) == 0) {
        json_decref(value);
        return json_null();
    }
    return value;
}

static void check_group_keys(struct document *doc, const yaml_node_t *node)
{
    struct buf keys = BUF_EMPTY;
    for (const struct group_set_option *option = group_set_options; option->key != NULL; option++) {
        buf_put_u8(&keys, ' ');
        buf_append(&keys, option->key, strlen(option->key));
    }
    buf_put_u8(&keys, '\0');
    document_mapping(doc, node, (const char *)keys.data);
    buf_close(&keys);
}

static void read_group(struct manifest *manifest,
                       struct document *doc,
                       const yaml_node_t *key,
                       const yaml_node_t *node)
{
    const char *name = document_text(doc, key);
    if (strlen(name) > LIMIT_GROUP_ID_BYTES) {
        document_fail(doc, key, "a group name has at most %d bytes", LIMIT_GROUP_ID_BYTES);
    }
    json_t *values = json_object();
    for (const struct group_set_option *option = group_set_options; option->key != NULL; option++) {
        const yaml_node_t *value = document_get(doc, node, option->key);
        if (value != NULL) {
            json_t *setting = read_setting(doc, option, value);
            json_object_set_new(values, option->field, setting);
        }
    }
    check_group_keys(doc, node);
    json_object_set_new(manifest->groups, name,
                        json_pack("{si so}", "line", document_line(key), "values", values));
}

static struct span read_optional(struct document *doc, const yaml_node_t *node)
{
    if (node == NULL) {
        return SPAN_NULL;
    }
    return span_from_cstr(document_text(doc, node));
}

static struct grant_list read_list(struct document *doc,
                                   const yaml_node_t *node,
                                   struct arena *arena)
{
    struct grant_list list = {.count = document_sequence(doc, node)};
    if (node != NULL && list.count == 0) { /* a role would take it for all names */
        document_fail(doc, node, "the sequence is empty; add an item, or remove the key");
    }
    list.at = arena_alloc(arena, (size_t)list.count * sizeof *list.at);
    for (int i = 0; i < list.count; i++) {
        list.at[i] = read_optional(doc, document_item(doc, node, i));
    }
    return list;
}

static bool read_boolean(struct document *doc, const yaml_node_t *node)
{
    const char *text = document_text(doc, node);
    bool is_true = strcasecmp(text, "true") == 0;
    if (!is_true && strcasecmp(text, "false") != 0) {
        document_fail(doc, node, "expected true or false");
    }
    return is_true;
}

static void read_grant(struct manifest *manifest,
                       struct document *doc,
                       const char *user,
                       const yaml_node_t *node)
{
    struct arena arena;
    struct grant grant;
    arena_init(&arena, SIZE_MAX);
    document_mapping(doc, node, " role allow deny groups topics cluster host");
    const yaml_node_t *cluster = document_get(doc, node, "cluster");
    struct grant_fields fields = {.user = span_from_cstr(user), .has_cluster = cluster != NULL};
    fields.host = read_optional(doc, document_get(doc, node, "host"));
    fields.role = read_optional(doc, document_get(doc, node, "role"));
    fields.allow = read_list(doc, document_get(doc, node, "allow"), &arena);
    fields.deny = read_list(doc, document_get(doc, node, "deny"), &arena);
    fields.groups = read_list(doc, document_get(doc, node, "groups"), &arena);
    fields.topics = read_list(doc, document_get(doc, node, "topics"), &arena);
    if (cluster != NULL) {
        fields.is_cluster = read_boolean(doc, cluster);
    }

    const char *error = grant_expand(&fields, &arena, &grant);
    check(doc, node, error);
    for (int32_t i = 0; i < grant.count; i++) {
        manifest_add_acl(manifest, user, &grant.acls[i], document_line(node));
    }
    arena_close(&arena);
}

static void read_user(struct manifest *manifest,
                      struct document *doc,
                      const yaml_node_t *key,
                      const yaml_node_t *node)
{
    const char *user = document_text(doc, key);
    if (user[0] == '\0' || strncmp(user, "User:", 5) == 0) {
        document_fail(doc, key, "expected a user name, without the prefix \"User:\"");
    }
    json_object_set_new(manifest->acls, user, json_object());
    for (int i = 0; i < document_sequence(doc, node); i++) {
        read_grant(manifest, doc, user, document_item(doc, node, i));
    }
}

/* Returns the entity as the server lists it, which normalizes an address. */
static json_t *read_entity(struct document *doc,
                           const yaml_node_t *node,
                           struct quota_entity *entity,
                           struct arena *arena)
{
    for (int type = 0; type < QUOTA_TYPES; type++) {
        const yaml_node_t *value = document_get(doc, node, manifest_entity_keys[type]);
        if (value != NULL) {
            const char *name = document_text(doc, value);
            if (strcmp(name, MANIFEST_DEFAULT_ENTITY) == 0) {
                name = NULL;
            }
            const char *error = quota_entity_add(entity, span_from_cstr(quota_entity_types[type]),
                                                 span_from_cstr(name), arena);
            check(doc, value, error);
        }
    }
    check(doc, node, quota_entity_validate(entity));
    json_t *json = json_object();
    if (doc->has_failed) {
        return json;
    }

    int32_t count = 0;
    const struct client_quota_part *parts = quota_entity_parts(entity, arena, &count);
    for (int32_t i = 0; i < count; i++) {
        struct span name = parts[i].entity_name;
        const char *key = manifest_entity_keys[quota_entity_find_type(parts[i].entity_type)];
        json_t *value = span_is_null(name) ? json_null() : json_pack("s%", name.data, name.len);
        json_object_set_new(json, key, value);
    }
    return json;
}

static void read_quota(struct manifest *manifest, struct document *doc, const yaml_node_t *node)
{
    struct arena arena;
    struct quota_entity entity = {0};
    arena_init(&arena, SIZE_MAX);
    document_mapping(doc, node,
                     " user client_id ip request_percentage controller_mutation_rate "
                     "producer_byte_rate consumer_byte_rate connection_creation_rate");
    json_t *listed = read_entity(doc, node, &entity, &arena);
    json_t *values = manifest_add_quota(manifest, listed, document_line(node));
    if (values == NULL) {
        document_fail(doc, node, "duplicate entity; declare all its quotas in one item");
    }

    for (int key = 0; key < QUOTA_KEYS; key++) {
        const yaml_node_t *value = document_get(doc, node, quota_entity_keys[key]);
        if (value != NULL) {
            check(doc, value, quota_entity_validate_enforced(key));
            double number = document_number(doc, value);
            check(doc, value, quota_entity_validate_value(&entity, key, number));
            json_object_set_new(values, quota_entity_keys[key], json_real(number));
        }
    }
    arena_close(&arena);
}

/* Only a section may be null. Below it, --prune would remove what a template has left out. */
static const yaml_node_t *section(struct document *doc, const yaml_node_t *root, const char *key)
{
    const yaml_node_t *node = document_get(doc, root, key);
    if (node == NULL || document_is_null(node)) {
        return NULL;
    }
    return node;
}

bool manifest_read(struct manifest *manifest, const char *path)
{
    static const struct {
        const char *key;
        void (*read_entry)(struct manifest *,
                           struct document *,
                           const yaml_node_t *,
                           const yaml_node_t *);
    } mappings[] = {{"topics", read_topic}, {"groups", read_group}, {"acls", read_user}};
    char error[64];
    snprintf(error, sizeof error, TOO_MANY_SHARDS, LIMIT_PARTITIONS);
    struct document_limit limit = {
        .key = "shards", .depth = 3, .items_max = LIMIT_PARTITIONS, .error = error};
    struct document doc;
    const yaml_node_t *root = document_open(&doc, path, limit);
    document_mapping(&doc, root, " topics groups acls quotas");
    for (size_t k = 0; k < sizeof mappings / sizeof mappings[0]; k++) {
        const yaml_node_t *node = section(&doc, root, mappings[k].key);
        int count = document_mapping(&doc, node, NULL);
        for (int i = 0; i < count; i++) {
            mappings[k].read_entry(manifest, &doc, document_key(&doc, node, i),
                                   document_value(&doc, node, i));
        }
    }

    const yaml_node_t *quotas = section(&doc, root, "quotas");
    for (int i = 0; i < document_sequence(&doc, quotas); i++) {
        read_quota(manifest, &doc, document_item(&doc, quotas, i));
    }
    document_close(&doc);
    return !doc.has_failed;
}
