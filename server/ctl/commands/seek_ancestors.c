#include "server/ctl/commands/seek_ancestors.h"

#include <stdlib.h>

#include "rpc/base/memory.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/named_shards.h"

/* Returns a new object that maps each topic of [rows] to an object of its rows by partition. */
static json_t *index_rows(const json_t *rows)
{
    json_t *topics = json_object();
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        const char *topic = ctl_text(row, "topic");
        if (json_object_get(topics, topic) == NULL) {
            json_object_set_new(topics, topic, json_object());
        }
        json_object_set(json_object_get(topics, topic), ctl_text(row, "partition"), row);
    }
    return topics;
}

/* Returns a new array with a flag for each of the topic's [shards]: whether it has a row in
 * [sought], or is an ancestor of one that has. */
static bool *mark_ancestry(const json_t *shards, const json_t *sought)
{
    size_t count = json_array_size(shards);
    bool *is_marked = memory_new_array(count + 1, sizeof *is_marked);
    size_t *stack = memory_new_array(count + 1, sizeof *stack);
    size_t depth = 0;
    for (size_t p = 0; p < count; p++) {
        if (json_object_get(sought, ctl_text(json_array_get(shards, p), "partition")) != NULL) {
            is_marked[p] = true;
            stack[depth++] = p;
        }
    }

    /* A consumed parent does not end the walk, since its child waits for a grandparent too. */
    while (depth > 0) {
        const json_t *parents = json_object_get(json_array_get(shards, stack[--depth]), "parents");
        for (size_t i = 0; i < json_array_size(parents); i++) {
            size_t parent = (size_t)json_integer_value(json_array_get(parents, i));
            if (parent < count && !is_marked[parent]) {
                is_marked[parent] = true;
                stack[depth++] = parent;
            }
        }
    }
    free(stack);
    return is_marked;
}

/* [position] is the group's row for the sealed [shard], or NULL if it has none. */
static bool is_consumed(const json_t *shard, const json_t *position)
{
    if (named_shards_is_deleted(shard) || ctl_text_is(shard, "state", "retired")) {
        return true;
    }
    bool has_end = json_is_integer(json_object_get(shard, "end"));
    bool is_at_end = has_end && ctl_integer(position, "committed") >= ctl_integer(shard, "end");
    return is_at_end || ctl_is_true(position, "finished");
}

/* A numbered shard has a higher number than its ancestors. So if the [sought] ones are the first of
 * their topic, they include all of these. */
static bool includes_ancestors(json_t *sought)
{
    const char *partition;
    json_t *row;
    json_object_foreach(sought, partition, row)
    {
        bool is_named = json_object_get(row, "name") != NULL;
        if (is_named || (size_t)ctl_integer(row, "partition") >= json_object_size(sought)) {
            return false;
        }
    }
    return true;
}

/* Most shards have no relatives. Null takes their place, to save memory. */
static void add_related(void *shards, json_t *page)
{
    size_t i;
    json_t *shard;
    json_array_foreach(json_object_get(page, "shards"), i, shard)
    {
        size_t relatives = json_array_size(json_object_get(shard, "parents")) +
                           json_array_size(json_object_get(shard, "children"));
        json_array_append(shards, relatives > 0 ? shard : json_null());
    }
}

/* Appends to [candidates] the ancestors in [topic] that a group without offsets would read. */
static enum ctl_status find_candidates(struct ctl *ctl,
                                       const char *topic,
                                       const json_t *sought,
                                       json_t *candidates)
{
    json_t *shards = json_array();
    char *path = client_path("/v1/topics/", topic, "/shards");
    enum ctl_status status =
        client_visit_pages_ignoring(ctl->client, path, "UNKNOWN_TOPIC_OR_PARTITION",
                                    (struct client_visitor){add_related, shards});
    free(path);

    bool *is_marked = mark_ancestry(shards, sought);
    for (size_t p = 0; p < json_array_size(shards); p++) {
        json_t *shard = json_array_get(shards, p);
        bool has_row = json_object_get(sought, ctl_text(shard, "partition")) != NULL;
        if (is_marked[p] && json_is_object(shard) && !has_row && !is_consumed(shard, NULL)) {
            json_object_set_new(shard, "topic", json_string(topic));
            json_array_append(candidates, shard);
        }
    }
    free(is_marked);
    json_decref(shards);
    return status;
}

static enum ctl_status add_unconsumed(struct ctl *ctl,
                                      const struct seek_report *report,
                                      const json_t *candidates)
{
    json_t *response;
    char *path = client_path("/v1/groups/", report->group, "/offsets");
    enum ctl_status status =
        client_pages_ignoring(ctl->client, path, "offsets", "GROUP_ID_NOT_FOUND", &response);
    free(path);

    json_t *positions = index_rows(json_object_get(response, "offsets"));
    for (size_t i = 0; i < json_array_size(candidates); i++) {
        const json_t *shard = json_array_get(candidates, i);
        const json_t *of_topic = json_object_get(positions, ctl_text(shard, "topic"));
        if (is_consumed(shard, json_object_get(of_topic, ctl_text(shard, "partition")))) {
            continue;
        }
        json_t *item =
            json_pack("{sO sO sO*}", "topic", json_object_get(shard, "topic"), "partition",
                      json_object_get(shard, "partition"), "name", json_object_get(shard, "name"));
        json_array_append_new(report->unfinished_ancestors, item);
    }
    json_decref(positions);
    json_decref(response);
    return status;
}

enum ctl_status seek_ancestors_find(struct ctl *ctl, const struct seek_report *report)
{
    json_t *topics = index_rows(report->rows);
    json_t *candidates = json_array();
    enum ctl_status status = CTL_OK;
    const char *topic;
    json_t *sought;
    json_object_foreach(topics, topic, sought)
    {
        if (status == CTL_OK && !includes_ancestors(sought)) {
            status = find_candidates(ctl, topic, sought, candidates);
        }
    }

    if (status == CTL_OK && json_array_size(candidates) > 0) {
        status = add_unconsumed(ctl, report, candidates);
    }
    json_decref(candidates);
    json_decref(topics);
    return status;
}
