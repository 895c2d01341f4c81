/* A node as a service of the machine: it reads its configuration again on SIGHUP, and tells the
 * service manager how it stands (notify.h). */
#ifndef SERVER_SERVICE_SERVICE_H
#define SERVER_SERVICE_SERVICE_H

#include "server/server.h"
#include "server/service/notify.h"
#include "server/service/peer_security.h"

struct service {
    struct server *server;
    struct config *config;
    struct notify notify;
    struct peer_security peers;
};

/* Call this after server_open() with the same [config], which a reload changes. The service ends
 * with the server. */
void service_init(struct service *service, struct server *server, struct config *config);

#endif
