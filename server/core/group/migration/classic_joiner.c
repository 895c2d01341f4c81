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

bool classic_joiner_find_old(struct classic_joiner *joiner,
                             struct coordinator *c,
                             struct group_slot *slot,
                             struct request *req)
{
    const struct join_group_request *request = req->body;
    struct span instance_id = request->group_instance_id;
    bool has_id = request->member_id.len > 0;
    bool is_static = !span_is_null(instance_id);
    int16_t error = KAFKA_NONE;
    joiner->old = is_static && !has_id ? group_member_by_instance(slot->committed, instance_id)
                                       : group_find_member(slot->committed, joiner->member_id);
    if (has_id && is_static) {
        error = session_check_instance(c, slot, instance_id, request->member_id);
    }
    if (error == KAFKA_NONE && has_id && joiner->old != NULL &&
        !joiner->old->consumer->is_classic) {
        error = KAFKA_UNKNOWN_MEMBER_ID; /* the member uses the consumer protocol */
    }
    if (!has_id && joiner->old != NULL && consumer_is_worker(joiner->old) &&
        (!joiner->old->consumer->is_away || authorize_is_other_user(req, joiner->old))) {
        error = KAFKA_FENCED_INSTANCE_ID; /* replacing it would violate its lease or reservation */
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

/* Whether all classic members support one of the protocols. If not, [blockers] names for each
 * protocol a member that lacks it. */
static bool has_common(struct coordinator *c,
                       const struct group_runtime *runtime,
                       const struct member *except,
                       const struct protocol_set *set,
                       struct protocol_blockers *blockers)
{
    const struct group *group = runtime->slot->committed;
    struct consumer_runtime *own = runtime->consumer;
    if (own->common_changes == group->members_changes && protocol_set_find(set, own->common) >= 0) {
        return true;
    }
    ready_charge(c, group->members_count, 0);
    for (int32_t i = 0; i < group->members_count && group->consumer->classic_count > 0; i++) {
        const struct member *member = group->members[i];
        if (member != except && member->consumer->is_classic &&
            protocol_set_block(set, &(struct session_view){.member = member}, i, blockers)) {
            return false;
        }
    }
    uint64_t key = set->keys[__builtin_ctz(~blockers->found)];
    /* The cached protocol must suit all members, including the one that this check left out. */
    if (except == NULL || !except->consumer->is_classic ||
        session_view_protocol(&(struct session_view){.member = except}, key).name.len > 0) {
        own->common = key;
        own->common_changes = group->members_changes;
    }
    return true;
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
    if (old == NULL && request->protocols_count > 0 &&
        group_policy_affects_assignment(c->state, runtime->slot->committed) &&
        !consumer_protocol_is_builtin(request->protocols[0].name)) {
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
    if (set.count > 0 && has_common(c, runtime, old, &set, &first)) {
        return true;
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
    int64_t bytes =
        join_request_bytes(req->body) - (old == NULL ? 0 : join_request_member_bytes(old));
    if (old == NULL && members_count >= c->limits.consumer_group_size_max) {
        join_request_log_rejected(c, &c->counters.limit_group_size, "group.consumer.max.size",
                                  group->name, req);
        return true;
    }
    if (bytes > 0 && (int64_t)group->bytes + bytes > c->limits.consumer_metadata_bytes_max) {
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
    const struct consumer_protocol_subscription *subscription = &joiner->subscription;
    return (struct record_consumer_member){
        .group = group->id,
        .member = joiner->old == NULL ? 0 : joiner->old->id,
        .member_id = member.member_id,
        .instance_id = joiner->old == NULL ? member.instance_id : joiner->old->instance_id,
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
                                                   const struct group *group,
                                                   struct request *req,
                                                   struct record_consumer_member *record)
{
    const struct join_group_request *request = req->body;
    const struct member *old = joiner->old;
    enum consumer_member_change change = consumer_member_compare(req, group, old, record);
    bool is_same = change == MEMBER_SAME && old->consumer->is_classic &&
                   old->session_timeout_ms == record->session_timeout_ms &&
                   join_request_has_same_names(request, old) &&
                   consumer_protocol_version(old->protocols->at[0].metadata) == joiner->version;
    return change == MEMBER_SAME && !is_same ? MEMBER_OTHER : change;
}
