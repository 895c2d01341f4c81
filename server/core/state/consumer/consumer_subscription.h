/* The subscription of a consumer group member. It is immutable and interned across groups
 * (containers/intern.h). */
#ifndef SERVER_CORE_STATE_CONSUMER_CONSUMER_SUBSCRIPTION_H
#define SERVER_CORE_STATE_CONSUMER_CONSUMER_SUBSCRIPTION_H

#include "rpc/base/span.h"
#include "server/core/containers/intern.h"

struct consumer_subscription {
    struct interned interned;
    struct span rack_id;         /* null: none */
    struct span labels;          /* of a worker, without its rack: topic/label_list.h */
    struct span regex;           /* null: none; never empty */
    struct span server_assignor; /* null: none */
    struct span *topics;         /* names, sorted and unique */
    int32_t topics_count;
    uint32_t bytes; /* size of the strings and the [topics] array */
};

/* Returns a reference to a subscription equal to [wanted], whose [interned] and [bytes] are
 * ignored. Its topic names are contiguous in memory. Release it with intern_release(). */
const struct consumer_subscription *consumer_subscription_intern(
    struct cow *cow,
    const struct consumer_subscription *wanted);

#endif
