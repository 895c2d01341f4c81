/* DescribeGroups (15), v0-6: protocol.md, "Admin requests". A linearizable read
 * (request/read_barrier.h).
 *
 * Versions: v3 adds authorized operations, v4 instance ids. From v6 on a missing group is an error;
 * earlier versions report it as "Dead".
 *
 * During a rebalance it lists the last generation's members with their assignments, and the
 * candidates.
 *
 * Unlike Kafka, it also describes a consumer group that has no member of the consumer protocol. A
 * policy upgrades a classic group, and tools that know only this API must still see it. */
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/admin/group_reader.h"
#include "server/core/group/admin/group_state.h"
#include "server/core/group/runtime/protocols.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/handlers.h"
#include "server/core/request/authorize.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/request/import_result.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"
#include "server/core/state/consumer/consumer_assignment.h"
#include "server/core/state/consumer/consumer_protocol.h"

/* Approximate sizes in the response, without strings. */
enum { GROUP_BYTES = 64, DESCRIBED_BYTES = 64 };

/* The first version in which a missing group is an error. */
enum { NOT_FOUND_SINCE = 6 };

static struct span metadata_of(const struct group *group, const struct member *member)
{
    if (group->consumer == NULL) {
        return group_member_metadata(group, member);
    }
    if (consumer_is_fenced(member)) {
        return SPAN_EMPTY; /* it has no protocols */
    }
    /* A consumer group selects no protocol. Each classic member is told its own first one. */
    return member->protocols->at[0].metadata;
}

/* Metadata belongs to the chosen protocol, so only a Stable group shows it. May yield. */
static void fill_member(struct group_reader *reader,
                        const struct group *group,
                        const struct member *member,
                        bool is_stable,
                        struct describe_groups_response_member *out)
{
    out->member_id = group_reader_copy(reader, member->member_id);
    out->group_instance_id = group_reader_copy(reader, member->instance_id);
    out->client_id = group_reader_copy(reader, member->client_id);
    out->client_host = group_reader_copy(reader, member->client_host);

    struct span metadata = metadata_of(group, member);
    if (is_stable) {
        out->member_metadata = group_reader_copy(reader, metadata);
    }
    if (group->consumer != NULL && !consumer_is_fenced(member)) {
        out->member_assignment =
            consumer_assignment_write(reader->state, consumer_owned(member),
                                      consumer_protocol_version(metadata), reader->req->arena);
        group_reader_step(reader, out->member_assignment.len);
    } else if (group->has_assignment) {
        out->member_assignment = group_reader_copy(reader, member_assignment(member));
    }
}

/* Adds at most [capacity] candidates. Must not yield, since sessions could be freed. */
static void add_candidates(struct group_reader *reader,
                           const struct group_runtime *runtime,
                           int32_t capacity,
                           struct describe_groups_response_group *out)
{
    out->protocol_type = group_reader_copy(reader, protocols_type(runtime));
    for (const struct member_session *session = TAILQ_FIRST(&runtime->sessions);
         session != NULL && capacity > 0; session = TAILQ_NEXT(session, link)) {
        if (session->kind != SESSION_CANDIDATE || session->join == NULL) {
            continue;
        }
        const struct join_group_request *join = session->join->body;
        struct describe_groups_response_member *member = &out->members[out->members_count++];
        member->member_id = group_reader_copy(reader, session_id(session));
        member->group_instance_id = group_reader_copy(reader, join->group_instance_id);
        member->client_id = group_reader_copy(reader, session->join->client_id);
        member->client_host = group_reader_copy(reader, session->join->client_host);
        reader->bytes += DESCRIBED_BYTES;
        capacity--;
    }
}

/* A consumer group that is not settled, or has a fenced member, appears as rebalancing. */
static enum group_phase shown_phase(const struct group_slot *slot)
{
    const struct group *group = slot->committed;
    if (group->consumer != NULL) {
        bool has_fenced = group->consumer->classic_count < group->members_count;
        if (has_fenced || group_state_all[group_state_of(slot)].is_rebalancing) {
            return GROUP_PREPARING;
        }
    }
    return runtime_phase(slot);
}

static struct span shown_protocol(const struct group *group)
{
    if (group->consumer == NULL) {
        return group_protocol_name(group);
    }
    return group->members[0]->protocols->at[0].name;
}

static void fill_group(struct group_reader *reader,
                       const struct group_slot *slot,
                       struct describe_groups_response_group *out)
{
    const struct group *group = slot->committed;
    enum group_phase phase = shown_phase(slot);
    bool is_stable = phase == GROUP_STABLE;
    out->group_state = span_from_cstr(group_state_all[phase].name);
    out->protocol_type = group_reader_copy(reader, group_protocol_type(group));
    if (is_stable) {
        out->protocol_data = group_reader_copy(reader, shown_protocol(group));
    }

    /* From here on it may yield, which invalidates [group]. Each step returns the current slot. */
    int32_t candidates = slot->runtime == NULL ? 0 : slot->runtime->candidates_joined;
    out->members_count = group->members_count;
    out->members = codec_new_yielding(reader->req->arena, describe_groups_response_member_schema(),
                                      out->members_count + candidates, reader->yield);
    for (int32_t i = 0; i < out->members_count; i++) {
        slot = group_reader_step(reader, DESCRIBED_BYTES);
        if (slot == NULL) {
            break;
        }
        fill_member(reader, slot->committed, slot->committed->members[i], is_stable,
                    &out->members[i]);
    }

    if (candidates > 0) {
        slot = group_reader_step(reader, 0);
        if (slot != NULL && slot->runtime != NULL) {
            add_candidates(reader, slot->runtime, candidates, out);
        }
    }
}

static void set_error(struct describe_groups_response_group *out, struct request_error failure)
{
    out->error_code = failure.error;
    out->error_message = failure.text;
}

static struct request_error explain_dead(struct request *req,
                                         const struct group_slot *slot,
                                         struct span group_id)
{
    if (slot == NULL) {
        return response_format_error(req, KAFKA_GROUP_ID_NOT_FOUND, "Group %.*s not found.",
                                     RESPONSE_SPAN(group_id));
    }
    return response_format_error(
        req, KAFKA_GROUP_ID_NOT_FOUND,
        "Group %.*s is not a classic group: the server assigns its partitions. Use "
        "ConsumerGroupDescribe.",
        RESPONSE_SPAN(group_id));
}

/* A fenced member has no protocols, and no longer counts as classic. */
static bool appears_classic(const struct group *group)
{
    if (group->consumer == NULL) {
        return true;
    }
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct member *member = group->members[i];
        bool may_be_classic = member->consumer->is_classic || consumer_is_fenced(member);
        if (consumer_is_worker(member) || !may_be_classic) {
            return false;
        }
    }
    return true;
}

static void fill_requested(struct group_reader *reader, const struct group_slot *slot, void *group)
{
    struct describe_groups_response_group *out = group;
    struct request *req = reader->req;
    const struct describe_groups_request *request = req->body;
    struct span name = out->group_id;
    codec_set_defaults(describe_groups_response_group_schema(), out);
    out->group_id = name;
    reader->bytes += GROUP_BYTES;

    if (slot != NULL && appears_classic(slot->committed)) {
        fill_group(reader, slot, out);
    } else {
        out->group_state = SPAN_LITERAL("Dead");
        if (req->api_version >= NOT_FOUND_SINCE) {
            set_error(out, explain_dead(req, slot, out->group_id));
        }
        /* This accounts for the members that appears_classic() has visited. */
        yield_steps(reader->yield, slot == NULL ? 0 : slot->committed->consumer->classic_count);
    }
    if (request->include_authorized_operations) {
        out->authorized_operations =
            access_operations(reader->access, req->principal, ACL_GROUP, out->group_id);
    }
}

static const void *describe(struct coordinator *c, struct request *req)
{
    struct describe_groups_response *response = describe_groups_error(req, KAFKA_NONE);
    int64_t bytes = 0;
    bool is_full = false;
    for (int32_t i = 0; i < response->groups_count; i++) {
        struct describe_groups_response_group *out = &response->groups[i];
        if (bytes > LIMIT_RESPONSE_BYTES || i >= LIMIT_DESCRIBED_GROUPS) {
            set_error(out, group_state_too_large_error());
            is_full = true;
            yield_steps(req->yield, 1);
            continue;
        }

        struct request_error denial =
            authorize_item(c, req, ACL_DESCRIBE, ACL_GROUP, out->group_id);
        set_error(out, denial);
        yield_steps(req->yield, ACCESS_STEPS);
        if (import_result_error(req, i) != KAFKA_NONE) {
            out->error_code = import_result_error(req, i);
        } else if (out->error_code == KAFKA_NONE) {
            group_reader_run(c, req, out->group_id, &bytes, fill_requested, out);
        }
    }
    if (is_full) {
        response_log_too_large(c, req, "DescribeGroups");
    }
    return response;
}

void describe_groups_handle(struct coordinator *c, struct request *req)
{
    read_barrier_read(c, req, describe);
}

void *describe_groups_error(struct request *req, int16_t error)
{
    const struct describe_groups_request *request = req->body;
    struct describe_groups_response *response =
        response_new(req, describe_groups_response_schema());
    response->groups_count = request->groups_count;
    response->groups =
        response_elements(req, describe_groups_response_group_schema(), request->groups_count);
    for (int32_t i = 0; i < request->groups_count; i++) {
        response->groups[i].group_id = request->groups[i];
        response->groups[i].error_code = error;
        yield_steps(req->yield, 1);
    }
    return response;
}
