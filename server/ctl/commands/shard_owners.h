/* The table of a shard's last owners, for `rosterctl shard describe`. */
#ifndef SERVER_CTL_COMMANDS_SHARD_OWNERS_H
#define SERVER_CTL_COMMANDS_SHARD_OWNERS_H

#include "server/ctl/ctl.h"

/* [history] is the response of the route owner-history. */
void shard_owners_print(const json_t *history);

#endif
