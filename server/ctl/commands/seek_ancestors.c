#include "server/ctl/commands/seek_ancestors.h"

#include <stdlib.h>

#include "rpc/base/memory.h"
#include "server/ctl/client/shard_filter.h"
#include "server/ctl/commands/named_shards.h"
#include "server/ctl/commands/seek_plan.h"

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

/* Returns a new array with a flag for each of the topic's [shards]: whether it has an entry in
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
    const json_t *name;
    json_object_foreach(sought, partition, name)
    {
        if (json_is_string(name) ||
            (size_t)seek_plan_number(partition) >= json_object_size(sought)) {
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

/* Puts the [found] shards at their partitions in [shards], and returns the ids of their parents
 * that are not there yet. A deleted parent has no name, so its id finds nothing. */
static json_t *add_generation(json_t *shards, const char *topic, const json_t *found)
{
    size_t i;
    json_t *shard;
    json_array_foreach(found, i, shard)
    {
        size_t partition = (size_t)ctl_integer(shard, "partition");
        while (json_array_size(shards) <= partition) {
            json_array_append(shards, json_null());
        }
        json_array_set(shards, partition, shard);
    }

    json_t *ids = json_object();
    json_array_foreach(found, i, shard)
    {
        const json_t *parents = json_object_get(shard, "parents");
        for (size_t k = 0; k < json_array_size(parents); k++) {
            size_t parent = (size_t)json_integer_value(json_array_get(parents, k));
            const char *name =
                json_string_value(json_array_get(json_object_get(shard, "parent_names"), k));
            if (!json_is_object(json_array_get(shards, parent))) {
                shard_filter_add(ids, topic, name == NULL ? "" : name);
            }
        }
    }
    return ids;
}

/* Looks up the [sought] shards and their ancestors, generation by generation. Leaves [shards] empty
 * if that takes more than [*lookups_left]. */
static enum ctl_status look_up_ancestry(struct ctl *ctl,
                                        const char *topic,
                                        json_t *sought,
                                        size_t *lookups_left,
                                        json_t *shards)
{
    char *path = client_path("/v1/topics/", topic, "/shards?named=true");
    struct shard_filter filter = {path, "shards", .ids = json_object(), .expects_each = true};
    const char *partition;
    const json_t *name;
    json_object_foreach(sought, partition, name)
    {
        shard_filter_add(filter.ids, topic, seek_report_shard(partition, name));
    }

    enum ctl_status status = CTL_OK;
    while (json_object_size(filter.ids) > 0) {
        json_t *response = NULL;
        if (json_object_size(filter.ids) <= *lookups_left) {
            *lookups_left -= json_object_size(filter.ids);
            status = shard_filter_try(ctl->client, filter, &response);
        }
        if (response == NULL) {
            json_array_clear(shards);
            break;
        }
        json_decref(filter.ids);
        filter.ids = add_generation(shards, topic, json_object_get(response, "shards"));
        json_decref(response);
    }
    json_decref(filter.ids);
    free(path);
    return status;
}

/* Appends to [candidates] the ancestors in [topic] that a group without offsets would read. */
static enum ctl_status find_candidates(struct ctl *ctl,
                                       const char *topic,
                                       json_t *sought,
                                       size_t *lookups_left,
                                       json_t *candidates)
{
    json_t *shards = json_array();
    enum ctl_status status = look_up_ancestry(ctl, topic, sought, lookups_left, shards);
    if (status == CTL_OK && json_array_size(shards) == 0) {
        char *path = client_path("/v1/topics/", topic, "/shards");
        status = client_visit_pages_ignoring(ctl->client, path, "UNKNOWN_TOPIC_OR_PARTITION",
                                             (struct client_visitor){add_related, shards});
        free(path);
    }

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
    struct shard_filter filter = {path, "offsets", "GROUP_ID_NOT_FOUND",
                                  .ids = seek_plan_ids(candidates)};
    enum ctl_status status = shard_filter_pages(ctl->client, filter, &response);
    json_decref(filter.ids);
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
    json_t *candidates = json_array();
    enum ctl_status status = CTL_OK;
    size_t lookups_left = SHARD_FILTER_MAX;
    const char *topic;
    json_t *sought;
    json_object_foreach(report->rows.shards, topic, sought)
    {
        if (status == CTL_OK && !includes_ancestors(sought)) {
            status = find_candidates(ctl, topic, sought, &lookups_left, candidates);
        }
    }

    if (status == CTL_OK && json_array_size(candidates) > 0) {
        status = add_unconsumed(ctl, report, candidates);
    }
    json_decref(candidates);
    return status;
}
