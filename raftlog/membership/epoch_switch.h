/* Moves a node to a later configuration epoch: R23 (configuration epochs). The node learns of it
 * from a closing entry or from any peer. It stops participating in the old epoch, waits for pending
 * writes, persists the record, gives libraft the new voters, and notifies its peers.
 *
 * After a crash before the record is persisted, the node learns the epoch again. After a later
 * crash, startup completes the switch. */
#ifndef RAFTLOG_MEMBERSHIP_EPOCH_SWITCH_H
#define RAFTLOG_MEMBERSHIP_EPOCH_SWITCH_H

#include "raftlog/config_epoch.h"

struct raftlog;

struct epoch_switch {
    struct config_epoch next; /* valid while guard.is_ending */
    bool is_first_candidate;  /* campaign as soon as a majority has begun the epoch */
};

/* [epoch] was decided. Nothing happens if this node knows it or a later one. */
void raftlog_epoch_switch_learn(struct raftlog *log, const struct config_epoch *epoch);

/* A closing entry is applied. [ctx] is the struct raftlog. */
void raftlog_epoch_switch_apply(void *ctx, struct span record);

/* Call in each loop iteration, never from within libraft. */
void raftlog_epoch_switch_poll(struct raftlog *log);

/* For epochs above 0. The node is a voter if its disk is listed and has the base. */
void raftlog_epoch_switch_update_join_state(struct raftlog *log);

#endif
