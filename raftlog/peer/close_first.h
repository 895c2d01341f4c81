/* Makes the kernel close peer sockets first when this process dies, which speeds up failover.
 *
 * Linux closes a dead process's sockets from the highest descriptor down. Peer sockets are opened
 * early, so they would wait for thousands of client sockets. This module duplicates them to high
 * descriptors.
 *
 * It also grows the descriptor table up front. Otherwise a new leader would stall each time the
 * table doubles while clients connect. */
#ifndef RAFTLOG_PEER_CLOSE_FIRST_H
#define RAFTLOG_PEER_CLOSE_FIRST_H

#include <uv.h>

/* The listener closes first, so a peer that sees its link break finds the port closed. */
enum close_first_rank { CLOSE_FIRST_LISTENER = 1, CLOSE_FIRST_LINK = 64 };

/* Returns the duplicate, or -1 if no descriptor is free, which only slows failover. */
int close_first_open(const uv_tcp_t *tcp, enum close_first_rank rank);
/* Call this before the socket is closed, or it stays open. -1 is fine. */
void close_first_close(int close_first);

#endif
