/* How a node goes from its era to a later one: R23 (eras). It learns of the later one when it
 * applies a closing entry, or from any peer. Then it takes no more part in its own, waits for its
 * writes, saves the record, gives the library the new voters, and tells all peers.
 *
 * A node that crashes before the record is saved learns of the era again. After that, its start
 * does the rest. */
#ifndef RAFTLOG_SUCCESSION_H
#define RAFTLOG_SUCCESSION_H

#include "raftlog/era.h"

struct raftlog;

struct succession {
    struct era next; /* valid while guard.is_ending */
    bool is_heir;    /* this node stands for election when a majority has begun the era */
};

/* [era] was decided. Nothing happens if this node knows it or a later one. */
void raftlog_succession_learn(struct raftlog *log, const struct era *era);

/* A closing entry is applied. [ctx] is the struct raftlog. */
void raftlog_succession_apply(void *ctx, struct span record);

/* To be called in each turn of the loop, never from within the library. */
void raftlog_succession_turn(struct raftlog *log);

/* From era 1 on: sets how this node stands. It is a voter if its disk is listed and has the base.
 */
void raftlog_succession_stand(struct raftlog *log);

#endif
