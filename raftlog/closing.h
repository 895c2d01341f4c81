/* How a leader ends its era: R23 (eras). It takes no more proposals, and waits until those that it
 * has are applied. Its last entry is then the base of the next era. When a majority of the next
 * era's nodes has answered and has the base on disk, the leader submits the closing entry. So the
 * next era never needs a node that it does not list.
 *
 * If that majority is not there within an election timeout, the leader goes on serving. */
#ifndef RAFTLOG_CLOSING_H
#define RAFTLOG_CLOSING_H

#include "raftlog/era.h"

/* After an attempt that has failed, the leader serves for so many election timeouts. */
enum { CLOSING_REST_TIMEOUTS = 5 };

struct raftlog;

struct closing {
    bool is_active; /* until this node is deposed, or gives up */
    bool is_submitted;
    struct era next;
    uint64_t began_ms;
    uint64_t due_ms; /* for the majority; 0: proposals are still on their way */
    uint64_t rests_until_ms;
};

/* Whether this node serves as the leader, and neither hands over nor ends the era. */
bool raftlog_closing_may_begin(const struct raftlog *log);

/* Begins, if it may. Only the ids of [next] count. Nobody is called back from here. */
void raftlog_closing_begin(struct raftlog *log, const struct era *next);

/* To be called in each turn of the loop. */
void raftlog_closing_turn(struct raftlog *log);

/* To be called once a second. If a member has another disk than the era lists, the leader ends the
 * era, and the next one gives that disk the vote: R18 (lost disks). */
void raftlog_closing_second(struct raftlog *log);

#endif
