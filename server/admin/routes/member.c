#include "server/admin/routes/member.h"

#include "rpc/kafka/client_host.h"
#include "rpc/kafka/codec.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/rebalance_history.h"
#include "server/core/state/state.h"
#include "server/core/view/member_view.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/http/json/page.h"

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
    static const char *const names[] = {
        [MEMBER_VIEW_ACTIVE] = "active",
        [MEMBER_VIEW_SPARE] = "spare",
        [MEMBER_VIEW_DRAINING] = "draining",
        [MEMBER_VIEW_DRAINED] = "drained",
    };
    return names[member_view_role(slot, member)];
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
        .host = arena_copy(arena, client_host_address(member->client_host)),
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
    json_writer_begin_object(&exchange->text);
    json_writer_set_text(&exchange->text, "topic", name);
    json_writer_set_array(&exchange->text, "partitions");
}

static void end_topic(struct exchange *exchange)
{
    json_writer_end_array(&exchange->text);
    json_writer_end_object(&exchange->text);
}

static int32_t write_ranges(struct exchange *exchange, const char *name, struct range_set set)
{
    int32_t numbers = 0;
    json_writer_set_array(&exchange->text, name);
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
                json_writer_number(&exchange->text, set.ranges[i].first + k);
                page_yield(exchange);
            }
        }
        end_topic(exchange);
    }
    json_writer_end_array(&exchange->text);
    return numbers;
}

static void add_name(struct exchange *exchange, struct span topic)
{
    if (authz_may_describe(exchange, ACL_TOPIC, topic)) {
        json_writer_text(&exchange->text, topic);
        page_yield(exchange);
    } else {
        yield_step(exchange->yield, topic.len);
    }
}

static int32_t write_consumer(struct exchange *exchange, const struct member_copy *member)
{
    int32_t numbers = 0;
    json_writer_set_text(&exchange->text, "rack", member->rack);
    json_writer_set_array(&exchange->text, "subscribed_topics");
    for (struct reader r = reader_of(member->names); reader_left(&r) > 0; numbers++) {
        uint16_t len = reader_be16(&r);
        add_name(exchange, span_of(reader_take(&r, len), len));
    }
    json_writer_end_array(&exchange->text);
    numbers += write_ranges(exchange, "assignment", list_ranges(exchange, member, OWNED));
    numbers += write_ranges(exchange, "revoking", list_ranges(exchange, member, REVOKING));
    return numbers + write_ranges(exchange, "target", list_ranges(exchange, member, TARGET));
}

static int32_t write_subscription(struct exchange *exchange, struct span bytes)
{
    struct buf *out = &exchange->text;
    struct consumer_protocol_subscription subscription;
    if (span_is_null(bytes) || !consumer_protocol_read_subscription_yielding(
                                   bytes, &exchange->arena, &subscription, exchange->yield)) {
        json_writer_set_null(out, "rack");
        json_writer_set_null(out, "subscribed_topics");
        return 0;
    }
    json_writer_set_text(out, "rack", subscription.rack_id);
    json_writer_set_array(out, "subscribed_topics");
    for (int32_t i = 0; i < subscription.topics_count; i++) {
        add_name(exchange, subscription.topics[i]);
    }
    json_writer_end_array(out);
    return subscription.topics_count;
}

/* [bytes] is empty if the leader's assignment did not name the member. */
static int32_t write_assignment(struct exchange *exchange, struct span bytes)
{
    struct buf *out = &exchange->text;
    struct consumer_protocol_assignment assignment = {0};
    struct reader reader = reader_of(bytes);
    int32_t numbers = 0;
    reader_be16(&reader); /* all versions share the prefix of version 0 */
    if (span_is_null(bytes) ||
        (bytes.len > 0 &&
         codec_decode_yielding(consumer_protocol_assignment_schema(), 0, &reader, &exchange->arena,
                               &assignment, exchange->yield) != CODEC_OK)) {
        json_writer_set_null(out, "assignment");
        return 0;
    }
    json_writer_set_array(out, "assignment");
    for (int32_t i = 0; i < assignment.assigned_partitions_count; i++) {
        const struct consumer_protocol_topic_partition *of = &assignment.assigned_partitions[i];
        page_yield(exchange);
        if (!authz_may_describe(exchange, ACL_TOPIC, of->topic)) {
            continue;
        }
        begin_topic(exchange, of->topic);
        for (int32_t k = 0; k < of->partitions_count; k++, numbers++) {
            json_writer_number(out, of->partitions[k]);
            page_yield(exchange);
        }
        end_topic(exchange);
    }
    json_writer_end_array(out);
    return numbers;
}

static int32_t write_classic(struct exchange *exchange, const struct member_copy *member)
{
    int32_t numbers = write_subscription(exchange, member->subscription);
    numbers += write_assignment(exchange, member->assignment);
    json_writer_set_null(&exchange->text, "revoking");
    json_writer_set_null(&exchange->text, "target");
    return numbers;
}

int32_t member_respond(struct exchange *exchange, const struct member_copy *member)
{
    struct buf *out = &exchange->text;
    json_writer_begin_object(out);
    json_writer_set_text(out, "member_id", member->member_id);
    json_writer_set_text(out, "instance_id", member->instance_id);
    json_writer_set_text(out, "client_id", member->client_id);
    json_writer_set_text(out, "host", member->host);
    json_writer_set_text(out, "address", member->address);
    json_writer_set_number(out, "session_timeout_ms", member->session_timeout_ms);
    json_writer_set_number(out, "rebalance_timeout_ms", member->rebalance_timeout_ms);
    json_writer_set_bool(out, "is_leader", member->is_leader);
    json_writer_set_string(out, "protocol",
                           member->is_classic      ? "classic"
                           : member->capacity >= 0 ? "worker"
                                                   : "consumer");
    if (member->capacity >= 0) {
        json_writer_set_number(out, "capacity", member->capacity);
    }
    if (!span_is_null(member->process)) {
        json_writer_set_text(out, "process", member->process);
    }
    json_writer_set_string(out, "role", member->role);
    json_writer_set_number(out, "epoch", member->epoch);
    json_writer_set_string(out, "state", member->state);
    json_writer_set_text(out, "subscribed_regex", member->regex);
    page_yield(exchange);
    int32_t numbers = (member->state != NULL ? write_consumer : write_classic)(exchange, member);
    json_writer_end_object(out);
    return numbers;
}
