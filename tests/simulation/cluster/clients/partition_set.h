/* A small set of partitions, in insertion order. */
#ifndef TESTS_SIMULATION_CLUSTER_CLIENTS_PARTITION_SET_H
#define TESTS_SIMULATION_CLUSTER_CLIENTS_PARTITION_SET_H

#include <stdint.h>

#include "rpc/kafka/uuid.h"

enum { PARTITION_SET_MAX = 128 };

struct partition_entry {
    struct uuid topic;
    int32_t partition;
    bool is_ending; /* being revoked, but still processed */
};

struct partition_set {
    struct partition_entry all[PARTITION_SET_MAX];
    int count;
};

/* Returns NULL if the partition is not in the set. */
struct partition_entry *partition_set_find(struct partition_set *partition_set,
                                           struct uuid topic,
                                           int32_t partition);
void partition_set_add(struct partition_set *partition_set, struct uuid topic, int32_t partition);
/* Removes the entry at index [at], preserving the order. */
void partition_set_remove(struct partition_set *partition_set, int at);

#endif
