/* Implements channel.h over a simulated TCP connection to a node's listener. Requests wait for an
 * initial ApiVersions exchange. */
#ifndef TESTS_SIMULATION_CLUSTER_CLIENTS_TCP_CLIENT_H
#define TESTS_SIMULATION_CLUSTER_CLIENTS_TCP_CLIENT_H

#include "tests/simulation/cluster/clients/channel.h"

enum { CORRELATION_HANDSHAKE = 0 };

struct wire {
    struct channel *channels;
    struct message **messages; /* by correlation id; NULL: completed, or given up */
    int32_t messages_count, messages_cap;
    uint64_t handshakes, broken, timeouts, responses;
};

void wire_open(struct sim *sim);
void wire_close(struct sim *sim);
/* NULL: there is no such message, or nobody waits for it any more. */
struct message *wire_find(struct sim *sim, int32_t correlation_id);
/* A coordinator has responded to the message, or will never do so. */
void wire_forget(struct sim *sim, struct message *message);
/* Breaks each channel with a probability of [per_mille] / 1000. */
void wire_break_some(struct sim *sim, int per_mille);

#endif
