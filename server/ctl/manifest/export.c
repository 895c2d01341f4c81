/* rosterctl export */
#include <ctype.h>
#include <yaml.h>

#include "rpc/base/ensure.h"
#include "server/ctl/cli/duration.h"
#include "server/ctl/manifest/manifest.h"

/* Whether another YAML parser, such as Helm's, might take it for something else than a string. */
static bool needs_quotes(const char *text)
{
    static const char *const words[] = {"y",   "n",    "yes",   "no",  "on",
                                        "off", "true", "false", "null"};
    int64_t ms;
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strcasecmp(text, words[i]) == 0) {
            return true;
        }
    }
    return !isalpha((unsigned char)text[0]) && duration_parse(text, 0, INT32_MAX, &ms) != NULL;
}

static int add_scalar(yaml_document_t *yaml, const char *text, bool is_string)
{
    return yaml_document_add_scalar(
        yaml, NULL, (const yaml_char_t *)text, -1,
        is_string && needs_quotes(text) ? YAML_DOUBLE_QUOTED_SCALAR_STYLE : YAML_ANY_SCALAR_STYLE);
}

/* Each item of a sequence takes one line. */
static int add_node(yaml_document_t *yaml, json_t *json, bool is_item)
{
    int node;
    const char *key;
    json_t *value;
    if (json_is_object(json)) {
        node = yaml_document_add_mapping(
            yaml, NULL, is_item ? YAML_FLOW_MAPPING_STYLE : YAML_ANY_MAPPING_STYLE);
        json_object_foreach(json, key, value)
        {
            ensure(yaml_document_append_mapping_pair(yaml, node, add_scalar(yaml, key, true),
                                                     add_node(yaml, value, false)));
        }
    } else if (json_is_array(json)) {
        node = yaml_document_add_sequence(yaml, NULL, YAML_ANY_SEQUENCE_STYLE);
        for (size_t i = 0; i < json_array_size(json); i++) {
            ensure(yaml_document_append_sequence_item(
                yaml, node, add_node(yaml, json_array_get(json, i), true)));
        }
    } else {
        value = manifest_format(json);
        node = add_scalar(yaml, json_string_value(value), json_is_string(json));
        json_decref(value);
    }
    return node;
}

static void print_yaml(json_t *json)
{
    yaml_document_t yaml;
    yaml_emitter_t emitter;
    ensure(yaml_document_initialize(&yaml, NULL, NULL, NULL, true, true));
    ensure(yaml_emitter_initialize(&emitter));
    add_node(&yaml, json, false);
    yaml_emitter_set_output_file(&emitter, stdout);
    yaml_emitter_set_unicode(&emitter, true);
    yaml_emitter_set_width(&emitter, -1);
    ensure(yaml_emitter_dump(&emitter, &yaml) || ferror(stdout)); /* it frees the document */
    yaml_emitter_delete(&emitter);
}

/* Omits named shards that are not active: applying the export later would create them again. */
static void add_topic(json_t *topics, const char *name, json_t *entry)
{
    const char *shard;
    json_t *weight, *shards = json_object_get(entry, "shards");
    json_t *topic = shards == NULL ? json_incref(entry) : json_pack("{s[]}", "shards");
    json_object_foreach(shards, shard, weight)
    {
        if (json_is_integer(weight)) {
            json_array_append_new(json_object_get(topic, "shards"), json_string(shard));
        }
        if (json_integer_value(weight) > 0) {
            json_object_set(manifest_get_or_add(topic, "weights", json_object()), shard, weight);
        }
    }
    json_object_set_new(topics, name, topic);
}

static json_t *to_file_format(const struct manifest *manifest)
{
    const char *name, *key;
    json_t *entry, *value;
    json_t *topics = json_object(), *groups = json_object(), *acls = json_object();
    json_t *quotas = json_array();
    json_object_foreach(manifest->topics, name, entry)
    {
        if (json_object_size(entry) > 0) {
            add_topic(topics, name, entry);
        }
    }
    json_object_foreach(manifest->groups, name, entry)
    {
        json_object_foreach(json_object_get(entry, "values"), key, value)
        {
            if (!json_is_null(value)) {
                json_object_set_new(manifest_get_or_add(groups, name, json_object()),
                                    manifest_key(key), manifest_value(key, value));
            }
        }
    }
    json_object_foreach(manifest->acls, name, entry)
    {
        json_object_foreach(entry, key, value)
        {
            json_t *grant = json_copy(json_object_get(value, "grant"));
            if (strcmp(ctl_text(grant, "host"), "*") == 0) {
                json_object_del(grant, "host");
            }
            json_array_append_new(manifest_get_or_add(acls, name, json_array()), grant);
        }
    }
    json_object_foreach(manifest->quotas, name, entry)
    {
        json_t *quota = json_object();
        json_object_foreach(json_object_get(entry, "entity"), key, value)
        {
            json_object_set_new(
                quota, key,
                json_is_null(value) ? json_string(MANIFEST_DEFAULT_ENTITY) : json_incref(value));
        }
        json_object_update(quota, json_object_get(entry, "values"));
        json_array_append_new(quotas, quota);
    }
    return json_pack("{so so so so}", "topics", topics, "groups", groups, "acls", acls, "quotas",
                     quotas);
}

enum ctl_status export_run(struct ctl *ctl, int argc, char **argv)
{
    struct manifest manifest;
    (void)argc;
    (void)argv;
    manifest_init(&manifest);
    enum ctl_status status = manifest_fetch(&manifest, ctl, NULL);
    json_t *json = to_file_format(&manifest);
    if (status == CTL_OK && ctl->is_json) {
        ctl_print_json(json);
    } else if (status == CTL_OK) {
        print_yaml(json);
    }
    json_decref(json);
    manifest_close(&manifest);
    return status;
}
