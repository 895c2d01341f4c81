/* One control connection, which carries status messages in both directions. */
#ifndef RAFTLOG_PEER_LINK_H
#define RAFTLOG_PEER_LINK_H

#include <sys/queue.h>
#include <uv.h>

#include "raftlog/peer/peer_socket.h"
#include "raftlog/peer/peer_status.h"

/* If more than this waits to be written, the other node does not read, and the connection ends. */
enum { PEER_LINK_BEHIND_BYTES_MAX = 65536, PEER_LINK_READ_BYTES = 4096 };

struct peer_link {
    LIST_ENTRY(peer_link) entry; /* for the owner */
    void *owner;
    int close_first;
    uint64_t node_id;
    void (*received)(struct peer_link *link, const struct peer_status *status);
    /* The connection has ended. The link frees itself after this call. */
    void (*ended)(struct peer_link *link);
    struct peer_socket *socket;
    bool is_over;
    struct buf in;
    char bytes[PEER_LINK_READ_BYTES];
};

/* Takes ownership of [socket]. Never calls [received] or [ended] itself; they are called later. */
struct peer_link *peer_link_start(struct peer_socket *socket,
                                  uint64_t node_id,
                                  struct span leftover,
                                  void (*received)(struct peer_link *, const struct peer_status *),
                                  void (*ended)(struct peer_link *),
                                  void *owner);

void peer_link_send(struct peer_link *link, const struct peer_status *status);

/* Ends the connection. ended() is called later. */
void peer_link_stop(struct peer_link *link);

#endif
