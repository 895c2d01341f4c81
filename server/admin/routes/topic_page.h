/* Renders a topic with a page of its partitions. */
#ifndef SERVER_ADMIN_ROUTES_TOPIC_PAGE_H
#define SERVER_ADMIN_ROUTES_TOPIC_PAGE_H

#include <jansson.h>
#include <stdint.h>

struct exchange;
struct topic;

/* The JSON fields shared with the topic list. */
json_t *topic_page_head(struct exchange *exchange, const struct topic *topic);

/* Renders one partition, or returns NULL to skip it. */
typedef json_t *topic_page_item(const struct exchange *exchange,
                                const struct topic *topic,
                                int32_t partition);

/* Responds with the topic that the path names and with a list [key] of its partitions. The response
 * is 404 if there is no such topic. */
void topic_page_respond(struct exchange *exchange, const char *key, topic_page_item *show);
/* Sets the field "partition", and "name" if the shard has one. */
void topic_page_set_partition(json_t *item, const struct topic *topic, int32_t partition);

#endif
