/* Decides whether two nodes with the same cluster.id and secret belong to the same cluster.
 *
 * A cluster that is formed again with the same configuration, or restored again under the same id,
 * has other entries at the same indexes and terms. Raft cannot tell such logs apart. So each
 * cluster gets a random identity when it forms (startup.h), as with etcd's cluster ID. A node saves
 * it before it writes an entry or a term, and the handshake compares it before any Raft message is
 * accepted: R23 (configuration epochs).
 *
 * Pure: no clock, no I/O. */
#ifndef RAFTLOG_MEMBERSHIP_CLUSTER_IDENTITY_H
#define RAFTLOG_MEMBERSHIP_CLUSTER_IDENTITY_H

#include "raftlog/config_epoch.h"
#include "raftlog/peer/peers.h"

enum { CLUSTER_IDENTITY_DIALS = 3 };

struct cluster_identity_node {
    uint64_t id;
    enum hello_join_state join_state;
    const struct config_epoch *epoch;
};

/* Whether these are the identities of two clusters. A node with an empty disk has the identity 0,
 * and may join any cluster. */
static inline bool cluster_identity_differs(uint64_t a, uint64_t b)
{
    return a != 0 && b != 0 && a != b;
}

/* Whether the peers and [identity] name more than one cluster. A peer that has become unreachable
 * still counts, since it may be the one of the right cluster. */
bool cluster_identity_is_disputed(const struct peers *peers, uint64_t identity);

/* Whether a node with an empty disk may join this cluster: it is not disputed, and each peer has
 * connected or has failed CLUSTER_IDENTITY_DIALS dials. */
bool cluster_identity_may_adopt(const struct peers *peers, uint64_t identity);

/* Returns HELLO_OK if the nodes may connect. Both come to the same result, except for the reason of
 * a rejection. */
enum hello_status cluster_identity_check(const struct cluster_identity_node *us,
                                         const struct cluster_identity_node *them);

#endif
