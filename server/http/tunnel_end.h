/* One of the two sockets of a tunnel. It is in the port's poll set, which tells only of changes. */
#ifndef SERVER_HTTP_TUNNEL_END_H
#define SERVER_HTTP_TUNNEL_END_H

#include "rpc/buf.h"
#include "server/http/port.h"

struct tunnel_end {
    struct port_source source;
    struct tunnel *tunnel;
    struct port *port;
    int fd;
    struct buf unsent; /* what the socket has not taken yet */
    bool may_read;     /* its owner sets this with each event */
    bool has_ended;    /* nothing more will come */
    bool is_shut;      /* nothing more will go; further bytes are dropped */
};

/* Takes over [fd]. [ready] is called when there may be something to read, or room for [unsent]. */
void tunnel_end_init(struct tunnel_end *end,
                     struct tunnel *tunnel,
                     struct port *port,
                     int fd,
                     void (*ready)(struct port_source *source));
void tunnel_end_close(struct tunnel_end *end);

/* Returns what has come, in [bytes]. That may be nothing. */
struct span tunnel_end_read(struct tunnel_end *end, uint8_t *bytes, size_t most);
/* Sends [unsent] and then [bytes], and keeps what the socket does not take. */
void tunnel_end_write(struct tunnel_end *end, struct span bytes);
/* Tells the other side that nothing more comes, unless something is unsent. */
void tunnel_end_shut(struct tunnel_end *end);
/* Ends both directions at once. */
void tunnel_end_cut(struct tunnel_end *end);

#endif
