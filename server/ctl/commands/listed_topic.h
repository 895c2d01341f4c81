/* The named shards that a topic has before a sync, as far as the review of a list needs them. */
#ifndef SERVER_CTL_COMMANDS_LISTED_TOPIC_H
#define SERVER_CTL_COMMANDS_LISTED_TOPIC_H

#include "rpc/base/buf.h"
#include "server/ctl/client/client.h"

struct listed_shard {
    json_t *name;     /* or its former name; nullptr: it has neither */
    json_t *labels;   /* nullptr: it requires nothing */
    json_t *children; /* their partitions; nullptr: it has none */
    bool exists;      /* false: it is deleted, or is being deleted */
    bool is_listed;
    bool is_kept; /* by listed_topic_keep() */
};

/* All zeros is a topic without shards. */
struct listed_topic {
    struct buf shards;  /* struct listed_shard, by partition */
    json_t *partitions; /* by name */
};

/* A missing topic has no shards. Close [topic] also after a failure. */
enum ctl_status listed_topic_fetch(struct listed_topic *topic,
                                   struct client *client,
                                   const char *name);
void listed_topic_close(struct listed_topic *topic);

/* nullptr: no shard has or had this name. */
struct listed_shard *listed_topic_find(const struct listed_topic *topic, struct span name);

/* Appends to [names] what a list must have for [shard] and its descendants to stay as they are:
 * the names of those that are listed. Each is appended only once, also by several calls. */
void listed_topic_keep(struct listed_topic *topic, struct listed_shard *shard, json_t *names);
/* The same for all shards. */
void listed_topic_keep_all(struct listed_topic *topic, json_t *names);

#endif
