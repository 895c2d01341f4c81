/* Lets a request of the admin port wait for offsets from Kafka's brokers. */
#ifndef SERVER_ADMIN_KAFKA_OFFSETS_H
#define SERVER_ADMIN_KAFKA_OFFSETS_H

#include "server/admin/limits.h"
#include "server/core/containers/fair_share.h"
#include "server/gateway/metadata/offset_query.h"

struct admin;
struct exchange;

/* Indexes into offset_query_partition.offsets. */
enum { KAFKA_OFFSETS_START, KAFKA_OFFSETS_END, KAFKA_OFFSETS_AT };

/* Must call the coordinator. [query] is freed when it returns. */
typedef void kafka_offsets_fn(struct exchange *exchange, const struct offset_query *query);

enum { KAFKA_OFFSETS_SLOTS = FAIR_SHARE_OVERCOMMIT * ADMIN_OFFSET_LOOKUPS };

struct kafka_offsets_lookup {
    struct exchange *exchange; /* NULL: unused */
    struct offset_query *query;
    kafka_offsets_fn *done;
    struct fair_share_holder share;
};

/* Looks up the start and end of the query's partitions, and their first offsets from [at_ms] on
 * unless that is negative. Takes ownership of [query]. Suspends the exchange until [done], or
 * responds with status 503 if the node is stopping or ADMIN_OFFSET_LOOKUPS requests wait. */
void kafka_offsets_begin(struct exchange *exchange,
                         struct offset_query *query,
                         int64_t at_ms,
                         kafka_offsets_fn *done);
/* Fails the waiting requests, because the node is stopping. */
void kafka_offsets_stop(struct admin *admin);

#endif
