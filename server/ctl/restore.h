/* rosterctl restore: names the id of the new cluster, and sends the backup to each node of
 * --bootstrap as soon as that runs with such an id. */
#ifndef SERVER_CTL_RESTORE_H
#define SERVER_CTL_RESTORE_H

#include "server/config/cluster_id.h"
#include "server/system/backup_file.h"

/* Writes the id of a cluster that begins with this backup today. Its count of restores is above
 * that of the backup, and above [restores]. */
void restore_suggest(const struct backup_file *file,
                     int32_t restores,
                     char text[CLUSTER_ID_BYTES_MAX + 1]);

#endif
