#include "server/ctl/commands/listed_topic.h"

#include <stdlib.h>

#include "server/ctl/commands/named_shards.h"

static size_t count_of(const struct listed_topic *topic)
{
    return topic->shards.len / sizeof(struct listed_shard);
}

/* nullptr: the topic has no such partition. */
static struct listed_shard *shard_at(const struct listed_topic *topic, size_t partition)
{
    if (partition >= count_of(topic)) {
        return nullptr;
    }
    return (struct listed_shard *)(void *)topic->shards.data + partition;
}

/* The pages have all partitions, in order. */
static void add_shard(struct listed_topic *topic, const json_t *item)
{
    json_t *name = json_object_get(item, "name");
    if (name == nullptr) {
        name = json_object_get(item, "former_name");
    }
    json_t *children = json_object_get(item, "children");
    struct listed_shard shard = {
        .name = json_incref(name),
        .labels = json_incref(json_object_get(item, "requires")),
        .children = json_array_size(children) > 0 ? json_incref(children) : nullptr,
        .exists = name != nullptr && !named_shards_is_deleted(item),
    };
    shard.is_listed = shard.exists && !ctl_is_true(item, "unlisted");
    if (name != nullptr) {
        json_object_set_new(topic->partitions, json_string_value(name),
                            json_integer((json_int_t)count_of(topic)));
    }
    buf_append(&topic->shards, &shard, sizeof shard);
}

static void add_page(void *topic, json_t *page)
{
    const json_t *items = json_object_get(page, "shards");
    for (size_t i = 0; i < json_array_size(items); i++) {
        add_shard(topic, json_array_get(items, i));
    }
}

enum ctl_status listed_topic_fetch(struct listed_topic *topic,
                                   struct client *client,
                                   const char *name)
{
    topic->partitions = json_object();
    char *path = client_path("/v1/topics/", name, "/shards");
    enum ctl_status status = client_visit_pages_ignoring(client, path, "UNKNOWN_TOPIC_OR_PARTITION",
                                                         (struct client_visitor){add_page, topic});
    free(path);
    return status;
}

void listed_topic_close(struct listed_topic *topic)
{
    for (size_t i = 0; i < count_of(topic); i++) {
        struct listed_shard *shard = shard_at(topic, i);
        json_decref(shard->name);
        json_decref(shard->labels);
        json_decref(shard->children);
    }
    buf_close(&topic->shards);
    json_decref(topic->partitions);
}

struct listed_shard *listed_topic_find(const struct listed_topic *topic, struct span name)
{
    const json_t *partition =
        json_object_getn(topic->partitions, (const char *)name.data, name.len);
    return partition == nullptr ? nullptr : shard_at(topic, (size_t)json_integer_value(partition));
}

/* Adds the shard's children to [pending], unless it was kept before. */
static void keep_one(struct listed_shard *shard, json_t *names, json_t *pending)
{
    if (shard == nullptr || shard->is_kept) {
        return;
    }
    shard->is_kept = true;
    if (shard->is_listed) {
        json_array_append(names, shard->name);
    }
    if (shard->children != nullptr) {
        json_array_extend(pending, shard->children);
    }
}

/* The name of a deleted or unlisted parent would keep its descendants too, but it would also relist
 * those that are unlisted. */
void listed_topic_keep(struct listed_topic *topic, struct listed_shard *shard, json_t *names)
{
    json_t *pending = json_array();
    keep_one(shard, names, pending);
    for (size_t i = 0; i < json_array_size(pending); i++) {
        size_t partition = (size_t)json_integer_value(json_array_get(pending, i));
        keep_one(shard_at(topic, partition), names, pending);
    }
    json_decref(pending);
}

void listed_topic_keep_all(struct listed_topic *topic, json_t *names)
{
    for (size_t i = 0; i < count_of(topic); i++) {
        listed_topic_keep(topic, shard_at(topic, i), names);
    }
}
