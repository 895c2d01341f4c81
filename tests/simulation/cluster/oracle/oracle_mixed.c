#include "tests/simulation/cluster/oracle/oracle_mixed.h"

#include <inttypes.h>
#include <stdio.h>

#include "rpc/kafka/errors.h"
#include "server/core/state/consumer/consumer_protocol.h"

enum { KEY = 4 * TEXT };

int32_t oracle_mixed_generation(const struct group *group, const struct member *member)
{
    return group->consumer != NULL && member != NULL ? member->consumer->epoch : group->generation;
}

/* ---- Members that were instructed to join again ---- */

static void expected_key(char key[KEY],
                         const struct machine *machine,
                         const struct group *group,
                         const struct member *member)
{
    snprintf(key, KEY, "expected/%d/%" PRIu64 "/%" PRIu64 "/%" PRIu64, machine->at,
             machine_leadership_id(machine), group->id, member->id);
}

/* [restarts_timer]: the member has joined, and has the whole time again. */
static void expect(struct sim *sim,
                   const struct machine *machine,
                   const struct group *group,
                   const struct member *member,
                   bool restarts_timer)
{
    char key[KEY];
    expected_key(key, machine, group, member);
    if (restarts_timer || dict_number(sim->oracle->dict, key, -1) < 0) {
        dict_set_number(sim->oracle->dict, key, machine_group_ms(machine));
    }
}

bool oracle_mixed_is_late(const struct sim *sim,
                          const struct machine *machine,
                          const struct group *group,
                          const struct member *member)
{
    char key[KEY];
    expected_key(key, machine, group, member);
    int64_t since_ms = dict_number(sim->oracle->dict, key, -1);
    return since_ms >= 0 && machine_group_ms(machine) - since_ms >= member->rebalance_timeout_ms;
}

/* ---- Responses ---- */

static const struct group *group_at(const struct machine *machine, struct span name)
{
    return state_group(coordinator_state(machine->core), name)->committed;
}

void oracle_mixed_check_join(struct sim *sim,
                             const struct machine *machine,
                             const struct message *message,
                             const struct join_group_response *response)
{
    const struct join_group_request *request = message->req.body;
    const struct group *group = group_at(machine, request->group_id);
    const struct member *member = group_find_member(group, response->member_id);
    if (member == NULL || !member->consumer->is_classic ||
        response->generation_id != member->consumer->epoch) {
        sim_fail(sim,
                 "JoinGroup of a consumer group tells %.*s epoch %d, which is not in the state",
                 (int)response->member_id.len, (const char *)response->member_id.data,
                 response->generation_id);
    }
    if (response->members_count > 0 || span_equal(response->leader, response->member_id)) {
        sim_fail(sim, "a member of a consumer group is notified that it leads");
    }
    if (coordinator_is_leading(machine->core)) {
        oracle_renew_session(sim, machine, group, member, 0);
        expect(sim, machine, group, member, true);
    }
}

static int32_t count_partitions(struct sim *sim, struct span bytes)
{
    struct arena arena;
    struct consumer_protocol_assignment assignment;
    int32_t count = 0;
    arena_init(&arena, SIZE_MAX);
    if (!consumer_protocol_read_assignment(bytes, &arena, &assignment)) {
        sim_fail(sim, "SyncGroup got what cannot be read");
    }
    for (int32_t i = 0; i < assignment.assigned_partitions_count; i++) {
        count += assignment.assigned_partitions[i].partitions_count;
    }
    arena_close(&arena);
    return count;
}

void oracle_mixed_check_sync(struct sim *sim,
                             const struct machine *machine,
                             const struct message *message,
                             const struct sync_group_response *response)
{
    const struct sync_group_request *request = message->req.body;
    const struct group *group = group_at(machine, request->group_id);
    const struct member *member = group_find_member(group, request->member_id);
    if (member == NULL || request->generation_id != member->consumer->epoch) {
        sim_fail(sim, "SyncGroup got a response for epoch %d, which is not the member's",
                 request->generation_id);
    }
    struct assigned_ranges owned = consumer_owned(member);
    int32_t assigned = count_partitions(sim, response->assignment);
    if (assigned > assigned_ranges_partitions(owned)) {
        sim_fail(sim, "SyncGroup gives %.*s %d partitions, and it owns fewer",
                 (int)member->member_id.len, (const char *)member->member_id.data, assigned);
    }
    if (coordinator_is_leading(machine->core)) {
        char key[KEY];
        oracle_renew_session(sim, machine, group, member, 0);
        expected_key(key, machine, group, member);
        dict_set_number(sim->oracle->dict, key, -1);
    }
}

void oracle_mixed_check_heartbeat(struct sim *sim,
                                  const struct machine *machine,
                                  const struct group *group,
                                  const struct member *member,
                                  int16_t error)
{
    if (error == KAFKA_REBALANCE_IN_PROGRESS && coordinator_is_leading(machine->core)) {
        expect(sim, machine, group, member, false);
    }
}
