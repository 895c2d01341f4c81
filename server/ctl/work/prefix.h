/* The prefix of a command's control lines, which it finds in ROSTER_CONTROL. Each start has a new
 * random one, so that no text which the command merely passes on can be a control line.
 *
 * A command that gets the prefix wrong saves nothing. This module also notices that. */
#ifndef CTL_WORK_PREFIX_H
#define CTL_WORK_PREFIX_H

#include "rpc/base/span.h"
#include "server/ctl/work/lines.h"

/* What control lines say, in ascending order of importance. */
enum prefix_use { PREFIX_UNUSED, PREFIX_FOR_STATUS, PREFIX_FOR_POSITION };

/* Initialize with zeros. The uses are the highest of all runs. */
struct prefix {
    char text[sizeof "roster-0123456789abcdef0123456789abcdef"];
    enum prefix_use use;
    enum prefix_use obsolete_use; /* that of "roster::", the fixed prefix of release 0.1 */
};

/* Call it before each start of the command. */
void prefix_renew(struct prefix *prefix);

/* Parses a line of standard output, and notes which prefix it has. */
struct control_line prefix_read_line(struct prefix *prefix, struct span line);

/* Returns advice if a line of output seems to be meant as a control line, and otherwise NULL. */
const char *prefix_advice(const struct prefix *prefix, struct span line);

/* Whether the command seems to rely on the obsolete prefix. If it uses the right one for the same
 * purpose, the other lines are only its data. */
static inline bool prefix_is_obsolete(const struct prefix *prefix)
{
    return prefix->obsolete_use > prefix->use;
}

#endif
