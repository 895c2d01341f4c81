/* Gets a few named shards from a list of the admin port, without reading the whole list.
 *
 * The result may always have other shards too. The whole list is read if many shards are wanted, or
 * if the node rejects the filter, as an older one does. */
#ifndef SERVER_CTL_CLIENT_SHARD_FILTER_H
#define SERVER_CTL_CLIENT_SHARD_FILTER_H

#include "server/ctl/client/client.h"

/* Each shard takes a request. So many cost about as much as a few pages of the list. */
enum { SHARD_FILTER_MAX = 32 };

struct shard_filter {
    const char *path;  /* of a list that has the parameter "shard"; may have a query */
    const char *items; /* as for client_pages() */
    const char *code;  /* as for client_request_ignoring() */
    json_t *ids;       /* an object that shard_filter_add() has filled; NULL or empty: all */
    bool expects_each; /* read the whole list if a shard is not found, so as to learn why */
};

/* [shard] is a name, or the number in a topic without names. */
void shard_filter_add(json_t *ids, const char *topic, const char *shard);

/* Like client_pages() and client_visit_pages(). The items come in any order. */
enum ctl_status shard_filter_pages(struct client *client,
                                   struct shard_filter filter,
                                   json_t **response);
enum ctl_status shard_filter_visit(struct client *client,
                                   struct shard_filter filter,
                                   struct client_visitor visitor);

/* Never reads the whole list. [*response] is NULL where shard_filter_pages() would. */
enum ctl_status shard_filter_try(struct client *client,
                                 struct shard_filter filter,
                                 json_t **response);

#endif
