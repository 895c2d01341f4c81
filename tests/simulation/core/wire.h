/* The in-memory implementation of channel.h. The server side follows R12 (order on a connection):
 * commits may be pipelined, any other request waits for its predecessors, and responses are sent in
 * order. */
#ifndef TESTS_SIMULATION_CORE_WIRE_H
#define TESTS_SIMULATION_CORE_WIRE_H

#include "tests/simulation/cluster/clients/channel.h"

struct wire {
    struct channel *channels;
    uint64_t next_entropy;
};

/* ---- For cluster.c ---- */

void wire_on_response(struct sim *sim, int machine, struct request *req, const void *response);
/* The machine's process has ended, so its connections break. */
void wire_crashed(struct sim *sim, int machine);
/* The machine is cut off from the others. Half of its clients stay connected to the others. */
void wire_cut(struct sim *sim, int machine);
/* Counts the requests that should have received a response by now. */
void wire_check(struct sim *sim);
void wire_close(struct sim *sim);

#endif
