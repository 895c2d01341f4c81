/* Diagnoses the nodes and the gateway from this node's own view and the nodes' reports, so it needs
 * no leader. findings.def lists the findings. Any user may read them. */
#ifndef SERVER_ADMIN_NODES_CLUSTER_FINDINGS_H
#define SERVER_ADMIN_NODES_CLUSTER_FINDINGS_H

#include "server/admin/admin.h"

/* Writes the JSON member "findings", with causes before their symptoms. Sets [is_found] for each
 * kind that it has written. */
void cluster_findings_write(struct exchange *exchange,
                            const struct admin *admin,
                            bool is_found[CLUSTER_CODES]);

#endif
