#include "tests/simulation/cluster/oracle/oracle_release.h"

#include <stdio.h>

#include "server/core/state/records/record.h"
#include "server/core/state/state.h"
#include "tests/simulation/cluster/world/node.h"

enum { LEAVING_MS = 60000, KEY_BYTES = TEXT + 16 };

/* Its value is the earliest time at which the worker's release timeout may pass. */
static void key_of(char key[KEY_BYTES], struct span member_id)
{
    char id[TEXT];
    oracle_text(id, member_id);
    snprintf(key, KEY_BYTES, "release due/%s", id);
}

void oracle_release_sent(struct sim *sim, const struct worker_heartbeat_request *request)
{
    bool has_own_timeout = request->release_timeout_ms != MEMBER_NO_TIMEOUT;
    if (!has_own_timeout && !request->leaving) {
        return;
    }
    char key[KEY_BYTES];
    key_of(key, request->member_id);
    if (dict_get(sim->oracle->dict, key) != NULL) {
        return;
    }

    /* The leader's clock may run fast, and its times are rounded down to milliseconds. */
    int64_t timeout_ms = has_own_timeout ? request->release_timeout_ms : LEAVING_MS;
    int64_t error_ms = timeout_ms * NODE_DRIFT_MAX / 1000000 + 2;
    dict_set_number(sim->oracle->dict, key, sim->now_ms + timeout_ms - error_ms);
}

static void check_fenced(struct sim *sim,
                         const struct state *state,
                         const struct record_consumer_fenced *record)
{
    if (record->cause != CAUSE_REJOIN) {
        return;
    }
    const struct group *group = state_group_by_id(state, record->group)->committed;
    for (int32_t i = 0; i < record->members_count; i++) {
        const struct member *member = group_member_by_id(group, record->members[i]);
        if (member == NULL) {
            continue;
        }
        char key[KEY_BYTES];
        key_of(key, member->member_id);
        if (sim->now_ms < dict_number(sim->oracle->dict, key, INT64_MAX)) {
            sim_fail(sim, "%.*s is fenced for a slow release, but no timeout of it has passed",
                     (int)member->member_id.len, (const char *)member->member_id.data);
        }
    }
}

void oracle_release_proposed(struct sim *sim, const struct machine *machine, struct span records)
{
    struct reader reader = reader_of(records);
    struct arena arena;
    struct record record;
    arena_init(&arena, SIZE_MAX);
    while (record_read(&reader, &arena, &record) > 0) {
        if (record.type == RECORD_CONSUMER_FENCED) {
            check_fenced(sim, coordinator_state(machine->core), record.body);
        }
    }
    arena_close(&arena);
}
