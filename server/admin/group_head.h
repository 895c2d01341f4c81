/* The members that a group has in the list of groups and in its own view. */
#ifndef SERVER_ADMIN_GROUP_HEAD_H
#define SERVER_ADMIN_GROUP_HEAD_H

#include <jansson.h>

struct exchange;
struct group;
struct group_slot;

/* "classic", "consumer" */
const char *group_head_type(const struct group *group);
json_t *group_head(struct exchange *exchange, const struct group_slot *slot);

/* Finds the group that the path names. Returns NULL if there is none; the exchange has then been
 * answered. */
const struct group_slot *group_head_find(struct exchange *exchange);
/* Answers that there is no such group. */
void group_head_refuse(struct exchange *exchange);

#endif
