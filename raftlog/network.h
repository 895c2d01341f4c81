/* Wires up the peer listener, the Raft transport and the control connections. Hellos and status
 * messages are handled in peer_exchange.h. */
#ifndef RAFTLOG_NETWORK_H
#define RAFTLOG_NETWORK_H

#include <stddef.h>
#include <stdint.h>

struct dial_target;
struct raftlog;

/* Ties the parts of raftlog/peer to [log]; the first step, before libraft is set up. */
void raftlog_network_init(struct raftlog *log);

/* Leads libraft's messages through the transport. Call after libraft is opened and before
 * guard_attach(). */
void raftlog_network_attach(struct raftlog *log);

/* Call once a second. Keeps the connections between followers open for the next election. If a vote
 * waited for a handshake while a dead leader's clients reconnect, a second follower would campaign
 * and split the vote. */
void raftlog_network_tick(struct raftlog *log);

/* Listens and dials, unless the configuration names only this node. False: [message] says why it
 * cannot. */
bool raftlog_network_open(struct raftlog *log, char *message, size_t len);

/* Exchanges a status with all other nodes now, and dials those that are new. */
void raftlog_network_broadcast_status(struct raftlog *log);

/* Ends all connections but libraft's. [closed] is called once for each of the parts that
 * raftlog_network_open() has added to log->open_parts. */
void raftlog_network_close(struct raftlog *log, void (*closed)(void *ctx));

/* Fills in where to dial a node, or returns false. [ctx] is the log. */
bool raftlog_network_find(void *ctx, uint64_t node_id, struct dial_target *target);

#endif
