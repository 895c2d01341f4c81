/* Checks classic groups: every removal has a valid cause, and the members, leader, protocol and
 * assignment of a generation never change. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "tests/simulation/cluster/oracle/oracle.h"

enum { KEY = 4 * TEXT };

/* ---- Identities ---- */

static void track_identity(struct sim *sim, const struct member *member)
{
    char key[KEY];
    char id[TEXT];
    char identity[TEXT];
    oracle_text(id, member->member_id);
    oracle_text(identity,
                span_is_null(member->instance_id) ? member->member_id : member->instance_id);
    snprintf(key, sizeof key, "who/%s", id);
    dict_set(sim->oracle->dict, key, identity);
}

void oracle_identity(const struct sim *sim, const char *member_id, char identity[TEXT])
{
    char key[KEY];
    snprintf(key, sizeof key, "who/%s", member_id);
    const char *found = dict_get(sim->oracle->dict, key);
    snprintf(identity, TEXT, "%s", found == NULL ? member_id : found);
}

/* ---- Generations ---- */

static void agree(struct sim *sim, const char *key, const char *value)
{
    const char *was = dict_get(sim->oracle->dict, key);
    if (was != NULL && strcmp(was, value) != 0) {
        sim_fail(sim, "%s was \"%s\" and now is \"%s\"", key, was, value);
    }
    if (was == NULL) {
        dict_set(sim->oracle->dict, key, value);
    }
}

static void generation_key(char key[KEY],
                           const struct group *group,
                           int32_t generation,
                           const char *what)
{
    snprintf(key, KEY, "generation/%" PRIu64 "/%d/%s", group->id, generation, what);
}

static void append_identity(const struct sim *sim, char *text, size_t size, struct span member_id)
{
    char id[TEXT];
    char identity[TEXT];
    oracle_text(id, member_id);
    oracle_identity(sim, id, identity);
    size_t len = strlen(text);
    size_t more = strlen(identity);
    ensure(len + more + 2 <= size);
    memcpy(text + len, identity, more);
    memcpy(text + len + more, " ", 2);
}

enum { LIST = (CLASSIC_CLIENTS_MAX + ZOMBIES_MAX + 20) * TEXT };

void oracle_record_generation(struct sim *sim, const struct group *group)
{
    char key[KEY];
    char list[LIST] = "";
    char text[TEXT + 2] = "";
    const struct member *leader = group_member_by_id(group, group_ext(group)->leader);
    sim->oracle->generations++;
    for (int32_t i = 0; i < group->members_count; i++) {
        track_identity(sim, group->members[i]);
        append_identity(sim, list, sizeof list, group->members[i]->member_id);
    }
    if (group->is_changed) {
        return; /* a static member was replaced in a group that has lost a member */
    }
    generation_key(key, group, group->generation, "members");
    agree(sim, key, list);
    if (leader != NULL) {
        append_identity(sim, text, sizeof text, leader->member_id);
    }
    generation_key(key, group, group->generation, "leader");
    agree(sim, key, text);
    oracle_text(text, group_protocol_name(group));
    generation_key(key, group, group->generation, "protocol");
    agree(sim, key, text);
}

void oracle_record_downgrade(struct sim *sim, const struct group *group)
{
    char key[KEY];
    generation_key(key, group, group->generation, "downgraded");
    dict_set_number(sim->oracle->dict, key, sim->now_ms);
}

static void removal_key(char key[KEY], const struct group *group, struct span member_id)
{
    char id[TEXT];
    char what[2 * TEXT];
    oracle_text(id, member_id);
    snprintf(what, sizeof what, "removed/%s", id);
    generation_key(key, group, group->generation, what);
}

void oracle_record_removal(struct sim *sim,
                           const struct group *group,
                           const struct record_members_removed *removed)
{
    for (int32_t i = 0; i < removed->members_count; i++) {
        const struct member *member = group_member_by_id(group, removed->members[i]);
        if (member != NULL) {
            char key[KEY];
            removal_key(key, group, member->member_id);
            dict_set_number(sim->oracle->dict, key, sim->now_ms);
        }
    }
}

void oracle_assignment_text(char text[2 * TEXT], struct span assignment)
{
    if (assignment.len == 0 || assignment.data[0] == 'A') {
        snprintf(text, 2 * TEXT, "%.*s", (int)assignment.len, (const char *)assignment.data);
        return;
    }
    uint64_t hash = UINT64_C(14695981039346656037); /* FNV-1a */
    for (size_t i = 0; i < assignment.len; i++) {
        hash = (hash ^ assignment.data[i]) * UINT64_C(1099511628211);
    }
    snprintf(text, 2 * TEXT, "%zu bytes, %016" PRIx64, assignment.len, hash);
}

void oracle_assigned(struct sim *sim, const char *text)
{
    char key[KEY];
    snprintf(key, sizeof key, "assigned/%s", text);
    dict_set_number(sim->oracle->dict, key, 1);
}

void oracle_record_assignment(struct sim *sim, const struct group *group)
{
    for (int32_t i = 0; group->has_assignment && i < group->members_count; i++) {
        const struct member *member = group->members[i];
        char key[KEY];
        char id[TEXT];
        char identity[TEXT];
        char text[2 * TEXT];
        char own[2 * TEXT];
        oracle_text(id, member->member_id);
        oracle_identity(sim, id, identity);
        oracle_assignment_text(text, member_assignment(member));
        snprintf(own, sizeof own, "A%d|%s|", group->generation, identity);
        if (text[0] == 'A' && strncmp(text, own, strlen(own)) != 0) {
            sim_fail(sim, "the assignment of %s in generation %d is \"%s\"", identity,
                     group->generation, text);
        }
        snprintf(key, sizeof key, "assigned/%s", text);
        if (text[0] != 0 && dict_get(sim->oracle->dict, key) == NULL) {
            sim_fail(sim, "the assignment \"%s\" was sent by nobody", text);
        }
        snprintf(own, sizeof own, "assignment/%s", identity);
        generation_key(key, group, group->generation, own);
        agree(sim, key, text);
    }
}

/* ---- Sessions ---- */

static void member_key(char key[KEY],
                       const char *what,
                       const struct machine *machine,
                       uint64_t group,
                       uint64_t member)
{
    snprintf(key, KEY, "%s/%d/%" PRIu64 "/%" PRIu64 "/%" PRIu64, what, machine->at,
             machine_leadership_id(machine), group, member);
}

void oracle_renew_session(struct sim *sim,
                          const struct machine *machine,
                          const struct group *group,
                          const struct member *member,
                          int parked)
{
    char key[KEY];
    (void)parked;
    member_key(key, "alive", machine, group->id, member->id);
    dict_set_number(sim->oracle->dict, key, machine_group_ms(machine));
}

static int64_t silent_ms(const struct sim *sim,
                         const struct machine *machine,
                         const struct group *group,
                         const struct member *member)
{
    char key[KEY];
    member_key(key, "alive", machine, group->id, member->id);
    int64_t last_ms = dict_number(sim->oracle->dict, key, INT64_MIN);
    last_ms = last_ms > machine->serving_ms ? last_ms : machine->serving_ms;
    return machine_group_ms(machine) - last_ms;
}

static int64_t delayed_requests(const struct sim *sim,
                                const struct machine *machine,
                                const struct group *group,
                                const struct member *member)
{
    int64_t count = 0;
    for (const struct message *at = sim->started; at != NULL; at = at->next_all) {
        count += at->machine == machine->at && at->delayed_term == machine->term &&
                 at->delayed_group == group->id && at->delayed_member == member->id;
    }
    return count;
}

void oracle_elected(struct sim *sim, const struct machine *machine)
{
    (void)sim;
    (void)machine;
}

/* ---- Causes of removal ---- */

static void set_reason(struct sim *sim,
                       const struct machine *machine,
                       const struct group *group,
                       const struct member *member,
                       const char *reason)
{
    char key[KEY];
    member_key(key, "reason", machine, group->id, member->id);
    dict_set(sim->oracle->dict, key, reason);
}

bool oracle_has_reason(const struct sim *sim,
                       const struct machine *machine,
                       const struct group *group,
                       const struct member *member)
{
    char key[KEY];
    member_key(key, "reason", machine, group->id, member->id);
    return dict_get(sim->oracle->dict, key) != NULL;
}

void oracle_check_session_expired(struct sim *sim,
                                  const struct machine *machine,
                                  const struct group *group,
                                  const struct member *member)
{
    int64_t ms = silent_ms(sim, machine, group, member);
    if (ms < member->session_timeout_ms || delayed_requests(sim, machine, group, member) > 0) {
        sim_fail(sim, "n%d evicts %.*s after %lld ms (%lld delayed requests), its session is %d ms",
                 machine->at + 1, (int)member->member_id.len, (const char *)member->member_id.data,
                 (long long)ms, (long long)delayed_requests(sim, machine, group, member),
                 member->session_timeout_ms);
    }
    sim->oracle->evictions++;
    set_reason(sim, machine, group, member, "session");
}

static int64_t since(const struct sim *sim,
                     const struct machine *machine,
                     const struct group *group,
                     const char *what)
{
    char key[KEY];
    member_key(key, what, machine, group->id, 0);
    int64_t began_ms = dict_number(sim->oracle->dict, key, INT64_MIN);
    began_ms = began_ms > machine->serving_ms ? began_ms : machine->serving_ms;
    return machine_group_ms(machine) - began_ms;
}

static void track_time(struct sim *sim,
                       const struct machine *machine,
                       const struct group *group,
                       const char *what)
{
    char key[KEY];
    member_key(key, what, machine, group->id, 0);
    dict_set_number(sim->oracle->dict, key, machine_group_ms(machine));
}

/* Notes how late each member was already when this node began its rebalance. */
static void track_lateness(struct sim *sim,
                           const struct machine *machine,
                           const struct group *group)
{
    for (int32_t i = 0; i < group->members_count; i++) {
        char key[KEY];
        member_key(key, "late", machine, group->id, group->members[i]->id);
        dict_set_number(sim->oracle->dict, key, group->members[i]->late_ms);
    }
}

static int64_t earlier_late_ms(const struct sim *sim,
                               const struct machine *machine,
                               const struct group *group,
                               const struct member *member)
{
    char key[KEY];
    member_key(key, "late", machine, group->id, member->id);
    return dict_number(sim->oracle->dict, key, 0);
}

static void check_sync_expired(struct sim *sim,
                               const struct machine *machine,
                               const struct group *group,
                               const struct member *member)
{
    int64_t ms = since(sim, machine, group, "begun");
    if (ms < member->rebalance_timeout_ms || delayed_requests(sim, machine, group, member) > 0) {
        sim_fail(sim, "n%d removes %.*s for its SyncGroup after %lld ms", machine->at + 1,
                 (int)member->member_id.len, (const char *)member->member_id.data, (long long)ms);
    }
    set_reason(sim, machine, group, member, "sync");
}

void oracle_logged(struct sim *sim, const struct machine *machine, const char *line)
{
    char event[TEXT] = "";
    char name[TEXT] = "";
    char id[TEXT] = "";
    int generation;
    if (sscanf(line, "%95s group=%95s", event, name) < 2 ||
        (sscanf(line, "%*s group=%*s member=%95s", id) < 1 &&
         sscanf(line, "%*s group=%*s generation=%d member=%95s", &generation, id) < 1)) {
        id[0] = 0;
    }
    if (strcmp(event, "state_full") == 0 && strstr(line, " rejected=assignments ") != NULL) {
        sim->is_state_full = true;
    }
    const struct group_slot *slot =
        state_group(coordinator_state(machine->core), span_from_cstr(name));
    if (slot == NULL) {
        return;
    }
    const struct group *group = slot->committed;
    const struct member *member = group_find_member(group, span_from_cstr(id));
    if (strcmp(event, "rebalance_started") == 0) {
        track_time(sim, machine, group, "rebalance");
        track_lateness(sim, machine, group);
    } else if (strcmp(event, "rebalance_storm") == 0) {
        int64_t end_ms =
            sim->now_ms + strtol(strstr(line, "held_ms=") + strlen("held_ms="), NULL, 10);
        sim->limited_until_ms = end_ms > sim->limited_until_ms ? end_ms : sim->limited_until_ms;
    } else if (strcmp(event, "generation_begun") == 0) {
        track_time(sim, machine, group, "begun");
    } else if (member != NULL && strcmp(event, "member_expired") == 0) {
        oracle_check_session_expired(sim, machine, group, member);
    } else if (member != NULL && strcmp(event, "sync_expired") == 0) {
        check_sync_expired(sim, machine, group, member);
    } else if (member != NULL && strcmp(event, "member_left") == 0) {
        set_reason(sim, machine, group, member, "left");
    }
}

/* A member is not in the next generation: it has left, its session was over, or it did not join
 * again in time. [is_rejoin]: the rebalance says that it did not join again. */
bool oracle_may_remove(struct sim *sim,
                       const struct machine *machine,
                       const struct group *group,
                       const struct member *member,
                       bool is_rejoin)
{
    if (oracle_has_reason(sim, machine, group, member) ||
        (!is_rejoin && member->joined_without_id)) {
        return true;
    }
    bool is_unheard = member->joined_without_id &&
                      silent_ms(sim, machine, group, member) >= LIMIT_FAILOVER_GRACE_MS;
    int64_t waited_ms =
        since(sim, machine, group, "rebalance") + earlier_late_ms(sim, machine, group, member);
    bool is_late = span_is_null(member->instance_id) && waited_ms >= member->rebalance_timeout_ms;
    return is_rejoin && (is_late || is_unheard) &&
           delayed_requests(sim, machine, group, member) <= 0;
}

void oracle_check_removal(struct sim *sim,
                          const struct machine *machine,
                          const struct group *group,
                          const struct member *member,
                          bool is_rejoin)
{
    if (!oracle_may_remove(sim, machine, group, member, is_rejoin)) {
        sim_fail(sim, "n%d drops %.*s without a reason (%lld ms into the rebalance)",
                 machine->at + 1, (int)member->member_id.len, (const char *)member->member_id.data,
                 (long long)since(sim, machine, group, "rebalance"));
    }
}

/* ---- Responses ---- */

static const struct group *state_of(const struct machine *machine, struct span name)
{
    const struct group_slot *slot = state_group(coordinator_state(machine->core), name);
    return slot == NULL ? NULL : slot->committed;
}

static void check_list(struct sim *sim,
                       const struct group *group,
                       const struct join_group_response *response)
{
    char key[KEY];
    char list[LIST] = "";
    for (int32_t i = 0; i < response->members_count; i++) {
        append_identity(sim, list, sizeof list, response->members[i].member_id);
    }
    generation_key(key, group, response->generation_id, "members");
    agree(sim, key, list);
}

/* Generations never go back, as a client of the leader sees them. */
static void check_order(struct sim *sim,
                        const struct machine *machine,
                        const struct group *group,
                        int32_t generation)
{
    char key[KEY];
    snprintf(key, sizeof key, "newest/%" PRIu64, group->id);
    int64_t newest = dict_number(sim->oracle->dict, key, -1);
    if (machine->is_cut || machine->term != sim->term) {
        sim->oracle->stale++;
        return;
    }
    if (generation < newest) {
        sim_fail(sim, "generation %d was returned after %lld", generation, (long long)newest);
    }
    dict_set_number(sim->oracle->dict, key, generation);
}

/* A response may wait in the ready queue while the group is downgraded. It is then still that of a
 * consumer group, which names no leader. */
static bool precedes_downgrade(struct sim *sim,
                               const struct group *group,
                               const struct message *message,
                               const struct join_group_response *response)
{
    char key[KEY];
    generation_key(key, group, group->generation, "downgraded");
    bool is_older = message->started_ms <= dict_number(sim->oracle->dict, key, -1);
    return is_older && response->leader.len == 0 && response->members_count == 0;
}

/* Whether the group has this generation, and had the member in it at some time during the request.
 * A JoinGroup response, which grants no partition, may wait in the ready queue while its member is
 * removed. */
static bool was_member(const struct sim *sim,
                       const struct group *group,
                       const struct message *message,
                       struct span member_id,
                       int32_t generation)
{
    if (group == NULL || group->generation != generation) {
        return false;
    }
    char key[KEY];
    removal_key(key, group, member_id);
    return group_find_member(group, member_id) != NULL ||
           message->started_ms <= dict_number(sim->oracle->dict, key, -1);
}

void oracle_check_join(struct sim *sim,
                       const struct machine *machine,
                       const struct message *message,
                       const struct join_group_response *response)
{
    const struct join_group_request *request = message->req.body;
    const struct group *group = state_of(machine, request->group_id);
    if (!was_member(sim, group, message, response->member_id, response->generation_id)) {
        sim_fail(sim, "JoinGroup got generation %d, which is not in the state",
                 response->generation_id);
    }
    if (precedes_downgrade(sim, group, message, response)) {
        return;
    }
    char key[KEY];
    char text[TEXT + 2] = "";
    append_identity(sim, text, sizeof text, response->leader);
    generation_key(key, group, response->generation_id, "leader");
    if (dict_get(sim->oracle->dict, key) == NULL) {
        sim_fail(sim, "JoinGroup got generation %d, which the log does not have",
                 response->generation_id);
    }
    agree(sim, key, text);
    oracle_text(text, response->protocol_name);
    generation_key(key, group, response->generation_id, "protocol");
    agree(sim, key, text);
    bool is_leader = span_equal(response->leader, response->member_id);
    if (is_leader != (response->members_count > 0)) {
        sim_fail(sim, "JoinGroup's list of members goes to somebody who does not lead");
    }
    if (is_leader) {
        check_list(sim, group, response);
    }
    const struct member *member = group_find_member(group, response->member_id);
    if (member != NULL && coordinator_is_leading(machine->core)) {
        oracle_renew_session(sim, machine, group, member, 0);
    }
    check_order(sim, machine, group, response->generation_id);
}

void oracle_check_sync(struct sim *sim,
                       const struct machine *machine,
                       const struct message *message,
                       const struct sync_group_response *response)
{
    const struct sync_group_request *request = message->req.body;
    const struct group *group = state_of(machine, request->group_id);
    const struct member *member =
        group == NULL ? NULL : group_find_member(group, request->member_id);
    if (member == NULL || group->generation != request->generation_id) {
        sim_fail(sim, "SyncGroup got a response for generation %d, which is not the group's",
                 request->generation_id);
    }
    char key[KEY];
    char id[TEXT];
    char identity[TEXT];
    char what[2 * TEXT];
    char text[2 * TEXT];
    oracle_text(id, request->member_id);
    oracle_identity(sim, id, identity);
    snprintf(what, sizeof what, "assignment/%s", identity);
    generation_key(key, group, group->generation, what);
    oracle_assignment_text(text, response->assignment);
    if (dict_get(sim->oracle->dict, key) == NULL) {
        sim_fail(sim, "SyncGroup got an assignment that the log does not have");
    }
    agree(sim, key, text);
    check_order(sim, machine, group, request->generation_id);
}
