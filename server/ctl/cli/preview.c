#include "server/ctl/cli/preview.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/shell.h"
#include "server/ctl/cli/json_items.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/shard_filter.h"

enum { NAMED_GROUPS = 10 };

static enum ctl_status check_deletable(struct ctl *ctl, const char *kind, const char *name)
{
    json_t *response;
    char prefix[32];
    snprintf(prefix, sizeof prefix, "/v1/%ss/", kind);
    char *path = client_path(prefix, name, "");
    enum ctl_status status = client_request(ctl->client, "GET", path, NULL, &response);
    if (json_array_size(json_object_get(response, "members")) > 0) {
        ctl_error("group %s has members, so it cannot be deleted; stop them first", name);
        status = CTL_REJECTED;
    }
    json_decref(response);
    free(path);
    return status;
}

static bool has_group(struct ctl *ctl, const char *name)
{
    char *path = client_path("/v1/groups/", name, "");
    json_t *response = client_probe(ctl->client, path);
    bool exists = response != NULL;
    json_decref(response);
    free(path);
    return exists;
}

/* The groups that use a topic. There may be too many to keep them parsed. */
struct topic_groups {
    bool is_json;
    size_t count;
    json_t *first;         /* those that the text names */
    struct json_items all; /* only for JSON */
};

static struct topic_groups topic_groups_of(const struct ctl *ctl)
{
    return (struct topic_groups){
        .is_json = ctl->is_json, .first = json_array(), .all = {.key = "groups"}};
}

static void topic_groups_close(struct topic_groups *groups)
{
    json_decref(groups->first);
    buf_close(&groups->all.text);
}

static void take_groups(void *ctx, json_t *page)
{
    struct topic_groups *groups = ctx;
    json_t *items = json_object_get(page, "groups");
    groups->count += json_array_size(items);
    if (groups->is_json) {
        json_items_extend(&groups->all, items);
        return;
    }
    for (size_t i = 0; i < json_array_size(items); i++) {
        if (json_array_size(groups->first) < NAMED_GROUPS) {
            json_array_append(groups->first, json_array_get(items, i));
        }
    }
}

static enum ctl_status fetch_groups(struct ctl *ctl, const char *topic, struct topic_groups *groups)
{
    char *path = client_path("/v1/groups?topic=", topic, "");
    enum ctl_status status =
        client_visit_pages(ctl->client, path, (struct client_visitor){take_groups, groups});
    free(path);
    return status;
}

void preview_warn(void)
{
    fflush(stdout);
    ctl_error("Nothing was changed. Add --execute to delete.");
}

static void print_groups(const struct topic_groups *groups, const char *topic)
{
    for (size_t i = 0; i < json_array_size(groups->first); i++) {
        const json_t *group = json_array_get(groups->first, i);
        char *name = json_dumps(json_object_get(group, "group"), JSON_ENCODE_ANY);
        terminal_print("group %s uses this topic (members: %s)\n", name,
                       ctl_text(group, "member_count"));
        free(name);
    }
    if (groups->count > NAMED_GROUPS) {
        terminal_print("For all %zu groups, see rosterctl group list --topic %s\n", groups->count,
                       shell_value(span_from_cstr(topic)).text);
    }
}

enum ctl_status preview_deletion(struct ctl *ctl,
                                 const char *kind,
                                 const char *name,
                                 enum preview_existence existence,
                                 const char *loss)
{
    /* Only a group may be missing, since it may exist only at Kafka. */
    bool needs_check = true;
    if (existence == PREVIEW_MAY_BE_MISSING) {
        needs_check = has_group(ctl, name);
    }
    enum ctl_status status = CTL_OK;
    if (needs_check) {
        status = check_deletable(ctl, kind, name);
    }
    bool is_topic = strcmp(kind, "topic") == 0;
    struct topic_groups groups = topic_groups_of(ctl);
    if (status == CTL_OK && is_topic) {
        status = fetch_groups(ctl, name, &groups);
    }

    if (status == CTL_OK && ctl->is_json) {
        json_t *json = json_pack("{sb so?}", "executed", false, kind, json_string(name));
        if (is_topic) {
            json_object_set_new(json, "groups", json_array());
        }
        json_items_print_object(json, &groups.all, 1);
        json_decref(json);
    } else if (status == CTL_OK) {
        terminal_print("%s %s: this would delete %s\n", kind, name, loss);
        print_groups(&groups, name);
    }
    if (status == CTL_OK) {
        preview_warn();
    }
    topic_groups_close(&groups);
    return status;
}

/* Adds the shards that are not being deleted yet, by name. A value is true if a stream lists it. */
static void index_shards(void *shards, json_t *page)
{
    size_t i;
    const json_t *shard;
    json_array_foreach(json_object_get(page, "shards"), i, shard)
    {
        if (json_object_get(shard, "name") != NULL && !ctl_text_is(shard, "phase", "deleting")) {
            bool is_listed = ctl_is_true(shard, "stream") && !ctl_is_true(shard, "unlisted");
            json_object_set_new(shards, ctl_text(shard, "name"), json_boolean(is_listed));
        }
    }
}

/* The leader rejects such a deletion, so its preview must fail too. */
static enum ctl_status check_not_listed(const json_t *shards, int count, char **names)
{
    for (int i = 0; i < count; i++) {
        if (ctl_is_true(shards, names[i])) {
            ctl_error(
                "the stream still lists %s, so its deletion needs --force. To read it again, use "
                "rosterctl group seek instead.",
                names[i]);
            return CTL_REJECTED;
        }
    }
    return CTL_OK;
}

enum ctl_status preview_shard_deletion(struct ctl *ctl, const char *topic, int count, char **names)
{
    json_t *shards = json_object();
    struct topic_groups groups = topic_groups_of(ctl);
    char *path = client_path("/v1/topics/", topic, "/shards");
    struct shard_filter filter = {path, "shards", .ids = json_object()};
    for (int i = 0; i < count; i++) {
        shard_filter_add(filter.ids, topic, names[i]);
    }
    enum ctl_status status =
        shard_filter_visit(ctl->client, filter, (struct client_visitor){index_shards, shards});
    json_decref(filter.ids);
    free(path);
    if (status == CTL_OK && !ctl->is_forced) {
        status = check_not_listed(shards, count, names);
    }
    if (status == CTL_OK) {
        status = fetch_groups(ctl, topic, &groups);
    }
    if (status == CTL_OK) {
        json_t *json = json_pack("{sb ss s[] s[] s[]}", "executed", false, "topic", topic, "shards",
                                 "unknown", "groups");
        for (int i = 0; i < count; i++) {
            bool exists = json_object_get(shards, names[i]) != NULL;
            json_array_append_new(json_object_get(json, exists ? "shards" : "unknown"),
                                  json_string(names[i]));
            if (!ctl->is_json) {
                terminal_print("shard %s/%s: %s\n", topic, names[i],
                               exists ? "this would delete the shard, and its offset in every group"
                                      : "unknown, or already being deleted");
            }
        }
        if (ctl->is_json) {
            json_items_print_object(json, &groups.all, 1);
        } else {
            print_groups(&groups, topic);
        }
        preview_warn();
        json_decref(json);
    }
    json_decref(shards);
    topic_groups_close(&groups);
    return status;
}
