/* The prefix of a command's control lines, which it finds in ROSTER_CONTROL or in an event.
 * Each start has a new random one, so that no text which the command merely passes on can be a
 * control line.
 *
 * A command that gets the prefix wrong saves nothing. This module also notices that. */
#ifndef CTL_WORK_PREFIX_H
#define CTL_WORK_PREFIX_H

#include "rpc/base/span.h"

struct prefix {
    char text[sizeof "roster-0123456789abcdef0123456789abcdef"];
};

/* Call it before each start of the command. */
void prefix_renew(struct prefix *prefix);

/* Returns the first part of [line] that has the form of a prefix. It is empty if there is none. */
struct span prefix_find(struct span line);

/* Returns advice if a line of output seems to be meant as a control line, and otherwise NULL. */
const char *prefix_advice(const struct prefix *prefix, struct span line, bool saves_offsets);

#endif
