/* Looks up one shard of a group, as `rosterctl shard describe` does. */
#ifndef SERVER_CTL_COMMANDS_SHARD_DESCRIBE_H
#define SERVER_CTL_COMMANDS_SHARD_DESCRIBE_H

#include "server/ctl/ctl.h"

/* Gets the group's row for the shard [id], which is TOPIC/SHARD. The caller frees it. Prints an
 * error if there is none. */
enum ctl_status shard_describe_fetch(struct client *client,
                                     const char *group,
                                     const char *id,
                                     json_t **shard);

#endif
