/* Sends well-formed but invalid requests: unknown names, impossible counts, duplicate entries and
 * exceeded limits. */
#ifndef TESTS_SIMULATION_CLUSTER_CLIENTS_INVALID_REQUEST_H
#define TESTS_SIMULATION_CLUSTER_CLIENTS_INVALID_REQUEST_H

#include "tests/simulation/cluster/clients/channel.h"

/* An operator's request. The channel must be open. */
void invalid_request_admin(struct sim *sim, struct channel *channel, message_fn *done, void *owner);
/* A JoinGroup or SyncGroup that must be rejected. */
void invalid_request_join(struct sim *sim, struct channel *channel, message_fn *done, void *owner);
/* A ConsumerGroupHeartbeat that must be rejected. The run must have subscribers. */
void invalid_request_heartbeat(struct sim *sim,
                               struct channel *channel,
                               message_fn *done,
                               void *owner);
/* An operator removes a subscriber of the new protocol. The run must have subscribers. */
void invalid_request_removal(struct sim *sim,
                             struct channel *channel,
                             message_fn *done,
                             void *owner);

#endif
