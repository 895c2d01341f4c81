/* Creates and deletes named shards, for `shard create`, `shard delete` and `topic import`. */
#ifndef SERVER_CTL_COMMANDS_NAMED_SHARDS_H
#define SERVER_CTL_COMMANDS_NAMED_SHARDS_H

#include "server/ctl/ctl.h"

enum { NAMED_SHARDS_NO_WEIGHT = -1 };

/* Whether an item of a topic's list of shards is deleted, or is being deleted. */
static inline bool named_shards_is_deleted(const json_t *shard)
{
    return ctl_text_is(shard, "phase", "deleting") || ctl_text_is(shard, "phase", "vacant");
}

/* Returns a new array of the names in [text], which are separated by commas. */
json_t *named_shards_parse(const char *text);

/* [verb] is "create" or "unlist". [names] may be many: they go in several requests. Those
 * to create may be objects with parents.
 * Adds to [*count] how many shards were made. */
enum ctl_status named_shards_send(struct ctl *ctl,
                                  const char *topic,
                                  const char *verb,
                                  const json_t *names,
                                  int64_t weight,
                                  int64_t *count);

/* Gives each shard of the object [labels_by_name] its labels, and creates it if necessary. */
enum ctl_status named_shards_send_requirements(struct ctl *ctl,
                                               const char *topic,
                                               json_t *labels_by_name);

/* As named_shards_send(), for deletions. With [is_forced], the leader also deletes listed stream
 * shards. */
enum ctl_status named_shards_send_deletions(struct ctl *ctl,
                                            const char *topic,
                                            const json_t *names,
                                            bool is_forced,
                                            int64_t *count);

enum { NAMED_SHARDS_BATCH = 200 }; /* the shards that one request creates or deletes */

/* Returns a new array with as many [items] from [*at] on as fit into one request, up to
 * [items_max], and advances [*at]. An item is a shard's name, or an object about a shard. */
json_t *named_shards_next_batch(const json_t *items, size_t items_max, size_t *at);

#endif
