/* The line of figures that SIGUSR1 asks for, also on a node without an admin port. It has the rows
 * of figures.def that have a name for it, the state's hash, and the longest turn since the last
 * such line. Operators and tests read it. */
#ifndef SERVER_ADMIN_METRICS_STATUS_H
#define SERVER_ADMIN_METRICS_STATUS_H

struct admin;

void status_log(const struct admin *admin);

#endif
