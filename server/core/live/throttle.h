/* Lets costly calls of members take turns, and leaves the loop to others in between.
 *
 * A call of a few bytes can cost much: its member may have 100,000 topics, or its answer may list a
 * large group. Such a call is decided as a whole. So its handler estimates the work first, in steps
 * of about half a microsecond. A call of LIMIT_CHEAP_STEPS or less never waits. All others together
 * get LIMIT_STEPS_PER_MS, which is meant to be half of the loop's time.
 *
 * Each group has a lane for its calls. The clients that have created the groups take turns, and so
 * do the lanes of each. So a client gains nothing by many calls, nor by many groups. */
#ifndef SERVER_CORE_THROTTLE_H
#define SERVER_CORE_THROTTLE_H

#include "server/core/live/live.h"

void throttle_init(struct coordinator *c);
/* No live group may be left. */
void throttle_close(struct coordinator *c);

/* True: the call waits, and is decided anew in its turn. Like a call at the gate, it gets an error
 * if too many wait or its time is up: R11 (deadlines). A call waits here once at most,
 * and not after it has changed something. Its later decisions make other calls wait longer. */
bool throttle_holds(struct coordinator *c,
                    struct live_group *live,
                    struct call *call,
                    int64_t steps);
/* For a call whose client has sent it again. True: the call has waited here until now. Then it gets
 * an error, and the next call of its lane gets its turn. Otherwise a client that gives up sooner
 * than all lanes are served would get each answer too late. */
bool throttle_drops(struct coordinator *c, struct call *call);
/* Whether the call is costly, and another such call has been decided in this millisecond; or the
 * records of one in this group have been applied in it. */
bool throttle_is_busy(const struct coordinator *c,
                      const struct live_group *live,
                      const struct call *call);

/* The records of [call] have been applied. */
void throttle_note_applied(struct coordinator *c,
                           const struct live_group *live,
                           const struct call *call);

/* The calls that wait here go to the group's gate, because the live group is about to end. */
void throttle_release(struct coordinator *c, struct live_group *live);

/* The steps that it takes to go over the subscription and the partitions of a member of a
 * server-assigned group. [member] may be NULL. */
int64_t throttle_steps_of_member(const struct group *group, const struct member *member);
/* The steps that it takes to tell a member of a classic group the present generation. */
int64_t throttle_steps_of_generation(const struct group *group, const struct member *member);

#endif
