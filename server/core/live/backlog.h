/* Answers the calls that have waited for a decision about a large classic group, a few in each
 * millisecond. Thousands of answers at once would keep the loop from all others.
 *
 * The decision is a fact by then, so the answer is true however late it comes. If the member or its
 * generation has gone meanwhile, the call gets REBALANCE_IN_PROGRESS, and its client joins again.
 *
 * Errors that many waiting calls of any kind of group get at once go the same way.
 *
 * The groups take turns, one call at a time. So a few calls do not wait behind a crowd. */
#ifndef SERVER_CORE_BACKLOG_H
#define SERVER_CORE_BACKLOG_H

#include "server/core/call/internal.h"

/* Answers [call], which is of this member. [leader] is good until this function returns. */
typedef void backlog_fn(struct coordinator *c,
                        const struct group_slot *slot,
                        const struct member *member,
                        struct span leader,
                        struct call *call);

void backlog_init(struct coordinator *c);
/* No call may be left. */
void backlog_close(struct coordinator *c);

/* Whether the answers to all members of the group are too much for one turn. */
bool backlog_is_needed(const struct group *group);
/* [answer] answers the call later. The call must not be parked elsewhere. [leader] is the same for
 * a whole generation. It is copied, since the facts forget a leader that leaves meanwhile. */
void backlog_add(struct coordinator *c,
                 const struct group *group,
                 const struct member *member,
                 struct span leader,
                 struct call *call,
                 backlog_fn *answer);
/* For an error that thousands of waiting calls may get at once. The first ones of a millisecond are
 * answered now, and the others later. The call must not be parked elsewhere. */
void backlog_refuse(struct coordinator *c,
                    const struct group *group,
                    struct call *call,
                    int16_t error);
/* The same for reply_timed_out(). */
void backlog_time_out(struct coordinator *c, const struct group *group, struct call *call);
/* For a node that leads no more, whose deadlines do not run. */
bool backlog_has_calls(const struct coordinator *c);
void backlog_answer_some(struct coordinator *c);

#endif
