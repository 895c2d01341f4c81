/* rosterctl topic import: creates a topic, and repeats the changes that have led to the shards of
 * an export. Children get the next numbers, so their order tells the order of the changes. The walk
 * is made twice; the first one only checks the file.
 *
 * Named shards keep their numbers, which the exports of groups refer to. So each vacant number gets
 * a placeholder, which is deleted at the end. */
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "server/core/limits.h"
#include "server/core/state/topic/shard_names.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/named_shards.h"

enum { BATCH_SHARDS = 100 }; /* in one request */

struct import {
    struct ctl *ctl;
    const char *topic;
    char *holder_group; /* the group that keeps sealed shards from being retired */
    const json_t *shards;
    bool sends;
    bool is_named;
    bool has_holder_group;
    enum ctl_status status;
};

static json_t *field(const struct import *im, size_t partition, const char *name)
{
    return json_object_get(json_array_get(im->shards, partition), name);
}

static bool has_state(const struct import *im, size_t partition, const char *state)
{
    return strcmp(ctl_text(json_array_get(im->shards, partition), "state"), state) == 0;
}

static size_t number_at(const json_t *list, size_t i)
{
    return (size_t)json_integer_value(json_array_get(list, i));
}

static void require(struct import *im, bool is_true, size_t partition, const char *problem)
{
    if (!is_true && im->status == CTL_OK) {
        ctl_error("partition %zu of the export %s. Nothing was changed.", partition, problem);
        im->status = CTL_USAGE;
    }
}

/* Takes ownership of [path] and [body]. */
static void submit(struct import *im, const char *method, char *path, json_t *body)
{
    json_t *response = NULL;
    if (im->sends && im->status == CTL_OK) {
        im->status = client_request(im->ctl->client, method, path, body, &response);
    }
    json_decref(response);
    json_decref(body);
    free(path);
}

/* ---- Names ---- */

static json_t *names_of(const struct import *im, size_t first, size_t end)
{
    json_t *names = json_array();
    for (size_t p = first; p < end; p++) {
        json_t *name = field(im, p, "name");
        if (name == NULL) {
            name = field(im, p, "former_name"); /* its deletion makes it a former name again */
        }
        if (name == NULL) {
            json_array_append_new(names, json_sprintf("~vacant~%zu", p));
        } else {
            json_array_append(names, name);
        }
    }
    return names;
}

/* Takes ownership of [names]. */
static void send_names(struct import *im, const char *verb, json_t *names, int64_t weight)
{
    int64_t count = 0;
    if (im->sends && im->status == CTL_OK) {
        im->status = named_shards_send(im->ctl, im->topic, verb, names, weight, &count);
    }
    json_decref(names);
}

static void check_names(struct import *im)
{
    json_t *names = names_of(im, 0, json_array_size(im->shards));
    json_t *seen = json_object();
    for (size_t p = 0; p < json_array_size(names); p++) {
        const char *name = json_string_value(json_array_get(names, p));
        json_int_t weight = json_integer_value(field(im, p, "weight"));
        require(im,
                name != NULL && shard_names_is_legal(span_from_cstr(name)) &&
                    json_object_get(seen, name) == NULL,
                p, "needs a valid, unique name");
        require(im, weight >= 0 && weight <= LIMIT_SHARD_WEIGHT, p, "has no valid weight");
        json_object_set_new(seen, name, json_true());
    }
    json_decref(seen);
    json_decref(names);
}

/* The calls that make named shards would add them to a topic that exists. */
static void check_absent(struct import *im)
{
    json_t *found = NULL;
    char *path = client_path("/v1/topics?prefix=", im->topic, "");
    im->status = client_pages(im->ctl->client, path, "topics", &found);
    const json_t *topics = json_object_get(found, "topics");
    for (size_t i = 0; i < json_array_size(topics); i++) {
        if (strcmp(ctl_text(json_array_get(topics, i), "topic"), im->topic) == 0) {
            ctl_error(
                "topic %s already exists; delete it first, or import under another name. Nothing "
                "was changed.",
                im->topic);
            im->status = CTL_REJECTED;
        }
    }
    json_decref(found);
    free(path);
}

static void weigh_and_delete(struct import *im)
{
    json_t *names = names_of(im, 0, json_array_size(im->shards));
    json_t *deleted = json_array();
    for (size_t first = 0, p = 0; p < json_array_size(names); p++) {
        json_int_t weight = json_integer_value(field(im, p, "weight"));
        if (weight != json_integer_value(field(im, p + 1, "weight"))) {
            send_names(im, "create", names_of(im, weight == 0 ? p + 1 : first, p + 1), weight);
            first = p + 1;
        }
        if (strcmp(ctl_text(json_array_get(im->shards, p), "phase"), "live") != 0) {
            json_array_append(deleted, json_array_get(names, p));
        }
    }
    send_names(im, "delete", deleted, -1);
    json_decref(names);
}

/* ---- Lineage ---- */

/* Takes ownership of [children], which may be NULL. */
static void change(struct import *im, const char *route, const json_t *partitions, json_t *children)
{
    json_t *ends = json_array();
    json_t *kept = json_array();
    for (size_t i = 0; i < json_array_size(partitions); i++) {
        size_t p = number_at(partitions, i);
        json_t *end = field(im, p, "end");
        require(im, json_is_integer(end) && json_integer_value(end) >= 0, p,
                "needs a non-negative end offset");
        json_t *shard = json_pack("{si sO}", "partition", (int)p, "end", end);
        if (has_state(im, p, "retired")) {
            json_object_set_new(shard, "is_retired", json_true());
        }
        json_array_append_new(ends, shard);
        if (has_state(im, p, "sealed")) {
            json_array_append_new(kept, json_pack("{ss si si}", "topic", im->topic, "partition",
                                                  (int)p, "offset", 0));
        }
    }
    if (json_array_size(kept) > 0) {
        im->has_holder_group = true;
        submit(im, "POST", client_path("/v1/groups/", im->holder_group, "/offsets"),
               json_pack("{sO}", "offsets", kept));
    }
    json_decref(kept);
    submit(im, "POST", client_path("/v1/topics/", im->topic, route),
           json_pack("{so so*}", "shards", ends, "children", children));
}

/* These two add the partitions that begin at [first], and return where the next ones begin. */
static size_t add_roots(struct import *im, size_t first)
{
    size_t count = first;
    while (count < json_array_size(im->shards) &&
           json_array_size(field(im, count, "parents")) == 0) {
        count++;
    }
    if (im->is_named) {
        send_names(im, "create", names_of(im, first, count), -1);
    } else if (first == 0) {
        submit(im, "POST", client_path("/v1/topics", "", ""),
               json_pack("{ss si}", "topic", im->topic, "partitions", (int)count));
    } else {
        submit(im, "PUT", client_path("/v1/topics/", im->topic, "/partitions"),
               json_pack("{si}", "partitions", (int)count));
    }
    return count;
}

static size_t add_children(struct import *im, size_t first)
{
    const json_t *parents = field(im, first, "parents");
    size_t count = json_array_size(parents);
    bool fits = count == 1 ? json_equal(parents, field(im, first + 1, "parents"))
                           : count == 2 && number_at(parents, 0) != number_at(parents, 1);
    for (size_t i = 0; i < count; i++) {
        size_t p = number_at(parents, i);
        fits = fits && p < first && !has_state(im, p, "active") &&
               number_at(field(im, p, "children"), 0) == first;
    }
    require(im, fits, first, "has parents that match no split or merge");
    size_t end = first + (count == 1 ? 2 : 1);
    change(im, count == 1 ? "/shards/split" : "/shards/merge", parents,
           im->is_named ? names_of(im, first, end) : NULL);
    return end;
}

/* Reports the ends of active shards, or seals the others that have no children. */
static void end_leaves(struct import *im, bool is_active)
{
    json_t *part = json_array();
    size_t count = json_array_size(im->shards);
    for (size_t p = 0; p < count; p++) {
        bool is_due = is_active ? !json_is_null(field(im, p, "end"))
                                : json_array_size(field(im, p, "children")) == 0;
        if (is_due && has_state(im, p, "active") == is_active) {
            json_array_append_new(part, json_integer((json_int_t)p));
        }
        if (json_array_size(part) >= (p + 1 == count ? 1 : BATCH_SHARDS)) {
            change(im, is_active ? "/shards/end" : "/shards/seal", part, NULL);
            json_array_clear(part);
        }
    }
    json_decref(part);
}

static void walk(struct import *im)
{
    size_t count = json_array_size(im->shards);
    for (size_t p = 0; p < count; p++) {
        require(im, json_integer_value(field(im, p, "partition")) == (json_int_t)p, p,
                "is missing");
        require(
            im,
            has_state(im, p, "active") || has_state(im, p, "sealed") || has_state(im, p, "retired"),
            p, "is not active, sealed or retired");
        require(im, number_at(field(im, p, "children"), 0) < count, p,
                "has a child that is missing");
    }
    for (size_t p = 0; p < count;) {
        p = json_array_size(field(im, p, "parents")) == 0 ? add_roots(im, p) : add_children(im, p);
    }
    end_leaves(im, false);
    end_leaves(im, true);
    if (im->is_named) {
        weigh_and_delete(im);
    }
}

static void print(const struct import *im)
{
    int count = (int)json_array_size(im->shards);
    if (im->ctl->is_json) {
        json_t *json = json_pack("{sb si ss?}", "executed", im->sends, "partition_count", count,
                                 "holder_group", im->has_holder_group ? im->holder_group : NULL);
        ctl_print_json(json);
        json_decref(json);
    } else if (!im->sends) {
        printf("Nothing was changed. Add --execute to create the topic %s with %d partitions.\n",
               im->topic, count);
    } else {
        printf("topic %s imported with %d partitions\n", im->topic, count);
        if (im->has_holder_group) {
            printf(
                "The group %s keeps its sealed partitions from being retired. Delete that group "
                "when you have imported the others.\n",
                im->holder_group);
        }
    }
}

enum ctl_status topic_import_run(struct ctl *ctl, int argc, char **argv)
{
    json_error_t error;
    json_t *file = strcmp(argv[1], "-") == 0
                       ? json_loadf(stdin, JSON_REJECT_DUPLICATES, &error)
                       : json_load_file(argv[1], JSON_REJECT_DUPLICATES, &error);
    struct import im = {.ctl = ctl, .topic = argv[0], .shards = json_object_get(file, "shards")};
    (void)argc;
    if (json_array_size(im.shards) == 0) {
        ctl_error("%s is not an export of a topic: %s", argv[1],
                  file == NULL ? error.text : "it has no shards");
        json_decref(file);
        return CTL_USAGE;
    }
    ensure(asprintf(&im.holder_group, "import.%s", im.topic) > 0);
    im.is_named = field(&im, 0, "phase") != NULL;
    check_names(&im);
    walk(&im);
    if (im.is_named && im.status == CTL_OK) {
        check_absent(&im);
    }
    if (ctl->executes) {
        im.sends = true;
        walk(&im);
    }
    if (im.status == CTL_OK) {
        print(&im);
    } else if (client_has_changed(ctl->client)) {
        ctl_error("the topic is incomplete; delete it with --execute, and import it again");
        im.status = CTL_UNKNOWN;
    }
    free(im.holder_group);
    json_decref(file);
    return im.status;
}
