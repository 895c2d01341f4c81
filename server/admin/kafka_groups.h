/* Lets GET /v1/gateway/kafka-groups wait for the names of Kafka's groups. Each broker knows only
 * the groups that it coordinates, so the request fails unless all of them respond.
 *
 * kafka_groups_begin() leaves the names in exchange.scratch, as buf_put_span() writes them. */
#ifndef SERVER_ADMIN_KAFKA_GROUPS_H
#define SERVER_ADMIN_KAFKA_GROUPS_H

#include "server/gateway/metadata/fan_out.h"

struct admin;
struct exchange;

struct kafka_groups_listing {
    struct exchange *exchange; /* NULL: unused */
    struct list_groups_request request;
    struct fan_out fan_out;
    int32_t complete_count; /* brokers that have returned all their groups */
};

/* Fails the waiting requests, because the node is stopping. */
void kafka_groups_stop(struct admin *admin);

#endif
