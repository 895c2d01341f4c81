/* rosterctl topic import: creates a topic with the shards of an export. The walk is made twice; the
 * first one only checks the file.
 *
 * In a numbered topic children get the next numbers, so their order tells which splits and merges
 * to repeat. In a named topic any number may be a parent of any other, so its shards are declared
 * with their parents, and get their ends afterwards.
 *
 * Named shards keep their numbers, which the exports of groups refer to. So each vacant number gets
 * a placeholder. The request that creates it also deletes it, so that an interrupted import leaves
 * none to the workers. Only one that is part of the lineage has to stay until the end. */
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/shell.h"
#include "server/core/limits.h"
#include "server/core/state/topic/label_list.h"
#include "server/core/state/topic/parent_key.h"
#include "server/core/state/topic/shard_names.h"
#include "server/ctl/cli/input.h"
#include "server/ctl/cli/interrupt.h"
#include "server/ctl/cli/json_shape.h"
#include "server/ctl/cli/list.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/named_shards.h"

enum { BATCH_SHARDS = 100 }; /* in one request */

struct import {
    struct ctl *ctl;
    const char *topic;
    char *holder_group; /* the group that keeps sealed shards from being retired */
    const json_t *shards;
    size_t *order; /* all partitions, parents first */
    bool sends;    /* false in the walk that only checks */
    bool is_named;
    bool has_holder_group;
    enum ctl_status status; /* after a failure, nothing is sent or reported */
};

static json_t *field(const struct import *import, size_t partition, const char *name)
{
    return json_object_get(json_array_get(import->shards, partition), name);
}

static bool has_state(const struct import *import, size_t partition, const char *state)
{
    return ctl_text_is(json_array_get(import->shards, partition), "state", state);
}

static size_t number_at(const json_t *list, size_t i)
{
    return (size_t)json_integer_value(json_array_get(list, i));
}

static void require(struct import *import, bool is_true, size_t partition, const char *problem)
{
    if (!is_true && import->status == CTL_OK) {
        ctl_error("partition %zu of the export %s. Nothing was changed.", partition, problem);
        import->status = CTL_USAGE;
    }
}

/* Takes ownership of [path] and [body]. */
static void submit(struct import *import, const char *method, char *path, json_t *body)
{
    json_t *response = NULL;
    if (import->sends && import->status == CTL_OK) {
        import->status = client_request(import->ctl->client, method, path, body, &response);
    }
    json_decref(response);
    json_decref(body);
    free(path);
}

/* ---- Names ---- */

static json_t *name_of(const struct import *import, size_t partition)
{
    json_t *name = field(import, partition, "name");
    if (name == NULL) {
        /* Its deletion makes it a former name again. */
        name = field(import, partition, "former_name");
    }
    if (name == NULL) {
        return json_sprintf("~vacant~%zu", partition);
    }
    return json_incref(name);
}

/* Whether nothing is left of the shard that had this number. */
static bool is_unused(const struct import *import, size_t partition)
{
    bool has_name =
        field(import, partition, "name") != NULL || field(import, partition, "former_name") != NULL;
    bool is_linked = json_array_size(field(import, partition, "parents")) > 0 ||
                     json_array_size(field(import, partition, "children")) > 0;
    return import->is_named && !has_name && !is_linked;
}

static json_t *names_of(const struct import *import, size_t first, size_t end)
{
    json_t *names = json_array();
    for (size_t p = first; p < end; p++) {
        json_array_append_new(names, name_of(import, p));
    }
    return names;
}

/* Takes ownership of [names]. */
static void send_names(struct import *import, const char *verb, json_t *names, int64_t weight)
{
    int64_t count = 0;
    if (import->sends && import->status == CTL_OK) {
        import->status = named_shards_send(import->ctl, import->topic, verb, names, weight, &count);
    }
    json_decref(names);
}

static void check_names(struct import *import)
{
    json_t *names = names_of(import, 0, json_array_size(import->shards));
    json_t *seen = json_object();
    for (size_t p = 0; p < json_array_size(names); p++) {
        const char *name = json_string_value(json_array_get(names, p));
        json_int_t weight = json_integer_value(field(import, p, "weight"));
        bool is_legal = name != NULL && shard_names_is_legal(span_from_cstr(name));
        require(import, is_legal && json_object_get(seen, name) == NULL, p,
                "needs a valid, unique name");
        require(import, weight >= 0 && weight <= LIMIT_SHARD_WEIGHT, p, "has no valid weight");
        json_object_set_new(seen, name, json_true());
    }
    json_decref(seen);
    json_decref(names);
}

/* The calls that make named shards would add them to a topic that exists. */
static void check_absent(struct import *import)
{
    json_t *found = NULL;
    char *path = client_path("/v1/topics?prefix=", import->topic, "");
    import->status = client_pages(import->ctl->client, path, "topics", &found);
    const json_t *topics = json_object_get(found, "topics");
    for (size_t i = 0; i < json_array_size(topics); i++) {
        if (ctl_text_is(json_array_get(topics, i), "topic", import->topic)) {
            ctl_error(
                "topic %s already exists; delete it first, or import under another name. Nothing "
                "was changed.",
                import->topic);
            import->status = CTL_REJECTED;
        }
    }
    json_decref(found);
    free(path);
}

/* Creating a shard that exists sets its weight. Consecutive shards of equal weight are sent
 * together. */
static void set_weights(struct import *import)
{
    size_t first = 0;
    for (size_t p = 0; p < json_array_size(import->shards); p++) {
        json_int_t weight = json_integer_value(field(import, p, "weight"));
        json_int_t next_weight =
            json_integer_value(field(import, p + 1, "weight")); /* 0 at the end */
        if (weight == next_weight) {
            continue;
        }
        if (weight != 0) {
            send_names(import, "create", names_of(import, first, p + 1), weight);
        }
        first = p + 1;
    }
}

static bool are_labels_valid(const json_t *labels)
{
    for (size_t i = 0; i < json_array_size(labels); i++) {
        if (!label_is_legal(span_from_cstr(json_string_value(json_array_get(labels, i))))) {
            return false;
        }
    }
    return true;
}

/* A child has inherited the requirements of its parents, but may have had others since. */
static void set_requirements(struct import *import)
{
    if (!list_has_values(import->shards, "requires")) {
        return;
    }
    json_t *labels_by_name = json_object();
    for (size_t p = 0; p < json_array_size(import->shards); p++) {
        json_t *labels = field(import, p, "requires");
        require(import, are_labels_valid(labels), p, "requires an invalid label");
        if (json_array_size(field(import, p, "parents")) > 0) {
            json_t *name = name_of(import, p);
            json_object_set_new(labels_by_name, json_string_value(name),
                                json_is_array(labels) ? json_incref(labels) : json_array());
            json_decref(name);
        }
    }
    if (import->sends && import->status == CTL_OK) {
        import->status = named_shards_send_requirements(import->ctl, import->topic, labels_by_name);
    }
    json_decref(labels_by_name);
}

static void mark_unlisted(struct import *import)
{
    json_t *names = json_array();
    for (size_t p = 0; p < json_array_size(import->shards); p++) {
        if (json_is_true(field(import, p, "unlisted")) && !is_unused(import, p)) {
            json_array_append_new(names, name_of(import, p));
        }
    }
    send_names(import, "unlist", names, NAMED_SHARDS_NO_WEIGHT);
}

/* Deletes the shards that were created only to keep the lineage of the others. */
static void delete_placeholders(struct import *import)
{
    json_t *names = names_of(import, 0, json_array_size(import->shards));
    json_t *deleted = json_array();
    for (size_t p = 0; p < json_array_size(names); p++) {
        if (named_shards_is_deleted(json_array_get(import->shards, p)) && !is_unused(import, p)) {
            json_array_append(deleted, json_array_get(names, p));
        }
    }
    if (import->sends && import->status == CTL_OK) {
        /* A stream may still list a shard that was deleted with force. */
        int64_t count = 0;
        import->status = named_shards_send_deletions(import->ctl, import->topic, deleted,
                                                     /*is_forced=*/true, &count);
    }
    json_decref(deleted);
    json_decref(names);
}

/* ---- Lineage ---- */

/* Counts the children of each partition, and checks the links to them. */
static size_t *count_children(struct import *import)
{
    size_t count = json_array_size(import->shards);
    size_t *children = memory_new(count * sizeof *children);
    for (size_t p = 0; p < count; p++) {
        const json_t *parents = field(import, p, "parents");
        bool is_pair =
            json_array_size(parents) == 2 && number_at(parents, 0) != number_at(parents, 1);
        require(import, json_array_size(parents) < 2 || is_pair, p,
                "may have at most two parents, which must differ");
        for (size_t i = 0; i < json_array_size(parents); i++) {
            size_t parent = number_at(parents, i);
            require(import, parent < count && !has_state(import, parent, "active"), p,
                    "has a parent that is missing or active");
            if (parent < count) {
                children[parent]++;
            }
        }
    }
    return children;
}

/* Kahn's algorithm, from the back: a shard is placed when all of its children are. */
static void sort_parents_first(struct import *import)
{
    size_t count = json_array_size(import->shards);
    size_t *children = count_children(import);
    import->order = memory_new(count * sizeof *import->order);
    size_t unplaced = count;
    for (size_t p = count; p > 0; p--) {
        if (children[p - 1] == 0) {
            import->order[--unplaced] = p - 1;
        }
    }
    for (size_t at = count; at > unplaced && import->status == CTL_OK; at--) {
        const json_t *parents = field(import, import->order[at - 1], "parents");
        for (size_t i = 0; i < json_array_size(parents); i++) {
            size_t parent = number_at(parents, i);
            children[parent]--;
            if (children[parent] == 0) {
                import->order[--unplaced] = parent;
            }
        }
    }
    for (size_t p = 0; p < count; p++) {
        require(import, children[p] == 0, p, "is in a cycle of parents, or leads to one");
    }
    free(children);
}

/* Whether the shard could be retired before all groups have been imported. */
static bool needs_holder(const struct import *import, size_t partition)
{
    if (json_is_true(field(import, partition, "stream"))) {
        return ctl_text_is(json_array_get(import->shards, partition), "phase", "live");
    }
    return has_state(import, partition, "sealed");
}

/* Gives the holder group an offset in those of the [partitions] that need one. */
static void hold(struct import *import, const json_t *partitions)
{
    json_t *offsets = json_array();
    for (size_t i = 0; i < json_array_size(partitions); i++) {
        size_t p = number_at(partitions, i);
        if (needs_holder(import, p)) {
            json_array_append_new(offsets, json_pack("{ss si si}", "topic", import->topic,
                                                     "partition", (int)p, "offset", 0));
        }
    }
    if (json_array_size(offsets) > 0) {
        import->has_holder_group = true;
        submit(import, "POST", client_path("/v1/groups/", import->holder_group, "/seek"),
               json_pack("{sO}", "offsets", offsets));
    }
    json_decref(offsets);
}

/* Posts [partitions] and their end offsets to a [route] of the topic. */
static void change(struct import *import, const char *route, const json_t *partitions)
{
    /* This comes first, or the shards could be retired as soon as they are sealed. */
    hold(import, partitions);

    json_t *ends = json_array();
    for (size_t i = 0; i < json_array_size(partitions); i++) {
        size_t p = number_at(partitions, i);
        json_t *end = field(import, p, "end");
        require(import, json_is_integer(end) && json_integer_value(end) >= 0, p,
                "needs a non-negative end offset");
        json_t *shard = json_pack("{si sO}", "partition", (int)p, "end", end);
        if (has_state(import, p, "retired")) {
            json_object_set_new(shard, "retired", json_true());
        }
        json_array_append_new(ends, shard);
    }
    submit(import, "POST", client_path("/v1/topics/", import->topic, route),
           json_pack("{so}", "shards", ends));
}

/* Whether the partition [first] is the first of a split's two children, or the child of a merge. */
static bool has_valid_parents(const struct import *import, size_t first)
{
    const json_t *parents = field(import, first, "parents");
    size_t count = json_array_size(parents);
    bool is_split = count == 1 && json_equal(parents, field(import, first + 1, "parents"));
    bool is_merge = count == 2 && number_at(parents, 0) != number_at(parents, 1);
    if (!is_split && !is_merge) {
        return false;
    }

    for (size_t i = 0; i < count; i++) {
        size_t parent = number_at(parents, i);
        bool names_child = number_at(field(import, parent, "children"), 0) == first;
        if (parent >= first || !names_child) {
            return false;
        }
    }
    return true;
}

/* These two add the partitions that begin at [first], and return where the next ones begin. */
static size_t add_roots(struct import *import, size_t first)
{
    size_t count = first;
    while (count < json_array_size(import->shards) &&
           json_array_size(field(import, count, "parents")) == 0) {
        count++;
    }
    if (first == 0) {
        submit(import, "POST", client_path("/v1/topics", "", ""),
               json_pack("{ss si}", "topic", import->topic, "partition_count", (int)count));
    } else {
        submit(import, "PUT", client_path("/v1/topics/", import->topic, "/partitions"),
               json_pack("{si}", "partition_count", (int)count));
    }
    return count;
}

static size_t add_children(struct import *import, size_t first)
{
    require(import, has_valid_parents(import, first), first,
            "has parents that match no split or merge");

    const json_t *parents = field(import, first, "parents");
    bool is_split = json_array_size(parents) == 1;
    size_t end = first + (is_split ? 2 : 1);
    change(import, is_split ? "/shards/split" : "/shards/merge", parents);
    return end;
}

/* Repeats the changes of a numbered topic. */
static void add_numbered(struct import *import)
{
    for (size_t p = 0; p < json_array_size(import->shards);) {
        if (json_array_size(field(import, p, "parents")) == 0) {
            p = add_roots(import, p);
        } else {
            p = add_children(import, p);
        }
    }
}

/* Creates the partitions before [end] from their [items], of which it takes ownership. A deleted
 * placeholder keeps its number from the later shards, since a number is reused only after an hour.
 */
static void create_named(struct import *import, json_t *items, size_t end)
{
    size_t first = end - json_array_size(items);
    for (size_t at = 0; at < json_array_size(items);) {
        size_t batch_first = first + at;
        json_t *batch = named_shards_next_batch(items, NAMED_SHARDS_BATCH, &at);
        json_t *unused = json_array();
        for (size_t p = batch_first; p < first + at; p++) {
            if (is_unused(import, p)) {
                json_array_append_new(unused, name_of(import, p));
            }
        }
        submit(import, "POST", client_path("/v1/topics/", import->topic, "/shards"),
               json_pack("{so so}", "create", batch, "delete", unused));
    }
    json_decref(items);
}

/* Creates the shards by number. Roster links a child to a parent that comes later, but only if that
 * is in a later request. */
static void add_named(struct import *import)
{
    json_t *batch = json_array();
    size_t batch_end = SIZE_MAX; /* the first parent that comes after a child in the batch */
    for (size_t p = 0; p < json_array_size(import->shards); p++) {
        if (p == batch_end) {
            create_named(import, batch, p);
            batch = json_array();
            batch_end = SIZE_MAX;
        }
        const json_t *parents = field(import, p, "parents");
        json_t *names = json_array();
        for (size_t i = 0; i < json_array_size(parents); i++) {
            size_t parent = number_at(parents, i);
            json_array_append_new(names, name_of(import, parent));
            if (parent > p && parent < batch_end) {
                batch_end = parent;
            }
        }
        bool is_stream = json_is_true(field(import, p, "stream")) && !is_unused(import, p);
        json_array_append_new(
            batch, json_pack("{so so sb sO*}", "name", name_of(import, p), "parents", names,
                             "stream", is_stream, "requires", field(import, p, "requires")));
    }
    create_named(import, batch, json_array_size(import->shards));
}

static bool are_keys_valid(const json_t *keys)
{
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const char *text = json_string_value(json_array_get(keys, i));
        if (text == NULL || parent_key_parse(span_from_cstr(text)) == 0) {
            return false;
        }
    }
    return json_array_size(keys) > 0 && json_array_size(keys) <= SHARD_PARENTS;
}

/* A stream shard may have parents to which it has no link. Without their keys, Roster would reject
 * each listing that has such a parent. */
static void restore_parent_keys(struct import *import)
{
    json_t *items = json_array();
    for (size_t p = 0; p < json_array_size(import->shards); p++) {
        json_t *keys = field(import, p, "parent_keys");
        if (keys != NULL) {
            require(import, are_keys_valid(keys), p, "has invalid parent keys");
            json_array_append_new(
                items, json_pack("{so sO}", "name", name_of(import, p), "parent_keys", keys));
        }
    }
    send_names(import, "create", items, NAMED_SHARDS_NO_WEIGHT);
}

/* ---- Ends ---- */

static bool lacks_end(const struct import *import, size_t partition)
{
    return json_is_null(field(import, partition, "end"));
}

static bool needs_seal(const struct import *import, size_t partition)
{
    if (has_state(import, partition, "active")) {
        return false;
    }
    if (import->is_named) {
        return !lacks_end(import, partition);
    }
    /* A numbered shard with children has got its end from its split or merge. */
    return json_array_size(field(import, partition, "children")) == 0;
}

static void seal(struct import *import, const json_t *partitions)
{
    change(import, "/shards/seal", partitions);
}

static void report_ends(struct import *import, const json_t *partitions)
{
    change(import, "/shards/end", partitions);
}

/* A request retires its shards by ascending number, and each only after its parents. */
static bool needs_new_request(const struct import *import, size_t partition)
{
    const json_t *parents = field(import, partition, "parents");
    bool has_higher_parent = number_at(parents, 0) > partition || number_at(parents, 1) > partition;
    return has_higher_parent && has_state(import, partition, "retired");
}

static bool needs_end(const struct import *import, size_t partition)
{
    return has_state(import, partition, "active") && !lacks_end(import, partition);
}

static void send_selected(struct import *import,
                          bool (*is_selected)(const struct import *, size_t partition),
                          void (*send_batch)(struct import *, const json_t *partitions))
{
    json_t *batch = json_array();
    for (size_t i = 0; i < json_array_size(import->shards); i++) {
        size_t p = import->order[i];
        if (is_unused(import, p) || !is_selected(import, p)) {
            continue;
        }
        size_t size = json_array_size(batch);
        if (size == BATCH_SHARDS || (size > 0 && needs_new_request(import, p))) {
            send_batch(import, batch);
            json_array_clear(batch);
        }
        json_array_append_new(batch, json_integer((json_int_t)p));
    }
    if (json_array_size(batch) > 0) {
        send_batch(import, batch);
    }
    json_decref(batch);
}

/* ---- The command ---- */

static void walk(struct import *import)
{
    size_t count = json_array_size(import->shards);
    for (size_t p = 0; p < count; p++) {
        require(import, json_integer_value(field(import, p, "partition")) == (json_int_t)p, p,
                "is missing");
        bool has_ended = has_state(import, p, "sealed") || has_state(import, p, "retired");
        require(import, has_state(import, p, "active") || has_ended, p,
                "is not active, sealed or retired");
        require(import, number_at(field(import, p, "children"), 0) < count, p,
                "has a child that is missing");
        require(import, import->is_named || field(import, p, "name") == NULL, p,
                "has a name, so partition 0 needs its phase");
    }

    if (import->is_named) {
        add_named(import);
        restore_parent_keys(import);
    } else {
        add_numbered(import);
    }
    send_selected(import, needs_seal, seal);
    send_selected(import, needs_end, report_ends);
    if (import->is_named) {
        send_selected(import, lacks_end, hold);
        set_requirements(import);
        set_weights(import);
        mark_unlisted(import); /* after the weights, since setting one resumes its shard */
        /* This comes last, because the steps above need these shards. */
        delete_placeholders(import);
    }
}

static void print(const struct import *import)
{
    int count = (int)json_array_size(import->shards);
    if (import->ctl->is_json) {
        json_t *json =
            json_pack("{sb si ss?}", "executed", import->sends, "partition_count", count,
                      "holder_group", import->has_holder_group ? import->holder_group : NULL);
        ctl_print_json(json);
        json_decref(json);
    } else if (!import->sends) {
        terminal_print(
            "Nothing was changed. Add --execute to create the topic %s with %d partition%s.\n",
            import->topic, count, terminal_plural((size_t)count));
    } else {
        terminal_print("topic %s imported with %d partition%s\n", import->topic, count,
                       terminal_plural((size_t)count));
        if (import->has_holder_group) {
            terminal_print(
                "The group %s keeps its sealed partitions from being retired. Delete that group "
                "when you have imported the others.\n",
                import->holder_group);
        }
    }
}

static const struct json_shape_field shard_fields[] = {
    {"partition", JSON_SHAPE_INTEGER},
    {"name", JSON_SHAPE_STRING},
    {"former_name", JSON_SHAPE_STRING},
    {"state", JSON_SHAPE_STRING},
    {"phase", JSON_SHAPE_STRING},
    {"end", JSON_SHAPE_INTEGER},
    {"weight", JSON_SHAPE_INTEGER},
    {"requires", JSON_SHAPE_STRINGS},
    {"parents", JSON_SHAPE_INTEGERS},
    {"parent_names", JSON_SHAPE_ARRAY},
    {"parent_keys", JSON_SHAPE_ARRAY},
    {"children", JSON_SHAPE_INTEGERS},
    {"stream", JSON_SHAPE_BOOLEAN},
    {"unlisted", JSON_SHAPE_BOOLEAN},
    {"retention_left_ms", JSON_SHAPE_INTEGER},
    {},
};

/* Returns false after printing an error. */
static bool check_shapes(const char *name, const json_t *shards)
{
    if (json_array_size(shards) == 0) {
        ctl_error("%s is not an export of a topic: it has no shards", name);
        return false;
    }
    for (size_t i = 0; i < json_array_size(shards); i++) {
        if (!json_shape_check(json_array_get(shards, i), shard_fields, "%s: shards[%zu]", name,
                              i)) {
            return false;
        }
    }
    return true;
}

/* Returns NULL after printing an error. */
static json_t *load(const char *name)
{
    struct buf text = BUF_EMPTY;
    json_t *json = NULL;
    bool is_read = input_read(name, &text);
    if (is_read && input_check_text(name, buf_span(&text))) {
        json = input_parse_json(name, buf_span(&text), 0);
    }
    buf_close(&text);
    return json;
}

enum ctl_status topic_import_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *file = load(argv[1]);
    if (file == NULL) {
        return CTL_USAGE;
    }
    struct import import = {
        .ctl = ctl, .topic = argv[0], .shards = json_object_get(file, "shards")};
    (void)argc;
    if (!check_shapes(argv[1], import.shards)) {
        json_decref(file);
        return CTL_USAGE;
    }
    ensure(asprintf(&import.holder_group, "import.%s", import.topic) > 0);
    import.is_named = field(&import, 0, "phase") != NULL;
    check_names(&import);
    sort_parents_first(&import);
    walk(&import);
    if (import.is_named && import.status == CTL_OK) {
        check_absent(&import);
    }
    if (ctl->executes) {
        interrupt_set_advice(
            "the topic is incomplete, so no worker should use it. Import it again after rosterctl "
            "topic delete --execute %s",
            shell_operand(span_from_cstr(import.topic)).text);
        import.sends = true;
        walk(&import);
    }
    if (import.status == CTL_OK) {
        print(&import);
    } else if (import.status == CTL_UNKNOWN || client_has_changed(ctl->client)) {
        interrupt_print_advice();
        import.status = CTL_UNKNOWN;
    }
    free(import.order);
    free(import.holder_group);
    json_decref(file);
    return import.status;
}
