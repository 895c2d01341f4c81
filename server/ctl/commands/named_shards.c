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

/* Takes ownership of [body], in which it sets the field [verb] to each batch in turn. */
static enum ctl_status send_batches(struct ctl *ctl,
                                    const char *topic,
                                    const char *verb,
                                    const json_t *names,
                                    json_t *body,
                                    int64_t *count)
{
    char *path = client_path("/v1/topics/", topic, "/shards");
    enum ctl_status status = CTL_OK;
    for (size_t at = 0; at < json_array_size(names) && status == CTL_OK;) {
        json_t *response = NULL;
        json_object_set_new(body, verb, named_shards_next_batch(names, NAMED_SHARDS_BATCH, &at));
        status = client_request(ctl->client, "POST", path, body, &response);
        *count += ctl_integer(response, "created_count") + ctl_integer(response, "deleted_count");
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

enum ctl_status named_shards_send(struct ctl *ctl,
                                  const char *topic,
                                  const char *verb,
                                  const json_t *names,
                                  int64_t weight,
                                  int64_t *count)
{
    json_t *body = json_object();
    if (weight != NAMED_SHARDS_NO_WEIGHT) {
        json_object_set_new(body, "weight", json_integer(weight));
    }
    return send_batches(ctl, topic, verb, names, body, count);
}

enum ctl_status named_shards_send_deletions(struct ctl *ctl,
                                            const char *topic,
                                            const json_t *names,
                                            bool is_forced,
                                            int64_t *count)
{
    return send_batches(ctl, topic, "delete", names, json_pack("{sb}", "force", is_forced), count);
}

static void print(const struct ctl *ctl,
                  const char *topic,
                  const char *verb,
                  int64_t count,
                  int named)
{
    if (ctl->is_json) {
        /* "s+" joins two strings, so the key is "created_count" or "deleted_count". */
        json_t *json = json_pack("{ss s+I}", "topic", topic, verb, "d_count", (json_int_t)count);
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
    terminal_print("\n");
    if (!creates && count > 0) {
        fflush(stdout); /* the remark comes last */
        ctl_error(
            "work may still be running; rosterctl shard list shows a shard until it is released");
    }
}

static enum ctl_status run(struct ctl *ctl, const char *verb, int64_t weight, int argc, char **argv)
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

    json_t *names = json_array();
    int64_t count = 0;
    for (int i = 1; i < argc; i++) {
        json_t *item = json_string(argv[i]);
        if (ctl->shard_create.parents != NULL) {
            item = json_pack("{so so}", "name", item, "parents",
                             named_shards_parse(ctl->shard_create.parents));
        }
        json_array_append_new(names, item);
    }

    interrupt_set_advice("the change may be partially applied; it is safe to retry");
    enum ctl_status status;
    if (deletes) {
        status = named_shards_send_deletions(ctl, argv[0], names, ctl->is_forced, &count);
    } else {
        status = named_shards_send(ctl, argv[0], verb, names, weight, &count);
    }
    json_decref(names);
    if (status == CTL_OK) {
        print(ctl, argv[0], verb, count, argc - 1);
    } else if (client_has_changed(ctl->client)) {
        interrupt_print_advice();
        status = CTL_UNKNOWN;
    }
    return status;
}

enum ctl_status named_shards_create(struct ctl *ctl, int argc, char **argv)
{
    if (ctl->shard_create.weight == NULL) {
        return run(ctl, "create", NAMED_SHARDS_NO_WEIGHT, argc, argv);
    }
    int64_t weight = 0;
    if (strcmp(ctl->shard_create.weight, "0") != 0 &&
        !ctl_parse_number(ctl->shard_create.weight, LIMIT_SHARD_WEIGHT, &weight)) {
        ctl_error("--weight must be from 0 to %d, not %s", LIMIT_SHARD_WEIGHT,
                  ctl->shard_create.weight);
        return CTL_USAGE;
    }
    return run(ctl, "create", weight, argc, argv);
}

enum ctl_status named_shards_delete(struct ctl *ctl, int argc, char **argv)
{
    return run(ctl, "delete", NAMED_SHARDS_NO_WEIGHT, argc, argv);
}
