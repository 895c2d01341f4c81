/* The oracle's view of a node: its coordinator, its applied position and its group clock. The
 * simulation updates it before and after each coordinator input. */
#ifndef TESTS_SIMULATION_CLUSTER_ORACLE_MACHINE_H
#define TESTS_SIMULATION_CLUSTER_ORACLE_MACHINE_H

#include "server/core/coordinator.h"
#include "server/core/state/state.h"
#include "tests/simulation/cluster/runner/sim.h"

struct machine_private; /* defined by each simulation */

struct machine {
    int at;
    uint64_t incarnation;      /* of its process */
    struct coordinator *core;  /* NULL: down */
    uint64_t position;         /* number of proposals applied */
    uint64_t term;             /* the term in which it considers itself leader; 0: none */
    uint64_t first_stale_read; /* its first of this term since another node has won; 0: none */
    bool is_cut;               /* deposed without knowing it */
    int64_t pauses_ms;         /* total time paused */
    int64_t input_ms;          /* its own clock at its last input */

    /* The group clock stops while the node is not leading: R9 (frozen leader). */
    bool was_leading;
    int64_t stopped_ms; /* when it stopped; -1: it is running */
    int64_t frozen_ms;
    int64_t serving_ms; /* when it began to lead in this term */
    struct machine_private *own;
};

/* Reads the group clock. */
static inline int64_t machine_group_ms(const struct machine *machine)
{
    return machine->input_ms - machine->frozen_ms;
}

/* Identifies a period of leadership. The term alone does not, because a single initial voter leads
 * in term 1 after each start. Both numbers are monotonic. */
static inline uint64_t machine_leadership_id(const struct machine *machine)
{
    return machine->term + machine->incarnation;
}

/* Call this after each input, and once more before the effects of the input are looked at. */
void machine_update_role(struct machine *machine);
/* It leads from now on. */
void machine_begin_serving(struct machine *machine);

#endif
