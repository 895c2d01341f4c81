/* Liveness checks: after the faults have ended, every group must settle in bounded time. */
#include <inttypes.h>
#include <stdio.h>

#include "server/core/state/group/group_policy.h"
#include "server/core/state/records/feature_level.h"
#include "server/core/state/state.h"
#include "tests/simulation/cluster/clients/classic_client.h"
#include "tests/simulation/cluster/clients/subscriber.h"
#include "tests/simulation/cluster/runner/sim.h"

static const struct group *state_of(const struct sim *sim, int group)
{
    char name[TEXT];
    snprintf(name, sizeof name, "g%d", group);
    const struct group_slot *slot =
        state_group(coordinator_state(sim->reference), span_from_cstr(name));
    return slot == NULL ? NULL : slot->committed;
}

/* A server-assigned group lets a member keep its epoch while its partitions stay the same. */
static bool has_valid_generation(const struct sim *sim,
                                 const struct classic_client *client,
                                 const struct group *committed)
{
    if (client->generation == committed->generation) {
        return true;
    }
    int32_t level = state_totals(coordinator_state(sim->reference))->feature_level;
    const struct member *member = group_find_member(committed, span_from_cstr(client->member_id));
    if (level < FEATURE_LEVEL_PLACEMENT || committed->consumer == NULL || member == NULL) {
        return false;
    }
    bool is_stable = consumer_phase(committed) == CONSUMER_RECONCILED;
    return is_stable && client->generation == member->consumer->epoch;
}

/* Returns why the group has not settled; NULL: it has. */
static const char *missing_in(const struct sim *sim, int group)
{
    const struct group *committed = state_of(sim, group);
    int alive = 0;
    for (int i = 0; i < CLASSIC_CLIENTS_MAX; i++) {
        const struct classic_client *classic_client = &sim->classic_clients[i];
        if (classic_client->group != group || classic_client->state == CLASSIC_CLIENT_OFF) {
            continue;
        }
        alive++;
        if (classic_client->state != CLASSIC_CLIENT_STABLE) {
            return "a member has no assignment";
        }
        if (committed == NULL || !has_valid_generation(sim, classic_client, committed)) {
            return "a member has an old generation";
        }
        if (group_find_member(committed, span_from_cstr(classic_client->member_id)) == NULL) {
            return "a member is none";
        }
    }
    if (committed == NULL) {
        return alive == 0 ? NULL : "there is no group";
    }
    if (committed->members_count != alive) {
        return "somebody who is dead is a member";
    }
    return alive > 0 && group_phase(committed) != GROUP_STABLE ? "it is not stable" : NULL;
}

const char *liveness_unmet(const struct sim *sim)
{
    const char *why = liveness_subscribers_unmet(sim);
    for (int g = 0; g < sim->options.groups && why == NULL; g++) {
        why = missing_in(sim, g);
    }
    return why;
}

/* The time until regular expressions match a new topic, or until several generations of shards have
 * been read to their ends, one after the other. */
enum { PATTERNS_MS = 10000, SHARDS_MS = 60000 };

static bool has_backoff(const struct sim *sim)
{
    const struct state *state = coordinator_state(sim->reference);
    uint64_t at = 0;
    for (const struct group_slot *slot; (slot = state_next_group(state, &at)) != NULL;) {
        if (group_policy_setting(slot->committed, GROUP_SETTING_CRASH_BACKOFF, false)) {
            return true;
        }
    }
    return false;
}

/* The time to remove a member that does not respond, and to rebalance without it. */
static int64_t removal_ms(const struct sim *sim)
{
    int64_t session_ms = sim->options.session_ms;
    int64_t rebalance_ms = sim->options.rebalance_ms;
    return (session_ms > rebalance_ms ? session_ms : rebalance_ms) + 10000;
}

static int64_t bound_ms(const struct sim *sim)
{
    int64_t more_ms = sim->options.subscribers > 0 ? PATTERNS_MS : 0;
    more_ms += sim->options.has_shards ? SHARDS_MS : 0;
    if (has_backoff(sim)) {
        /* After the last back-off, the group is balanced again when the strikes have expired. */
        more_ms += sim->options.limits.backoff_max_ms + LIMIT_CRASH_RESET_MS;
    }
    return removal_ms(sim) + more_ms;
}

int64_t liveness_deadline_ms(const struct sim *sim, int64_t began_ms, int64_t limit_ms)
{
    /* Two gaps last until a timeout, so the wait begins again with them:
     *
     * - A rejected member exits without leaving. Each client does so at most once, because none
     *   restarts after the faults.
     * - An excused hang ends at the member's rebalance timeout (oracle/oracle_reports.h). */
    int64_t gap_ms = sim->rejected_ms > sim->hung_ms ? sim->rejected_ms : sim->hung_ms;
    if (gap_ms > began_ms) {
        began_ms = gap_ms;
        limit_ms = limit_ms > removal_ms(sim) ? limit_ms : removal_ms(sim);
    }

    /* Time in the rebalance limiter does not count, for at most two delays: one for the retried
     * request, and one for what the client has changed meanwhile. */
    int64_t limited_ms = sim->limited_until_ms > began_ms ? sim->limited_until_ms - began_ms : 0;
    if (limited_ms > 2 * LIMIT_BACKOFF_MAX_MS) {
        limited_ms = 2 * LIMIT_BACKOFF_MAX_MS;
    }
    return began_ms + limit_ms + limited_ms;
}

bool liveness_is_overdue(const struct sim *sim, int64_t began_ms)
{
    return sim->now_ms > liveness_deadline_ms(sim, began_ms, bound_ms(sim));
}

int64_t liveness_last_resume_ms(const struct sim *sim)
{
    int64_t last_ms = sim->now_ms;
    for (int i = 0; i < CLASSIC_CLIENTS_MAX; i++) {
        int64_t paused_ms = sim->classic_clients[i].paused_ms;
        last_ms = paused_ms > last_ms ? paused_ms : last_ms;
    }
    for (int i = 0; i < sim->options.subscribers; i++) {
        const struct subscriber *subscriber = &sim->subscribers[i];
        int64_t busy_ms = subscriber->is_reconciling ? subscriber->busy_ms : 0;
        last_ms = subscriber->paused_ms > last_ms ? subscriber->paused_ms : last_ms;
        last_ms = busy_ms > last_ms ? busy_ms : last_ms;
    }
    return last_ms;
}

void liveness_save_epochs(const struct sim *sim, struct liveness_epochs *numbers)
{
    liveness_subscribers_save(sim, numbers->epochs);
    for (int g = 0; g < sim->options.groups; g++) {
        const struct group *committed = state_of(sim, g);
        numbers->generations[g] = committed == NULL ? 0 : committed->generation;
    }
}

void liveness_check_epochs(struct sim *sim, const struct liveness_epochs *numbers)
{
    const int32_t *generations = numbers->generations;
    liveness_subscribers_check(sim, numbers->epochs);
    for (int g = 0; g < sim->options.groups; g++) {
        const struct group *committed = state_of(sim, g);
        if (committed != NULL && committed->members_count > 0 &&
            committed->generation != generations[g]) {
            sim_fail(sim, "g%d went from generation %d to %d although only leaders changed", g,
                     generations[g], committed->generation);
        }
    }
}

void liveness_end_members(struct sim *sim)
{
    liveness_subscribers_end(sim);
    for (int i = 0; i < CLASSIC_CLIENTS_MAX; i++) {
        struct classic_client *classic_client = &sim->classic_clients[i];
        if (classic_client->state == CLASSIC_CLIENT_STABLE && rng_per_mille(&sim->rng, 500)) {
            classic_client_leave(classic_client);
        } else if (classic_client->state != CLASSIC_CLIENT_OFF) {
            classic_client_die(classic_client, false);
        }
    }
}

void liveness_check_ended(struct sim *sim, int64_t after_ms)
{
    liveness_subscribers_check_ended(sim, after_ms);
    for (int g = 0; g < sim->options.groups; g++) {
        const struct group *committed = state_of(sim, g);
        if (committed != NULL && committed->members_count > 0) {
            sim_fail(sim, "g%d has members %" PRId64 " ms after the last one's end", g, after_ms);
        }
    }
}
