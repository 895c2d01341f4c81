/* rosterctl backup restore: prints the id for the new cluster, and uploads the backup to each node
 * of --bootstrap once it runs with that id. */
#ifndef SERVER_CTL_COMMANDS_RESTORE_H
#define SERVER_CTL_COMMANDS_RESTORE_H

#include "server/config/cluster_id.h"
#include "server/ctl/ctl.h"
#include "server/system/backup_file.h"

/* Generates the id for a cluster restored from this backup today. Its restore counter exceeds those
 * of the backup and of all responding nodes. */
void restore_suggest(struct client *client,
                     const struct backup_file *file,
                     char text[CLUSTER_ID_BYTES_MAX + 1]);

enum restore_kind {
    RESTORE_BACKUP,
    RESTORE_RECOVERY, /* aborts if the old cluster elects a leader again */
};

enum ctl_status restore_file(struct ctl *ctl, const char *name, enum restore_kind kind);

#endif
