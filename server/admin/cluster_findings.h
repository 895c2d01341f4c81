/* Diagnoses the nodes and the gateway from this node's own view, so it needs no leader.
 * docs/operations/runbook.md lists the findings. Any user may read them, so they name no group,
 * topic or broker. */
#ifndef SERVER_ADMIN_CLUSTER_FINDINGS_H
#define SERVER_ADMIN_CLUSTER_FINDINGS_H

#include "server/server.h"

struct exchange;

/* Whether the node was heard from recently, and no attempt to connect to it has failed since. */
bool cluster_findings_is_up(const struct driver *driver, uint64_t node_id);

/* Writes the JSON member "findings", with causes before their symptoms. */
void cluster_findings_write(struct exchange *exchange,
                            const struct server *server,
                            const struct raftlog_stats *stats);

#endif
