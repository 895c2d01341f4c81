#include "server/ctl/commands/named_shards.h"

#include <stdlib.h>
#include <string.h>

#include "server/core/limits.h"
#include "server/core/state/topic/shard_names.h"
#include "server/ctl/cli/interrupt.h"
#include "server/ctl/cli/preview.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"

/* One request fits the default of admin.request.max.bytes. */
enum { BATCH_ITEMS = 200, BATCH_BYTES = 60000 };

json_t *named_shards_next_batch(const json_t *items, size_t *at)
{
    json_t *batch = json_array();
    size_t bytes = 0;
    while (*at < json_array_size(items) && json_array_size(batch) < BATCH_ITEMS &&
           bytes < BATCH_BYTES) {
        json_t *item = json_array_get(items, (*at)++);
        bytes += json_dumpb(item, NULL, 0, JSON_COMPACT | JSON_ENCODE_ANY);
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

enum ctl_status named_shards_send(struct ctl *ctl,
                                  const char *topic,
                                  const char *verb,
                                  const json_t *names,
                                  int64_t weight,
                                  int64_t *count)
{
    char *path = client_path("/v1/topics/", topic, "/shards");
    enum ctl_status status = CTL_OK;
    for (size_t at = 0; at < json_array_size(names) && status == CTL_OK;) {
        json_t *part = named_shards_next_batch(names, &at);
        json_t *response = NULL;
        json_t *body =
            json_pack("{so so*}", verb, part, "weight", weight < 0 ? NULL : json_integer(weight));
        status = client_request(ctl->client, "POST", path, body, &response);
        *count += ctl_integer(response, "created") + ctl_integer(response, "deleted");
        json_decref(response);
        json_decref(body);
    }
    free(path);
    return status;
}

static void print(const struct ctl *ctl,
                  const char *topic,
                  const char *verb,
                  int64_t count,
                  int named)
{
    if (ctl->is_json) {
        /* "s+" joins two strings, so the key is "created" or "deleted". */
        json_t *json = json_pack("{ss s+I}", "topic", topic, verb, "d", (json_int_t)count);
        ctl_print_json(json);
        json_decref(json);
        return;
    }
    const char *rest =
        strcmp(verb, "create") == 0 ? "already existed" : "not found or already being deleted";
    terminal_print("topic %s: %lld shard%s %sd", topic, (long long)count,
                   terminal_plural((size_t)count), verb);
    if (count < named) {
        terminal_print(", %lld %s", (long long)(named - count), rest);
    }
    terminal_print("\n");
}

/* Other consumers of streams reset a shard when its lease is deleted. Here it would stay unread. */
static enum ctl_status check_not_listed(struct ctl *ctl, const char *topic, int count, char **names)
{
    json_t *response = NULL;
    char *path = client_path("/v1/topics/", topic, "/shards");
    enum ctl_status status =
        client_pages_ignoring(ctl->client, path, "shards", "UNKNOWN_TOPIC_OR_PARTITION", &response);
    free(path);

    const json_t *shards = json_object_get(response, "shards");
    for (size_t i = 0; i < json_array_size(shards) && status == CTL_OK; i++) {
        const json_t *shard = json_array_get(shards, i);
        bool is_listed = ctl_is_true(shard, "stream") && !ctl_is_true(shard, "unlisted");
        if (!is_listed || !ctl_text_is(shard, "phase", "live")) {
            continue;
        }
        for (int k = 0; k < count && status == CTL_OK; k++) {
            if (ctl_text_is(shard, "name", names[k])) {
                ctl_error(
                    "The stream still lists %s/%s. No listing would create it again, so no group "
                    "would read its records. Nothing was changed. Reset it with `rosterctl group "
                    "seek`, or add --force.",
                    topic, names[k]);
                status = CTL_REJECTED;
            }
        }
    }
    json_decref(response);
    return status;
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
    if (deletes && !ctl->is_forced) {
        enum ctl_status status = check_not_listed(ctl, argv[0], argc - 1, argv + 1);
        if (status != CTL_OK) {
            return status;
        }
    }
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
    enum ctl_status status = named_shards_send(ctl, argv[0], verb, names, weight, &count);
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
