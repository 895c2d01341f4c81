/* POST /v1/groups/{group}/plan, perhaps with the body {"without": "worker-3"}: what the group's
 * assignor would do now (docs/guides/deploys.md). */
#include "server/core/group/consumer/target/group_plan.h"
#include "rpc/kafka/errors.h"
#include "server/admin/handlers.h"
#include "server/admin/routes/placement_fields.h"
#include "server/core/state/topic/shard_names.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/body.h"
#include "server/http/json/json_writer.h"
#include "server/http/json/page.h"
#include "server/http/reject.h"
#include "server/http/respond.h"

void group_plan_route_begin(struct exchange *exchange)
{
    struct group_plan_request *request = arena_alloc(&exchange->arena, sizeof *request);
    request->group_id = exchange->parts[0];
    if (!body_has_only(exchange, exchange->json, "without")) {
        return;
    }
    if (yyjson_obj_get(exchange->json, "without") != NULL) {
        if (!body_text(exchange, exchange->json, "without", &request->without)) {
            return;
        }
    }
    exchange_call(exchange, REQUEST_GROUP_PLAN, 0, request);
}

static void write_member(struct buf *out, const struct planned_member *member)
{
    json_writer_begin_object(out);
    json_writer_set_text(out, "member_id", member->member_id);
    json_writer_set_text(out, "name", member->instance_id);
    json_writer_set_number(out, "capacity", member->capacity);
    json_writer_set_number(out, "shard_count_before", member->shard_count_before);
    json_writer_set_number(out, "shard_count_after", member->shard_count_after);
    json_writer_set_real(out, "load_before", member->load_before);
    json_writer_set_real(out, "load_after", member->load_after);
    json_writer_end_object(out);
}

static void write_move(struct buf *out, const struct state *state, const struct planned_move *move)
{
    json_writer_begin_object(out);
    json_writer_set_text(out, "topic", move->topic);
    json_writer_set_text(out, "name", move->shard);
    json_writer_set_real(out, "load", move->load);
    json_writer_set_text(out, "from_member_id", group_plan_member_id(move->from));
    json_writer_set_text(out, "to_member_id", group_plan_member_id(move->to));
    const struct topic *topic = state_topic(state, move->topic);
    int32_t partition = topic == NULL ? -1 : shard_names_find(topic, move->shard);
    if (partition >= 0) {
        placement_fields_set_requires(out, topic, partition);
    }
    json_writer_end_object(out);
}

void group_plan_route_respond(struct exchange *exchange, const void *response)
{
    const struct group_plan_response *plan = response;
    if (plan->failure.error != KAFKA_NONE) {
        reject_with_error(exchange, plan->failure.error, plan->failure.text);
        return;
    }

    struct buf *out = respond_begin_json(exchange);
    json_writer_set_text(out, "group", exchange->parts[0]);
    json_writer_set_text(out, "assignor", plan->assignor);
    json_writer_set_number(out, "cooldown_ms", plan->cooldown_ms);
    json_writer_set_number(out, "move_count", plan->moves_total);
    json_writer_set_array(out, "moves");
    for (int32_t i = 0; i < plan->moves_count; i++) {
        if (authz_may_describe(exchange, ACL_TOPIC, plan->moves[i].topic)) {
            write_move(out, exchange_state(exchange), &plan->moves[i]);
            page_yield(exchange);
        } else {
            yield_steps(exchange->yield, 1);
        }
    }
    json_writer_end_array(out);

    json_writer_set_array(out, "members");
    for (int32_t i = 0; i < plan->members_count; i++) {
        struct planned_member member = group_plan_member(plan, i);
        write_member(out, &member);
        page_yield(exchange);
    }
    json_writer_end_array(out);
    respond_end_json(exchange, 200);
}
