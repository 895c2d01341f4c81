#include "server/gateway/listener/intercept.h"

#include "rpc/base/memory.h"
#include "rpc/kafka/limits.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/group_routes.h"
#include "server/core/topics/shard_requests.h"
#include "server/driver/leader_call.h"
#include "server/gateway/listener/frontend.h"
#include "server/gateway/offsets/activity.h"
#include "server/net/conn_memory.h"
#include "server/net/conn_pipeline.h"
#include "server/net/conn_response.h"
#include "server/system/clock.h"
#include "server/system/tasks/lazy_free.h"

enum stage {
    AWAITING_METADATA,
    BEGINNING,
    AWAITING_MEMORY,
    FORWARDED,
    CALLING,
    ENDING,
    AWAITING_MOVE
};

/* Responses that are expected to be smaller need no reservation. */
enum { SMALL_BYTES = 65536 };

struct intercept {
    struct frontend *frontend;
    struct intercept_client client;
    const struct intercept_events *events; /* NULL: cancelled */
    void *ctx;
    enum stage stage;
    TAILQ_ENTRY(intercept) link; /* in a wait queue */
    int64_t due_ms;              /* timeout of the AWAITING stages */
    struct scheduler_task *task; /* BEGINNING and ENDING */

    struct rewrite rewrite;
    enum rewrite_step step;
    struct broker_map *broker_map;
    struct arena arena;
    struct buf response;
    size_t charged, reserved;
};

/* ---- Memory ---- */

/* A proxy client has no struct conn, so its bytes are accounted like a closed connection's. */
static void charge_for(struct intercept *c, size_t bytes)
{
    struct memory_budget *budget = &c->frontend->server->conns.budget;
    if (c->client.conn != NULL) {
        conn_memory_subtract(c->client.conn, c->charged);
        conn_memory_add(c->client.conn, bytes);
    } else {
        memory_budget_subtract(budget, c->charged);
        memory_budget_add(budget, bytes);
        budget->abandoned += bytes - c->charged;
    }
    c->charged = bytes;
}

static void charge(void *data)
{
    struct intercept *c = data;
    const struct rewrite *a = &c->rewrite;
    charge_for(c, c->arena.held + c->response.cap + a->out.cap + a->scratch.cap);
}

/* The response and its rewritten copy are in memory at the same time. */
static size_t memory_needed(const struct intercept *c)
{
    return c->rewrite.expected_bytes < SMALL_BYTES ? 0 : 2 * c->rewrite.expected_bytes;
}

static bool is_metadata(const struct intercept *c)
{
    return c->rewrite.header.api_key == API_Metadata;
}

static struct frontend_queue *queue_of(const struct intercept *c)
{
    return &c->frontend->queues[is_metadata(c) ? FRONTEND_QUEUE_METADATA : FRONTEND_QUEUE_OTHERS];
}

/* Large Metadata responses may reserve half of the budget, and others a quarter. A burst of
 * requests for all topics therefore queues, instead of getting connections closed. */
static bool has_memory(const struct intercept *c)
{
    size_t reserved = queue_of(c)->reserved;
    size_t share = c->frontend->server->conns.budget.max / (is_metadata(c) ? 2 : 4);
    return reserved == 0 || reserved + memory_needed(c) <= share;
}

static void free_intercept(struct intercept *c)
{
    struct frontend *frontend = c->frontend;
    uv_loop_t *loop = &frontend->server->loop;
    charge_for(c, 0);
    queue_of(c)->reserved -= c->reserved;
    if (c->reserved > 0 && !TAILQ_EMPTY(&queue_of(c)->waiting)) {
        alarm_schedule(&frontend->alarm, (int64_t)uv_now(loop));
    }
    lazy_free_buf(loop, &c->rewrite.out);
    lazy_free_buf(loop, &c->rewrite.scratch);
    lazy_free_buf(loop, &c->response);
    lazy_free_arena(loop, &c->arena);
    broker_map_release(c->broker_map);
    principal_release(c->client.principal);
    free(c);
}

/* ---- Steps ---- */

/* For a request that passes to Kafka. The limits bound the work, since this cannot yield. */
static void warn_of_own_topics(struct intercept *c)
{
    enum { TOPICS_MAX = 100 };
    const struct join_group_request *join = c->rewrite.request;
    const struct consumer_group_heartbeat_request *heartbeat = c->rewrite.request;
    struct consumer_protocol_subscription named = {0};
    bool is_join = c->rewrite.header.api_key == API_JoinGroup;
    if (c->rewrite.header.api_key == API_ConsumerGroupHeartbeat) {
        named.topics = heartbeat->subscribed_topic_names;
        named.topics_count = heartbeat->subscribed_topic_names_count;
    } else if (!is_join || join->protocols_count <= 0 ||
               join->protocols[0].metadata.len > SMALL_BYTES ||
               !consumer_protocol_read_subscription(join->protocols[0].metadata, &c->arena,
                                                    &named)) {
        return;
    }
    for (int32_t i = 0; i < named.topics_count && i < TOPICS_MAX; i++) {
        const struct topic *topic =
            state_topic(driver_state(&c->frontend->server->driver), named.topics[i]);
        struct log_text group, name;
        if (topic != NULL && !topic->is_upstream) {
            log_limited(&c->frontend->own_topic_log_rate, LOG_LEVEL_WARN,
                        "group_needs_move group=\"%s\" topic=%s hint=\"Kafka coordinates this "
                        "group, and does not know Roster's own topics; stop its members, and run "
                        "rosterctl gateway move\"",
                        log_text(&group, is_join ? join->group_id : heartbeat->group_id),
                        log_text(&name, topic->name));
            return;
        }
    }
}

/* Such a producer can get no alias (rewrite/broker_map.h), so the operator must learn of it before
 * a node is lost. */
static void warn_of_old_producer(struct intercept *c)
{
    enum { KEY_TRANSACTION = 1 };
    const struct find_coordinator_request *request = c->rewrite.request;
    if (request->key_type != KEY_TRANSACTION || c->client.memo->library != LIBRARY_OLD_LIBRDKAFKA) {
        return;
    }
    struct log_text client_id;
    log_limited(&c->frontend->old_producer_log_rate, LOG_LEVEL_WARN,
                "producer_needs_upgrade client_id=\"%s\" hint=\"its transactions stop while the "
                "node of their coordinator is down; use librdkafka 2.10 or later\"",
                log_text(&client_id, c->rewrite.header.client_id));
}

static void end(struct intercept *c)
{
    const struct rewrite *a = &c->rewrite;
    struct conns *conns = &c->frontend->server->conns;
    if (a->fault != NULL) {
        struct log_text client_id;
        conns->counters.bad_requests++;
        log_limited(&conns->rates.bad_requests, LOG_LEVEL_WARN,
                    "bad_request effect=closed client=%s client_id=\"%s\" api=%d version=%d why=%s",
                    c->client.conn != NULL ? c->client.conn->client_host : "(endpoint)",
                    log_text(&client_id, a->header.client_id), a->header.api_key,
                    a->header.api_version, a->fault);
    }
    if (c->step == REWRITE_RESPOND && c->client.conn != NULL && a->api != NULL) {
        conn_response_count(conns, a->api, a->error);
    }
    if (a->is_at_endpoint && c->step != REWRITE_CLOSE && a->request != NULL) {
        activity_note(c->frontend->offset_sync, &a->req);
        if (c->step == REWRITE_PASS) {
            warn_of_own_topics(c);
        }
    }
    if (c->step == REWRITE_RESPOND && a->header.api_key == API_FindCoordinator &&
        a->request != NULL) {
        warn_of_old_producer(c);
    }
    if (c->client.heartbeat != NULL) {
        *c->client.heartbeat = a->heartbeat;
    }
    charge_for(c, 0);
    c->client.conn = NULL; /* end() may close it */
    if (c->step == REWRITE_PASS) {
        c->events->pass(c->ctx);
    } else {
        c->events->end(c->ctx, c->step == REWRITE_RESPOND ? &c->rewrite.out : NULL);
    }
    free_intercept(c);
}

/* The callback may cancel the interception, so the frame is moved out of it first. */
static void forward(struct intercept *c)
{
    uv_loop_t *loop = &c->frontend->server->loop;
    struct buf frame = c->rewrite.out;
    c->rewrite.out = BUF_EMPTY;
    c->stage = FORWARDED;
    c->reserved = memory_needed(c);
    queue_of(c)->reserved += c->reserved;
    c->frontend->counters.forwarded++;
    c->events->forward(c->ctx, &frame);
    lazy_free_buf(loop, &frame);
}

static void run_rewrite(void *data, struct yield *yield)
{
    struct intercept *c = data;
    struct rewrite *a = &c->rewrite;
    struct broker_map *before = c->broker_map;
    a->broker_map = c->broker_map = broker_map_hold(c->frontend->broker_map);
    broker_map_release(before);
    a->wall_ms = clock_wall_ms();
    a->local =
        dispatch_local_context(&c->frontend->server->dispatch, c->client.listener, c->client.memo);
    a->local.cluster_id =
        span_is_null(a->broker_map->cluster_id) ? "" : (const char *)a->broker_map->cluster_id.data;
    c->step =
        c->stage == BEGINNING
            ? rewrite_begin(a, yield)
            : rewrite_end(a, c->response.len == 0 ? SPAN_NULL : buf_span(&c->response), yield);
}

/* Charges Roster's request_percentage quota. The response reports only Kafka's throttle time. */
static void charge_quota(const struct intercept *c)
{
    struct dispatch *dispatch = &c->frontend->server->dispatch;
    struct principal *principal = c->client.principal;
    struct span client_id = c->rewrite.header.client_id;
    int64_t now_ms = driver_now_ms(dispatch->driver);
    struct request_quotas shares =
        quota_meter_lookup(&dispatch->meter, driver_state(dispatch->driver), principal, client_id);
    if (!request_quotas_are_set(&shares)) {
        return;
    }
    quota_meter_charge(&dispatch->meter, &shares,
                       QUOTA_METER_REQUEST_US + scheduler_used_us(&dispatch->scheduler), now_ms);
    int32_t throttle_ms =
        quota_meter_throttle_ms(&dispatch->meter, &shares, principal, client_id, now_ms);
    if (throttle_ms > 0 && c->client.conn != NULL) {
        conn_pipeline_mute(c->client.conn, throttle_ms);
    }
}

/* Heartbeats may be queued behind a group member's Metadata request. */
static bool is_urgent(const struct intercept *c)
{
    return is_metadata(c) && c->client.conn != NULL && c->client.conn->is_group_member;
}

static void wait_for_memory(struct intercept *c)
{
    const struct server *server = c->frontend->server;
    c->stage = AWAITING_MEMORY;
    c->due_ms =
        driver_now_ms(&server->driver) +
        (is_urgent(c) ? server->config->gateway_metadata_ms : server->config->gateway_request_ms);
    c->frontend->counters.memory_waits++;
    TAILQ_INSERT_TAIL(&queue_of(c)->waiting, c, link);
}

static void wait_for_move(struct intercept *c)
{
    c->stage = AWAITING_MOVE;
    c->due_ms = driver_now_ms(&c->frontend->server->driver) + c->rewrite.delay_ms;
    TAILQ_INSERT_TAIL(&c->frontend->awaiting_move, c, link);
}

/* The node frees memory by closing listener connections, but cannot close proxy connections that
 * way. Their pending requests are therefore limited to half of the budget. */
static bool exceeds_budget(const struct intercept *c)
{
    const struct memory_budget *budget = &c->frontend->server->conns.budget;
    return (c->charged > SMALL_BYTES && memory_budget_is_far_over(budget)) ||
           (c->client.conn == NULL && c->charged > MEMORY_BUDGET_ALLOWANCE_BYTES &&
            budget->abandoned > budget->max / 2);
}

static void begin_task(struct intercept *c, enum stage stage);

static void on_called(struct request *req, const void *response)
{
    struct intercept *c = container_of(req, struct intercept, rewrite.call);
    c->rewrite.call_response = response;
    if (c->events == NULL) {
        free_intercept(c);
    } else {
        begin_task(c, ENDING);
    }
}

/* The coordinator holds the request until it responds, even if the client disconnects. */
static void call(struct intercept *c)
{
    c->stage = CALLING;
    c->rewrite.call.arena = &c->arena;
    c->rewrite.call.responded = on_called;
    if (c->rewrite.call.api_key == SHARD_REQUEST_GroupPolicy) {
        leader_call_policy(&c->frontend->server->driver, &c->rewrite.call);
    } else {
        driver_request(&c->frontend->server->driver, &c->rewrite.call);
    }
}

static void on_rewritten(void *data, bool is_complete)
{
    struct intercept *c = data;
    struct conns *conns = &c->frontend->server->conns;
    c->task = NULL;
    if (c->events == NULL) {
        free_intercept(c);
        return;
    }
    charge(c);
    if (is_complete && c->client.principal != NULL) {
        charge_quota(c);
    }
    bool is_over_budget = exceeds_budget(c);
    if (c->step == REWRITE_FORWARD && is_over_budget) {
        conns->counters.limit_budget_closed++;
        log_limited(&conns->rates.limit_budget_closed, LOG_LEVEL_WARN,
                    "limit key=queued.max.bytes effect=closed api=%d bytes=%zu",
                    c->rewrite.header.api_key, c->charged);
    }
    if (!is_complete || (c->step == REWRITE_FORWARD && is_over_budget)) {
        c->step = REWRITE_CLOSE;
    }
    bool is_delayed = c->step == REWRITE_RESPOND && c->rewrite.delay_ms > 0;
    if (c->step == REWRITE_CALL) {
        call(c);
    } else if (is_delayed && !is_over_budget) {
        wait_for_move(c);
    } else if (c->step != REWRITE_FORWARD) {
        end(c);
    } else if (memory_needed(c) == 0 || (TAILQ_EMPTY(&queue_of(c)->waiting) && has_memory(c))) {
        forward(c);
    } else {
        wait_for_memory(c);
    }
}

static void begin_task(struct intercept *c, enum stage stage)
{
    static const struct task_kind kind = {run_rewrite, charge, on_rewritten};
    c->stage = stage;
    c->task = scheduler_add(&c->frontend->server->dispatch.scheduler, &kind, c);
}

/* Clients cache these responses, so on the first start they wait briefly for Kafka's metadata. */
static bool needs_metadata(struct span frame)
{
    struct reader head = reader_of(frame);
    reader_take(&head, FRAME_PREFIX_BYTES);
    uint16_t key = reader_be16(&head);
    return key == API_ApiVersions || key == API_Metadata || key == API_DescribeCluster;
}

struct intercept *intercept_begin(struct frontend *frontend,
                                  const struct intercept_client *client,
                                  struct span frame,
                                  const struct intercept_events *events,
                                  void *ctx)
{
    const struct config *config = frontend->server->config;
    struct intercept *c = memory_alloc(sizeof *c);
    *c = (struct intercept){
        .frontend = frontend,
        .client = *client,
        .events = events,
        .ctx = ctx,
        .rewrite = {.config = config,
                    .listener = client->listener->index,
                    .is_at_endpoint = client->conn == NULL,
                    .principal = client->principal,
                    .hooks = frontend->hooks,
                    .frame = frame,
                    .arena = &c->arena},
    };
    if (client->principal != NULL) {
        principal_hold(client->principal);
    }
    if (client->heartbeat != NULL) {
        c->rewrite.heartbeat = *client->heartbeat;
    }
    arena_init(&c->arena, RPC_REQUEST_ARENA_BYTES);
    if (needs_metadata(frame) && frontend_expects_metadata(frontend)) {
        c->stage = AWAITING_METADATA;
        c->due_ms = driver_now_ms(&frontend->server->driver) + config->gateway_metadata_ms;
        TAILQ_INSERT_TAIL(&frontend->awaiting_metadata, c, link);
    } else {
        begin_task(c, BEGINNING);
    }
    return c;
}

void intercept_responded(struct intercept *c, struct buf *frame)
{
    ensure(c->stage == FORWARDED);
    lazy_free_buf(&c->frontend->server->loop, &c->response);
    if (frame != NULL) {
        c->response = *frame;
        *frame = BUF_EMPTY;
    }
    if (frame == NULL) {
        c->frontend->counters.no_response++;
    }
    charge(c);
    begin_task(c, ENDING);
}

void intercept_cancel(struct intercept *c)
{
    charge_for(c, 0);
    c->client.conn = NULL;
    c->events = NULL;
    if (c->stage == AWAITING_METADATA) {
        TAILQ_REMOVE(&c->frontend->awaiting_metadata, c, link);
    } else if (c->stage == AWAITING_MEMORY) {
        TAILQ_REMOVE(&queue_of(c)->waiting, c, link);
    } else if (c->stage == AWAITING_MOVE) {
        TAILQ_REMOVE(&c->frontend->awaiting_move, c, link);
    }
    if (c->task != NULL) {
        scheduler_cancel(&c->frontend->server->dispatch.scheduler, c->task);
    } else if (c->stage != CALLING) {
        free_intercept(c);
    }
}

/* A timed-out request completes as if Kafka had not responded. No callback runs here, so the queue
 * does not change during the loop. */
static void expire(struct frontend_queue *queue, int64_t now_ms)
{
    for (struct intercept *c = TAILQ_FIRST(&queue->waiting), *next; c != NULL; c = next) {
        next = TAILQ_NEXT(c, link);
        if (c->due_ms <= now_ms) {
            TAILQ_REMOVE(&queue->waiting, c, link);
            lazy_free_buf(&c->frontend->server->loop, &c->rewrite.out);
            begin_task(c, ENDING);
        }
    }
}

/* A node that has no leader, or is stopping, would not see the end of the move. */
static bool awaits_move(const struct intercept *c, int64_t now_ms)
{
    const struct server *server = c->frontend->server;
    bool is_serving = server->driver.leader_id != 0 && server->stop_phase == STOP_RUNNING;
    if (!is_serving || now_ms >= c->due_ms) {
        return false;
    }
    return group_routes_is_moving(driver_state(&server->driver), c->rewrite.moving_group);
}

/* Only proxy clients wait here. Their callback posts a message, and cancels no other request. */
static void end_waits_for_moves(struct frontend *frontend, int64_t now_ms)
{
    for (struct intercept *c = TAILQ_FIRST(&frontend->awaiting_move), *next; c != NULL; c = next) {
        next = TAILQ_NEXT(c, link);
        if (!awaits_move(c, now_ms)) {
            TAILQ_REMOVE(&frontend->awaiting_move, c, link);
            end(c);
        }
    }
}

void intercept_resume_all(struct frontend *frontend)
{
    int64_t now_ms = driver_now_ms(&frontend->server->driver);
    bool expects =
        !TAILQ_EMPTY(&frontend->awaiting_metadata) && frontend_expects_metadata(frontend);
    struct intercept *c;
    while ((c = TAILQ_FIRST(&frontend->awaiting_metadata)) != NULL &&
           (!expects || c->due_ms <= now_ms)) {
        TAILQ_REMOVE(&frontend->awaiting_metadata, c, link);
        begin_task(c, BEGINNING);
    }
    bool expires = frontend->expire_ms <= now_ms;
    frontend->expire_ms = expires ? now_ms + FRONTEND_TICK_MS : frontend->expire_ms;
    for (struct frontend_queue *queue = frontend->queues;
         queue < frontend->queues + FRONTEND_QUEUES; queue++) {
        while ((c = TAILQ_FIRST(&queue->waiting)) != NULL && has_memory(c)) {
            TAILQ_REMOVE(&queue->waiting, c, link);
            forward(c);
        }
        if (expires) {
            expire(queue, now_ms);
        }
    }
    if (expires) {
        end_waits_for_moves(frontend, now_ms);
    }
}
