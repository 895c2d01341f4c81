/* The doctor's finding multiple_clusters: the addresses of --bootstrap lead to different clusters.
 *
 * No node can see this fault, since none knows which addresses its clients have. The clusters may
 * have the same cluster.id, so rosterctl compares their identities. */
#ifndef SERVER_CTL_COMMANDS_DOCTOR_CLUSTERS_H
#define SERVER_CTL_COMMANDS_DOCTOR_CLUSTERS_H

#include <jansson.h>

#include "server/ctl/client/client.h"

/* Returns NULL unless there are several clusters. Then it returns a view, in place of that of
 * cluster_diagnose(), which has only this finding. The caller frees it. */
json_t *doctor_clusters_check(const struct client *client);

#endif
