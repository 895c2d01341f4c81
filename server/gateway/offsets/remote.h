/* The requests to Kafka about the group of a runner's ward. Each waits for its answer. If one
 * fails, ward.trouble says why. */
#ifndef SERVER_GATEWAY_OFFSETS_REMOTE_H
#define SERVER_GATEWAY_OFFSETS_REMOTE_H

#include "server/gateway/offsets/portion.h"

/* Finds the group's members at Kafka, for ward.strays. */
bool remote_members(struct runner *r);

/* Kafka's offsets, to be read one by one. */
struct remote_offsets {
    struct ask *ask;
    const struct offset_fetch_response_topic *topics;
    int32_t topics_count;
    int32_t topic, partition; /* the next one */
    uint32_t read;
    bool is_ledger;
};

struct remote_offset {
    struct portion_item item; /* its topic is 0 if the facts lack this partition of Kafka's */
    int16_t error;
    const struct offset_fetch_response_topic *topic;
    const struct offset_row *row; /* the group's own, until the runner pauses; NULL: none */
};

/* Asks for the partitions of an ordered portion, or for all if that is NULL. The caller closes
 * [offsets] in any case. */
bool remote_fetch(struct runner *r,
                  const struct portion *portion,
                  bool is_stable,
                  struct remote_offsets *offsets);
/* The same at the group's ledger. The offsets come as the clients have committed them. */
bool remote_fetch_ledger(struct runner *r,
                         const struct portion *portion,
                         bool is_stable,
                         struct remote_offsets *offsets);
/* False: there are no more. It pauses now and then. */
bool remote_next(struct runner *r, struct remote_offsets *offsets, struct remote_offset *offset);
/* Whether the group has a row that says the same. */
bool remote_is_same(const struct remote_offset *offset);
void remote_close(struct remote_offsets *offsets);

/* These write. They fail unless runner_is_fresh(). */
bool remote_commit(struct runner *r, const struct portion *portion);
bool remote_delete_offsets(struct runner *r, const struct portion *portion);
bool remote_delete_group(struct runner *r);

#endif
