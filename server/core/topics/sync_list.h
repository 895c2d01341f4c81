/* Validates the list of a ShardSync request by itself, and puts it in order. A client sends it as
 * its source has returned it: in any order, and perhaps with duplicates. */
#ifndef SERVER_CORE_TOPICS_SYNC_LIST_H
#define SERVER_CORE_TOPICS_SYNC_LIST_H

#include "server/core/state/topic/declaration.h"
#include "server/core/topics/shard_requests.h"

struct sync_list {
    struct span *names; /* legal and distinct; a parent comes before its children */
    struct shard_declaration *declarations; /* of a stream's listing, one for each name; or NULL */
    struct shard_requirement *requirements; /* one for each name, or NULL */
    int32_t count;
    struct span *invalid; /* the names that were skipped */
    int32_t invalid_count;

    struct sync_list_entry *sorted; /* for sync_list.c: all items of the request, by name */
    int32_t sorted_count;
};

/* Fills [list] in the request's arena, and yields. Returns INVALID_REQUEST if the list is too long
 * or has no legal name. A stream's listing is also rejected for one illegal name, a third parent or
 * a cycle, because a shard that is left out would let its children run too early. Any list is
 * rejected for an illegal label, or if it gives a name two different requirements. */
struct request_error sync_list_read(const struct coordinator *c,
                                    struct request *req,
                                    struct sync_list *list);

#endif
