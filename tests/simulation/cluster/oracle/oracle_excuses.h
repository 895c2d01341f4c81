/* The violations that the oracle accepts, because they are documented limits. Each has a name, and
 * is traced and counted. */
#ifndef TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_EXCUSES_H
#define TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_EXCUSES_H

#include <stdio.h>

#include "tests/simulation/cluster/runner/sim.h"

enum excuse {
    EXCUSE_NONE,

    /* A partition is freed while a slow on_assign callback uses it (oracle_reports.h). There is no
     * excuse if Roster asked for the client's list in an ordinary rebalance. The partition was
     * missing from a list that the client sent ... */
    EXCUSE_LIST_AFTER_FAULT,       /* after a lost response or a failed heartbeat */
    EXCUSE_LIST_OF_EARLIER_CHANGE, /* to acknowledge its previous assignment */
    EXCUSE_LIST_FOR_NEW_LEADER,    /* because a new leader had to ask for it */

    /* An upgrade records a static member as a partition's only holder. That member has slept
     * through a generation which gave the partition away, so two clients were reading it. */
    EXCUSE_READ_BY_SLEEPER,

    /* A revocation hangs until the rebalance timeout (oracle_reports.h). There is no excuse if the
     * member has the group's assignment epoch, because the leader can then ask it. */
    EXCUSE_HANG_NEVER_RECEIVED, /* the client never received what it must revoke */
    EXCUSE_HANG_AFTER_FAILOVER, /* the target changed again before the new leader asked */

    /* A consumer keeps its position although a seek is done (oracle_seek.h). */
    EXCUSE_POSITION_AFTER_REMOVAL, /* its member was removed, and it has not noticed */

    EXCUSES
};

/* Records that the oracle accepts a violation by this member. */
void oracle_excuse(struct sim *sim, enum excuse excuse, const char *member_id);
/* Prints one line with the number of uses of each excuse, in all runs of this process. */
void oracle_excuses_print(FILE *file);

#endif
