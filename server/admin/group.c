/* GET /v1/groups/{group}: a group, and a page of its members in the order in which they joined. */
#include "rpc/codec.h"
#include "rpc/reader.h"
#include "rpc/schema.h"
#include "server/admin/answer.h"
#include "server/admin/exchange.h"
#include "server/admin/group_head.h"
#include "server/admin/limits.h"
#include "server/admin/shape.h"
#include "server/admin/views.h"
#include "server/core/facts/consumer_group.h"
#include "server/core/facts/consumer_protocol.h"
#include "server/core/facts/group_shards.h"
#include "server/core/facts/state.h"

/* The partitions that the group's leader has assigned to the member. Gives null if the group has no
 * assignment now, or if the assignment is not in the consumer protocol's form. Adds the number of
 * partitions to [*numbers]. */
static json_t *classic_assignment(struct exchange *exchange,
                                  const struct group *group,
                                  const struct member *member,
                                  int32_t *numbers)
{
    struct consumer_protocol_assignment assignment;
    struct reader reader = reader_of(member->assignment);
    if (!span_equal(group->protocol_type, SPAN_LITERAL("consumer")) || !group->has_assignment) {
        return json_null();
    }
    if (member->assignment.len == 0) { /* the leader's assignment did not name this member */
        return shape_array();
    }
    reader_be16(&reader); /* all versions share the prefix of version 0 */
    if (codec_decode(consumer_protocol_assignment_schema(), 0, &reader, &exchange->arena,
                     &assignment) != CODEC_OK) {
        return json_null();
    }
    json_t *list = shape_array();
    for (int32_t i = 0; i < assignment.assigned_partitions_count; i++) {
        const struct consumer_protocol_topic_partition *of = &assignment.assigned_partitions[i];
        json_t *topic = shape_object();
        json_t *partitions = shape_array();
        for (int32_t k = 0; k < of->partitions_count; k++) {
            shape_add(partitions, json_integer(of->partitions[k]));
        }
        *numbers += of->partitions_count;
        shape_set(topic, "topic", shape_text(of->topic));
        shape_set(topic, "partitions", partitions);
        shape_add(list, topic);
    }
    return list;
}

static json_t *show_names(const struct span *names, int32_t count, int32_t *numbers)
{
    json_t *list = shape_array();
    for (int32_t i = 0; i < count; i++) {
        shape_add(list, shape_text(names[i]));
    }
    *numbers += count;
    return list;
}

/* ---- Server-assigned groups ---- */

/* Adds a run of partitions to [list], which has an entry for each topic. */
static void add_run(struct exchange *exchange,
                    json_t *list,
                    uint64_t *topic,
                    const struct run *run,
                    int32_t *numbers)
{
    const struct topic *of = state_topic_by_id(exchange_state(exchange), run->topic);
    if (of == NULL) { /* the topic was deleted, but the member still has its partitions */
        return;
    }
    if (json_array_size(list) == 0 || *topic != run->topic) {
        json_t *entry = shape_object();
        shape_set(entry, "topic", shape_text(of->name));
        shape_set(entry, "partitions", shape_array());
        shape_add(list, entry);
        *topic = run->topic;
    }
    json_t *partitions =
        json_object_get(json_array_get(list, json_array_size(list) - 1), "partitions");
    for (int32_t k = 0; k < run->count; k++) {
        shape_add(partitions, json_integer(run->first + k));
    }
    *numbers += run->count;
}

static json_t *show_held(struct exchange *exchange, struct held_runs held, int32_t *numbers)
{
    json_t *list = shape_array();
    uint64_t topic = 0;
    for (int32_t i = 0; i < held.count; i++) {
        struct run run = {held.at[i].topic, held.at[i].first, held.at[i].count};
        add_run(exchange, list, &topic, &run, numbers);
    }
    return list;
}

static json_t *show_target(struct exchange *exchange, struct runs target, int32_t *numbers)
{
    json_t *list = shape_array();
    uint64_t topic = 0;
    for (int32_t i = 0; i < target.count; i++) {
        add_run(exchange, list, &topic, &target.at[i], numbers);
    }
    return list;
}

static void set_consumer(struct exchange *exchange,
                         const struct group *group,
                         const struct member *member,
                         json_t *json,
                         int32_t *numbers)
{
    static const char *const states[CONSUMER_STATES] = {
        [CONSUMER_STABLE] = "stable",
        [CONSUMER_UNREVOKED] = "revoking",
        [CONSUMER_UNRELEASED] = "waiting",
        [CONSUMER_DISMISSED] = "dismissed",
    };
    const struct consumer_member *consumer = member->consumer;
    shape_set(json, "protocol", json_string(consumer->is_classic ? "classic" : "consumer"));
    shape_set(json, "epoch", json_integer(consumer->epoch));
    shape_set(json, "state", json_string(consumer->is_away ? "away" : states[consumer->state]));
    shape_set(json, "rack", shape_text(consumer->rack_id));
    shape_set(json, "subscribed_topics",
              show_names(consumer->topics, consumer->topics_count, numbers));
    shape_set(json, "subscribed_regex", shape_text(consumer->regex));
    shape_set(json, "assignment", show_held(exchange, consumer_owned(member), numbers));
    shape_set(json, "revoking", show_held(exchange, consumer_revoking(member), numbers));
    shape_set(json, "target", show_target(exchange, consumer_target_of(group, member), numbers));
}

static void set_classic(struct exchange *exchange,
                        const struct group *group,
                        const struct member *member,
                        json_t *json,
                        int32_t *numbers)
{
    struct consumer_protocol_subscription subscription;
    bool is_consumer = span_equal(group->protocol_type, SPAN_LITERAL("consumer")) &&
                       member->protocols_count > 0 &&
                       consumer_protocol_read_subscription(member->protocols[0].metadata,
                                                           &exchange->arena, &subscription);
    shape_set(json, "protocol", json_string("classic"));
    shape_set(json, "epoch", json_integer(group->generation));
    shape_set(json, "state", json_null());
    shape_set(json, "rack", is_consumer ? shape_text(subscription.rack_id) : json_null());
    shape_set(json, "subscribed_topics",
              is_consumer ? show_names(subscription.topics, subscription.topics_count, numbers)
                          : json_null());
    shape_set(json, "subscribed_regex", json_null());
    shape_set(json, "assignment", classic_assignment(exchange, group, member, numbers));
    shape_set(json, "revoking", json_null());
    shape_set(json, "target", json_null());
}

static json_t *show_member(struct exchange *exchange,
                           const struct group *group,
                           const struct member *member,
                           int32_t *numbers)
{
    json_t *json = shape_object();
    shape_set(json, "member_id", shape_text(member->member_id));
    shape_set(json, "instance_id", shape_text(member->instance_id));
    shape_set(json, "client_id", shape_text(member->client_id));
    shape_set(json, "host", shape_text(member->client_host));
    shape_set(json, "session_timeout_ms", json_integer(member->session_timeout_ms));
    shape_set(json, "rebalance_timeout_ms", json_integer(member->rebalance_timeout_ms));
    shape_set(json, "is_leader", json_boolean(member->id == group->leader));
    if (member->consumer != NULL) {
        set_consumer(exchange, group, member, json, numbers);
    } else {
        set_classic(exchange, group, member, json, numbers);
    }
    return json;
}

/* Finds the first member whose place is [place] or higher. */
static int32_t find_place(const struct group *group, uint64_t place)
{
    int32_t low = 0;
    int32_t high = group->members_count;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        if (group->members[middle]->place < place) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

void group_show(struct exchange *exchange, const void *response)
{
    const struct group_slot *slot = group_head_find(exchange);
    (void)response;
    if (slot == NULL) {
        return;
    }
    const struct group *group = slot->facts;
    json_t *json = group_head(exchange, slot);
    json_t *members = shape_array();
    int32_t at = find_place(group, exchange->query.after[0]);
    int32_t numbers = 0;
    for (int32_t n = 0;
         at < group->members_count && n < exchange->query.limit && numbers < ADMIN_PAGE_NUMBERS;
         n++) {
        shape_add(members, show_member(exchange, group, group->members[at++], &numbers));
    }
    bool any = at < group->members_count;
    bool starts_latest = group->shards != NULL && group->shards->starts_latest;
    shape_set(
        json, "assignor",
        shape_text(group->consumer == NULL ? group->protocol_name : group->consumer->assignor));
    shape_set(json, "start", json_string(starts_latest ? "latest" : "earliest"));
    shape_set(json, "members", members);
    shape_next(json, any, any ? group->members[at]->place : 0, 0);
    answer_json(exchange, 200, json);
}
