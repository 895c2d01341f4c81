/* The Kafka topics that Roster cannot keep in sync, with reasons. Initialize with zeros. */
#ifndef SERVER_GATEWAY_METADATA_HIDDEN_TOPICS_H
#define SERVER_GATEWAY_METADATA_HIDDEN_TOPICS_H

#include <stdint.h>

#include "rpc/base/arena.h"

enum hidden_reason {
    HIDDEN_OWN,         /* one of Roster's own topics has the same name */
    HIDDEN_OVER_LIMIT,  /* it or its new partitions would exceed a cluster limit */
    HIDDEN_UNSUPPORTED, /* no id, an illegal name, or more than LIMIT_PARTITIONS */
    HIDDEN_REPLACED,    /* recreated, and some broker may still know the old id */
    HIDDEN_DENIED,      /* the gateway's user may no longer describe it */
};

struct hidden_topic {
    struct span name;
    enum hidden_reason reason;
    uint64_t hash; /* of name and reason */
};

struct hidden_topics {
    struct hidden_topic *named; /* the first METADATA_SYNC_HIDDEN_MAX */
    int32_t named_count;
    int32_t count;
    uint64_t hash;
    struct arena arena;
};

void hidden_topics_close(struct hidden_topics *hidden); /* Leaves it empty. */
/* Copies the name. */
void hidden_topics_add(struct hidden_topics *hidden, struct span name, enum hidden_reason reason);
/* Logs the first few topics that are not in [before]. */
void hidden_topics_log_new(const struct hidden_topics *hidden, const struct hidden_topics *before);

/* The identifier for logs and JSON, and advice for the operator. */
const char *hidden_topics_reason_name(enum hidden_reason reason);
const char *hidden_topics_advice(enum hidden_reason reason);

#endif
