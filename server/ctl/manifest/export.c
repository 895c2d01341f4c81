/* rosterctl export */
#include <ctype.h>
#include <yaml.h>

#include "rpc/base/buf.h"
#include "rpc/base/ensure.h"
#include "server/ctl/cli/duration.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/commands/typed_label.h"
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
    /* A duration begins with a digit, but its unit makes it a string. */
    bool is_duration = duration_parse(text, 0, INT32_MAX, &ms) == NULL;
    return !isalpha((unsigned char)text[0]) && !is_duration;
}

/* The add functions return the id of the new node. */
static int add_node(yaml_document_t *yaml, json_t *json, yaml_mapping_style_t style);

static int add_scalar(yaml_document_t *yaml, const char *text, yaml_scalar_style_t style)
{
    return yaml_document_add_scalar(yaml, NULL, (const yaml_char_t *)text, -1, style);
}

static int add_string(yaml_document_t *yaml, const char *text)
{
    /* YAML has escapes only within double quotes, and an unusual label needs them too. */
    bool is_quoted = needs_quotes(text) || typed_label_has_stray_character(span_from_cstr(text));
    return add_scalar(yaml, text,
                      is_quoted ? YAML_DOUBLE_QUOTED_SCALAR_STYLE : YAML_ANY_SCALAR_STYLE);
}

static int add_mapping(yaml_document_t *yaml, json_t *object, yaml_mapping_style_t style)
{
    int mapping = yaml_document_add_mapping(yaml, NULL, style);
    const char *key;
    json_t *value;
    json_object_foreach(object, key, value)
    {
        int key_node = add_string(yaml, key);
        int value_node = add_node(yaml, value, YAML_ANY_MAPPING_STYLE);
        ensure(yaml_document_append_mapping_pair(yaml, mapping, key_node, value_node));
    }
    return mapping;
}

static int add_sequence(yaml_document_t *yaml, const json_t *array)
{
    int sequence = yaml_document_add_sequence(yaml, NULL, YAML_ANY_SEQUENCE_STYLE);
    for (size_t i = 0; i < json_array_size(array); i++) {
        /* In the flow style each item takes one line. */
        int item = add_node(yaml, json_array_get(array, i), YAML_FLOW_MAPPING_STYLE);
        ensure(yaml_document_append_sequence_item(yaml, sequence, item));
    }
    return sequence;
}

/* [style] applies if [json] is an object. */
static int add_node(yaml_document_t *yaml, json_t *json, yaml_mapping_style_t style)
{
    if (json_is_object(json)) {
        return add_mapping(yaml, json, style);
    }
    if (json_is_array(json)) {
        return add_sequence(yaml, json);
    }
    if (json_is_string(json)) {
        return add_string(yaml, json_string_value(json));
    }
    json_t *text = manifest_format(json);
    int node = add_scalar(yaml, json_string_value(text), YAML_ANY_SCALAR_STYLE);
    json_decref(text);
    return node;
}

static int collect_output(void *text, unsigned char *bytes, size_t len)
{
    buf_append(text, bytes, len);
    return 1; /* libyaml's value for success */
}

static void print_yaml(json_t *json)
{
    yaml_document_t yaml;
    yaml_emitter_t emitter;
    ensure(yaml_document_initialize(&yaml, NULL, NULL, NULL, true, true));
    ensure(yaml_emitter_initialize(&emitter));
    add_node(&yaml, json, YAML_ANY_MAPPING_STYLE);
    struct buf text = BUF_EMPTY;
    yaml_emitter_set_output(&emitter, collect_output, &text);
    yaml_emitter_set_unicode(&emitter, true);
    yaml_emitter_set_width(&emitter, -1);
    bool is_written = yaml_emitter_dump(&emitter, &yaml); /* it frees the document */
    ensure(is_written);
    yaml_emitter_delete(&emitter);
    terminal_print_document(stdout, buf_span(&text));
    buf_close(&text);
}

/* Omits named shards that are not active: applying the export later would create them again. */
static void add_topic(json_t *topics, const char *name, json_t *entry)
{
    const char *shard;
    json_t *weight;
    json_t *shards = json_object_get(entry, "shards");
    if (shards == NULL) {
        json_object_set(topics, name, entry);
        return;
    }

    json_t *topic = json_pack("{s[]}", "shards");
    json_object_foreach(shards, shard, weight)
    {
        if (json_is_integer(weight)) {
            json_array_append_new(json_object_get(topic, "shards"), json_string(shard));
        }
        if (json_integer_value(weight) > 0) {
            json_t *weights = manifest_get_or_add(topic, "weights", json_object());
            json_object_set(weights, shard, weight);
        }
        json_t *labels = json_object_get(json_object_get(entry, "requires"), shard);
        if (json_is_integer(weight) && labels != NULL) {
            json_object_set(manifest_get_or_add(topic, "requires", json_object()), shard, labels);
        }
    }
    json_object_set_new(topics, name, topic);
}

static json_t *export_topics(const struct manifest *manifest)
{
    const char *name;
    json_t *entry;
    json_t *topics = json_object();
    json_object_foreach(manifest->topics, name, entry)
    {
        bool is_upstream = json_object_size(entry) == 0;
        if (!is_upstream) {
            add_topic(topics, name, entry);
        }
    }
    return topics;
}

/* Omits the groups that have only default settings. */
static json_t *export_groups(const struct manifest *manifest)
{
    const char *name, *key;
    json_t *entry, *value;
    json_t *groups = json_object();
    json_object_foreach(manifest->groups, name, entry)
    {
        json_object_foreach(json_object_get(entry, "values"), key, value)
        {
            if (!json_is_null(value)) {
                json_t *group = manifest_get_or_add(groups, name, json_object());
                json_object_set_new(group, manifest_key(key), manifest_value(key, value));
            }
        }
    }
    return groups;
}

static json_t *export_acls(const struct manifest *manifest)
{
    const char *name, *key;
    json_t *entry, *value;
    json_t *acls = json_object();
    json_object_foreach(manifest->acls, name, entry)
    {
        json_object_foreach(entry, key, value)
        {
            json_t *grant = json_copy(json_object_get(value, "grant"));
            if (ctl_text_is(grant, "host", "*")) {
                json_object_del(grant, "host");
            }
            json_t *grants = manifest_get_or_add(acls, name, json_array());
            json_array_append_new(grants, grant);
        }
    }
    return acls;
}

static json_t *export_quotas(const struct manifest *manifest)
{
    const char *name, *key;
    json_t *entry, *value;
    json_t *quotas = json_array();
    json_object_foreach(manifest->quotas, name, entry)
    {
        json_t *quota = json_object();
        json_object_foreach(json_object_get(entry, "entity"), key, value)
        {
            if (json_is_null(value)) {
                json_object_set_new(quota, key, json_string(MANIFEST_DEFAULT_ENTITY));
            } else {
                json_object_set(quota, key, value);
            }
        }
        json_object_update(quota, json_object_get(entry, "values"));
        json_array_append_new(quotas, quota);
    }
    return quotas;
}

static json_t *to_file_format(const struct manifest *manifest)
{
    return json_pack("{so so so so}", "topics", export_topics(manifest), "groups",
                     export_groups(manifest), "acls", export_acls(manifest), "quotas",
                     export_quotas(manifest));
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
