/* POST /v1/groups/{group}/plan, perhaps with the body {"without": "worker-3"}: what the group's
 * assignor would do now (docs/guides/balance.md). */
#include "server/core/group/consumer/target/group_plan.h"
#include "rpc/kafka/errors.h"
#include "server/admin/handlers.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/body.h"
#include "server/http/json/page.h"
#include "server/http/json/to_json.h"
#include "server/http/reject.h"
#include "server/http/respond.h"

void group_plan_route_begin(struct exchange *exchange)
{
    struct group_plan_request *request = arena_alloc(&exchange->arena, sizeof *request);
    request->group_id = exchange->parts[0];
    if (body_has_only(exchange, exchange->json, "without") &&
        (json_object_get(exchange->json, "without") == NULL ||
         body_text(exchange, exchange->json, "without", &request->without))) {
        exchange_call(exchange, REQUEST_GROUP_PLAN, 0, request);
    }
}

static json_t *show_member(const struct assignor_member *member, const struct job_totals *tally)
{
    return json_pack("{so so si si si sf sf}", "member_id", to_json_text(member->member_id), "name",
                     to_json_text(member->instance_id), "capacity", member->capacity,
                     "shards_before", tally->partitions[0], "shards_after", tally->partitions[1],
                     "load_before", tally->load[0], "load_after", tally->load[1]);
}

static json_t *show_id(const struct assignor_member *member)
{
    return member == NULL ? json_null() : to_json_text(member->member_id);
}

static json_t *show_move(const struct planned_move *move)
{
    return json_pack("{so so sf so so}", "topic", to_json_text(move->topic), "name",
                     to_json_text(move->shard), "load", move->load, "from", show_id(move->from),
                     "to", show_id(move->to));
}

void group_plan_route_respond(struct exchange *exchange, const void *response)
{
    const struct group_plan_response *plan = response;
    if (plan->failure.error != KAFKA_NONE) {
        reject_with_error(exchange, plan->failure.error, plan->failure.text);
        return;
    }
    page_begin_object(exchange, to_json_object());
    page_set(exchange, "group", to_json_text(exchange->parts[0]));
    page_set(exchange, "assignor", to_json_text(plan->assignor));
    page_set(exchange, "cooldown_ms", json_integer(plan->cooldown_ms));
    page_set(exchange, "move_count", json_integer(plan->moves_total));
    page_begin_list(exchange, "moves");
    for (int32_t i = 0; i < plan->moves_count; i++) {
        if (authz_may_describe(exchange, ACL_TOPIC, plan->moves[i].topic)) {
            page_add(exchange, show_move(&plan->moves[i]));
        } else {
            yield_steps(exchange->yield, 1);
        }
    }
    page_end_list(exchange);
    page_begin_list(exchange, "members");
    for (int32_t i = 0; i < plan->members_count; i++) {
        page_add(exchange, show_member(&plan->members[i], &plan->totals[i]));
    }
    page_end_list(exchange);
    page_end_object(exchange);
    respond_written(exchange, 200, "application/json");
}
