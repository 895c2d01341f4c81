/* The part of leadership.c that follows the clock. coordinator.h has its inputs. */
#ifndef SERVER_CORE_LEADERSHIP_H
#define SERVER_CORE_LEADERSHIP_H

#include <stdint.h>

struct coordinator;

/* Goes on with what a change of the role has left to do. Proposes the barrier again, R9 (frozen
 * leader), if the log had no room for it. */
void leadership_tick(struct coordinator *c);
int64_t leadership_next_deadline(const struct coordinator *c);

#endif
