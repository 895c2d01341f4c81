/* The JSON fields that the group list and the group description share. */
#ifndef SERVER_ADMIN_ROUTES_GROUP_SUMMARY_H
#define SERVER_ADMIN_ROUTES_GROUP_SUMMARY_H

#include "rpc/base/span.h"

struct exchange;
struct group;
struct group_slot;

/* "classic", "consumer" */
const char *group_summary_type(const struct group *group);
/* Adds the fields to the open object of the response. */
void group_summary_write(struct exchange *exchange, const struct group_slot *slot);

/* Returns the group named in the path. If there is none, responds with 404 and returns NULL. */
const struct group_slot *group_summary_find(struct exchange *exchange);
/* Responds with 404. */
void group_summary_not_found(struct exchange *exchange);
/* Writes the field "coordinator" if that is Kafka. */
void group_summary_set_coordinator(struct exchange *exchange, struct span name);

#endif
