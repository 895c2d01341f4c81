#include "tests/simulation/cluster/oracle/oracle_excuses.h"

#include <inttypes.h>

static const char *const names[EXCUSES] = {
    [EXCUSE_LIST_AFTER_FAULT] = "list_after_fault",
    [EXCUSE_LIST_OF_EARLIER_CHANGE] = "list_of_earlier_change",
    [EXCUSE_LIST_FOR_NEW_LEADER] = "list_for_new_leader",
    [EXCUSE_READ_BY_SLEEPER] = "read_by_sleeper",
    [EXCUSE_HANG_NEVER_RECEIVED] = "hang_never_received",
    [EXCUSE_HANG_AFTER_FAILOVER] = "hang_after_failover",
    [EXCUSE_POSITION_AFTER_REMOVAL] = "position_after_removal",
};

static uint64_t counts[EXCUSES];

void oracle_excuse(struct sim *sim, enum excuse excuse, const char *member_id)
{
    sim_trace(sim, "%s is excused: %s", member_id, names[excuse]);
    counts[excuse]++;
}

void oracle_excuses_print(FILE *file)
{
    fprintf(file, "excused:");
    for (int excuse = EXCUSE_NONE + 1; excuse < EXCUSES; excuse++) {
        fprintf(file, " %s=%" PRIu64, names[excuse], counts[excuse]);
    }
    fprintf(file, "\n");
}
