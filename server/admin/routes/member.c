#include "server/admin/routes/member.h"

#include "rpc/kafka/codec.h"
#include "server/core/group/consumer/placement/placement.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/rebalance_history.h"
#include "server/core/state/state.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/page.h"
#include "server/http/json/to_json.h"

enum list { OWNED, REVOKING, TARGET, LISTS };
enum { RANGES_PER_COPY = 8192 };

struct member_copy {
    uint64_t group, id;
    struct span member_id, instance_id, client_id, host;
    int32_t session_timeout_ms, rebalance_timeout_ms, epoch;
    bool is_leader, is_classic;

    /* In a classic group. Each is null unless it should have the consumer protocol's form. */
    struct span subscription, assignment;

    /* In a consumer group. */
    const char *state; /* NULL: the group is a classic one */
    struct span rack, regex, address, process;
    int32_t capacity; /* -1: it is no worker */
    const char *role;
    struct span names; /* of topics, each behind two bytes with its length */
    bool is_long;      /* too many ranges to copy without yielding */
    struct range_set lists[LISTS];
};

bool member_is_named(const struct member *member, struct span name)
{
    return span_is_null(name) ||
           (member != NULL && (span_equal(name, member->member_id) ||
                               span_equal(name, rebalance_history_name(member))));
}

/* ---- The copy ---- */

/* Appends the next ranges of a list to [set]. Returns whether more remain. */
static bool copy_ranges(struct arena *arena,
                        const struct member *member,
                        enum list list,
                        struct range_set *set)
{
    struct range last = set->count == 0 ? (struct range){0} : set->ranges[set->count - 1];
    int32_t from = last.first + last.count;
    struct ranges target = consumer_target_of(member);
    struct assigned_ranges held = consumer_lists(member).of[list == REVOKING];
    int32_t at = ranges_before(target, last.topic, from);
    assigned_ranges_skip(&held, last.topic, from);
    int32_t left = list == TARGET ? target.count - at : held.count;
    *set = set->cap == 0 ? range_set_new(arena, left) : *set;
    for (int32_t i = 0; i < left && i < RANGES_PER_COPY; i++) {
        struct range range = list == TARGET ? target.at[at + i] : assigned_range_plain(held.at);
        int32_t known = range.topic == last.topic && range.first < from ? from - range.first : 0;
        range_set_push(set, arena,
                       (struct range){range.topic, range.first + known, range.count - known});
        if (list != TARGET) {
            assigned_ranges_next(&held);
        }
    }
    return left > RANGES_PER_COPY;
}

/* Long lists are copied across yields. If the member changes, copying continues in its new list. */
static struct range_set list_ranges(struct exchange *exchange,
                                    const struct member_copy *copy,
                                    enum list list)
{
    struct range_set set = copy->lists[list];
    for (bool has_more = copy->is_long; has_more;) {
        yield_step(exchange->yield, RANGES_PER_COPY * sizeof(struct range));
        const struct group_slot *slot = state_group_by_id(exchange_state(exchange), copy->group);
        const struct member *member =
            slot == NULL ? NULL : group_member_by_id(slot->committed, copy->id);
        has_more = member != NULL && member->consumer != NULL &&
                   copy_ranges(&exchange->arena, member, list, &set);
    }
    return set;
}

/* Packs the names: an array of spans could need three times the memory, and page faults
 * dominate. */
static struct span copy_names(struct arena *arena, const struct consumer_member *consumer)
{
    size_t len = 0;
    for (int32_t i = 0; i < consumer->subscription->topics_count; i++) {
        len += 2 + consumer->subscription->topics[i].len;
    }
    uint8_t *at = arena_alloc_raw(arena, len);
    for (int32_t i = 0; i < consumer->subscription->topics_count; i++) {
        struct span name = consumer->subscription->topics[i];
        *at++ = (uint8_t)(name.len >> 8);
        *at++ = (uint8_t)name.len;
        at = mempcpy(at, name.data, name.len);
    }
    return span_of(at - len, len);
}

static void copy_consumer(struct arena *arena,
                          const struct member *member,
                          struct member_copy *copy)
{
    static const char *const states[CONSUMER_STATES] = {
        [CONSUMER_STABLE] = "stable",
        [CONSUMER_UNREVOKED] = "revoking",
        [CONSUMER_UNRELEASED] = "waiting",
        [CONSUMER_FENCED] = "fenced",
    };
    const struct consumer_member *consumer = member->consumer;
    copy->is_classic = consumer->is_classic;
    copy->epoch = consumer->epoch;
    copy->state = consumer->is_away ? "away" : states[consumer->state];
    copy->capacity = consumer_is_worker(member) ? consumer->worker->capacity : -1;
    copy->rack = arena_copy(arena, consumer->subscription->rack_id);
    copy->regex = arena_copy(arena, consumer->subscription->regex);
    copy->address = arena_copy(arena, consumer_worker_of(member)->address);
    copy->process = arena_copy(arena, consumer_worker_of(member)->process);
    copy->names = copy_names(arena, consumer);
    copy->is_long =
        consumer_count_ranges(member) + consumer_target_of(member).count > RANGES_PER_COPY;
    for (enum list list = OWNED; list < LISTS && !copy->is_long; list++) {
        copy_ranges(arena, member, list, &copy->lists[list]);
    }
}

static const char *role_of(const struct group_slot *slot, const struct member *member)
{
    if (group_policy_drain(slot->committed, member) != NULL) {
        bool is_drained = member->consumer != NULL && placement_is_drained(slot->committed, member);
        return is_drained ? "drained" : "draining";
    }
    return placement_is_spare(slot, member) ? "spare" : "active";
}

const struct member_copy *member_copy(struct arena *arena,
                                      const struct group_slot *slot,
                                      const struct member *member)
{
    const struct group *group = slot->committed;
    struct member_copy *copy = arena_alloc_raw(arena, sizeof *copy);
    *copy = (struct member_copy){
        .group = group->id,
        .id = member->id,
        .capacity = -1,
        .role = role_of(slot, member),
        .member_id = arena_copy(arena, member->member_id),
        .instance_id = arena_copy(arena, member->instance_id),
        .client_id = arena_copy(arena, member->client_id),
        .host = arena_copy(arena, member->client_host),
        .session_timeout_ms = member->session_timeout_ms,
        .rebalance_timeout_ms = member->rebalance_timeout_ms,
        .epoch = group->generation,
        .is_leader = member->id == group_ext(group)->leader,
        .is_classic = true,
    };
    if (member->consumer != NULL) {
        copy_consumer(arena, member, copy);
    } else if (span_equal(group_protocol_type(group), SPAN_LITERAL("consumer"))) {
        if (member->protocols->count > 0) {
            copy->subscription = arena_copy(arena, member->protocols->at[0].metadata);
        }
        if (group->has_assignment) {
            copy->assignment = member_assignment(member).len == 0
                                   ? SPAN_EMPTY
                                   : arena_copy(arena, member_assignment(member));
        }
    }
    return copy;
}

/* ---- The JSON. These functions return how many partitions and topics they have shown. ---- */

static void begin_topic(struct exchange *exchange, struct span name)
{
    page_begin_object(exchange, to_json_object());
    page_set(exchange, "topic", to_json_text(name));
    page_begin_list(exchange, "partitions");
}

static void end_topic(struct exchange *exchange)
{
    page_end_list(exchange);
    page_end_object(exchange);
}

static int32_t show_ranges(struct exchange *exchange, const char *name, struct range_set set)
{
    int32_t numbers = 0;
    page_begin_list(exchange, name);
    for (int32_t i = 0; i < set.count; yield_steps(exchange->yield, 1)) {
        uint64_t id = set.ranges[i].topic;
        const struct topic *topic = state_topic_by_id(exchange_state(exchange), id);
        /* A member may still have partitions of a topic that was deleted. */
        if (topic == NULL || !authz_may_describe(exchange, ACL_TOPIC, topic->name)) {
            i++;
            continue;
        }
        begin_topic(exchange, topic->name);
        for (; i < set.count && set.ranges[i].topic == id; i++) {
            for (int32_t k = 0; k < set.ranges[i].count; k++, numbers++) {
                page_add(exchange, json_integer(set.ranges[i].first + k));
            }
        }
        end_topic(exchange);
    }
    page_end_list(exchange);
    return numbers;
}

static void add_name(struct exchange *exchange, struct span topic)
{
    if (authz_may_describe(exchange, ACL_TOPIC, topic)) {
        page_add(exchange, to_json_text(topic));
    } else {
        yield_step(exchange->yield, topic.len);
    }
}

static int32_t show_consumer(struct exchange *exchange, const struct member_copy *member)
{
    int32_t numbers = 0;
    page_set(exchange, "rack", to_json_text(member->rack));
    page_begin_list(exchange, "subscribed_topics");
    for (struct reader r = reader_of(member->names); reader_left(&r) > 0; numbers++) {
        uint16_t len = reader_be16(&r);
        add_name(exchange, span_of(reader_take(&r, len), len));
    }
    page_end_list(exchange);
    numbers += show_ranges(exchange, "assignment", list_ranges(exchange, member, OWNED));
    numbers += show_ranges(exchange, "revoking", list_ranges(exchange, member, REVOKING));
    return numbers + show_ranges(exchange, "target", list_ranges(exchange, member, TARGET));
}

static int32_t show_subscription(struct exchange *exchange, struct span bytes)
{
    struct consumer_protocol_subscription subscription;
    if (span_is_null(bytes) || !consumer_protocol_read_subscription_yielding(
                                   bytes, &exchange->arena, &subscription, exchange->yield)) {
        page_set(exchange, "rack", json_null());
        page_set(exchange, "subscribed_topics", json_null());
        return 0;
    }
    page_set(exchange, "rack", to_json_text(subscription.rack_id));
    page_begin_list(exchange, "subscribed_topics");
    for (int32_t i = 0; i < subscription.topics_count; i++) {
        add_name(exchange, subscription.topics[i]);
    }
    page_end_list(exchange);
    return subscription.topics_count;
}

/* [bytes] is empty if the leader's assignment did not name the member. */
static int32_t show_assignment(struct exchange *exchange, struct span bytes)
{
    struct consumer_protocol_assignment assignment = {0};
    struct reader reader = reader_of(bytes);
    int32_t numbers = 0;
    reader_be16(&reader); /* all versions share the prefix of version 0 */
    if (span_is_null(bytes) ||
        (bytes.len > 0 &&
         codec_decode_yielding(consumer_protocol_assignment_schema(), 0, &reader, &exchange->arena,
                               &assignment, exchange->yield) != CODEC_OK)) {
        page_set(exchange, "assignment", json_null());
        return 0;
    }
    page_begin_list(exchange, "assignment");
    for (int32_t i = 0; i < assignment.assigned_partitions_count; i++) {
        const struct consumer_protocol_topic_partition *of = &assignment.assigned_partitions[i];
        yield_steps(exchange->yield, 1);
        if (!authz_may_describe(exchange, ACL_TOPIC, of->topic)) {
            continue;
        }
        begin_topic(exchange, of->topic);
        for (int32_t k = 0; k < of->partitions_count; k++, numbers++) {
            page_add(exchange, json_integer(of->partitions[k]));
        }
        end_topic(exchange);
    }
    page_end_list(exchange);
    return numbers;
}

static int32_t show_classic(struct exchange *exchange, const struct member_copy *member)
{
    int32_t numbers = show_subscription(exchange, member->subscription);
    numbers += show_assignment(exchange, member->assignment);
    page_set(exchange, "revoking", json_null());
    page_set(exchange, "target", json_null());
    return numbers;
}

int32_t member_respond(struct exchange *exchange, const struct member_copy *member)
{
    json_t *json = to_json_object();
    to_json_set(json, "member_id", to_json_text(member->member_id));
    to_json_set(json, "instance_id", to_json_text(member->instance_id));
    to_json_set(json, "client_id", to_json_text(member->client_id));
    to_json_set(json, "host", to_json_text(member->host));
    to_json_set(json, "address", to_json_text(member->address));
    to_json_set(json, "session_timeout_ms", json_integer(member->session_timeout_ms));
    to_json_set(json, "rebalance_timeout_ms", json_integer(member->rebalance_timeout_ms));
    to_json_set(json, "is_leader", json_boolean(member->is_leader));
    to_json_set(json, "protocol",
                json_string(member->is_classic      ? "classic"
                            : member->capacity >= 0 ? "worker"
                                                    : "consumer"));
    if (member->capacity >= 0) {
        to_json_set(json, "capacity", json_integer(member->capacity));
    }
    if (!span_is_null(member->process)) {
        to_json_set(json, "process", to_json_text(member->process));
    }
    to_json_set(json, "role", json_string(member->role));
    to_json_set(json, "epoch", json_integer(member->epoch));
    to_json_set(json, "state", member->state == NULL ? json_null() : json_string(member->state));
    to_json_set(json, "subscribed_regex", to_json_text(member->regex));
    page_begin_object(exchange, json);
    yield_steps(exchange->yield, 1);
    int32_t numbers = (member->state != NULL ? show_consumer : show_classic)(exchange, member);
    page_end_object(exchange);
    return numbers;
}
