#include "tests/simulation/cluster/oracle/oracle_reports.h"

#include <inttypes.h>

#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "tests/simulation/cluster/oracle/oracle_owners.h"

/* The leader asks at the second heartbeat without a list, so it never accepts three in a row. */
enum { SILENT_HEARTBEATS = 3 };

/* ---- What the oracle remembers ---- */

static const char *member_key(char key[TEXT], const char *what, const struct member *member)
{
    snprintf(key, TEXT, "%s/%" PRIu64, what, member->id);
    return key;
}

static const char *partition_key(char key[TEXT],
                                 const char *what,
                                 uint64_t member,
                                 uint64_t topic,
                                 int32_t partition)
{
    snprintf(key, TEXT, "%s/%" PRIu64 "/%" PRIu64 "/%d", what, member, topic, partition);
    return key;
}

static int64_t recall(const struct sim *sim, const char *what, const struct member *member)
{
    char key[TEXT];
    return dict_number(sim->oracle->dict, member_key(key, what, member), 0);
}

static void remember(struct sim *sim, const char *what, const struct member *member, int64_t value)
{
    char key[TEXT];
    dict_set_number(sim->oracle->dict, member_key(key, what, member), value);
}

/* Identifies the machine's period of leadership among those of all machines. Never 0. */
static int64_t leadership_of(const struct machine *machine)
{
    return (int64_t)machine_leadership_id(machine) * MACHINES_MAX + machine->at + 1;
}

/* Whether another leader than this one got the member's last list. */
static bool is_new_leader(const struct sim *sim,
                          const struct machine *machine,
                          const struct member *member)
{
    return recall(sim, "listed to", member) != leadership_of(machine);
}

/* The running client that has this member's id; NULL: there is none. */
static struct subscriber *client_of(const struct sim *sim, const struct member *member)
{
    for (int i = 0; i < sim->options.subscribers; i++) {
        struct subscriber *subscriber = &sim->subscribers[i];
        bool has_id = span_equal(member->member_id, span_from_cstr(subscriber->member_id));
        if (has_id && subscriber->state == SUBSCRIBER_MEMBER) {
            return subscriber;
        }
    }
    return NULL;
}

/* Whether a member that must revoke partitions sends its current epoch, and no list. */
static bool is_silent(const struct member *member,
                      const struct consumer_group_heartbeat_request *request)
{
    bool must_revoke = consumer_revoking(member).count > 0;
    bool has_list = request->topic_partitions_count >= 0;
    return must_revoke && !has_list && request->member_epoch == member->consumer->epoch;
}

/* ---- Stale lists ---- */

enum question {
    QUESTION_NONE,
    QUESTION_NEEDED,  /* by a new leader, which cannot know what the epoch acknowledges */
    QUESTION_NEEDLESS /* in an ordinary rebalance */
};

static void track_question(struct sim *sim,
                           const struct machine *machine,
                           const struct group *group,
                           const struct member *member)
{
    bool has_latest_epoch = member->consumer->epoch == group->consumer->assignment_epoch;
    bool is_needed = has_latest_epoch && is_new_leader(sim, machine, member);
    remember(sim, "question", member, is_needed ? QUESTION_NEEDED : QUESTION_NEEDLESS);
}

/* Why the client has sent this list, as an excuse for the partitions that it lacks. */
static enum excuse cause_of_list(const struct sim *sim,
                                 const struct member *member,
                                 const struct consumer_group_heartbeat_request *request)
{
    bool has_all_fields = request->rebalance_timeout_ms >= 0;
    if (!has_all_fields) {
        return EXCUSE_LIST_OF_EARLIER_CHANGE;
    }
    switch (recall(sim, "question", member)) {
        case QUESTION_NONE:
            return EXCUSE_LIST_AFTER_FAULT;
        case QUESTION_NEEDED:
            return EXCUSE_LIST_FOR_NEW_LEADER;
        default:
            return EXCUSE_NONE;
    }
}

static bool is_listed(const struct consumer_group_heartbeat_request *request,
                      const struct topic *topic,
                      int32_t partition)
{
    for (int32_t i = 0; i < request->topic_partitions_count; i++) {
        const struct consumer_group_heartbeat_request_topic *owned = &request->topic_partitions[i];
        for (int32_t k = 0; k < owned->partitions_count; k++) {
            if (owned->partitions[k] == partition && uuid_equal(owned->topic_id, topic->uuid)) {
                return true;
            }
        }
    }
    return false;
}

enum excuse oracle_reports_excuse(const struct sim *sim,
                                  uint64_t member,
                                  uint64_t topic,
                                  int32_t partition)
{
    char key[TEXT];
    partition_key(key, "unlisted", member, topic, partition);
    return (enum excuse)dict_number(sim->oracle->dict, key, EXCUSE_NONE);
}

static void set_excuse(struct sim *sim,
                       const struct member *member,
                       uint64_t topic,
                       int32_t partition,
                       enum excuse excuse)
{
    char key[TEXT];
    partition_key(key, "unlisted", member->id, topic, partition);
    dict_set_number(sim->oracle->dict, key, excuse);
}

/* A partition has the excuse of the first list that lacks it, until a list has it. */
static void track_unlisted(struct sim *sim,
                           const struct member *member,
                           struct assigned_ranges held,
                           const struct consumer_group_heartbeat_request *request)
{
    enum excuse cause = cause_of_list(sim, member, request);
    for (; held.count > 0; assigned_ranges_next(&held)) {
        const struct assigned_range *range = held.at;
        const struct topic *topic =
            state_topic_by_id(coordinator_state(sim->reference), range->topic);
        for (int32_t p = range->first; topic != NULL && p < range->first + range->count; p++) {
            if (is_listed(request, topic, p)) {
                set_excuse(sim, member, topic->id, p, EXCUSE_NONE);
            } else if (oracle_reports_excuse(sim, member->id, topic->id, p) == EXCUSE_NONE) {
                set_excuse(sim, member, topic->id, p, cause);
            }
        }
    }
}

/* The heartbeat is done, and has not cost the member the partitions that it still owns. */
static void end_excuses(struct sim *sim, const struct member *member)
{
    struct assigned_ranges owned = consumer_owned(member);
    for (; owned.count > 0; assigned_ranges_next(&owned)) {
        const struct assigned_range *range = owned.at;
        for (int32_t p = range->first; p < range->first + range->count; p++) {
            set_excuse(sim, member, range->topic, p, EXCUSE_NONE);
        }
    }
}

/* Looks at the newest state, since the request may wait at a node that is not yet the leader. */
void oracle_reports_received(struct sim *sim,
                             const struct consumer_group_heartbeat_request *request)
{
    const struct group_slot *slot =
        state_group(coordinator_state(sim->reference), request->group_id);
    if (slot == NULL || slot->committed->consumer == NULL) {
        return;
    }
    const struct member *member = group_find_member(slot->committed, request->member_id);
    if (member == NULL) {
        return;
    }

    const struct subscriber *subscriber = client_of(sim, member);
    bool may_be_stale = subscriber != NULL && subscriber->quirks.installs_slowly;
    bool is_report = request->member_epoch > 0 && request->topic_partitions_count >= 0;
    if (may_be_stale && is_report) {
        track_unlisted(sim, member, consumer_owned(member), request);
        track_unlisted(sim, member, consumer_revoking(member), request);
    }
}

/* ---- Revocations that hang ---- */

void oracle_reports_taken(struct sim *sim,
                          const struct member *member,
                          struct uuid topic_id,
                          int32_t partition)
{
    const struct topic *topic = state_topic_by_uuid(coordinator_state(sim->reference), &topic_id);
    if (topic == NULL) {
        return;
    }
    const struct assigned_range *range = owners_held_range(member, topic->id, partition);
    char key[TEXT];
    partition_key(key, "taken", member->id, range->topic, partition);
    dict_set_number(sim->oracle->dict, key, (int64_t)range->owner_epoch);
}

/* Whether the client has ever used one of the partitions that it must revoke, since their grant. */
static bool has_taken_revoking(const struct sim *sim, const struct member *member)
{
    char key[TEXT];
    struct assigned_ranges revoking = consumer_revoking(member);
    for (; revoking.count > 0; assigned_ranges_next(&revoking)) {
        const struct assigned_range *range = revoking.at;
        for (int32_t p = range->first; p < range->first + range->count; p++) {
            partition_key(key, "taken", member->id, range->topic, p);
            if (dict_number(sim->oracle->dict, key, 0) == (int64_t)range->owner_epoch) {
                return true;
            }
        }
    }
    return false;
}

static enum excuse excuse_of_hang(const struct sim *sim,
                                  const struct machine *machine,
                                  const struct group *group,
                                  const struct member *member)
{
    /* A member with the latest epoch can be asked safely, and must be. */
    if (member->consumer->epoch == group->consumer->assignment_epoch) {
        return EXCUSE_NONE;
    }
    bool was_revoking = recall(sim, "revoking at last list", member) != 0;
    if (was_revoking && is_new_leader(sim, machine, member)) {
        return EXCUSE_HANG_AFTER_FAILOVER;
    }
    return has_taken_revoking(sim, member) ? EXCUSE_NONE : EXCUSE_HANG_NEVER_RECEIVED;
}

/* Whether the client has done all that it was told, and so will send no list by itself. */
static bool is_idle(const struct subscriber *subscriber)
{
    if (subscriber == NULL || subscriber->is_reconciling) {
        return false;
    }
    return subscriber->owned_version == subscriber->reported_version;
}

/* Counts the silent heartbeats of an idle client that one leader accepts in a row. */
static void check_hang(struct sim *sim,
                       const struct machine *machine,
                       const struct group *group,
                       const struct member *member,
                       const struct message *message)
{
    const struct subscriber *subscriber = client_of(sim, member);
    if (!is_silent(member, message->req.body) || !is_idle(subscriber)) {
        remember(sim, "silent", member, 0);
        return;
    }
    /* A repeated or abandoned heartbeat does not show that the client has seen a response. */
    if (message->channel == NULL || message->tag != subscriber->responded + 1) {
        return;
    }
    if (recall(sim, "silent to", member) != leadership_of(machine)) {
        remember(sim, "silent to", member, leadership_of(machine));
        remember(sim, "silent", member, 0);
    }
    int64_t heartbeats = recall(sim, "silent", member) + 1;
    remember(sim, "silent", member, heartbeats);
    if (heartbeats != SILENT_HEARTBEATS) {
        return;
    }

    enum excuse excuse = excuse_of_hang(sim, machine, group, member);
    if (excuse == EXCUSE_NONE) {
        sim_fail(sim, "%s has nothing to give up, and its revocation hangs", subscriber->member_id);
    }
    oracle_excuse(sim, excuse, subscriber->member_id);
    sim->hung_ms = sim->now_ms;
}

/* ---- Responses ---- */

void oracle_reports_on_response(struct sim *sim,
                                const struct machine *machine,
                                const struct group *group,
                                const struct member *member,
                                const struct message *message)
{
    const struct consumer_group_heartbeat_request *request = message->req.body;
    const struct consumer_group_heartbeat_response *response = message->response;
    if (!coordinator_is_leading(machine->core)) {
        return;
    }
    if (response->error_code != KAFKA_NONE) {
        /* The same error also ends a request that the log has rejected, or has kept waiting. */
        bool has_failed = !message->is_undisturbed || sim->now_ms > message->started_ms;
        bool is_question = response->error_code == KAFKA_COORDINATOR_NOT_AVAILABLE && !has_failed;
        if (is_question && is_silent(member, request)) {
            track_question(sim, machine, group, member);
        }
        remember(sim, "silent", member, 0);
        return;
    }

    /* A client that gives up on a heartbeat sends its list again, and both may be waiting. */
    const struct subscriber *subscriber = client_of(sim, member);
    bool has_later_heartbeat = subscriber != NULL && message->tag < subscriber->sent;
    if (!has_later_heartbeat) {
        end_excuses(sim, member);
    }
    if (request->topic_partitions_count >= 0) {
        remember(sim, "question", member, QUESTION_NONE);
        /* A leader that only repeats a lost response draws no conclusion from the list. */
        bool has_previous_epoch =
            request->member_epoch > 0 && request->member_epoch != member->consumer->epoch;
        bool is_repetition = has_previous_epoch && (message->req.done & STEP_ADVANCED) == 0;
        if (!is_repetition) {
            remember(sim, "listed to", member, leadership_of(machine));
        }
        remember(sim, "revoking at last list", member, consumer_revoking(member).count > 0);
    }
    check_hang(sim, machine, group, member, message);
}
