/* Frames requests and decodes responses for the simulated TCP clients. */
#ifndef TESTS_SIMULATION_CLUSTER_CLIENTS_MESSAGE_FRAME_H
#define TESTS_SIMULATION_CLUSTER_CLIENTS_MESSAGE_FRAME_H

#include "rpc/base/reader.h"
#include "tests/simulation/cluster/clients/channel.h"

/* Appends the length, the header and the body. */
void message_frame(const struct message *message, struct buf *frame);
/* [reader] is positioned after the correlation id. If the coordinator produced the response, fails
 * the run unless the bytes match it exactly. */
void *message_read_response(struct sim *sim, struct message *message, struct reader *reader);

#endif
