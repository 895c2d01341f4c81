#include "server/ctl/commands/named_shards.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/core/limits.h"
#include "server/core/state/topic/shard_names.h"
#include "server/ctl/cli/interrupt.h"
#include "server/ctl/cli/preview.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/requirements.h"
#include "server/ctl/manifest/manifest.h"

/* One request fits the default of admin.request.max.bytes. */
enum { BATCH_BYTES = 60000 };

json_t *named_shards_next_batch(const json_t *items, size_t items_max, size_t *at)
{
    json_t *batch = json_array();
    size_t bytes = 0;
    while (*at < json_array_size(items) && json_array_size(batch) < items_max &&
           bytes < BATCH_BYTES) {
        json_t *item = json_array_get(items, (*at)++);
        bytes += json_dumpb(item, NULL, 0, JSON_COMPACT | JSON_ENCODE_ANY) + strlen(",");
        json_array_append(batch, item);
    }
    return batch;
}

json_t *named_shards_parse(const char *text)
{
    json_t *names = json_array();
    while (*text != '\0') {
        size_t len = strcspn(text, ",");
        json_array_append_new(names, json_stringn(text, len));
        text += len;
        if (*text == ',') {
            text++;
        }
    }
    return names;
}

/* The shards that requests have changed. */
struct counts {
    int64_t shards; /* created or deleted */
    int64_t requirements;
};

/* Takes ownership of [body], in which it sets the field [verb] to each batch in turn. */
static enum ctl_status send_batches(struct ctl *ctl,
                                    const char *topic,
                                    const char *verb,
                                    const json_t *names,
                                    json_t *body,
                                    struct counts *counts)
{
    char *path = client_path("/v1/topics/", topic, "/shards");
    enum ctl_status status = CTL_OK;
    for (size_t at = 0; at < json_array_size(names) && status == CTL_OK;) {
        json_t *response = NULL;
        json_object_set_new(body, verb, named_shards_next_batch(names, NAMED_SHARDS_BATCH, &at));
        status = client_request(ctl->client, "POST", path, body, &response);
        counts->shards +=
            ctl_integer(response, "created_count") + ctl_integer(response, "deleted_count");
        counts->requirements += ctl_integer(response, "requires_changed_count");
        int64_t skipped = ctl_integer(response, "skipped_count");
        if (skipped > 0) {
            ctl_error("names that exist only as deleted parents: %lld. To use one again, unlist it",
                      (long long)skipped);
        }
        json_decref(response);
    }
    json_decref(body);
    free(path);
    return status;
}

/* [labels] may be NULL. */
static json_t *body_new(int64_t weight, json_t *labels)
{
    json_t *body = json_pack("{sO*}", "requires", labels);
    if (weight != NAMED_SHARDS_NO_WEIGHT) {
        json_object_set_new(body, "weight", json_integer(weight));
    }
    return body;
}

enum ctl_status named_shards_send(struct ctl *ctl,
                                  const char *topic,
                                  const char *verb,
                                  const json_t *names,
                                  int64_t weight,
                                  int64_t *count)
{
    struct counts counts = {0};
    enum ctl_status status = send_batches(ctl, topic, verb, names, body_new(weight, NULL), &counts);
    *count += counts.shards;
    return status;
}

enum ctl_status named_shards_send_requirements(struct ctl *ctl,
                                               const char *topic,
                                               json_t *labels_by_name)
{
    const char *key;
    json_t *value;
    json_t *batches = json_object(); /* names by their labels, which a request has only once */
    json_object_foreach(labels_by_name, key, value)
    {
        json_t *text = manifest_format(value);
        json_t *names = manifest_get_or_add(batches, json_string_value(text), json_array());
        json_array_append_new(names, json_string(key));
        json_decref(text);
    }

    struct counts counts = {0};
    enum ctl_status status = CTL_OK;
    json_object_foreach(batches, key, value)
    {
        json_t *labels =
            json_object_get(labels_by_name, json_string_value(json_array_get(value, 0)));
        if (status == CTL_OK) {
            json_t *body = body_new(NAMED_SHARDS_NO_WEIGHT, labels);
            status = send_batches(ctl, topic, "create", value, body, &counts);
        }
    }
    json_decref(batches);
    return status;
}

enum ctl_status named_shards_send_deletions(struct ctl *ctl,
                                            const char *topic,
                                            const json_t *names,
                                            bool is_forced,
                                            int64_t *count)
{
    struct counts counts = {0};
    json_t *body = json_pack("{sb}", "force", is_forced);
    enum ctl_status status = send_batches(ctl, topic, "delete", names, body, &counts);
    *count += counts.shards;
    return status;
}

static void print(const struct ctl *ctl,
                  const char *topic,
                  const char *verb,
                  struct counts counts,
                  int named)
{
    int64_t count = counts.shards;
    if (ctl->is_json) {
        /* "s+" joins two strings, so the key is "created_count" or "deleted_count". */
        json_t *json = json_pack("{ss s+I}", "topic", topic, verb, "d_count", (json_int_t)count);
        if (counts.requirements > 0) {
            json_object_set_new(json, "requires_changed_count", json_integer(counts.requirements));
        }
        ctl_print_json(json);
        json_decref(json);
        return;
    }
    bool creates = strcmp(verb, "create") == 0;
    const char *done = creates ? "created" : "marked for deletion";
    const char *rest = creates ? "already existed" : "not found or already being deleted";
    terminal_print("topic %s: %lld shard%s %s", topic, (long long)count,
                   terminal_plural((size_t)count), done);
    if (count < named) {
        terminal_print(", %lld %s", (long long)(named - count), rest);
    }
    if (counts.requirements > 0) {
        terminal_print(", %lld with changed requirements", (long long)counts.requirements);
    }
    terminal_print("\n");
    if (!creates && count > 0) {
        fflush(stdout); /* the remark comes last */
        ctl_error(
            "work may still be running; rosterctl shard list shows a shard until it is released");
    }
}

/* For these two, [argv] has the topic, and then the names. */

static enum ctl_status guard_removal(struct ctl *ctl, const json_t *labels, int argc, char **argv)
{
    json_t *names = json_array();
    for (int i = 1; i < argc; i++) {
        json_array_append_new(names, json_string(argv[i]));
    }
    const char *text = ctl->shard_create.parents;
    json_t *parents = text == NULL ? NULL : named_shards_parse(text);
    enum ctl_status status = requirements_guard_removal(ctl, argv[0], names, parents, labels);
    json_decref(parents);
    json_decref(names);
    return status;
}

static enum ctl_status guard(struct ctl *ctl, json_t *labels, int argc, char **argv)
{
    /* --require reads like an addition, whereas --require-nothing says what it does. */
    if (!ctl->shard_create.replaces && !ctl->shard_create.requires_nothing) {
        enum ctl_status status = guard_removal(ctl, labels, argc, argv);
        if (status != CTL_OK) {
            return status;
        }
    }

    json_t *labels_by_name = json_object();
    for (int i = 1; i < argc; i++) {
        json_object_set(labels_by_name, argv[i], labels);
    }
    enum ctl_status status = requirements_guard(ctl, argv[0], labels_by_name);
    json_decref(labels_by_name);
    return status;
}

/* [labels] is NULL unless the requirements are to be set. */
static enum ctl_status run(struct ctl *ctl,
                           const char *verb,
                           int64_t weight,
                           json_t *labels,
                           int argc,
                           char **argv)
{
    for (int i = 1; i < argc; i++) {
        if (!shard_names_is_legal(span_from_cstr(argv[i]))) {
            ctl_error(
                "invalid shard name '%s': must be 1 to %d characters of a-z, A-Z, 0-9 and ._:@+=~-",
                argv[i], LIMIT_SHARD_NAME_BYTES);
            return CTL_USAGE;
        }
    }
    bool deletes = strcmp(verb, "delete") == 0;
    if (deletes && !ctl->executes) {
        return preview_shard_deletion(ctl, argv[0], argc - 1, argv + 1);
    }
    enum ctl_status status = labels == NULL ? CTL_OK : guard(ctl, labels, argc, argv);
    if (status != CTL_OK) {
        return status;
    }

    json_t *names = json_array();
    struct counts counts = {0};
    for (int i = 1; i < argc; i++) {
        json_t *item = json_string(argv[i]);
        if (ctl->shard_create.parents != NULL) {
            item = json_pack("{so so}", "name", item, "parents",
                             named_shards_parse(ctl->shard_create.parents));
        }
        json_array_append_new(names, item);
    }

    interrupt_set_advice("the change may be partially applied; it is safe to retry");
    if (deletes) {
        status = named_shards_send_deletions(ctl, argv[0], names, ctl->is_forced, &counts.shards);
    } else {
        status = send_batches(ctl, argv[0], verb, names, body_new(weight, labels), &counts);
    }
    json_decref(names);
    if (status == CTL_OK) {
        print(ctl, argv[0], verb, counts, argc - 1);
    } else if (client_has_changed(ctl->client)) {
        interrupt_print_advice();
        status = CTL_UNKNOWN;
    }
    return status;
}

/* [text] may be NULL. Returns false after printing an error. */
static bool read_weight(const char *text, int64_t *weight)
{
    if (text == NULL) {
        return true;
    }
    *weight = 0;
    if (strcmp(text, "0") != 0 && !ctl_parse_number(text, LIMIT_SHARD_WEIGHT, weight)) {
        ctl_error("--weight must be from 0 to %d, not %s", LIMIT_SHARD_WEIGHT, text);
        return false;
    }
    return true;
}

enum ctl_status named_shards_create(struct ctl *ctl, int argc, char **argv)
{
    int64_t weight = NAMED_SHARDS_NO_WEIGHT;
    if (!read_weight(ctl->shard_create.weight, &weight)) {
        return CTL_USAGE;
    }
    const char *require = ctl->shard_create.require;
    if (require != NULL && ctl->shard_create.requires_nothing) {
        ctl_error("specify only one of --require and --require-nothing");
        return CTL_USAGE;
    }
    bool sets_labels = require != NULL || ctl->shard_create.requires_nothing;
    if (ctl->shard_create.replaces && !sets_labels) {
        ctl_error("--replace requires --require");
        return CTL_USAGE;
    }

    for (int i = 1; i < argc; i++) {
        /* That is a legal name, but it is the syntax of a sync's list. */
        if (strncmp(argv[i], "requires=", strlen("requires=")) == 0) {
            ctl_error("write --require LABEL instead of requires=LABEL");
            return CTL_USAGE;
        }
    }

    json_t *labels = NULL;
    if (ctl->shard_create.requires_nothing) {
        labels = json_array();
    } else if (require != NULL) {
        labels = requirements_parse(require);
        if (labels == NULL) {
            return CTL_USAGE;
        }
    }
    enum ctl_status status = run(ctl, "create", weight, labels, argc, argv);
    json_decref(labels);
    return status;
}

enum ctl_status named_shards_delete(struct ctl *ctl, int argc, char **argv)
{
    return run(ctl, "delete", NAMED_SHARDS_NO_WEIGHT, NULL, argc, argv);
}
