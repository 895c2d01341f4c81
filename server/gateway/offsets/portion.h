/* Some offsets of one group: as many as go into one request to Kafka, or one entry of the log. */
#ifndef SERVER_GATEWAY_OFFSETS_PORTION_H
#define SERVER_GATEWAY_OFFSETS_PORTION_H

#include "server/gateway/offsets/errands.h"

struct portion_item {
    uint64_t topic; /* topic.id */
    struct record_offset is;
};

struct portion {
    struct arena arena;
    struct portion_item *items;
    int32_t count;
    size_t bytes;
    /* portion_order() makes these of the items. */
    struct record_topic_offsets *topics;
    int32_t topics_count;
};

void portion_init(struct portion *portion);
void portion_close(struct portion *portion);
void portion_clear(struct portion *portion);

/* Copies the item. There is room for MOVER_PORTION_OFFSETS. */
void portion_add(struct portion *portion, struct portion_item item);
/* Takes out the item of [other]'s partition if its offset is lower; false: there is none such. */
bool portion_drop_below(struct portion *portion, const struct portion_item *other);
bool portion_is_full(const struct portion *portion);
void portion_order(struct portion *portion);

/* A walk over a group's offsets of Kafka's topics. It finds each that stays, some perhaps twice. */
struct portion_walk {
    /* Says whether the row goes into the portion. */
    bool (*takes)(const void *ctx, const struct group *group, const struct offset_row *row);
    const void *ctx;
    bool has_begun;
    bool has_ended;
    bool has_own; /* it has passed an offset of a topic of Roster's own */
    uint32_t at;
};

/* Goes on until the portion is full, the walk has ended, or a turn's work is done. Never pauses. */
void portion_gather(struct portion *portion, const struct runner *r, struct portion_walk *walk);

#endif
