#include "server/core/group/consumer/target/group_plan.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/target/job.h"
#include "server/core/group/consumer/wait.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/handlers.h"
#include "server/core/request/read_barrier.h"
#include "server/core/state/topic/shard_names.h"

struct planned_member group_plan_member(const struct group_plan_response *plan, int32_t index)
{
    const struct assignor_member *member = &plan->members[index];
    const struct job_totals *totals = &plan->totals[index];
    return (struct planned_member){
        .member_id = member->member_id,
        .instance_id = member->instance_id,
        .capacity = member->capacity,
        .shard_count_before = totals->partitions[0],
        .shard_count_after = totals->partitions[1],
        .load_before = totals->load[0],
        .load_after = totals->load[1],
    };
}

struct span group_plan_member_id(const struct assignor_member *member)
{
    return member == NULL ? SPAN_NULL : member->member_id;
}

void *group_plan_error(struct request *req, int16_t error)
{
    struct group_plan_response *response = arena_alloc(req->arena, sizeof *response);
    response->failure.error = error;
    return response;
}

static void reject_plan(struct coordinator *c, struct request *req, int16_t error, const char *why)
{
    struct group_plan_response *response = group_plan_error(req, error);
    response->failure.text = span_from_cstr(why);
    response_send(c, req, response);
}

/* [index] is that of a struct job_move. */
static const struct assignor_member *member_at(const struct group_plan_response *response,
                                               int32_t index)
{
    return index < 0 ? NULL : &response->members[index];
}

static void copy_moves(const struct state *state,
                       const struct job *job,
                       struct arena *arena,
                       struct group_plan_response *response)
{
    int32_t count = min(job->moves_count, LIMIT_PLANNED_MOVES);
    response->moves_total = job->moves_count;
    response->moves = arena_alloc(arena, (size_t)count * sizeof *response->moves);
    for (int32_t i = 0; i < count; i++) {
        const struct job_move *move = &job->moves[i];
        const struct topic *topic = state_topic_by_id(state, job->topics[move->topic]);
        struct shard_digits digits;
        if (topic == NULL || shard_names_phase(topic, move->partition) == SHARD_VACANT) {
            response->moves_total--; /* the shard was deleted while the job ran */
            continue;
        }
        response->moves[response->moves_count++] = (struct planned_move){
            .topic = arena_copy(arena, topic->name),
            .shard = arena_copy(arena, shard_names_of(topic, move->partition, &digits)),
            .load = (double)job->loads[move->topic][move->partition],
            .from = member_at(response, move->from),
            .to = member_at(response, move->to),
        };
    }
}

static void send_plan(struct coordinator *c, struct request *req, const struct balance *balance)
{
    struct job *job = balance->plan;
    struct group_plan_response *response = group_plan_error(req, KAFKA_NONE);
    response->assignor = job->assignor_name;
    response->cooldown_ms = max(balance->cooldown_until_ms - c->now_ms, 0);
    response->members_count = job->input.member_count;
    response->members = job->input.members;
    response->totals = job->totals;
    copy_moves(c->state, job, req->arena, response);
    arena_adopt(req->arena, &job->arena); /* avoids copying all members */
    response_send(c, req, response);
}

/* A group runs one dry run at a time. Waiting requests retry whenever a job ends. */
static void request_plan(struct coordinator *c,
                         struct request *req,
                         struct group_runtime *runtime,
                         uint64_t without)
{
    struct balance *balance = &runtime->consumer->balance;
    if (balance->plan != NULL && balance->plan->plan_request == req->sequence) {
        send_plan(c, req, balance);
        job_free(balance->plan);
        balance->plan = NULL;
        return;
    }
    if (!balance->pending_plan.is_open) {
        balance->pending_plan =
            (struct pending_plan){.is_open = true, .req = req->sequence, .without = without};
        deadline_set(&c->deadlines, &runtime->consumer->resume, c->now_ms);
    }
    wait_for_epoch(c, runtime, req);
}

void group_plan_handle(struct coordinator *c, struct request *req)
{
    const struct group_plan_request *request = req->body;
    struct group_slot *slot = state_group(c->state, request->group_id);
    if (read_barrier_delays(c, req)) {
        return;
    }
    if (slot == NULL) {
        reject_plan(c, req, KAFKA_GROUP_ID_NOT_FOUND, "Group not found.");
        return;
    }

    const struct group *group = slot->committed;
    const struct member *member = NULL;
    if (!span_is_empty(request->without)) {
        member = group_find_member(group, request->without);
        if (member == NULL) {
            member = group_member_by_instance(group, request->without);
        }
    }
    if (group->members_count == 0) {
        reject_plan(c, req, KAFKA_INVALID_REQUEST, "The group has no members to plan for.");
    } else if (group->consumer == NULL) {
        reject_plan(
            c, req, KAFKA_INVALID_REQUEST,
            "This is a classic group: one of its clients assigns the partitions, not Roster.");
    } else if (member == NULL && !span_is_null(request->without)) {
        reject_plan(c, req, KAFKA_RESOURCE_NOT_FOUND,
                    "No member has this id or name. The plan with all members lists them.");
    } else {
        uint64_t without = member == NULL ? 0 : member->id;
        request_plan(c, req, runtime_of(c, slot), without);
    }
}
