#include "server/ctl/commands/offsets_json.h"

#include "server/ctl/cli/input.h"
#include "server/ctl/cli/json_shape.h"
#include "server/ctl/ctl.h"

static const struct json_shape_field file_fields[] = {
    {"offsets", JSON_SHAPE_ARRAY},
    {"at_start", JSON_SHAPE_ARRAY},
    {"started", JSON_SHAPE_STRINGS},
    {"start_timestamp_ms", JSON_SHAPE_OBJECT},
    {},
};

static const struct json_shape_field start_fields[] = {
    {"topic", JSON_SHAPE_STRING},
    {"partition", JSON_SHAPE_INTEGER},
    {"name", JSON_SHAPE_STRING},
    {"offset", JSON_SHAPE_INTEGER},
    {"start_timestamp_ms", JSON_SHAPE_INTEGER},
    {},
};

/* The leader sees only the rows of shards that have moved, so it would never get a wrong one. */
static bool check_at_start(const char *name, const json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        if (!json_shape_check(row, start_fields, "%s: at_start[%zu]", name, i)) {
            return false;
        }
        const json_t *shard = json_object_get(row, "name");
        if (shard == NULL) {
            shard = json_object_get(row, "partition");
        }
        bool has_shard = shard != NULL && !json_is_null(shard);
        if (!has_shard || !json_is_string(json_object_get(row, "topic"))) {
            ctl_error("%s: at_start[%zu] needs a \"topic\", and a \"name\" or a \"partition\"",
                      name, i);
            return false;
        }
    }
    return true;
}

/* A start is set after the offsets, when it is too late to reject the file. */
static bool read_starts(const char *name, const json_t *json, json_t *started)
{
    const json_t *topics = json_object_get(json, "started");
    const json_t *times = json_object_get(json, "start_timestamp_ms");
    json_t *unused_times = json_copy(json_object_get(json, "start_timestamp_ms"));
    for (size_t i = 0; i < json_array_size(topics); i++) {
        json_t *topic = json_array_get(topics, i);
        json_t *time = json_object_get(times, json_string_value(topic));
        if (json_is_integer(time)) {
            json_object_del(unused_times, json_string_value(topic));
        }
        json_array_append_new(started, json_pack("{ss sO sO*}", "start_from", "earliest", "topic",
                                                 topic, "start_timestamp_ms", time));
    }

    const char *unused = json_object_iter_key(json_object_iter(unused_times));
    bool is_valid = unused == NULL;
    if (!is_valid) {
        ctl_error(
            "%s: \"start_timestamp_ms\" of \"%.60s\" must be an integer, and \"started\" must list "
            "that topic",
            name, unused);
    }
    json_decref(unused_times);
    return is_valid;
}

static bool read_object(const char *name, const json_t *json, const struct offsets_file *file)
{
    if (!json_shape_check(json, file_fields, "%s", name)) {
        return false;
    }
    if (json_object_size(json) == 0) {
        ctl_error("%s: the object is empty, and needs the key \"offsets\"", name);
        return false;
    }
    /* Every export has this key, so null is what jq has left of a wrong path. */
    if (json_is_null(json_object_get(json, "offsets"))) {
        ctl_error("%s: \"offsets\" must be an array, not null", name);
        return false;
    }
    if (!check_at_start(name, json_object_get(json, "at_start"))) {
        return false;
    }
    json_array_extend(file->plan, json_object_get(json, "offsets"));
    json_array_extend(file->at_start, json_object_get(json, "at_start"));
    return read_starts(name, json, file->started);
}

bool offsets_json_read(const char *name, struct span text, const struct offsets_file *file)
{
    json_t *json = input_parse_json(name, text, JSON_ALLOW_NUL);
    if (json == NULL) {
        return false;
    }
    bool is_valid = read_object(name, json, file);
    json_decref(json);
    return is_valid;
}
