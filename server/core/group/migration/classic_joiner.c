#include "server/core/group/migration/classic_joiner.h"

#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/classic/join.h"
#include "server/core/group/consumer/batch.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/member/consumer_member.h"
#include "server/core/group/consumer/member/consumer_report.h"
#include "server/core/group/runtime/join_request.h"
#include "server/core/group/runtime/member_id.h"
#include "server/core/group/runtime/protocol_set.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/request/authorize.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/group/group_policy.h"

void classic_joiner_init(struct classic_joiner *joiner, struct request *req)
{
    const struct join_group_request *request = req->body;
    bool is_static = !span_is_null(request->group_instance_id);
    *joiner = (struct classic_joiner){.member_id = request->member_id};
    if (request->member_id.len == 0) {
        joiner->member_id =
            member_id_make(req, is_static ? request->group_instance_id : req->client_id);
    }
}

/* Validates a request with a member id. [old] is that member, or NULL. */
static int16_t check_rejoin(struct coordinator *c,
                            struct group_slot *slot,
                            const struct join_group_request *request,
                            const struct member *old)
{
    if (!span_is_null(request->group_instance_id)) {
        int16_t error =
            session_check_instance(c, slot, request->group_instance_id, request->member_id);
        if (error != KAFKA_NONE) {
            return error;
        }
    }
    if (old != NULL && !old->consumer->is_classic) {
        return KAFKA_UNKNOWN_MEMBER_ID; /* the member uses the consumer protocol */
    }
    return KAFKA_NONE;
}

/* A running worker holds a lease, and the place of one that is away is reserved for its user. */
static bool may_replace(const struct request *req, const struct member *old)
{
    if (!consumer_is_worker(old)) {
        return true;
    }
    return old->consumer->is_away && !authorize_is_other_user(req, old);
}

bool classic_joiner_find_old(struct classic_joiner *joiner,
                             struct coordinator *c,
                             struct group_slot *slot,
                             struct request *req)
{
    const struct join_group_request *request = req->body;
    struct span instance_id = request->group_instance_id;
    bool has_id = request->member_id.len > 0;
    bool is_static = !span_is_null(instance_id);
    if (is_static && !has_id) {
        joiner->old = group_member_by_instance(slot->committed, instance_id);
    } else {
        joiner->old = group_find_member(slot->committed, joiner->member_id);
    }

    int16_t error = KAFKA_NONE;
    if (has_id) {
        error = check_rejoin(c, slot, request, joiner->old);
    } else if (joiner->old != NULL && !may_replace(req, joiner->old)) {
        error = KAFKA_FENCED_INSTANCE_ID;
    }
    if (error != KAFKA_NONE) {
        request_reject(c, req, error);
    }
    return error == KAFKA_NONE;
}

/* ---- Subscription ---- */

struct range_set classic_joiner_report(const struct classic_joiner *joiner, struct coordinator *c)
{
    const struct consumer_protocol_subscription *subscription = &joiner->subscription;
    struct consumer_report_list list;
    size_t max = 0;
    for (int32_t i = 0; i < subscription->owned_partitions_count; i++) {
        max += (size_t)subscription->owned_partitions[i].partitions_count;
    }
    consumer_report_begin(&list, &c->effects.arena, max);
    for (int32_t i = 0; i < subscription->owned_partitions_count; i++) {
        const struct consumer_protocol_topic_partition *owned = &subscription->owned_partitions[i];
        consumer_report_add(&list, state_topic(c->state, owned->topic), owned->partitions,
                            owned->partitions_count);
    }
    return range_set_of_unsorted(&c->effects.arena, list.ranges, list.count);
}

static bool check_topic_limit(const struct classic_joiner *joiner,
                              struct coordinator *c,
                              struct request *req)
{
    const struct join_group_request *request = req->body;
    if (joiner->subscription.topics_count <= c->limits.member_topics_max) {
        return true;
    }
    join_request_log_rejected(c, &c->counters.limit_member_topics,
                              "group.consumer.max.member.topics", request->group_id, req);
    join_respond_error(c, req, KAFKA_GROUP_MAX_SIZE_REACHED, SPAN_EMPTY);
    return false;
}

bool classic_joiner_read_subscription(struct classic_joiner *joiner,
                                      struct coordinator *c,
                                      struct request *req)
{
    const struct join_group_request *request = req->body;
    if (request->protocols_count > 0) {
        struct span metadata = request->protocols[0].metadata;
        joiner->version = consumer_protocol_version(metadata);
        if (consumer_protocol_read_subscription(metadata, &c->effects.arena,
                                                &joiner->subscription)) {
            return check_topic_limit(joiner, c, req);
        }
    }
    join_request_log_invalid(c, req, "The member's subscription cannot be parsed.", "");
    request_reject(c, req, KAFKA_INCONSISTENT_GROUP_PROTOCOL);
    return false;
}

/* ---- Admission ---- */

/* [member] may be NULL. Only classic members have to agree on a protocol. */
static bool accepts_protocol(const struct member *member, uint64_t key)
{
    if (member == NULL || !member->consumer->is_classic) {
        return true;
    }
    struct session_view view = {.member = member};
    return session_view_protocol(&view, key).name.len > 0;
}

/* Whether all classic members but [except] support one of the protocols. If not, [blockers] names
 * for each protocol a member that lacks it. */
static bool has_common(struct coordinator *c,
                       const struct group_runtime *runtime,
                       const struct member *except,
                       const struct protocol_set *set,
                       struct protocol_blockers *blockers)
{
    const struct group *group = runtime->slot->committed;
    struct consumer_runtime *own = runtime->consumer;
    /* One common protocol is cached until the members change, which spares most joins the scan. */
    bool is_cache_valid = own->common_changes == group->members_changes;
    if (is_cache_valid && protocol_set_find(set, own->common) >= 0) {
        return true;
    }

    ready_charge(c, group->members_count, 0);
    for (int32_t i = 0; i < group->members_count && group->consumer->classic_count > 0; i++) {
        const struct member *member = group->members[i];
        if (member == except || !member->consumer->is_classic) {
            continue;
        }
        struct session_view view = {.member = member};
        bool are_all_blocked = protocol_set_block(set, &view, i, blockers);
        if (are_all_blocked) {
            return false;
        }
    }

    int first_unblocked = __builtin_ctz(~blockers->found);
    uint64_t key = set->keys[first_unblocked];
    /* The cached protocol must suit all members, including the one that this check left out. */
    if (accepts_protocol(except, key)) {
        own->common = key;
        own->common_changes = group->members_changes;
    }
    return true;
}

/* The server enforces a policy by assigning, and cannot stand in for a custom assignor. */
static bool conflicts_with_policy(const struct coordinator *c,
                                  const struct group *group,
                                  const struct join_group_request *request)
{
    if (request->protocols_count == 0 || !group_policy_affects_assignment(c->state, group)) {
        return false;
    }
    return !consumer_protocol_is_builtin(request->protocols[0].name);
}

/* Whether the request has a protocol that all classic members support, as a downgrade requires.
 * Logs the reason if not. */
static bool is_compatible(struct coordinator *c,
                          const struct group_runtime *runtime,
                          struct request *req,
                          const struct member *old)
{
    const struct join_group_request *request = req->body;
    char blockers[JOIN_REQUEST_BLOCKERS_BYTES] = "";
    if (span_compare(request->protocol_type, SPAN_LITERAL("consumer")) != 0) {
        join_request_log_invalid(c, req, "The group's members use another protocol type.", "");
        return false;
    }
    /* Only a new member is rejected. An existing one follows the server's assignments, and this
     * error would end its client. */
    if (old == NULL && conflicts_with_policy(c, runtime->slot->committed, request)) {
        join_request_log_invalid(c, req,
                                 "A custom assignor cannot run in a group with settings, pauses, "
                                 "pins or drains: remove them.",
                                 "");
        return false;
    }

    struct protocol_blockers first = {0};
    struct protocol_set set;
    struct session_view own = session_view_of_join(req);
    protocol_set_init_from(&set, &own);
    if (set.count > 0) {
        if (has_common(c, runtime, old, &set, &first)) {
            return true;
        }
    }

    for (int32_t i = 0; i < set.count; i++) {
        join_request_add_blocker(c, blockers, session_view_protocol(&own, set.keys[i]).name,
                                 runtime->slot->committed->members[first.at[i]]->member_id);
    }
    join_request_log_invalid(c, req,
                             "No assignor of this client is supported by all classic members: "
                             "configure a common one.",
                             blockers);
    return false;
}

/* Whether the join would exceed a limit. Logs the limit if so. */
static bool is_full(struct coordinator *c,
                    const struct group *group,
                    int32_t members_count,
                    const struct request *req,
                    const struct member *old)
{
    if (old == NULL && members_count >= c->limits.consumer_group_size_max) {
        join_request_log_rejected(c, &c->counters.limit_group_size, "group.consumer.max.size",
                                  group->name, req);
        return true;
    }

    int64_t growth = join_request_bytes(req->body);
    if (old != NULL) {
        growth -= join_request_member_bytes(old);
    }
    if (growth > 0 && (int64_t)group->bytes + growth > c->limits.consumer_metadata_bytes_max) {
        join_request_log_rejected(c, &c->counters.limit_group_metadata,
                                  "group.consumer.max.metadata.bytes", group->name, req);
        return true;
    }
    return false;
}

bool classic_joiner_may_join(const struct classic_joiner *joiner,
                             struct coordinator *c,
                             const struct group_runtime *runtime,
                             struct request *req)
{
    const struct group *group = runtime->slot->committed;
    int32_t members_count = group->members_count + runtime->consumer->batch.joins;
    if (is_full(c, group, members_count, req, joiner->old)) {
        join_respond_error(c, req, KAFKA_GROUP_MAX_SIZE_REACHED, SPAN_EMPTY);
        return false;
    }
    if (!is_compatible(c, runtime, req, joiner->old)) {
        request_reject(c, req, KAFKA_INCONSISTENT_GROUP_PROTOCOL);
        return false;
    }
    return true;
}

/* ---- The member record ---- */

struct record_consumer_member classic_joiner_record(const struct classic_joiner *joiner,
                                                    const struct group *group,
                                                    struct request *req)
{
    struct record_member member = join_request_record(req, joiner->member_id, 0);
    if (joiner->old != NULL) {
        member.id = joiner->old->id;
        member.instance_id = joiner->old->instance_id; /* also if the request names none */
    }

    const struct consumer_protocol_subscription *subscription = &joiner->subscription;
    return (struct record_consumer_member){
        .group = group->id,
        .member = member.id,
        .member_id = member.member_id,
        .instance_id = member.instance_id,
        .rack_id = span_is_empty(subscription->rack_id) ? SPAN_NULL : subscription->rack_id,
        .client_id = member.client_id,
        .client_host = member.client_host,
        .session_timeout_ms = member.session_timeout_ms,
        .rebalance_timeout_ms = member.rebalance_timeout_ms,
        .topics = subscription->topics,
        .topics_count = subscription->topics_count,
        .regex = SPAN_NULL,
        .server_assignor = SPAN_NULL,
        .is_classic = true,
        .protocols = member.protocols,
        .protocols_count = member.protocols_count,
        .reason = join_request_reason(req->body),
    };
}

enum consumer_member_change classic_joiner_compare(const struct classic_joiner *joiner,
                                                   const struct state *state,
                                                   const struct group *group,
                                                   struct request *req,
                                                   struct record_consumer_member *record)
{
    const struct join_group_request *request = req->body;
    const struct member *old = joiner->old;
    enum consumer_member_change change = consumer_member_compare(state, req, group, old, record);
    if (change != MEMBER_SAME) {
        return change;
    }

    /* The rest concerns only classic members. */
    if (!old->consumer->is_classic || old->session_timeout_ms != record->session_timeout_ms) {
        return MEMBER_OTHER;
    }
    if (!join_request_has_same_names(request, old)) {
        return MEMBER_OTHER;
    }
    /* SyncGroup encodes the assignment in the version of the stored subscription. */
    int16_t stored_version = consumer_protocol_version(old->protocols->at[0].metadata);
    return stored_version == joiner->version ? MEMBER_SAME : MEMBER_OTHER;
}
