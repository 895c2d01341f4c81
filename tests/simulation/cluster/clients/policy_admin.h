/* Draws random changes of a group's policy, and seeks. */
#ifndef TESTS_SIMULATION_CLUSTER_CLIENTS_POLICY_ADMIN_H
#define TESTS_SIMULATION_CLUSTER_CLIENTS_POLICY_ADMIN_H

#include "server/core/group/worker/shard_id.h"
#include "server/core/topics/shard_requests.h"
#include "tests/simulation/cluster/clients/channel.h"

enum { POLICY_ADMIN_DELAY_MS_MAX = 2500 };

/* The request borrows from [arena] and from the reference's state. */
struct group_policy_request policy_admin_draw(struct sim *sim,
                                              struct span group,
                                              struct arena *arena);
/* A seek of [count] shards from [first] on, as oracle_seek.h expects it. It borrows likewise. */
struct group_seek_request policy_admin_seek(struct sim *sim,
                                            struct span group,
                                            struct shard_id first,
                                            int32_t count,
                                            struct arena *arena);
/* Sends one request about a group of subscribers. The channel must be open and idle. */
void policy_admin_act(struct sim *sim, struct channel *channel, message_fn *done, void *owner);

#endif
