/* ConsumerGroupDescribe (69), v0-1: protocol.md, "Admin requests". A linearizable read
 * (request/read_barrier.h). Version 1 tells which protocol each member uses. */
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/admin/group_reader.h"
#include "server/core/group/admin/group_state.h"
#include "server/core/handlers.h"
#include "server/core/request/authorize.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/request/import_result.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"
#include "server/core/state/ranges/range_set.h"

/* Kafka's values of MemberType. */
enum { MEMBER_CLASSIC = 0, MEMBER_CONSUMER = 1 };

/* The epochs with which members leave (KIP-848). */
enum { EPOCH_LEFT = -1, EPOCH_LEFT_TEMPORARILY = -2 };

/* Approximate sizes in the response, without strings. */
enum { GROUP_BYTES = 64, DESCRIBED_BYTES = 64, TOPIC_BYTES = 32, PARTITION_BYTES = 4 };

enum { COPIED_AT_ONCE = 256 }; /* ranges */

/* May yield before the next chunk of ranges is copied, and so looks up member [at] again. Returns
 * NULL if the group has changed. */
static const struct member *begin_chunk(struct group_reader *reader, int32_t at, int32_t copied)
{
    int32_t last_chunk = copied == 0 ? 0 : COPIED_AT_ONCE;
    yield_steps(reader->yield, last_chunk);
    const struct group_slot *slot = group_reader_step(reader, 0);
    return slot == NULL ? NULL : slot->committed->members[at];
}

static bool is_owned_next(const struct assigned_ranges *owned,
                          const struct assigned_ranges *revoking)
{
    if (revoking->count == 0) {
        return true;
    }
    return owned->count > 0 && assigned_range_is_before(owned->at, revoking->at);
}

/* Merges the [count] ranges that member [at] owns or is revoking into one sorted copy. */
static struct range_set copy_assignment(struct group_reader *reader, int32_t at, int32_t count)
{
    struct range_set set = range_set_new(reader->req->arena, count);
    struct assigned_ranges owned = {0};
    struct assigned_ranges revoking = {0};
    int32_t owned_copied = 0;
    for (int32_t i = 0; i < count; i++) {
        if (i % COPIED_AT_ONCE == 0) {
            const struct member *member = begin_chunk(reader, at, i);
            if (member == NULL) {
                break;
            }
            /* A yield invalidates both cursors. */
            owned = assigned_ranges_from(consumer_owned(member), owned_copied);
            revoking = assigned_ranges_from(consumer_revoking(member), i - owned_copied);
        }

        struct assigned_ranges *next = &revoking;
        if (is_owned_next(&owned, &revoking)) {
            next = &owned;
            owned_copied++;
        }
        range_set_push(&set, reader->req->arena, assigned_range_plain(next->at));
        assigned_ranges_next(next);
    }
    return set;
}

/* Copies the [count] ranges of its target assignment. */
static struct range_set copy_target(struct group_reader *reader, int32_t at, int32_t count)
{
    struct range_set set = range_set_new(reader->req->arena, count);
    const struct member *member = NULL;
    for (int32_t i = 0; i < count; i++) {
        if (i % COPIED_AT_ONCE == 0) {
            member = begin_chunk(reader, at, i);
        }
        if (member == NULL) {
            break;
        }
        range_set_push(&set, reader->req->arena, consumer_target_of(member).at[i]);
    }
    return set;
}

static int32_t count_topics(const struct range_set *set)
{
    int32_t topics = 0;
    for (int32_t i = 0; i < set->count; i++) {
        if (i == 0 || set->ranges[i - 1].topic != set->ranges[i].topic) {
            topics++;
        }
    }
    return topics;
}

/* Lists the partitions of [ranges], which are all in [topic]. May yield at the end. */
static void fill_topic(struct group_reader *reader,
                       const struct topic *topic,
                       const struct range *ranges,
                       int32_t ranges_count,
                       struct consumer_group_describe_response_topic *out)
{
    size_t partitions = 0;
    for (int32_t i = 0; i < ranges_count; i++) {
        partitions += (size_t)ranges[i].count;
    }

    out->topic_id = topic->uuid;
    out->topic_name = group_reader_copy(reader, topic->name);
    out->partitions = arena_alloc(reader->req->arena, partitions * sizeof *out->partitions);
    for (int32_t i = 0; i < ranges_count; i++) {
        for (int32_t k = 0; k < ranges[i].count; k++) {
            out->partitions[out->partitions_count++] = ranges[i].first + k;
        }
    }
    group_reader_step(reader, TOPIC_BYTES + partitions * PARTITION_BYTES);
}

static void fill_assignment(struct group_reader *reader,
                            const struct range_set *set,
                            struct consumer_group_describe_response_assignment *out)
{
    struct arena *arena = reader->req->arena;
    int32_t max = count_topics(set);
    out->topic_partitions = codec_new_yielding(
        arena, consumer_group_describe_response_topic_schema(), max, reader->yield);

    int32_t first = 0;
    while (first < set->count) {
        uint64_t topic_id = set->ranges[first].topic;
        int32_t end = first;
        while (end < set->count && set->ranges[end].topic == topic_id) {
            end++;
        }
        /* A member may still hold partitions of a deleted topic. */
        const struct topic *topic = state_topic_by_id(reader->state, topic_id);
        if (topic != NULL) {
            fill_topic(reader, topic, &set->ranges[first], end - first,
                       &out->topic_partitions[out->topic_partitions_count]);
            out->topic_partitions_count++;
        }
        first = end;
    }
}

static int32_t shown_epoch(const struct member *member)
{
    if (member->consumer->is_away) {
        return EPOCH_LEFT_TEMPORARILY;
    }
    if (consumer_is_fenced(member)) {
        return EPOCH_LEFT;
    }
    return member->consumer->epoch;
}

/* May yield before each name. */
static void copy_topic_names(struct group_reader *reader,
                             int32_t at,
                             struct consumer_group_describe_response_member *out)
{
    for (int32_t i = 0; i < out->subscribed_topic_names_count; i++) {
        const struct group_slot *slot = group_reader_step(reader, 1);
        if (slot == NULL) {
            return;
        }
        struct span name = slot->committed->members[at]->consumer->subscription->topics[i];
        out->subscribed_topic_names[i] = group_reader_copy(reader, name);
    }
}

static void fill_member(struct group_reader *reader,
                        const struct group *group,
                        int32_t at,
                        struct consumer_group_describe_response_member *out)
{
    const struct member *member = group->members[at];
    struct arena *arena = reader->req->arena;
    const struct consumer_member *consumer = member->consumer;
    int32_t assigned_count = consumer_count_ranges(member);
    int32_t target_count = consumer_target_of(member).count;

    out->member_id = group_reader_copy(reader, member->member_id);
    out->instance_id = group_reader_copy(reader, member->instance_id);
    out->rack_id = group_reader_copy(reader, consumer->subscription->rack_id);
    out->member_epoch = shown_epoch(member);
    out->client_id = group_reader_copy(reader, member->client_id);
    out->client_host = group_reader_copy(reader, member->client_host);
    out->subscribed_topic_names =
        arena_alloc_raw(arena, (size_t)consumer->subscription->topics_count *
                                   sizeof *consumer->subscription->topics);
    out->subscribed_topic_names_count = consumer->subscription->topics_count;
    out->subscribed_topic_regex = SPAN_EMPTY;
    if (!span_is_null(consumer->subscription->regex)) {
        out->subscribed_topic_regex = group_reader_copy(reader, consumer->subscription->regex);
    }
    out->member_type = consumer->is_classic ? MEMBER_CLASSIC : MEMBER_CONSUMER;

    /* These may yield, which invalidates [group] and [member]. */
    copy_topic_names(reader, at, out);
    struct range_set assigned = copy_assignment(reader, at, assigned_count);
    fill_assignment(reader, &assigned, &out->assignment);
    struct range_set target = copy_target(reader, at, target_count);
    fill_assignment(reader, &target, &out->target_assignment);
}

static void set_error(struct consumer_group_describe_response_group *out,
                      struct request_error failure)
{
    out->error_code = failure.error;
    out->error_message = failure.text;
}

static void fill_group(struct group_reader *reader,
                       const struct group_slot *slot,
                       struct consumer_group_describe_response_group *out)
{
    const struct group *group = slot->committed;
    int32_t count = group->members_count;
    out->group_state = group_state_name(slot);
    out->group_epoch = group->generation;
    out->assignment_epoch = group->consumer->assignment_epoch;
    out->assignor_name = group_reader_copy(
        reader, span_is_null(group->consumer->assignor) ? SPAN_EMPTY : group->consumer->assignor);
    out->members = codec_new_yielding(
        reader->req->arena, consumer_group_describe_response_member_schema(), count, reader->yield);

    for (int32_t i = 0; i < count && reader->bytes <= LIMIT_RESPONSE_BYTES; i++) {
        slot = group_reader_step(reader, DESCRIBED_BYTES);
        if (slot == NULL) {
            return;
        }
        fill_member(reader, slot->committed, i, &out->members[out->members_count++]);
    }
}

static void clear(struct consumer_group_describe_response_group *out)
{
    struct span name = out->group_id;
    codec_set_defaults(consumer_group_describe_response_group_schema(), out);
    out->group_id = name;
}

static void fill_requested(struct group_reader *reader, const struct group_slot *slot, void *group)
{
    struct consumer_group_describe_response_group *out = group;
    struct request *req = reader->req;
    const struct consumer_group_describe_request *request = req->body;
    clear(out);
    reader->bytes += GROUP_BYTES + (int64_t)out->group_id.len;
    if (slot == NULL) {
        set_error(out, response_format_error(req, KAFKA_GROUP_ID_NOT_FOUND, "Group %.*s not found.",
                                             RESPONSE_SPAN(out->group_id)));
    } else if (slot->committed->consumer == NULL) {
        set_error(out, response_format_error(req, KAFKA_GROUP_ID_NOT_FOUND,
                                             "Group %.*s is not a consumer group.",
                                             RESPONSE_SPAN(out->group_id)));
    } else {
        fill_group(reader, slot, out);
    }
    if (request->include_authorized_operations) {
        out->authorized_operations =
            access_operations(reader->access, req->principal, ACL_GROUP, out->group_id);
    }
}

static bool may_describe(struct coordinator *c,
                         struct request *req,
                         const struct consumer_group_describe_response_assignment *assignment)
{
    for (int32_t i = 0; i < assignment->topic_partitions_count; i++) {
        yield_steps(req->yield, ACCESS_STEPS);
        if (!access_check(&c->access, req->principal, ACL_DESCRIBE, ACL_TOPIC,
                          assignment->topic_partitions[i].topic_name)) {
            return false;
        }
    }
    return true;
}

/* A check stops at the first undecided topic. This lets Kafka be asked about all of them at once.
 */
static void look_up_topics(struct coordinator *c,
                           struct request *req,
                           const struct consumer_group_describe_response_assignment *assignment)
{
    for (int32_t i = 0; i < assignment->topic_partitions_count; i++) {
        yield_steps(req->yield, ACCESS_STEPS);
        authorize_allows(c, req, ACL_DESCRIBE, ACL_TOPIC,
                         assignment->topic_partitions[i].topic_name);
    }
}

static bool may_describe_topics(struct coordinator *c,
                                struct request *req,
                                const struct consumer_group_describe_response_group *group)
{
    if (req->principal != NULL && req->principal->is_relayed) {
        for (int32_t i = 0; i < group->members_count; i++) {
            look_up_topics(c, req, &group->members[i].assignment);
            look_up_topics(c, req, &group->members[i].target_assignment);
        }
    }

    for (int32_t i = 0; i < group->members_count; i++) {
        if (access_is_super(&c->access, req->principal)) {
            return true;
        }
        if (!may_describe(c, req, &group->members[i].assignment)) {
            return false;
        }
        if (!may_describe(c, req, &group->members[i].target_assignment)) {
            return false;
        }
    }
    return true;
}

static void describe_one(struct coordinator *c,
                         struct request *req,
                         int64_t *bytes,
                         struct consumer_group_describe_response_group *out)
{
    struct request_error denial = authorize_item(c, req, ACL_DESCRIBE, ACL_GROUP, out->group_id);
    set_error(out, denial);
    if (denial.error != KAFKA_NONE) {
        yield_steps(req->yield, ACCESS_STEPS);
        return;
    }
    group_reader_run(c, req, out->group_id, bytes, fill_requested, out);

    /* As in Kafka, one forbidden topic fails the whole group, since assignments reveal topic
     * names. */
    if (!may_describe_topics(c, req, out)) {
        clear(out);
        denial = response_format_error(
            req, KAFKA_TOPIC_AUTHORIZATION_FAILED,
            "Permission denied: the user may not describe all topics of the group.");
        set_error(out, denial);
    }
}

static const void *describe(struct coordinator *c, struct request *req)
{
    struct consumer_group_describe_response *response =
        consumer_group_describe_error(req, KAFKA_NONE);
    int64_t bytes = 0;
    for (int32_t i = 0; i < response->groups_count; i++) {
        struct consumer_group_describe_response_group *out = &response->groups[i];
        yield_steps(req->yield, 1);
        bool fits = bytes <= LIMIT_RESPONSE_BYTES && i < LIMIT_DESCRIBED_GROUPS;
        if (import_result_error(req, i) != KAFKA_NONE) {
            out->error_code = import_result_error(req, i);
        } else if (fits) {
            describe_one(c, req, &bytes, out);
        }
        /* The group that crosses the limit may lack members, so it is dropped too. */
        if (!fits || bytes > LIMIT_RESPONSE_BYTES) {
            clear(out);
            set_error(out, group_state_too_large_error());
        }
    }
    if (bytes > LIMIT_RESPONSE_BYTES || response->groups_count > LIMIT_DESCRIBED_GROUPS) {
        response_log_too_large(c, req, "ConsumerGroupDescribe");
    }
    return response;
}

void consumer_group_describe_handle(struct coordinator *c, struct request *req)
{
    read_barrier_read(c, req, describe);
}

void *consumer_group_describe_error(struct request *req, int16_t error)
{
    const struct consumer_group_describe_request *request = req->body;
    struct consumer_group_describe_response *response =
        response_new(req, consumer_group_describe_response_schema());
    response->groups_count = request->group_ids_count;
    response->groups = response_elements(req, consumer_group_describe_response_group_schema(),
                                         request->group_ids_count);
    for (int32_t i = 0; i < request->group_ids_count; i++) {
        response->groups[i].group_id = request->group_ids[i];
        response->groups[i].error_code = error;
        yield_steps(req->yield, 1);
    }
    return response;
}
