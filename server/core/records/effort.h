/* How long a node takes to apply a proposal, roughly, if little of the facts is in the processor's
 * cache. Every node applies an entry of the log in one turn, so the log asks this before it puts
 * proposals together. Their length tells little: four bytes delete a topic. */
#ifndef SERVER_CORE_RECORDS_EFFORT_H
#define SERVER_CORE_RECORDS_EFFORT_H

#include "rpc/span.h"

/* [records] may be any bytes. */
size_t effort_us(struct span records);

#endif
