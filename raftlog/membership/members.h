/* Tracks the other nodes: the members of the configuration epoch (log->peers) and the learners
 * (log->learners). A learner is an authenticated node that is not yet or no longer a member. From
 * epoch 1 on the leader replicates to it, so a new node catches up before it is added (Raft thesis,
 * section 4.2.1) and a removed node can redirect its clients. Implements raftlog_nodes(). */
#ifndef RAFTLOG_MEMBERSHIP_MEMBERS_H
#define RAFTLOG_MEMBERSHIP_MEMBERS_H

#include "raftlog/peer/peers.h"

enum { MEMBERS_LAG_ENTRIES_MAX = 64 };

struct raftlog;

/* Rebuilds everything derived from log->epoch. Invalidates pointers to peers. */
void raftlog_members_rebuild(struct raftlog *log);

/* Calls peer_registration() for every member and every removed node. */
void raftlog_members_announce(struct raftlog *log);

/* A member or a learner; NULL: this node knows none with this id. */
struct peer *raftlog_members_find(const struct raftlog *log, uint64_t id);

/* The same, but an unknown node becomes a learner. If there are CONFIG_EPOCH_NODES_MAX learners,
 * the one that was silent longest is forgotten. */
struct peer *raftlog_members_admit(struct raftlog *log, uint64_t id);

/* Whether the peer is active and the last dial did not fail. */
bool raftlog_members_is_up(const struct raftlog *log, const struct peer *peer);

/* As the leader: whether the node lacks at most MEMBERS_LAG_ENTRIES_MAX committed entries. */
bool raftlog_members_keeps_up(const struct raftlog *log, uint64_t id);

/* Whether this node keeps dialing that one. */
bool raftlog_members_is_dialed(const struct raftlog *log, const struct peer *peer);

/* As the leader: sends the log to the learners that are up, and to no others. */
void raftlog_members_serve_learners(struct raftlog *log);

/* Whether this node belongs to the cluster, as far as it knows. */
bool raftlog_members_has_self(const struct raftlog *log);

#endif
