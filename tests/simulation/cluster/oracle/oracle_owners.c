/* Checks the requirement [one owner]. */
#include "tests/simulation/cluster/oracle/oracle_owners.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/errors.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/group_routes.h"
#include "tests/simulation/cluster/oracle/oracle_mixed.h"
#include "tests/simulation/cluster/oracle/oracle_reports.h"
#include "tests/simulation/cluster/oracle/oracle_shards.h"
#include "tests/simulation/cluster/world/node.h"

enum { KEY = 4 * TEXT };

struct claim {
    struct claim *next;
    const struct subscriber *holder;
    int group;
    uint64_t member; /* the member for which the client holds it, as a number; 0: none */
    struct uuid topic;
    int32_t partition;
    bool is_void;
    bool is_asleep;   /* void, because its static member has missed a generation */
    bool was_held;    /* by its member, in the state of a consumer group */
    uint64_t sleeper; /* the member of such a claim on the same partition; 0: none */
};

/* The ownership of a group's partition at the last scan. */
struct ownership {
    struct ownership *next;
    uint64_t group, topic;
    int32_t partition;
    uint64_t member; /* the last holder */
    uint64_t position;
    uint64_t seen; /* in which scan */
};

struct owners {
    struct claim *claims;
    struct ownership *ownerships;
    uint64_t scans;
    uint64_t epoch_max;    /* the highest owner epoch of any group, even a deleted one */
    uint64_t epoch_before; /* the same before this proposal */
};

static struct owners *owners_of(struct sim *sim)
{
    if (sim->oracle->owners == NULL) {
        sim->oracle->owners = calloc(1, sizeof *sim->oracle->owners);
        ensure(sim->oracle->owners != NULL);
    }
    return sim->oracle->owners;
}

void owners_close(struct sim *sim)
{
    struct owners *owners = sim->oracle->owners;
    if (owners == NULL) {
        return;
    }
    for (struct claim *claim = owners->claims, *next; claim != NULL; claim = next) {
        next = claim->next;
        free(claim);
    }
    for (struct ownership *ownership = owners->ownerships, *next; ownership != NULL;
         ownership = next) {
        next = ownership->next;
        free(ownership);
    }
    free(owners);
    sim->oracle->owners = NULL;
}

static const struct group *state_of(const struct sim *sim, int group)
{
    char name[TEXT];
    snprintf(name, sizeof name, "c%d", group);
    const struct group_slot *slot =
        state_group(coordinator_state(sim->reference), span_from_cstr(name));
    return slot == NULL ? NULL : slot->committed;
}

/* ---- Claims ---- */

const struct assigned_range *owners_held_range(const struct member *member,
                                               uint64_t topic,
                                               int32_t partition)
{
    struct assigned_ranges lists[] = {consumer_owned(member), consumer_revoking(member)};
    for (int l = 0; l < 2; l++) {
        for (; lists[l].count > 0; assigned_ranges_next(&lists[l])) {
            const struct assigned_range *range = lists[l].at;
            if (range->topic == topic && partition >= range->first &&
                partition - range->first < range->count) {
                return range;
            }
        }
    }
    return NULL;
}

uint64_t owners_member_number(const struct sim *sim, const struct subscriber *subscriber)
{
    const struct group *group = state_of(sim, subscriber->group);
    if (group == NULL) {
        return 0;
    }
    const struct member *member = group_find_member(group, span_from_cstr(subscriber->member_id));
    return member == NULL ? 0 : member->id;
}

static enum excuse find_excuse(const struct sim *sim,
                               const struct claim *claim,
                               const struct group *group,
                               const struct topic *topic)
{
    const struct member *holder = consumer_owner(group, topic->id, claim->partition);
    bool is_held_by_sleeper = holder != NULL && holder->id == claim->sleeper;
    if (is_held_by_sleeper && !claim->was_held) {
        return EXCUSE_READ_BY_SLEEPER;
    }
    return oracle_reports_excuse(sim, claim->member, topic->id, claim->partition);
}

/* Either the claim's member does not exist any more, or the state must say that it holds the
 * partition. */
static void check_claim(struct sim *sim, struct claim *claim)
{
    const struct group *group = state_of(sim, claim->group);
    const struct member *member = group == NULL ? NULL : group_member_by_id(group, claim->member);
    const struct topic *topic =
        state_topic_by_uuid(coordinator_state(sim->reference), &claim->topic);
    claim->is_void = claim->is_void || member == NULL;
    bool is_given = !claim->is_void && group->consumer != NULL; /* else a client assigns */
    if (!is_given || topic == NULL) {
        return;
    }
    if (owners_held_range(member, topic->id, claim->partition) != NULL) {
        claim->was_held = true;
        return;
    }

    enum excuse excuse = find_excuse(sim, claim, group, topic);
    if (excuse == EXCUSE_NONE) {
        sim_fail(sim, "%s works on %.*s-%d, and the state says that it does not hold it",
                 claim->holder->member_id, (int)topic->name.len, (const char *)topic->name.data,
                 claim->partition);
    }
    oracle_excuse(sim, excuse, claim->holder->member_id);
    claim->is_void = true;
    /* The client will list the partition. After a lost response, that gets it fenced. */
    owners_reordered(sim, member->member_id);
}

/* Looks for the topic's name in the subscription with which the member joined. */
static bool reported_owning(const struct sim *sim,
                            const struct group *group,
                            const struct member *member,
                            const struct claim *claim)
{
    const struct topic *topic =
        state_topic_by_uuid(coordinator_state(sim->reference), &claim->topic);
    struct consumer_protocol_subscription reported;
    struct arena arena;
    bool has = false;
    arena_init(&arena, SIZE_MAX);
    bool is_read = consumer_protocol_read_subscription(group_member_metadata(group, member), &arena,
                                                       &reported);
    for (int32_t i = 0; is_read && i < reported.owned_partitions_count; i++) {
        const struct consumer_protocol_topic_partition *owned = &reported.owned_partitions[i];
        for (int32_t k = 0; topic != NULL && k < owned->partitions_count; k++) {
            has = has || (owned->partitions[k] == claim->partition &&
                          span_equal(owned->topic, topic->name));
        }
    }
    arena_close(&arena);
    return has;
}

static void forfeit_key(char key[KEY], const char *member_id, struct uuid topic, int32_t partition)
{
    char text[UUID_TEXT_LEN + 1];
    uuid_format(topic, text);
    snprintf(key, KEY, "forfeit/%s/%s/%d", member_id, text, partition);
}

bool owners_has_forfeited(const struct sim *sim,
                          const char *member_id,
                          struct uuid topic,
                          int32_t partition)
{
    char key[KEY];
    forfeit_key(key, member_id, topic, partition);
    return dict_get(sim->oracle->dict, key) != NULL;
}

static void forfeit(struct sim *sim, struct claim *claim)
{
    char key[KEY];
    forfeit_key(key, claim->holder->member_id, claim->topic, claim->partition);
    dict_set_number(sim->oracle->dict, key, 1);
    claim->is_void = true;
    claim->is_asleep = true;
}

/* A static member of a classic group has slept through a generation. It takes the partitions that
 * the generation before gave it, until it hears of the new one. */
static bool has_missed(const struct subscriber *subscriber,
                       const struct group *group,
                       const struct member *member)
{
    return group->consumer == NULL && subscriber->epoch < group->generation &&
           !span_is_null(member->instance_id);
}

/* Two clients work on one partition. */
static void check_overlap(struct sim *sim, struct claim *earlier, struct claim *later)
{
    if (!earlier->is_void && !later->is_void) {
        sim_fail(sim, "%s takes partition %d, while %s still works on it", later->holder->member_id,
                 later->partition, earlier->holder->member_id);
    }
    if (later->is_asleep) {
        earlier->sleeper = later->member;
    }
    if (earlier->is_asleep) {
        later->sleeper = earlier->member;
    }
}

void owners_taken(struct sim *sim,
                  const struct subscriber *subscriber,
                  struct uuid topic,
                  int32_t partition)
{
    struct owners *owners = owners_of(sim);
    const struct group *group = state_of(sim, subscriber->group);
    const struct member *member =
        group == NULL ? NULL : group_find_member(group, span_from_cstr(subscriber->member_id));
    struct claim *claim = calloc(1, sizeof *claim);
    ensure(claim != NULL);
    *claim = (struct claim){
        .next = owners->claims,
        .holder = subscriber,
        .group = subscriber->group,
        .member = member == NULL ? 0 : member->id,
        .topic = topic,
        .partition = partition,
        .is_void = member == NULL || has_missed(subscriber, group, member),
    };
    if (member != NULL && claim->is_void && !reported_owning(sim, group, member, claim)) {
        forfeit(sim, claim);
    }
    claim->is_asleep = member != NULL && claim->is_void;
    for (struct claim *at = owners->claims; at != NULL; at = at->next) {
        if (at->group == claim->group && at->partition == partition &&
            uuid_equal(at->topic, topic)) {
            check_overlap(sim, at, claim);
        }
    }
    owners->claims = claim;
    check_claim(sim, claim);
    if (!claim->is_void && group->consumer != NULL) {
        oracle_reports_taken(sim, member, topic, partition);
    }
    sim->oracle->taken++;
}

/* Drops the claim on one partition, or on all. */
static void drop_claims(struct sim *sim,
                        const struct subscriber *subscriber,
                        const struct uuid *topic,
                        int32_t partition)
{
    struct claim **link = &owners_of(sim)->claims;
    while (*link != NULL) {
        struct claim *claim = *link;
        bool is_meant =
            claim->holder == subscriber &&
            (topic == NULL || (claim->partition == partition && uuid_equal(claim->topic, *topic)));
        if (is_meant) {
            *link = claim->next;
            free(claim);
        } else {
            link = &claim->next;
        }
    }
}

void owners_released(struct sim *sim,
                     const struct subscriber *subscriber,
                     struct uuid topic,
                     int32_t partition)
{
    drop_claims(sim, subscriber, &topic, partition);
}

void owners_released_all(struct sim *sim, const struct subscriber *subscriber)
{
    drop_claims(sim, subscriber, NULL, 0);
}

void owners_began(struct sim *sim, const struct group *group)
{
    for (struct claim *claim = owners_of(sim)->claims; claim != NULL; claim = claim->next) {
        const struct member *member =
            state_of(sim, claim->group) == group ? group_member_by_id(group, claim->member) : NULL;
        if (member != NULL && !span_is_null(member->instance_id) &&
            !reported_owning(sim, group, member, claim)) {
            forfeit(sim, claim);
        }
    }
}

/* ---- The state ---- */

static struct ownership *find_ownership(struct owners *owners,
                                        uint64_t group,
                                        uint64_t topic,
                                        int32_t partition)
{
    struct ownership *ownership = owners->ownerships;
    while (ownership != NULL && (ownership->partition != partition || ownership->topic != topic ||
                                 ownership->group != group)) {
        ownership = ownership->next;
    }
    if (ownership == NULL) {
        ownership = calloc(1, sizeof *ownership);
        ensure(ownership != NULL);
        *ownership = (struct ownership){
            .next = owners->ownerships, .group = group, .topic = topic, .partition = partition};
        owners->ownerships = ownership;
    }
    return ownership;
}

/* A new incarnation is giving up partitions of the one before. No other member has got anything. */
static bool is_inherited(const struct group *group,
                         const struct ownership *ownership,
                         bool is_revoking)
{
    return is_revoking && group_member_by_id(group, ownership->member) == NULL;
}

static void scan_range(struct sim *sim,
                       const struct group *group,
                       const struct member *member,
                       const struct assigned_range *range,
                       bool is_revoking)
{
    struct owners *owners = sim->oracle->owners;
    for (int32_t p = range->first; p < range->first + range->count; p++) {
        struct ownership *ownership = find_ownership(owners, group->id, range->topic, p);
        if (ownership->seen == owners->scans) {
            sim_fail(sim, "partition %d of topic %" PRIu64 " has two owners", p, range->topic);
        }
        bool is_same =
            ownership->position == range->owner_epoch &&
            (ownership->member == member->id || is_inherited(group, ownership, is_revoking));
        if (!is_same && range->owner_epoch <= ownership->position) {
            sim_fail(sim,
                     "partition %d of topic %" PRIu64 " goes from member %" PRIu64
                     " with ownership epoch %" PRIu64 " to member %" PRIu64 " with %" PRIu64,
                     p, range->topic, ownership->member, ownership->position, member->id,
                     range->owner_epoch);
        }
        if (!is_same && range->owner_epoch <= owners->epoch_before) {
            sim_fail(sim, "owner epoch %" PRIu64 " is granted after %" PRIu64, range->owner_epoch,
                     owners->epoch_before);
        }
        if (range->owner_epoch > owners->epoch_max) {
            owners->epoch_max = range->owner_epoch;
        }
        const struct topic *topic =
            state_topic_by_id(coordinator_state(sim->reference), range->topic);
        bool is_given = !is_same && !is_revoking && topic != NULL;
        /* An upgrade keeps a classic group's assignment, which ignores lineage. Until the first
         * target replaces it, a static member that restarts gets its old partitions back. */
        bool is_classic = member->consumer->is_classic || (group->consumer->assignor.len == 0 &&
                                                           !span_is_null(member->instance_id));
        if (is_given && !is_classic && !oracle_shards_may_hold(group, topic, p)) {
            sim_fail(sim, "%.*s-%d is given to somebody and was not handed out",
                     (int)topic->name.len, (const char *)topic->name.data, p);
        }
        if (consumer_owner(group, range->topic, p) != member) {
            sim_fail(sim, "the index of owners is wrong");
        }
        ownership->seen = owners->scans;
        ownership->member = member->id;
        ownership->position = range->owner_epoch;
    }
}

/* Stores a number, and checks that it has not decreased. */
static void check_rises(struct sim *sim, const char *what, uint64_t group, uint64_t id, int64_t to)
{
    char key[KEY];
    snprintf(key, sizeof key, "rises/%s/%" PRIu64 "/%" PRIu64, what, group, id);
    int64_t was = dict_number(sim->oracle->dict, key, -1);
    if (to < was) {
        sim_fail(sim, "the %s of group %" PRIu64 " went from %" PRId64 " to %" PRId64, what, group,
                 was, to);
    }
    if (to > was) {
        dict_set_number(sim->oracle->dict, key, to);
    }
}

/* Whether two targets are equal, apart from topics that were deleted. If the group has been a
 * classic one in between, which knows only names, a new topic takes the place of a deleted one with
 * the same name. */
static bool is_same_target(const struct sim *sim, const char *was, const char *now)
{
    const struct state *state = coordinator_state(sim->reference);
    bool has_gone = false;
    while ((was = strchr(was, ' ')) != NULL) {
        size_t len = strcspn(was + 1, " ") + 1;
        const char *same = now;
        if (state_topic_by_id(state, strtoull(was + 1, NULL, 10)) == NULL) {
            has_gone = true;
        } else {
            while (same != NULL && (strncmp(same, was, len) != 0 || same[len] > ' ')) {
                same = strchr(same + 1, ' ');
            }
        }
        if (same == NULL) {
            return false;
        }
        was++;
    }
    return has_gone;
}

/* Guarantee 2: an epoch has one target, forever. */
static void check_target(struct sim *sim, const struct group *group, const struct member *member)
{
    struct ranges target = consumer_target_of(member);
    char key[KEY];
    char value[20 * TEXT] = "of";
    size_t len = 2;
    for (int32_t i = 0; i < target.count && len < sizeof value - TEXT; i++) {
        int more = snprintf(value + len, sizeof value - len, " %" PRIu64 ":%d+%d",
                            target.at[i].topic, target.at[i].first, target.at[i].count);
        len += (size_t)more;
    }
    snprintf(key, sizeof key, "target/%" PRIu64 "/%d/%" PRIu64, group->id,
             group->consumer->assignment_epoch, member->id);
    const char *was = dict_get(sim->oracle->dict, key);
    if (was != NULL && strcmp(was, value) != 0 && !is_same_target(sim, was, value)) {
        sim_fail(sim, "the target of %.*s at epoch %d was \"%s\" and now is \"%s\"",
                 (int)member->member_id.len, (const char *)member->member_id.data,
                 group->consumer->assignment_epoch, was, value);
    }
    if (was == NULL) {
        dict_set(sim->oracle->dict, key, value);
    }
}

/* Since when the member has been giving a partition back. It has its rebalance timeout for this. */
static void track_revoking(struct sim *sim, const struct group *group, const struct member *member)
{
    char key[KEY];
    snprintf(key, sizeof key, "revoking/%" PRIu64 "/%" PRIu64, group->id, member->id);
    bool is_revoking = consumer_revoking(member).count > 0;
    int64_t since_ms = dict_number(sim->oracle->dict, key, -1);
    if (is_revoking != (since_ms >= 0)) {
        dict_set_number(sim->oracle->dict, key, is_revoking ? sim->now_ms : -1);
    }
}

static void named_key(char key[KEY], const struct group *group, struct span member_id)
{
    char id[TEXT];
    oracle_text(id, member_id);
    snprintf(key, KEY, "named/%" PRIu64 "/%s", group->id, id);
}

/* R13 (lost responses): the member leaves an epoch only after its client has named this epoch. */
static void check_named(struct sim *sim, const struct group *group, const struct member *member)
{
    char key[KEY];
    if (member->consumer->is_classic) {
        return; /* a JoinGroup names the member's partitions, whichever epoch it knows */
    }
    snprintf(key, sizeof key, "rises/member epoch/%" PRIu64 "/%" PRIu64, group->id, member->id);
    int64_t was = dict_number(sim->oracle->dict, key, 0);
    named_key(key, group, member->member_id);
    int64_t named = dict_number(sim->oracle->dict, key, 0);
    if (member->consumer->epoch > was && was > named) {
        sim_fail(sim, "%.*s goes from epoch %" PRId64 " to %d, and its client has named %" PRId64,
                 (int)member->member_id.len, (const char *)member->member_id.data, was,
                 member->consumer->epoch, named);
    }
}

static void scan(struct sim *sim, const struct group *group)
{
    const struct consumer_group *committed = group->consumer;
    sim->oracle->owners->scans++;
    check_rises(sim, "group epoch", group->id, 0, group->generation);
    check_rises(sim, "assignment epoch", group->id, 0, committed->assignment_epoch);
    if (committed->assignment_epoch > group->generation) {
        sim_fail(sim, "the assignment epoch is ahead of the group's");
    }
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct member *member = group->members[i];
        struct assigned_ranges lists[] = {consumer_owned(member), consumer_revoking(member)};
        for (int l = 0; l < 2; l++) {
            for (struct assigned_ranges rest = lists[l]; rest.count > 0;
                 assigned_ranges_next(&rest)) {
                scan_range(sim, group, member, rest.at, l == 1);
            }
        }
        sim_trace(sim, "  %.*s (%" PRIu64 ") epoch %d before %d: has %d, gives up %d%s",
                  (int)member->member_id.len, (const char *)member->member_id.data, member->id,
                  member->consumer->epoch, member->consumer->previous_epoch,
                  (int)assigned_ranges_partitions(lists[0]),
                  (int)assigned_ranges_partitions(lists[1]),
                  member->consumer->is_away ? ", away" : "");
        check_named(sim, group, member);
        if (!consumer_is_fenced(member)) {
            check_rises(sim, "member epoch", group->id, member->id, member->consumer->epoch);
        }
        if (member->consumer->epoch > committed->assignment_epoch) {
            sim_fail(sim, "a member's epoch is ahead of the assignment's");
        }
        check_target(sim, group, member);
        track_revoking(sim, group, member);
    }
}

void owners_applied(struct sim *sim)
{
    struct owners *owners = owners_of(sim);
    owners->epoch_before = owners->epoch_max;
    for (int g = 0; g < sim->options.server_groups_count; g++) {
        const struct group *group = state_of(sim, g);
        if (group != NULL && group->consumer != NULL) {
            scan(sim, group);
        } else if (group != NULL) {
            check_rises(sim, "group epoch", group->id, 0, group->generation);
        }
    }
    for (struct claim *claim = owners->claims; claim != NULL; claim = claim->next) {
        check_claim(sim, claim);
    }
}

const struct member *owners_member(const struct group *group, struct span member_id)
{
    const struct member *member = group_find_member(group, member_id);
    return member == NULL || consumer_is_fenced(member) ? NULL : member;
}

void owners_apply(struct sim *sim,
                  const struct group *group,
                  const struct record_consumer_removed *removed)
{
    for (int32_t i = 0; i < removed->members_count; i++) {
        const struct member *member = group_member_by_id(group, removed->members[i]);
        if (member != NULL) {
            char key[KEY];
            char id[TEXT];
            oracle_text(id, member->member_id);
            snprintf(key, sizeof key, "removed/%s", id);
            dict_set_number(sim->oracle->dict, key, removed->cause);
            snprintf(key, sizeof key, "removed_ms/%s", id);
            dict_set_number(sim->oracle->dict, key, sim->now_ms);
        }
    }
}

/* ---- Members ---- */

static const struct member *caller_in(const struct group *group, struct span member_id)
{
    bool is_consumer = group != NULL && group->consumer != NULL;
    return is_consumer ? owners_member(group, member_id) : NULL;
}

static const struct group *group_at(const struct machine *machine, struct span name)
{
    const struct group_slot *slot = state_group(coordinator_state(machine->core), name);
    return slot == NULL ? NULL : slot->committed;
}

/* Finds the member by the client's id. Another incarnation may be there until it is removed. */
static void left_key(char key[KEY], const struct group *group, const struct member *member)
{
    char id[TEXT];
    oracle_text(id, member->member_id);
    snprintf(key, KEY, "left/%" PRIu64 "/%s", group->id, id);
}

/* Looks at the newest state, since the machine's own may be older. */
static void track_named(struct sim *sim, const struct consumer_group_heartbeat_request *request)
{
    const struct group_slot *slot =
        state_group(coordinator_state(sim->reference), request->group_id);
    char key[KEY];
    if (slot == NULL || request->member_epoch > slot->committed->generation) {
        return;
    }
    named_key(key, slot->committed, request->member_id);
    if (request->member_epoch > dict_number(sim->oracle->dict, key, 0)) {
        dict_set_number(sim->oracle->dict, key, request->member_epoch);
    }
}

static void received_key(char key[KEY], const struct machine *machine, const struct member *member)
{
    snprintf(key, KEY, "received_ms/%d/%" PRIu64, machine->at, member->id);
}

/* Whether the client has abandoned this heartbeat, and the node has received a newer one. */
static bool is_superseded(const struct sim *sim,
                          const struct machine *machine,
                          const struct member *member,
                          const struct message *message)
{
    char key[KEY];
    received_key(key, machine, member);
    return message->channel == NULL &&
           dict_number(sim->oracle->dict, key, -1) > message->started_ms;
}

/* A move fences the members only after all have revoked: R32 (moves). [group] may be NULL. */
static bool is_released_for_move(const struct machine *machine, const struct group *group)
{
    if (group == NULL || group->consumer == NULL) {
        return false;
    }
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct member *member = group->members[i];
        if (consumer_owned(member).count > 0 || consumer_revoking(member).count > 0) {
            return false;
        }
    }
    return group_routes_is_leaving(coordinator_state(machine->core), group->name);
}

/* The member has not died. It may have asked to leave. */
void owners_received(struct sim *sim, const struct machine *machine, struct message *message)
{
    const struct consumer_group_heartbeat_request *request = message->req.body;
    const struct group *group = group_at(machine, request->group_id);
    const struct member *member = caller_in(group, request->member_id);
    sim_trace(sim, "n%d hears \"%.*s\" at epoch %d%s", machine->at + 1, (int)request->member_id.len,
              (const char *)request->member_id.data, request->member_epoch,
              message->channel == NULL ? ", late" : "");
    track_named(sim, request);
    oracle_reports_received(sim, request);
    if (member == NULL || !coordinator_is_leading(machine->core)) {
        return;
    }
    char key[KEY];
    if (request->member_epoch == -1) {
        left_key(key, group, member);
        dict_set_number(sim->oracle->dict, key, 1);
    } else if (request->member_epoch == member->consumer->epoch &&
               !is_released_for_move(machine, group) &&
               !oracle_has_reason(sim, machine, group, member)) { /* a removal ends the renewals */
        oracle_renew_session(sim, machine, group, member, 0);
        received_key(key, machine, member);
        dict_set_number(sim->oracle->dict, key, sim->now_ms);
        message->delayed_term = machine->term;
        message->delayed_group = group->id;
        message->delayed_member = member->id;
    }
}

void owners_on_response(struct sim *sim,
                        const struct machine *machine,
                        const struct message *message,
                        const struct consumer_group_heartbeat_response *response)
{
    const struct consumer_group_heartbeat_request *request = message->req.body;
    const struct group *group = group_at(machine, request->group_id);
    struct span id = response->error_code == 0 ? response->member_id : request->member_id;
    const struct member *member = caller_in(group, id);
    sim_trace(sim, "n%d tells \"%.*s\" %d, epoch %d%s", machine->at + 1, (int)id.len,
              (const char *)id.data, response->error_code, response->member_epoch,
              response->assignment != NULL ? ", and what it has" : "");
    if (response->error_code == KAFKA_NONE && request->member_epoch >= 0) {
        if (member == NULL || response->member_epoch != member->consumer->epoch) {
            sim_fail(sim, "\"%.*s\" is given epoch %d, which is not in the state", (int)id.len,
                     (const char *)id.data, response->member_epoch);
        }
        if (coordinator_is_leading(machine->core) &&
            !is_superseded(sim, machine, member, message)) {
            oracle_renew_session(sim, machine, group, member, 0);
        }
    }
    if (member != NULL) {
        oracle_reports_on_response(sim, machine, group, member, message);
    }
    oracle_check_fencing_error(sim, machine, message, response->error_code);
    bool is_wrong = false;
    if (response->error_code == KAFKA_UNKNOWN_MEMBER_ID) {
        /* A waiting join gets this error only if its member was removed meanwhile, R6 (removal in
         * flight). */
        char key[KEY];
        char text[TEXT];
        oracle_text(text, id);
        snprintf(key, sizeof key, "removed_ms/%s", text);
        bool has_gone = dict_number(sim->oracle->dict, key, -1) >= message->started_ms;
        bool is_mistaken = member != NULL && member->consumer->is_classic; /* it uses other APIs */
        is_wrong = !is_mistaken && (member != NULL || (request->member_epoch == 0 && !has_gone));
    } else if (response->error_code == KAFKA_FENCED_MEMBER_EPOCH &&
               is_released_for_move(machine, group)) {
        is_wrong = request->member_epoch <= 0;
        owners_reordered(sim, id); /* likewise explains one such error to the client */
    } else if (response->error_code == KAFKA_FENCED_MEMBER_EPOCH) {
        is_wrong = member == NULL || request->member_epoch == member->consumer->epoch ||
                   request->member_epoch == 0;
    }
    if (is_wrong) {
        sim_fail(sim, "a heartbeat of \"%.*s\" at epoch %d got %d, which does not match the state",
                 (int)id.len, (const char *)id.data, request->member_epoch, response->error_code);
    }
}

void owners_reordered(struct sim *sim, struct span member_id)
{
    char key[KEY];
    char id[TEXT];
    oracle_text(id, member_id);
    snprintf(key, sizeof key, "crossed/%s", id);
    dict_set_number(sim->oracle->dict, key, 1);
}

bool owners_has_left(const struct sim *sim, const struct group *group, const struct member *member)
{
    char key[KEY];
    left_key(key, group, member);
    return dict_get(sim->oracle->dict, key) != NULL;
}
