/* Shows the requirements and standbys of a group's shards, for `group describe` and `shard
 * describe`. */
#ifndef SERVER_CTL_COMMANDS_SHARD_PLACEMENT_H
#define SERVER_CTL_COMMANDS_SHARD_PLACEMENT_H

#include "server/ctl/ctl.h"

/* Returns a new object with "shard", and the strings "requires", "missing_labels" and "standbys" if
 * an item of a group's list of shards has those. [names] is from group_members_index(). */
json_t *shard_placement_format(const json_t *shard, json_t *names);

/* Appends those fields of each shard of the group that has any to the array [placements]. */
enum ctl_status shard_placement_fetch(struct client *client, const char *group, json_t *placements);
/* Prints them as a further table, unless there are none. */
void shard_placement_print(const json_t *placements, const json_t *members);

#endif
