/* Collects the topics in which a group has offsets or assigned partitions. The functions may scan
 * all offsets and members, and may yield. A topic that is in use throughout the scan is always
 * found. */
#ifndef SERVER_ADMIN_GROUP_TOPICS_H
#define SERVER_ADMIN_GROUP_TOPICS_H

#include <stdint.h>

struct exchange;
struct member;
struct topic;

struct topic_use {
    uint64_t *owners; /* in a classic group: member.id by partition; 0: none */
    int32_t owners_count;
    bool is_used;
};

/* The first topics in the order of their creation. Some may have been deleted meanwhile. */
struct group_topics {
    struct exchange *exchange;
    uint64_t group;
    uint64_t from; /* topics with a lower id are left out */
    uint64_t only; /* so are all but this one; 0: no such filter */
    uint64_t *ids;
    int32_t cap;
    int32_t count;
    struct topic_use *uses; /* parallel to [ids]; only from group_topics_with_uses() */
    bool has_committed;     /* group_topics_add_committed() has run */
};

/* Makes room for the topics of the page that the exchange asks for. */
struct group_topics group_topics_of_page(struct exchange *exchange, uint64_t group);
/* Ends the page with the topic of its cursor, if that topic is in use and can fill the page.
 * Returns whether it has done so. No scan is needed then. */
bool group_topics_keep_to_cursor(struct group_topics *topics);
/* Adds the topics in which the group has offsets, or has fixed its start. */
void group_topics_add_committed(struct group_topics *topics);
void group_topics_add_assigned(struct group_topics *topics);
/* Adds the topics that members of a server-assigned group subscribe to by name. All their shards
 * may be paused or backing off before the first commit. */
void group_topics_add_subscribed(struct group_topics *topics);

/* Lists all topics of the cluster, and marks those with assigned partitions as used. */
struct group_topics group_topics_with_uses(struct exchange *exchange, uint64_t group);
/* For such a list: makes [is_used] of ids[index] cover the offsets too. They are scanned at most
 * once, and not at all while each topic is assigned or has an offset in its given [partition]. */
void group_topics_find_use(struct group_topics *topics, int32_t index, int32_t partition);
/* For such a list: the owner of a partition of ids[index], or NULL. Does not yield. */
const struct member *group_topics_owner(const struct group_topics *topics,
                                        int32_t index,
                                        int32_t partition);

/* The partition of [topic] that the parameter `shard` selects, or -1. The parameter must be given.
 * It is TOPIC/NAME, or a NAME in any topic. */
int32_t group_topics_find_shard(const struct exchange *exchange, const struct topic *topic);

/* Iterates over the partitions of these topics from the start of the page, filtered by the `shard`
 * parameter. Start with a zeroed cursor. */
struct group_topics_cursor {
    int32_t index; /* in [ids] */
    uint64_t topic;
    int32_t partition;
};
/* Advances to the next existing partition, without yielding. Returns false at the end. [cursor] is
 * then the start of the next page, or has topic 0 if there is none. */
bool group_topics_next(const struct group_topics *topics, struct group_topics_cursor *cursor);

/* Whether the group works on the topic, or a member subscribes to it. */
bool group_topics_include(struct exchange *exchange, uint64_t group, uint64_t topic);

#endif
