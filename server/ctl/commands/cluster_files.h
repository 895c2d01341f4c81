/* Writes the configuration and the secrets of a new cluster. docs/operations/install.md lists
 * the files. */
#ifndef SERVER_CTL_COMMANDS_CLUSTER_FILES_H
#define SERVER_CTL_COMMANDS_CLUSTER_FILES_H

#include "server/config/config.h"
#include "server/config/endpoint.h"

/* The ports of a node, as offsets from its first. */
enum { CLUSTER_PORT_KAFKA, CLUSTER_PORT_PEER, CLUSTER_PORT_ADMIN, CLUSTER_PORT_WORKERS };

struct cluster_files {
    const char *directory; /* absolute, without characters that need escaping in quotes */
    const char *id;
    struct endpoint nodes[CONFIG_PEERS_MAX]; /* each with its first port */
    int nodes_count;
    const char *dns_name; /* resolves to all nodes, which then have the same ports. NULL: none */
    bool is_secure;
    bool is_local; /* the nodes listen on 127.0.0.1, and run in [directory] */
};

/* Fills the empty directory with files that only their owner can read. Returns 0, or the negative
 * errno of the first failure. */
int cluster_files_write(const struct cluster_files *cluster);

#endif
