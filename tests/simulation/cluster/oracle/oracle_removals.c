#include "tests/simulation/cluster/oracle/oracle_removals.h"

#include <inttypes.h>
#include <stdio.h>

#include "rpc/kafka/errors.h"
#include "tests/simulation/cluster/oracle/oracle_mixed.h"
#include "tests/simulation/cluster/oracle/oracle_owners.h"
#include "tests/simulation/cluster/world/node.h"

enum { KEY = 4 * TEXT };

void removals_proposed(struct sim *sim,
                       const struct machine *machine,
                       const struct record_consumer_removed *record)
{
    const struct group_slot *slot =
        state_group_by_id(coordinator_state(machine->core), record->group);
    for (int32_t i = 0; slot != NULL && i < record->members_count; i++) {
        const struct member *member = group_member_by_id(slot->committed, record->members[i]);
        char key[KEY];
        if (member == NULL) {
            continue;
        }
        if (owners_has_left(sim, slot->committed, member) ||
            oracle_has_reason(sim, machine, slot->committed, member)) {
            continue;
        }
        snprintf(key, sizeof key, "revoking/%" PRIu64 "/%" PRIu64, slot->committed->id, member->id);
        int64_t since_ms = dict_number(sim->oracle->dict, key, -1);
        bool has_served_timeout =
            machine_group_ms(machine) - machine->serving_ms >= member->rebalance_timeout_ms;
        /* A replaced leader still times a revocation that its successor has ended, or begun anew.
         * It cannot commit the removal. */
        bool is_replaced = machine->term < sim->term;
        if (is_replaced && has_served_timeout && consumer_revoking(member).count > 0) {
            continue;
        }
        /* By the node's own clock, which may run fast. Both times were rounded down to
         * milliseconds. */
        int64_t passed_ms = sim->now_ms - since_ms + 1;
        passed_ms += passed_ms * NODE_DRIFT_MAX / 1000000 + 1;
        bool is_late =
            since_ms >= 0 && passed_ms >= member->rebalance_timeout_ms && has_served_timeout;
        if (!is_late && !oracle_mixed_is_late(sim, machine, slot->committed, member)) {
            oracle_check_session_expired(sim, machine, slot->committed, member);
        }
    }
}

void removals_notified(struct sim *sim,
                       const struct subscriber *subscriber,
                       const struct message *message,
                       int16_t error)
{
    char key[KEY];
    snprintf(key, sizeof key, "removed/%s", subscriber->member_id);
    int64_t cause = dict_number(sim->oracle->dict, key, -1);
    int64_t silent_ms = sim->now_ms - subscriber->accepted_ms;
    (void)message;
    snprintf(key, sizeof key, "crossed/%s", subscriber->member_id);
    if (error == KAFKA_FENCED_MEMBER_EPOCH && dict_number(sim->oracle->dict, key, 0) != 0) {
        dict_set_number(sim->oracle->dict, key, 0);
        return;
    }
    if (error == KAFKA_FENCED_MEMBER_EPOCH) {
        sim_fail(
            sim,
            "%s is notified that its epoch %d is not its own, but it always named the right one",
            subscriber->member_id, subscriber->epoch);
    }
    if (cause < 0 && subscriber->member_id[0] != 0 && /* otherwise it has never learned its id */
        !subscriber->is_classic) {                    /* ... or the group was a classic one */
        sim_fail(sim, "%s is notified that it is no member, and nobody removed it",
                 subscriber->member_id);
    }
    if (cause == CAUSE_SESSION && silent_ms < sim->options.session_ms) {
        sim_fail(sim, "%s was heard %" PRId64 " ms ago and has lost its session",
                 subscriber->member_id, silent_ms);
    }
    sim->oracle->members_fenced++;
}
