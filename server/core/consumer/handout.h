/* What a look at the shards (supply.h) has found to be written for a server-assigned group: topics
 * that are new to it, and children that it may have, R21 (lineage). There may be half a million, so
 * they go to the log in portions, without another look between them. */
#ifndef SERVER_CORE_CONSUMER_HANDOUT_H
#define SERVER_CORE_CONSUMER_HANDOUT_H

#include <stdbool.h>
#include <stdint.h>

#include "rpc/arena.h"
#include "rpc/buf.h"

struct group;
struct state;

/* Zeroed, it is empty. */
struct handout {
    struct buf entries;
    size_t taken;     /* entries */
    int32_t children; /* that were added */
    bool passes;      /* the entries are new topics, and no children */
};

enum { HANDOUT_TOPICS = 100 }; /* of a portion, at most */

struct handout_portion {
    struct buf records; /* one for each of [of]; the taker owns them */
    int32_t count;
    struct {
        uint64_t topic;
        int32_t children;
    } of[HANDOUT_TOPICS];
};

void handout_close(struct handout *handout); /* it is empty afterwards */
bool handout_is_empty(const struct handout *handout);

/* Both are called in ascending order. Shards that a group passes over count as consumed, so a new
 * topic makes all children void: another look must find them when that is a fact. */
void handout_add_topic(struct handout *handout, uint64_t topic, int32_t partitions);
void handout_add_child(struct handout *handout, uint64_t topic, int32_t child);

/* Takes the next portion, and leaves out what does not hold any more, which may be all of it. The
 * records of the last portion name [last_epoch], and others the epoch that the group has. */
void handout_take(struct handout *handout,
                  const struct state *state,
                  const struct group *group,
                  int32_t last_epoch,
                  struct arena *arena,
                  struct handout_portion *portion);

#endif
