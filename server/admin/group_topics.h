/* The topics that a group works on: those in which it has an offset, or a member has a partition.
 * To find them takes a look at each offset and each member. */
#ifndef SERVER_ADMIN_GROUP_TOPICS_H
#define SERVER_ADMIN_GROUP_TOPICS_H

#include "server/core/facts/state.h"

struct group_topics {
    const struct state *state;
    uint64_t from;           /* topics with a lower id are left out */
    const struct topic **at; /* the caller's room for [cap] topics */
    int32_t cap;
    int32_t count;
};

/* Fills [topics] with the first ones, in the order of their creation. */
void group_topics_find(struct group_topics *topics, const struct group *group);

#endif
