/* Parses and formats cluster ids. The id of a restored cluster identifies its backup:
 *
 *   NAME.restore1-20261225-0123456789abcdef
 *
 * The parts are the restore count, the restore date and the backup id. Nodes reject peers and data
 * directories with another cluster id, so all nodes start from the same state and the old cluster's
 * nodes cannot join. raftlog/membership/cluster_identity.h distinguishes two restores with the same
 * id. */
#ifndef SERVER_CONFIG_CLUSTER_ID_H
#define SERVER_CONFIG_CLUSTER_ID_H

#include <stdint.h>

enum {
    CLUSTER_ID_BYTES_MAX = 100,
    CLUSTER_ID_NAME_BYTES = 63, /* longer names are truncated in a restored id */
    CLUSTER_ID_BACKUP_DIGITS = 16,
};

struct cluster_id {
    char name[CLUSTER_ID_NAME_BYTES + 1];
    int32_t restores; /* 0: the cluster has begun empty, and the fields below are zero */
    int64_t day_ms;   /* since 1970 */
    char backup[CLUSTER_ID_BACKUP_DIGITS + 1];
};

/* False: the text has ".restore" and a digit, but not the form above. */
bool cluster_id_parse(const char *text, struct cluster_id *id);
/* Writes the id of a restored cluster. */
void cluster_id_format(const struct cluster_id *id, char text[CLUSTER_ID_BYTES_MAX + 1]);

#endif
