/* POST /v1/topics/{topic}/shards/plan: in which groups a running shard would lose its owner if its
 * requirements changed, or if one group no longer ignored them. It changes nothing. */
#include "rpc/kafka/errors.h"
#include "server/admin/handlers.h"
#include "server/admin/limits.h"
#include "server/admin/routes/placement_fields.h"
#include "server/core/group/admin/linearizable_read.h"
#include "server/core/state/topic/shard_names.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/body.h"
#include "server/http/json/json_writer.h"
#include "server/http/respond.h"

#define SHARDS_FORM "an array of objects with \"name\" and \"requires\""

struct planned_shard {
    int32_t partition;
    uint64_t required; /* by the numbers of plan.labels */
};

struct plan {
    struct exchange *exchange;
    uint64_t topic;
    struct required_labels labels;
    struct planned_shard *shards;
    int32_t count;
    struct offers offers;               /* of the group that is being examined */
    int32_t groups_count, listed_count; /* in which a shard would lose its owner */
};

/* What one group would lose. */
struct loss {
    int32_t count;
    int32_t first;    /* a partition */
    uint64_t missing; /* of that one */
};

/* NULL: it was deleted during a yield. */
static const struct topic *topic_of(const struct plan *plan)
{
    return state_topic_by_id(exchange_state(plan->exchange), plan->topic);
}

/* ---- The request ---- */

/* Returns the label's mask, or 0 if there is no room for another label. */
static uint64_t number_label(struct required_labels *labels, struct span text)
{
    for (int32_t bit = 0; bit < LIMIT_TOPIC_LABELS; bit++) {
        struct required_label *label = &labels->at[bit];
        if (label->shards == 0) {
            label->len = (uint8_t)text.len;
            span_copy(label->text, text);
        }
        if (span_equal(text, span_of(label->text, label->len))) {
            label->shards++;
            return UINT64_C(1) << bit;
        }
    }
    return 0;
}

/* These two return false after sending an error response. */

static bool read_shard(struct plan *plan, yyjson_val *item)
{
    struct exchange *exchange = plan->exchange;
    struct span name;
    struct span list = SPAN_EMPTY;
    if (!yyjson_is_obj(item)) {
        return body_reject(exchange, "shards", SHARDS_FORM);
    }
    if (!body_has_only(exchange, item, "name requires")) {
        return false;
    }
    if (!body_text(exchange, item, "name", &name)) {
        return false;
    }
    if (!body_labels(exchange, item, "requires", &list)) {
        return false;
    }

    const struct topic *topic = topic_of(plan);
    struct planned_shard shard = {topic == nullptr ? -1 : shard_names_find(topic, name), 0};
    struct span label;
    while (shard.partition >= 0 && label_list_next(&list, &label)) {
        uint64_t mask = number_label(&plan->labels, label);
        if (mask == 0) {
            respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                          "The shards of a topic may require at most %d different labels.",
                          LIMIT_TOPIC_LABELS);
            return false;
        }
        shard.required |= mask;
    }
    if (shard.required != 0) {
        plan->shards[plan->count++] = shard;
    }
    return true;
}

static bool read_shards(struct plan *plan)
{
    struct exchange *exchange = plan->exchange;
    yyjson_val *list = body_field(exchange->json, "shards");
    if (!yyjson_is_arr(list)) {
        return body_reject(exchange, "shards", SHARDS_FORM);
    }
    plan->shards = arena_alloc_raw(&exchange->arena, yyjson_arr_size(list) * sizeof *plan->shards);
    yyjson_arr_iter items = yyjson_arr_iter_with(list);
    while (yyjson_arr_iter_has_next(&items)) {
        if (!read_shard(plan, yyjson_arr_iter_next(&items))) {
            return false;
        }
        yield_step(exchange->yield, sizeof plan->labels);
    }
    return true;
}

/* Plans for the requirements that the shards already have. It does not yield, since the masks would
 * no longer fit the labels. */
static void copy_requirements(struct plan *plan, const struct topic *topic)
{
    if (topic->requirements == nullptr) {
        return;
    }
    size_t bytes = (size_t)topic->partitions_count * sizeof *plan->shards;
    plan->labels = topic->requirements->labels;
    plan->shards = arena_alloc_raw(&plan->exchange->arena, bytes);
    for (int32_t partition = 0; partition < topic->partitions_count; partition++) {
        uint64_t required = requirements_of(topic, partition);
        if (required != 0) {
            plan->shards[plan->count++] = (struct planned_shard){partition, required};
        }
    }
}

/* ---- The groups ---- */

/* The owners in a classic group are not indexed. It reads all shards of its topics. */
static bool is_running(const struct group *group, const struct topic *topic, int32_t partition)
{
    if (shard_names_phase(topic, partition) != SHARD_LIVE) {
        return false;
    }
    return group->consumer == nullptr || consumer_owner(group, topic->id, partition) != nullptr;
}

static void add_to_loss(struct loss *loss, const struct planned_shard *shard, uint64_t missing)
{
    if (missing == 0) {
        return;
    }
    if (loss->count == 0) {
        loss->first = shard->partition;
        loss->missing = missing;
    }
    loss->count++;
}

/* May yield. */
static struct loss find_loss(struct plan *plan, uint64_t id)
{
    struct exchange *exchange = plan->exchange;
    struct loss loss = {0};
    bool has_offers = false; /* most groups run none of the shards, and need none */
    for (int32_t i = 0; i < plan->count;) {
        const struct state *state = exchange_state(exchange);
        const struct group_slot *slot = state_group_by_id(state, id);
        const struct topic *topic = topic_of(plan);
        if (slot == nullptr || topic == nullptr) {
            return (struct loss){0};
        }

        const struct group *group = slot->committed;
        const struct planned_shard *shard = &plan->shards[i];
        bool is_at_stake = is_running(group, topic, shard->partition);
        if (is_at_stake && !has_offers) {
            struct offers_query query = {state, id, plan->topic, &plan->labels, .needs_room = true};
            offers_find(&plan->offers, query, &exchange->arena, exchange->yield);
            has_offers = true;
            continue; /* that has yielded, so this shard is read again */
        }
        size_t bytes = 0;
        if (is_at_stake) {
            uint64_t missing =
                offers_missing(&plan->offers, group, topic, shard->partition, shard->required);
            add_to_loss(&loss, shard, missing);
            bytes = sizeof plan->labels + ((size_t)plan->offers.count * sizeof(uint64_t));
        }
        yield_step(exchange->yield, bytes);
        i++;
    }
    return loss;
}

/* Counts the group if it would lose a shard, and lists it if the user may see it. May yield. */
static void write_group(struct plan *plan, uint64_t id)
{
    struct exchange *exchange = plan->exchange;
    struct loss loss = find_loss(plan, id);
    const struct group_slot *slot = state_group_by_id(exchange_state(exchange), id);
    const struct topic *topic = topic_of(plan);
    if (loss.count == 0 || slot == nullptr || topic == nullptr) {
        return;
    }
    plan->groups_count++;
    bool is_visible = authz_may_describe(exchange, ACL_GROUP, slot->committed->name);
    if (!is_visible || plan->listed_count == ADMIN_PLANNED_GROUPS) {
        return;
    }
    plan->listed_count++;

    struct buf *out = &exchange->text;
    struct shard_digits digits;
    json_writer_begin_object(out);
    json_writer_set_text(out, "group", slot->committed->name);
    json_writer_set_number(out, "shard_count", loss.count);
    json_writer_set_text(out, "name", shard_names_of(topic, loss.first, &digits));
    placement_fields_set_missing(out, &plan->offers, loss.missing);
    json_writer_end_object(out);
}

/* Requirements make a classic group server-assigned, unless it has an assignor of its own. */
static bool follows_requirements(const struct group *group, const struct topic *topic)
{
    if (group->members_count == 0 || group_requirements_are_ignored(group)) {
        return false;
    }
    if (group->consumer != nullptr) {
        return true;
    }
    return !group_has_custom_assignor(group) && group_subscribes(group, topic);
}

static void write_all_groups(struct plan *plan)
{
    uint64_t at = 0;
    while (plan->count > 0) {
        const struct group_slot *slot = state_next_group(exchange_state(plan->exchange), &at);
        const struct topic *topic = topic_of(plan);
        if (slot == nullptr || topic == nullptr) {
            return;
        }
        const struct group *group = slot->committed;
        int32_t steps = group->consumer == nullptr ? 1 + group->members_count : 1;
        if (follows_requirements(group, topic)) {
            write_group(plan, group->id);
        }
        yield_steps(plan->exchange->yield, steps);
    }
}

/* Returns the id of the group that the request names, or 0 after sending an error response. */
static uint64_t read_group(struct exchange *exchange)
{
    struct span name;
    if (!body_has_only(exchange, exchange->json, "group")) {
        return 0;
    }
    if (!body_text(exchange, exchange->json, "group", &name)) {
        return 0;
    }
    const struct group_slot *slot = state_group(exchange_state(exchange), name);
    if (slot == nullptr || !authz_may_describe(exchange, ACL_GROUP, name)) {
        respond_error(exchange, 404, KAFKA_GROUP_ID_NOT_FOUND,
                      "The group does not exist, or you may not describe it.");
        return 0;
    }
    return slot->committed->id;
}

/* It only waits until this node is known to lead. A route without begin() would get no JSON. */
void shard_plan_begin(struct exchange *exchange)
{
    exchange_call(exchange, REQUEST_READ, 0, nullptr);
}

void shard_plan_respond(struct exchange *exchange, const void *)
{
    const struct topic *topic = state_topic(exchange_state(exchange), exchange->parts[0]);
    if (topic == nullptr) {
        respond_error(exchange, 404, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, "Topic not found.");
        return;
    }
    struct plan *plan = arena_alloc(&exchange->arena, sizeof *plan);
    plan->exchange = exchange;
    plan->topic = topic->id;

    uint64_t group = 0;
    if (body_has_field(exchange->json, "group")) {
        group = read_group(exchange);
        copy_requirements(plan, topic);
    } else if (body_has_only(exchange, exchange->json, "shards")) {
        read_shards(plan);
    }
    if (exchange->has_responded) {
        return;
    }

    struct buf *out = respond_begin_json(exchange);
    json_writer_set_array(out, "groups");
    if (group != 0) {
        write_group(plan, group);
    } else {
        write_all_groups(plan);
    }
    json_writer_end_array(out);
    json_writer_set_number(out, "group_count", plan->groups_count);
    respond_end_json(exchange, 200);
}
