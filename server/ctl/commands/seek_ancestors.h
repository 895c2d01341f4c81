/* Finds the shards that a group has to read before it gets to the positions of a seek.
 *
 * Other consumers of streams forget a shard once they have finished it. A file that was made from
 * their positions thus has only the children, and Roster would read the parents again. */
#ifndef SERVER_CTL_COMMANDS_SEEK_ANCESTORS_H
#define SERVER_CTL_COMMANDS_SEEK_ANCESTORS_H

#include "server/ctl/commands/seek_report.h"

/* Appends to the report's [unfinished_ancestors] each ancestor of its rows that has no row itself,
 * and that the group has not consumed. An item has "topic", "partition" and perhaps "name". */
enum ctl_status seek_ancestors_find(struct ctl *ctl, const struct seek_report *report);

#endif
