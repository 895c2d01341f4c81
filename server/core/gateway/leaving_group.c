#include "server/core/gateway/leaving_group.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/group_routes.h"

enum { MOVE_POLL_MS = 50 };

/* ---- The steps, on either side ---- */

static bool owns_partitions(const struct consumer_protocol_subscription *subscription)
{
    for (int32_t i = 0; i < subscription->owned_partitions_count; i++) {
        if (subscription->owned_partitions[i].partitions_count > 0) {
            return true;
        }
    }
    return false;
}

static bool read_subscription(struct request *req,
                              struct consumer_protocol_subscription *subscription)
{
    const struct join_group_request *request = req->body;
    if (request->protocols_count == 0 || request->protocols->metadata.len > LIMIT_PART_BYTES) {
        return false;
    }
    return consumer_protocol_read_subscription(request->protocols->metadata, req->arena,
                                               subscription);
}

/* sarama and KafkaJS fail after a few retries, so a join waits as it would in a rebalance. Clients
 * expect a response within their rebalance timeout, which in version 0 is the session timeout. */
static int32_t join_delay_ms(const struct request *req, const struct join_group_request *request)
{
    int32_t timeout_ms =
        req->api_version == 0 ? request->session_timeout_ms : request->rebalance_timeout_ms;
    return min(timeout_ms, LIMIT_MOVE_JOIN_MS);
}

/* A cooperative member keeps its partitions while it rejoins (KIP-429). It becomes a follower in
 * its present generation, so that it can still commit when its SyncGroup revokes them. */
static struct leaving_step on_join(struct request *req, const struct join_group_request *request)
{
    /* KafkaJS restarts its consumer after the other retriable errors. */
    struct join_group_response *response = req->handler->error(req, KAFKA_NOT_COORDINATOR);
    struct leaving_step redirect = {.response = response, .delay_ms = join_delay_ms(req, request)};
    if (request->member_id.len == 0) {
        return redirect;
    }

    /* Only a member that is known to own nothing may be removed. */
    struct consumer_protocol_subscription subscription;
    if (!read_subscription(req, &subscription)) {
        return redirect;
    }
    if (!owns_partitions(&subscription)) {
        redirect.member_id = request->member_id;
        return redirect;
    }

    response->error_code = KAFKA_NONE;
    response->generation_id = max(subscription.generation_id, 0);
    response->protocol_type = request->protocol_type;
    response->protocol_name = request->protocols->name;
    return (struct leaving_step){.response = response};
}

/* A request with assignments completes a rebalance that began before the move. */
static struct leaving_step on_sync(struct request *req, const struct sync_group_request *request)
{
    static const uint8_t no_partitions[10]; /* version 0, no topics, empty user data */
    struct sync_group_response *response = req->handler->error(req, KAFKA_NONE);
    response->protocol_type = request->protocol_type;
    response->protocol_name = request->protocol_name;
    response->assignment = span_of(no_partitions, sizeof no_partitions);
    return (struct leaving_step){.response = request->assignments_count > 0 ? NULL : response};
}

/* A fenced member rejoins with the same id (KIP-848). Clients retry a join without a limit, and
 * Java's without a pause, so it is delayed too. But librdkafka waits for only one interval. */
static struct leaving_step on_heartbeat(struct request *req,
                                        const struct consumer_group_heartbeat_request *request)
{
    if (request->member_epoch != 0) {
        return (struct leaving_step){0};
    }
    return (struct leaving_step){
        .response = req->handler->error(req, KAFKA_COORDINATOR_LOAD_IN_PROGRESS),
        .member_id = request->member_id,
        .delay_ms = LIMIT_MOVE_HEARTBEAT_MS / 2,
    };
}

struct leaving_step leaving_group_step(struct request *req)
{
    switch (req->api_key) {
        case API_JoinGroup:
            return on_join(req, req->body);
        case API_SyncGroup:
            return on_sync(req, req->body);
        case API_ConsumerGroupHeartbeat:
            return on_heartbeat(req, req->body);
        default:
            return (struct leaving_step){0};
    }
}

/* ---- Delayed joins, in Roster ---- */

static void schedule_poll(struct coordinator *c)
{
    if (c->leaving_joins.count > 0 && !deadline_is_set(&c->leaving_poll)) {
        deadline_set(&c->deadlines, &c->leaving_poll, c->now_ms + MOVE_POLL_MS);
    }
}

static struct span group_id_of(const struct request *req)
{
    const struct join_group_request *classic = req->body;
    const struct consumer_group_heartbeat_request *consumer = req->body;
    return req->api_key == API_JoinGroup ? classic->group_id : consumer->group_id;
}

/* After a cancelled move, the client's lookup finds this node again. */
static void poll_joins(void *ctx, struct deadline *deadline)
{
    (void)deadline;
    struct coordinator *c = ctx;
    for (struct request *req = c->leaving_joins.first, *next; req != NULL; req = next) {
        next = req->next;
        bool may_wait = !req->gone && c->now_ms < req->deadline_ms;
        if (!may_wait || !group_routes_is_moving(c->state, group_id_of(req))) {
            request_list_remove(&c->leaving_joins, req);
            ready_response(c, req, req->deferred.response);
        }
    }
    schedule_poll(c);
}

static void delay_join(struct coordinator *c, struct request *req, struct leaving_step step)
{
    req->deferred.response = step.response;
    req->deadline_ms = req->arrived_ms + step.delay_ms;
    request_list_push(&c->leaving_joins, req);
    schedule_poll(c);
}

void leaving_group_init(struct coordinator *c)
{
    request_list_init(&c->leaving_joins);
    deadline_init(&c->leaving_poll, poll_joins);
}

void leaving_group_stop(struct coordinator *c)
{
    deadline_clear(&c->deadlines, &c->leaving_poll);
    ready_redirect_all(c, &c->leaving_joins);
}

/* ---- Removing members, in Roster ---- */

/* Whether this is a KIP-848 member's heartbeat, and no member holds a partition any more. Fencing
 * it earlier is not safe: Java's client rejoins while the application still processes a batch. */
static bool may_fence(const struct group_slot *slot, const struct request *req)
{
    if (req->api_key != API_ConsumerGroupHeartbeat) {
        return false;
    }
    const struct consumer_group_heartbeat_request *request = req->body;
    bool is_consumer_group = slot != NULL && slot->committed->consumer != NULL;
    if (request->member_epoch <= 0 || !is_consumer_group) {
        return false;
    }
    return consumer_owners_count(slot->committed->consumer->owners) == 0;
}

static struct leaving_step step_in_roster(const struct group_slot *slot, struct request *req)
{
    if (!may_fence(slot, req)) {
        return leaving_group_step(req);
    }
    struct consumer_group_heartbeat_response *response =
        req->handler->error(req, KAFKA_FENCED_MEMBER_EPOCH);
    response->error_message = SPAN_LITERAL("The group is moving to another coordinator.");
    return (struct leaving_step){.response = response};
}

/* A request that a later one has overtaken says nothing about what the member owns now. */
static bool is_overtaken(const struct member_session *session, const struct request *req)
{
    if (session->consumer == NULL) {
        return false;
    }
    const struct client_progress *progress = &session->consumer->progress;
    return req->sequence < max(progress->joined, progress->last_request);
}

enum removal {
    REMOVAL_DONE,    /* it is scheduled, or there is no such member */
    REMOVAL_BLOCKED, /* by a pending write of the group */
    REMOVAL_SKIPPED, /* left to the client's retry */
};

static enum removal remove_member(struct coordinator *c,
                                  const struct request *req,
                                  struct group_slot *slot,
                                  struct span member_id)
{
    if (slot == NULL || member_id.len == 0) {
        return REMOVAL_DONE;
    }
    const struct member *member = group_find_member(slot->committed, member_id);
    if (member == NULL) {
        return REMOVAL_DONE;
    }
    struct member_session *session = session_of(runtime_of(c, slot), member);
    if (session->removal != CAUSE_NONE) {
        return REMOVAL_DONE;
    }
    if (pending_write_blocks(slot, NULL)) {
        return REMOVAL_BLOCKED;
    }

    /* A removal in the same batch as a rejoin would name the member's previous incarnation. */
    bool is_settled = session->kind == SESSION_MEMBER && session->runtime->rejoin_batch == 0;
    if (!is_settled || is_overtaken(session, req)) {
        return REMOVAL_SKIPPED;
    }
    /* R24 (worker leases): a Kafka client's request must not free a worker's shards. */
    if (consumer_is_worker(member)) {
        return REMOVAL_SKIPPED;
    }

    effects_log(&c->effects, EFFECT_INFO, "member_left group=%s member=%s reason=move",
                effect_text(&c->effects, slot->committed->name),
                effect_text(&c->effects, member_id));
    session_schedule_removal(c, session, CAUSE_LEAVE);
    return REMOVAL_DONE;
}

bool leaving_group_intercept(struct coordinator *c, struct request *req, struct span group_id)
{
    if (!group_routes_is_leaving(c->state, group_id)) {
        return false;
    }
    struct group_slot *slot = state_group(c->state, group_id);
    struct leaving_step step = step_in_roster(slot, req);
    if (step.response == NULL) {
        return false;
    }

    /* R9 (frozen leader): its successor may have cancelled the move. */
    if (read_barrier_delays(c, req)) {
        return true;
    }

    enum removal removal = remove_member(c, req, slot, step.member_id);
    bool may_wait = step.delay_ms > 0 && !c->is_stopping;
    if (may_wait && removal == REMOVAL_DONE) {
        delay_join(c, req, step);
    } else if (may_wait && removal == REMOVAL_BLOCKED) {
        pending_write_wait(c, slot->runtime, req);
    } else {
        response_send(c, req, step.response);
    }
    return true;
}
