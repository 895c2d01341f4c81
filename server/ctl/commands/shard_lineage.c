/* rosterctl shard split, merge, seal and end */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "rpc/base/ensure.h"
#include "server/core/state/topic/shard_names.h"
#include "server/ctl/cli/interrupt.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/named_shards.h"
#include "server/ctl/commands/requirements.h"
#include "server/ctl/commands/seek_plan.h"
#include "server/ctl/ctl.h"

/* Whether an operand must have "=END". */
enum end_rule { END_OPTIONAL, END_REQUIRED };

/* Returns NULL if the operand is wrong, after printing why. */
static json_t *read_shard(const char *text, enum end_rule rule)
{
    const char *mark = strrchr(text, '=');
    size_t len = strlen(text);
    json_int_t offset = -1;
    bool is_end_valid = rule == END_OPTIONAL;
    if (mark != NULL) {
        len = (size_t)(mark - text);
        offset = seek_plan_number(mark + 1);
        is_end_valid = offset >= 0;
    }
    if (!shard_names_is_legal(span_of(text, len)) || !is_end_valid) {
        ctl_error("expected NAME=END%s, not %s; NAME is a shard's name or number, END an offset",
                  rule == END_REQUIRED ? "" : ", or NAME if its end was reported", text);
        return NULL;
    }

    json_t *shard = json_object();
    ensure(shard != NULL);
    json_object_set_new(shard, "name", json_stringn(text, len));
    json_object_set_new(shard, "end", offset < 0 ? json_null() : json_integer(offset));
    return shard;
}

static json_t *read_shards(int count, char **texts, enum end_rule rule)
{
    json_t *list = json_array();
    json_t *body = json_object();
    ensure(list != NULL && body != NULL);
    json_object_set_new(body, "shards", list);
    for (int i = 0; i < count; i++) {
        json_t *shard = read_shard(texts[i], rule);
        if (shard == NULL) {
            json_decref(body);
            return NULL;
        }
        json_array_append_new(list, shard);
    }
    return body;
}

static void print(const json_t *response, const char *done, const char *names)
{
    size_t i;
    const json_t *child;
    const json_t *children = json_object_get(response, "children");
    terminal_print("topic %s: %s", ctl_text(response, "topic"), done);
    if (names != NULL) {
        terminal_print(", children %s\n", names);
        return;
    }
    json_array_foreach(children, i, child)
    {
        terminal_print("%s%lld", i == 0 ? ", children " : " and ",
                       (long long)json_integer_value(child));
    }
    terminal_print("\n");
}

/* Ends do not depend on each other, so those that exceed one request are reported in batches. */
static enum ctl_status post_ends(struct ctl *ctl,
                                 const char *path,
                                 const json_t *shards,
                                 json_t **response)
{
    enum ctl_status status = CTL_OK;
    interrupt_set_advice("Some ends may already be reported. It is safe to report them again.");
    for (size_t at = 0; at < json_array_size(shards) && status == CTL_OK;) {
        json_t *body = json_pack("{so}", "shards", named_shards_next_batch(shards, SIZE_MAX, &at));
        json_decref(*response);
        status = client_request(ctl->client, "POST", path, body, response);
        json_decref(body);
    }
    if (status != CTL_OK && client_has_changed(ctl->client)) {
        interrupt_print_advice();
        return CTL_UNKNOWN;
    }
    return status;
}

/* [argv] has the topic, then shards as "3", "3=17" or "alice=17". [change] is the last segment of
 * the request path. [done] is printed on success. */
static enum ctl_status change_shards(struct ctl *ctl,
                                     const char *change,
                                     const char *done,
                                     enum end_rule rule,
                                     int argc,
                                     char **argv)
{
    char after[32];
    json_t *response = NULL;
    json_t *body = read_shards(argc - 1, argv + 1, rule);
    if (body == NULL) {
        return CTL_USAGE;
    }
    snprintf(after, sizeof after, "/shards/%s", change);
    char *path = client_path("/v1/topics/", argv[0], after);
    if (ctl->shard_lineage.children != NULL) {
        json_object_set_new(body, "children", named_shards_parse(ctl->shard_lineage.children));
    }

    enum ctl_status status;
    if (strcmp(change, "end") == 0) {
        status = post_ends(ctl, path, json_object_get(body, "shards"), &response);
    } else {
        status = client_request(ctl->client, "POST", path, body, &response);
    }
    free(path);
    json_decref(body);
    if (status == CTL_OK && ctl->is_json) {
        ctl_print_json(response);
    } else if (status == CTL_OK) {
        print(response, done, ctl->shard_lineage.children);
    }
    json_decref(response);
    return status;
}

enum ctl_status shard_split_run(struct ctl *ctl, int argc, char **argv)
{
    return change_shards(ctl, "split", "split", END_OPTIONAL, argc, argv);
}

/* [argv] is as for change_shards(). */
static enum ctl_status guard_merge(struct ctl *ctl, char **argv)
{
    json_t *body = read_shards(2, argv + 1, END_OPTIONAL);
    if (body == NULL) {
        return CTL_USAGE;
    }
    const json_t *parents = json_object_get(body, "shards");
    enum ctl_status status =
        requirements_guard_merge(ctl, argv[0], ctl_text(json_array_get(parents, 0), "name"),
                                 ctl_text(json_array_get(parents, 1), "name"));
    json_decref(body);
    return status;
}

enum ctl_status shard_merge_run(struct ctl *ctl, int argc, char **argv)
{
    /* Only named shards have requirements, and their child needs a name. */
    if (ctl->shard_lineage.children != NULL) {
        enum ctl_status status = guard_merge(ctl, argv);
        if (status != CTL_OK) {
            return status;
        }
    }
    return change_shards(ctl, "merge", "merged", END_OPTIONAL, argc, argv);
}

enum ctl_status shard_seal_run(struct ctl *ctl, int argc, char **argv)
{
    return change_shards(ctl, "seal", "sealed", END_OPTIONAL, argc, argv);
}

enum ctl_status shard_end_run(struct ctl *ctl, int argc, char **argv)
{
    return change_shards(ctl, "end", "end reported", END_REQUIRED, argc, argv);
}
