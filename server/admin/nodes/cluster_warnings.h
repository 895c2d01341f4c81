/* Shows the warnings that have repeated in the nodes' logs. */
#ifndef SERVER_ADMIN_NODES_CLUSTER_WARNINGS_H
#define SERVER_ADMIN_NODES_CLUSTER_WARNINGS_H

#include "server/admin/nodes/collector.h"

struct exchange;

/* Writes the JSON member "warnings", which is empty without DESCRIBE on the cluster. It omits the
 * events that the findings in [is_found] or the rejections cover. */
void cluster_warnings_write(struct exchange *exchange,
                            const struct collector *collector,
                            const bool is_found[CLUSTER_CODES]);

#endif
