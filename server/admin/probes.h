/* Whether a node is ready. GET /readyz and the messages to systemd say the same. */
#ifndef SERVER_ADMIN_PROBES_H
#define SERVER_ADMIN_PROBES_H

struct server;

enum { PROBES_TEXT_BYTES = 400 };

/* Whether the node knows a leader and has caught up. [text] receives a status message. */
bool probes_is_ready(const struct server *server, char text[PROBES_TEXT_BYTES]);

#endif
