#include "server/kafka/dispatch.h"

#include <string.h>

#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/frame.h"
#include "server/core/access/change_users.h"
#include "server/core/coordinator.h"
#include "server/driver/audit_response.h"
#include "server/driver/member_rejection.h"
#include "server/kafka/api_versions.h"
#include "server/kafka/cut_off.h"
#include "server/kafka/hidden_join.h"
#include "server/kafka/request_library.h"
#include "server/kafka/txn_offset_commit.h"
#include "server/net/conn_memory.h"
#include "server/net/conn_pipeline.h"
#include "server/net/conn_response.h"
#include "server/net/conn_user.h"
#include "server/net/conns_reaper.h"
#include "server/system/clock.h"
#include "server/system/entropy.h"
#include "server/system/tasks/lazy_free.h"

/* The context of one request during dispatch. */
struct dispatch_op {
    struct dispatch *dispatch;
    struct request *req;
    struct conn_request *request; /* NULL: an internal request with its own callback */
    struct request_header header;
    struct reader body;
    enum codec_error error;
    bool names_unknown_topic;
    struct local_response response;
};

/* A clock that excludes time already charged, because charged intervals may nest. */
static int64_t unbilled_us(const struct dispatch *dispatch)
{
    return driver_billing_us(dispatch->driver) - dispatch->billed_us;
}

/* The start of an interval for charge_quota(). Without a quota, the clock is not read. */
static int64_t begin_charge(const struct dispatch *dispatch, const struct request_quotas *shares)
{
    if (!request_quotas_are_set(shares)) {
        return 0;
    }
    return unbilled_us(dispatch);
}

/* Charges the time since [began_us] to a client that has a quota. Its request may be gone. */
static inline void charge_quota(struct dispatch *dispatch,
                                const struct request_quotas *shares,
                                int64_t began_us)
{
    if (request_quotas_are_set(shares)) {
        int64_t used_us = unbilled_us(dispatch) - began_us;
        dispatch->billed_us += used_us;
        quota_meter_charge(&dispatch->meter, shares, used_us, driver_now_ms(dispatch->driver));
    }
}

static void submit_to_coordinator(struct dispatch *dispatch, struct conn_request *request)
{
    struct request *req = &request->req;
    if (req->api_key == API_OffsetCommit) {
        /* R12 (order on a connection): a client that has closed this connection may have committed
         * again on another. The abandoned commit must not overwrite that one. */
        const struct offset_commit_request *commit = req->body;
        bool is_overtaken =
            commit_order_record(&dispatch->commit_order, commit->group_id, request->arrival);
        if (is_overtaken && request->conn->is_shut) {
            conn_response_reject(request);
            return;
        }
    }
    driver_request(dispatch->driver, req);
}

/* ---- Backpressure ---- */

static void resume_first(struct dispatch *dispatch)
{
    struct request *req = request_list_pop(&dispatch->deferred);
    /* A write from dispatch_write() has no Kafka connection. */
    if (req->responded != NULL) {
        driver_request(dispatch->driver, req);
        return;
    }
    struct conn_request *request = conn_request_of_request(req);
    if (request->conn == NULL) {
        conn_response(request, NULL); /* the client is gone, so this only frees the request */
        return;
    }

    conn_pipeline_hold(request->conn, false);
    struct request_quotas shares = request->shares; /* a response may free the request */
    int64_t began_us = begin_charge(dispatch, &shares);
    submit_to_coordinator(dispatch, request);
    charge_quota(dispatch, &shares, began_us);
}

static bool is_queue_long(const struct dispatch *dispatch)
{
    struct raftlog_stats stats = {0};
    if (dispatch->driver->log != NULL) {
        raftlog_stats(dispatch->driver->log, &stats);
    }
    return stats.queue_bytes >= DISPATCH_LONG_QUEUE_BYTES;
}

static void resume_deferred(void *ctx)
{
    struct dispatch *dispatch = ctx;
    int64_t now_ms = driver_now_ms(dispatch->driver);
    int64_t end_us = clock_monotonic_us() + DISPATCH_RESUME_US;
    while (dispatch->deferred.count > 0 && clock_monotonic_us() < end_us) {
        /* R11 (deadlines): an overdue write proceeds even if the queue is still long. */
        bool is_overdue = dispatch->deferred.first->deadline_ms <= now_ms;
        if (is_queue_long(dispatch) && !is_overdue) {
            break;
        }
        resume_first(dispatch);
    }
    if (dispatch->deferred.count > 0) {
        alarm_schedule(&dispatch->resume_alarm, driver_now_ms(dispatch->driver) + 1);
    }
}

/* Returns true if the write has to wait, and has been queued. */
static bool defer(struct dispatch *dispatch, struct request *req)
{
    /* Even with a short queue, a write must not overtake those that already wait. */
    if (dispatch->deferred.count == 0 && !is_queue_long(dispatch)) {
        return false;
    }

    int64_t now_ms = driver_now_ms(dispatch->driver);
    req->deadline_ms = now_ms + DISPATCH_DEFER_MS;
    request_list_push(&dispatch->deferred, req);
    if (dispatch->deferred.count == 1) {
        alarm_schedule(&dispatch->resume_alarm, now_ms + 1);
    }
    return true;
}

void dispatch_write(struct dispatch *dispatch, struct request *req)
{
    if (!defer(dispatch, req)) {
        driver_request(dispatch->driver, req);
    }
}

/* ---- Lookups during an election ---- */

enum { LOOKUPS_POLL_MS = 5 };

static void resume_first_lookup(struct dispatch *dispatch)
{
    struct conn_request *request = conn_request_of_request(request_list_pop(&dispatch->lookups));
    if (request->conn == NULL) {
        conn_response(request, NULL); /* the client is gone, so this only frees the request */
    } else {
        dispatch_restart(dispatch, request);
    }
}

static void resume_lookups(void *ctx)
{
    struct dispatch *dispatch = ctx;
    int64_t end_us = clock_monotonic_us() + DISPATCH_RESUME_US;
    while (dispatch->lookups.count > 0 && clock_monotonic_us() < end_us) {
        if (driver_expects_leader(dispatch->driver)) {
            break;
        }
        resume_first_lookup(dispatch);
    }
    if (dispatch->lookups.count > 0) {
        alarm_schedule(&dispatch->lookups_alarm, driver_now_ms(dispatch->driver) + LOOKUPS_POLL_MS);
    }
}

static void await_election(struct dispatch *dispatch, struct request *req)
{
    request_list_push(&dispatch->lookups, req);
    if (dispatch->lookups.count == 1) {
        alarm_schedule(&dispatch->lookups_alarm, driver_now_ms(dispatch->driver) + LOOKUPS_POLL_MS);
    }
}

/* ---- Setup ---- */

void dispatch_init(struct dispatch *dispatch,
                   struct driver *driver,
                   const char *cluster_id,
                   uint64_t node_id)
{
    memset(dispatch, 0, sizeof *dispatch);
    dispatch->driver = driver;
    dispatch->cluster_id = cluster_id;
    dispatch->node_id = node_id;
    scheduler_init(&dispatch->scheduler, driver->loop, clock_monotonic_us);
    request_list_init(&dispatch->deferred);
    alarm_init(&dispatch->resume_alarm, driver->loop, resume_deferred, dispatch);
    request_list_init(&dispatch->lookups);
    alarm_init(&dispatch->lookups_alarm, driver->loop, resume_lookups, dispatch);
}

void dispatch_close(struct dispatch *dispatch)
{
    while (dispatch->deferred.count > 0) {
        resume_first(dispatch);
    }
    while (dispatch->lookups.count > 0) {
        resume_first_lookup(dispatch);
    }
    alarm_close(&dispatch->resume_alarm);
    alarm_close(&dispatch->lookups_alarm);
    scheduler_close(&dispatch->scheduler);
    quota_meter_close(&dispatch->meter);
}

static void reject(struct conn_request *request,
                   const struct request_header *header,
                   const char *why)
{
    struct conns *conns = request->conns;
    struct log_text client_id;
    conns->counters.bad_requests++;
    log_limited(&conns->rates.bad_requests, LOG_LEVEL_WARN,
                "bad_request effect=closed client=%s client_id=\"%s\" api=%d version=%d why=%s",
                request->conn->client_host, log_text(&client_id, header->client_id),
                header->api_key, header->api_version, why);
    conn_response_reject(request);
}

/* Initializes the request, except for its body. */
static void set_up_request(struct conn_request *request, const struct request_header *header)
{
    const struct conn *conn = request->conn;
    request->client_host[0] = '/'; /* see rpc/kafka/client_host.h */
    memcpy(request->client_host + 1, conn->client_host, conn->client_host_len);
    request->shares = (struct request_quotas){0};
    request->correlation_id = header->correlation_id;
    request->req = (struct request){
        .api_key = header->api_key,
        .api_version = header->api_version,
        .client_id = header->client_id,
        .client_host = span_of(request->client_host, (size_t)conn->client_host_len + 1),
        .principal = principal_hold(conn->principal),
        .arena = &request->arena,
        .is_sliced = true,
        .is_large = request->frame.len >= DISPATCH_LARGE_BYTES,
    };
    entropy_fill(request->req.entropy, sizeof request->req.entropy);
}

static void write_hint(void *ctx, const char *event, struct span key, const char *text)
{
    struct dispatch *dispatch = ctx;
    log_hint_write(&dispatch->hints, driver_now_ms(dispatch->driver), event, key, text);
}

static bool is_reachable(void *ctx, uint64_t node_id)
{
    struct dispatch *dispatch = ctx;
    return driver_is_peer_active(dispatch->driver, node_id);
}

static bool is_gateway(const struct dispatch *dispatch, const struct config_listener *listener)
{
    return dispatch->gateway.intercept != NULL &&
           dispatch->gateway.config->gateway.ports[listener->index].count > 0;
}

struct local_context dispatch_local_context(struct dispatch *dispatch,
                                            const struct config_listener *listener,
                                            struct client_info *memo)
{
    int32_t id_base = 0;
    if (is_gateway(dispatch, listener)) {
        id_base = (int32_t)dispatch->gateway.config->gateway_node_id_base;
    }
    return (struct local_context){
        .state = driver_state(dispatch->driver),
        .limits = driver_limits(dispatch->driver),
        .access = driver_access(dispatch->driver),
        .cluster_id = dispatch->cluster_id,
        .node_id = dispatch->node_id,
        .leader_id = driver_leader_id(dispatch->driver),
        .possible_leader_id = cut_off_possible_leader(dispatch->driver),
        .has_caught_up = driver_has_caught_up(dispatch->driver),
        .id_base = id_base,
        .listener = span_from_cstr(listener->name),
        .memo = memo,
        .self = dispatch->self,
        .is_reachable = is_reachable,
        .reachable_ctx = dispatch,
        .hint = write_hint,
        .hint_ctx = dispatch,
    };
}

static void handle_locally(struct dispatch_op *op, struct yield *yield)
{
    struct conn_request *request = op->request;
    struct local_context context =
        dispatch_local_context(op->dispatch, request->conn->listener, &request->conn->memo);
    request->req.yield = yield;
    local_handle(&context, &request->req, &op->response);
}

/* ---- Quotas ---- */

bool dispatch_admits(void *ctx, const struct conn *conn)
{
    struct dispatch *dispatch = ctx;
    return quota_meter_allows_connection(&dispatch->meter, driver_state(dispatch->driver),
                                         conn->address.bytes, driver_now_ms(dispatch->driver));
}

/* KIP-219: the request that exceeds a quota is served, and then the connection is muted. */
static void throttle(struct dispatch *dispatch, struct conn_request *request)
{
    struct request *req = &request->req;
    req->throttle_ms = quota_meter_throttle_ms(&dispatch->meter, &request->shares, req->principal,
                                               req->client_id, driver_now_ms(dispatch->driver));
    if (req->throttle_ms > 0) {
        conn_pipeline_mute(request->conn, req->throttle_ms);
    }
}

/* Call from a task's done(). */
static void charge_task_quota(const struct dispatch_op *op)
{
    struct dispatch *dispatch = op->dispatch;
    if (op->request != NULL && request_quotas_are_set(&op->request->shares)) {
        quota_meter_charge(&dispatch->meter, &op->request->shares,
                           scheduler_used_us(&dispatch->scheduler),
                           driver_now_ms(dispatch->driver));
    }
}

/* ---- Tasks ---- */

/* False if the client has disconnected or the request is internal. */
static bool has_client(const struct dispatch_op *op)
{
    if (op->request != NULL) {
        return op->request->conn != NULL;
    }
    return op->req->principal != NULL;
}

static void begin_task(const struct dispatch_op *op, const struct task_kind *kind)
{
    /* [op] is on the caller's stack, which the task outlives. */
    struct dispatch_op *kept = arena_alloc(op->req->arena, sizeof *kept);
    *kept = *op;

    struct scheduler *scheduler = &op->dispatch->scheduler;
    struct scheduler_task *task;
    if (has_client(op)) {
        struct address client = conn_user_client_key(op->req->principal);
        task = scheduler_add_for(scheduler, client.bytes, kind, kept);
    } else {
        task = scheduler_add(scheduler, kind, kept);
    }

    if (op->request != NULL) {
        op->request->task = task;
        /* A client that has already disconnected will not cancel the task. */
        if (op->req->gone) {
            scheduler_cancel(scheduler, task);
        }
    }
}

static void charge_memory(void *data)
{
    struct conn_request *request = ((struct dispatch_op *)data)->request;
    if (request != NULL) {
        conn_memory_charge(request);
        conns_reaper_shed(request->conns);
    }
}

static void encode(void *data, struct yield *yield)
{
    struct dispatch_op *op = data;
    if (op->request != NULL && op->response.response != NULL) {
        conn_response_encode(op->request, op->response.response, yield);
    }
}

/* ---- Requests ---- */

static bool is_for_gateway(const struct dispatch_op *op)
{
    return op->req->api_key == API_TxnOffsetCommit &&
           is_gateway(op->dispatch, op->request->conn->listener);
}

static void check_for_gateway(struct dispatch_op *op, struct yield *yield)
{
    struct request *req = op->req;
    int16_t error = op->dispatch->gateway.check_commit(req);
    if (error != KAFKA_NONE) {
        req->yield = yield;
        op->response.response = txn_offset_commit_error(req, error);
        req->yield = NULL;
    }
}

static void check_for_hidden_topics(struct dispatch_op *op, struct yield *yield)
{
    struct conn *conn = op->request->conn;
    struct local_context context =
        dispatch_local_context(op->dispatch, conn->listener, &conn->memo);
    op->response.response = hidden_join_reject(&context, op->req, yield);
}

/* Whether Kafka's ACLs decide on this request, because its client has logged in through the
 * gateway. */
static bool is_authorized_by_kafka(const struct dispatch_op *op)
{
    if (!op->req->principal->is_relayed) {
        return false;
    }
    bool is_settled = op->error != CODEC_OK || op->response.response != NULL;
    if (is_settled) {
        return false;
    }
    return coordinator_serves(op->req->api_key) || is_for_gateway(op);
}

/* Decodes the request and, for a local API, builds the response. */
static void decode_request(struct dispatch_op *op, struct yield *yield)
{
    struct request *req = op->req;
    const struct kafka_schema *schema = op->request->api->request();
    void *decoded = arena_alloc(req->arena, schema->size);
    req->body = decoded;
    op->error =
        codec_decode_yielding(schema, req->api_version, &op->body, req->arena, decoded, yield);
    if (op->error != CODEC_OK) {
        return;
    }
    req->library = request_library(&op->request->conn->memo, req);

    /* These steps grow with the request, so they run here, where a large one can yield. */
    const struct dispatch_auth *login = &op->dispatch->login;
    if (req->api_key == API_AlterUserScramCredentials && login->digest != NULL) {
        login->digest(req, yield);
    }
    bool has_gateway = is_gateway(op->dispatch, op->request->conn->listener);
    if (is_for_gateway(op)) {
        check_for_gateway(op, yield);
    } else if (local_serves(req->api_key)) {
        handle_locally(op, yield);
    } else if (!has_gateway && op->dispatch->gateway.intercept != NULL) {
        check_for_hidden_topics(op, yield);
    }
    if (is_authorized_by_kafka(op)) {
        op->dispatch->gateway.look_up(op->request, yield);
    }
    if (has_gateway && op->response.response == NULL) {
        const struct state *state = driver_state(op->dispatch->driver);
        op->names_unknown_topic = op->dispatch->gateway.names_unknown_topic(state, req, yield);
    }
}

/* Whether the request can add much to the log's queue. Commits can, since they are pipelined. */
static bool is_bulk_write(const struct request *req)
{
    return req->is_large || req->api_key == API_OffsetCommit;
}

static void route_to_coordinator(struct dispatch *dispatch, struct conn_request *request)
{
    request->conn->is_group_member = true;
    conn_memory_charge(request);
    if (is_bulk_write(&request->req)) {
        if (defer(dispatch, &request->req)) {
            /* Later requests of the connection must not overtake this one. */
            conn_pipeline_hold(request->conn, true);
            return;
        }
    }
    submit_to_coordinator(dispatch, request);
}

static void send_local_response(struct conn_request *request, const struct local_response *local)
{
    if (local->response == NULL) {
        conn_response_reject(request);
    } else if (local->hold_ms > 0) {
        conn_respond_later(request, local->response, local->hold_ms);
    } else {
        conn_response(request, local->response);
    }
}

/* Follows decode_request(): passes the request on, or sends the response that was built there. */
static void route_request(const struct dispatch_op *op)
{
    struct conn_request *request = op->request;
    if (op->error != CODEC_OK) {
        reject(request, &op->header, codec_error_name(op->error));
        return;
    }
    if (is_authorized_by_kafka(op)) {
        if (op->dispatch->gateway.awaits_kafka(request)) {
            return; /* the gateway owns the request until Kafka has decided */
        }
    }
    if (op->names_unknown_topic) {
        if (op->dispatch->gateway.awaits_refresh(op->dispatch->gateway.ctx, request)) {
            return; /* the gateway restarts the request */
        }
    }

    bool has_response = op->response.response != NULL;
    if (coordinator_serves(request->req.api_key) && !has_response) {
        route_to_coordinator(op->dispatch, request);
    } else if (is_for_gateway(op) && !has_response) {
        conn_memory_charge(request);
        op->dispatch->gateway.commit(op->dispatch->gateway.ctx, request);
    } else if (has_response || local_serves(request->req.api_key)) {
        send_local_response(request, &op->response);
    } else {
        reject(request, &op->header, "not-served");
    }
}

static void run_decode_task(void *data, struct yield *yield)
{
    decode_request(data, yield);
    encode(data, yield);
}

static void on_decode_done(void *data, bool is_complete)
{
    struct dispatch_op *op = data;
    charge_task_quota(op);
    op->request->task = NULL;
    if (!is_complete) {
        conn_response(op->request, NULL); /* the client is gone, so this only frees the request */
        return;
    }

    /* A response frees the request, and with it [op]. */
    struct dispatch *dispatch = op->dispatch;
    struct request_quotas shares = op->request->shares;
    int64_t began_us = begin_charge(dispatch, &shares);
    conn_pipeline_hold(op->request->conn, false);
    route_request(op);
    charge_quota(dispatch, &shares, began_us);
}

/* These local APIs can return a large response to a small request. */
static bool may_have_large_response(const struct api *api)
{
    switch (api->key) {
        case API_Metadata:
        case API_DescribeUserScramCredentials:
        case API_DescribeAcls:
        case API_DescribeClientQuotas:
            return true;
        default:
            return false;
    }
}

static void begin(struct dispatch_op *op)
{
    static const struct task_kind decode_task = {run_decode_task, charge_memory, on_decode_done};
    struct dispatch *dispatch = op->dispatch;
    struct conn_request *request = op->request;
    struct request_quotas shares = quota_meter_lookup(
        &dispatch->meter, driver_state(dispatch->driver), op->req->principal, op->req->client_id);
    int64_t began_us = 0;
    if (request_quotas_are_set(&shares)) {
        began_us = unbilled_us(dispatch) - QUOTA_METER_REQUEST_US;
        request->shares = shares;
        throttle(dispatch, request);
    }

    if (request->req.is_large || may_have_large_response(request->api)) {
        /* Later requests wait, or a small commit would overtake a large one. */
        conn_pipeline_hold(request->conn, true);
        begin_task(op, &decode_task);
    } else {
        decode_request(op, NULL);
        route_request(op);
    }
    charge_quota(dispatch, &shares, began_us);
}

/* A gateway has intercepted these requests before, since most of their responses are Kafka's. */
static bool must_ask_elsewhere(const struct dispatch *dispatch, const struct conn_request *request)
{
    int16_t key = request->req.api_key;
    if (key != API_Metadata && key != API_DescribeCluster) {
        return false;
    }
    return cut_off_closes_connection(dispatch->driver, request->conn->accepted_ms);
}

static void send_elsewhere(struct dispatch *dispatch, struct conn_request *request)
{
    write_hint(dispatch, "cut_off", SPAN_EMPTY,
               "this node has no leader, and does not reach all its peers: it closes the "
               "connection, so that the client tries another node");
    conn_response_reject(request);
}

void dispatch_request(void *ctx, struct conn_request *request)
{
    struct dispatch_op op = {.dispatch = ctx, .req = &request->req, .request = request};
    op.body = reader_of(
        span_of(request->frame.data + FRAME_PREFIX_BYTES, request->frame.len - FRAME_PREFIX_BYTES));
    enum codec_error error = frame_read_header(&op.body, &op.header, &request->api);
    set_up_request(request, &op.header);

    /* The hooks also see a request whose header is invalid here. A bare SASL message has no header,
     * and the gateway passes on APIs that Roster does not know. */
    if (request->conn->listener->has_sasl) {
        const struct dispatch_auth *login = &op.dispatch->login;
        if (login->intercept(login->ctx, request, error, op.body)) {
            return;
        }
    }
    if (is_gateway(op.dispatch, request->conn->listener)) {
        const struct dispatch_gateway *gateway = &op.dispatch->gateway;
        if (gateway->intercept(gateway->ctx, request)) {
            return;
        }
    }

    if (error == CODEC_UNSUPPORTED_VERSION && request->api->key == API_ApiVersions) {
        /* A newer client learns from this response which version to use (KIP-511). */
        request->req.api_version = 0;
        const struct api_versions_response *response = api_versions_unsupported(&request->req);
        conn_response(request, response);
    } else if (error != CODEC_OK) {
        reject(request, &op.header, codec_error_name(error));
    } else if (op.req->api_key == API_FindCoordinator &&
               driver_expects_leader(op.dispatch->driver)) {
        await_election(op.dispatch, op.req);
    } else if (must_ask_elsewhere(op.dispatch, request)) {
        send_elsewhere(op.dispatch, request);
    } else {
        begin(&op);
    }
}

void dispatch_restart(struct dispatch *dispatch, struct conn_request *request)
{
    principal_release(request->req.principal);
    lazy_free_arena(dispatch->driver->loop, &request->arena);
    lazy_free_buf(dispatch->driver->loop, &request->encoded);
    conn_memory_subtract(request->conn, request->charged);
    request->charged = 0;
    conn_memory_charge(request);
    dispatch_request(dispatch, request);
}

void dispatch_disconnected(void *ctx, struct conn_request *request)
{
    struct dispatch *dispatch = ctx;
    if (request->task != NULL) {
        request->req.gone = true;
        scheduler_cancel(&dispatch->scheduler, request->task);
    } else {
        driver_disconnected(dispatch->driver, &request->req);
    }
}

/* ---- Responses of the coordinator ---- */

static void run_response_task(void *data, struct yield *yield)
{
    struct dispatch_op *op = data;
    op->response.response =
        coordinator_build_response(op->dispatch->driver->coordinator, op->req, yield);
    encode(op, yield);
}

static void on_response_done(void *data, bool is_complete)
{
    struct dispatch_op *op = data;
    charge_task_quota(op);
    if (op->request != NULL) {
        op->request->task = NULL;
    } else if (!is_complete) {
        run_response_task(op, NULL); /* cancelled by shutdown; the callback needs a response */
    }
    driver_response_built(op->dispatch->driver, op->req, op->response.response);
}

void dispatch_make(void *ctx, struct request *req)
{
    static const struct task_kind response_task = {run_response_task, charge_memory,
                                                   on_response_done};
    struct conn_request *request = req->responded == NULL ? conn_request_of_request(req) : NULL;
    begin_task(&(struct dispatch_op){.dispatch = ctx, .req = req, .request = request},
               &response_task);
}

static bool is_read(const struct request *req)
{
    return req->api_key == API_OffsetFetch || req->api_key == API_ListGroups ||
           req->api_key == API_DescribeGroups || req->api_key == API_ConsumerGroupDescribe;
}

void dispatch_response(void *ctx, struct request *req, const void *response)
{
    struct dispatch *dispatch = ctx;
    if (req->responded != NULL) {
        req->responded(req, response);
        return;
    }

    /* A read may have met groups or topics on which Kafka has not decided yet. */
    struct conn_request *request = conn_request_of_request(req);
    bool is_relayed_read = req->principal->is_relayed && is_read(req);
    if (is_relayed_read && request->conn != NULL) {
        if (dispatch->gateway.awaits_kafka(request)) {
            return;
        }
    }

    /* A change is audited even if its client is gone. */
    audit_response_write(request->api, req, response);
    member_rejection_note(req, response);
    if (request->conn == NULL) {
        conn_response(request, response);
        return;
    }

    if (req->throttle_ms > 0 && req->handler->target == SENT_TO_CONTROLLER) {
        conn_pipeline_mute(request->conn, req->throttle_ms); /* for controller_mutation_rate */
    }
    if (req->drops_connection) {
        conn_response_reject(request);
    } else {
        conn_response(request, response);
    }
}
