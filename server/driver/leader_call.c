#include "server/driver/leader_call.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/kafka/codec.h"
#include "server/core/containers/deadline.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/topics/shard_requests.h"

enum { TIMEOUT_MS = 2 * LIMIT_PROPOSAL_TIMEOUT_MS };
enum { CALL_POLICY, CALL_NOTICE /* plus its enum notice_kind */ };

/* NULL: malformed. */
static void *decode(const struct kafka_schema *schema, struct reader *in, struct arena *arena)
{
    void *body = arena_alloc(arena, schema->size);
    if (reader_is_failed(in)) {
        return NULL;
    }
    if (codec_decode(schema, 0, in, arena, body) != CODEC_OK) {
        return NULL;
    }
    return body;
}

/* ---- The follower ---- */

struct call {
    struct request *req; /* NULL for a notice */
    const void *response;
    struct raftlog_channel *channel;
    uv_timer_t timer;
};

static bool on_received(void *ctx, struct span message)
{
    struct call *call = ctx;
    if (call->req != NULL) {
        /* The response borrows from these bytes, and [message] is valid only during this call. */
        struct span copy = arena_copy(call->req->arena, message);
        struct reader in = reader_of(copy);
        call->response = decode(group_policy_response_schema(), &in, call->req->arena);
    }
    return false; /* closes the channel, and on_closed() delivers the response */
}

static void free_call(uv_handle_t *timer)
{
    free(timer->data);
}

static void on_closed(void *ctx, bool was_connected)
{
    struct call *call = ctx;
    (void)was_connected;
    uv_close((uv_handle_t *)&call->timer, free_call);
    if (call->req != NULL) {
        call->req->responded(call->req, call->response);
    }
}

static void on_timeout(uv_timer_t *timer)
{
    struct call *call = timer->data;
    raftlog_channel_close(call->channel);
}

/* Returns false unless [node_id] is another known node. */
static bool send_call(const struct driver *driver,
                      uint64_t node_id,
                      unsigned kind,
                      struct span body,
                      struct request *req)
{
    static const struct raftlog_channel_events events = {on_received, on_closed};
    struct call *call = memory_alloc(sizeof *call);
    *call = (struct call){.req = req, .timer.data = call};
    bool is_other_node = node_id != 0 && node_id != driver->node_id;
    if (driver->log != NULL && is_other_node) {
        call->channel = raftlog_channel_dial(driver->log, node_id, &events, call);
    }
    if (call->channel == NULL) {
        free(call);
        return false;
    }
    ensure(uv_timer_init(driver->loop, &call->timer) == 0);
    ensure(uv_timer_start(&call->timer, on_timeout, TIMEOUT_MS, 0) == 0);
    struct buf *out = raftlog_channel_begin(call->channel);
    buf_put_u8(out, LEADER_CALL_TYPE);
    buf_put_u8(out, (uint8_t)kind);
    buf_append(out, body.data, body.len);
    raftlog_channel_send(call->channel);
    return true;
}

void leader_call_policy(struct driver *driver, struct request *req)
{
    struct buf body = BUF_EMPTY;
    buf_append(&body, req->principal->address, PRINCIPAL_ADDRESS_BYTES);
    buf_put_span(&body, req->principal->name);
    buf_put_span(&body, req->client_id);
    codec_encode(group_policy_request_schema(), 0, req->body, &body);
    if (!send_call(driver, driver->leader_id, CALL_POLICY, buf_span(&body), req)) {
        /* This node leads, or cannot dial a leader. Its own coordinator responds in both cases. */
        driver_request(driver, req);
    }
    buf_close(&body);
}

void leader_call_notice(const struct driver *driver,
                        uint64_t node_id,
                        enum notice_kind kind,
                        struct span bytes)
{
    send_call(driver, node_id, CALL_NOTICE + (unsigned)kind, bytes, NULL);
}

/* ---- The leader ---- */

/* Lives until it has been both completed and released. */
struct served_call {
    struct request req;
    struct arena arena;
    struct raftlog_channel *channel; /* NULL once either has happened */
};

void leader_call_release(struct served_call *served)
{
    if (served == NULL) {
        return;
    }
    /* The response and the channel's end come in either order. The later one frees the call. */
    if (served->channel != NULL) {
        served->channel = NULL;
        return;
    }
    principal_release(served->req.principal);
    arena_close(&served->arena);
    free(served);
}

static void on_responded(struct request *req, const void *response)
{
    struct served_call *served = container_of(req, struct served_call, req);
    if (served->channel != NULL) {
        struct buf *out = raftlog_channel_begin(served->channel);
        codec_encode(group_policy_response_schema(), 0, response, out);
        raftlog_channel_send(served->channel);
    }
    leader_call_release(served);
}

static struct served_call *serve_policy(struct driver *driver,
                                        struct raftlog_channel *channel,
                                        struct span message)
{
    struct served_call *served = memory_alloc(sizeof *served);
    *served = (struct served_call){.req = {.api_key = SHARD_REQUEST_GroupPolicy,
                                           .client_host = SPAN_LITERAL("-"),
                                           .arena = &served->arena,
                                           .responded = on_responded,
                                           .is_authorized = true}};
    arena_init(&served->arena, RPC_REQUEST_ARENA_BYTES);

    struct span copy = arena_copy(&served->arena, message);
    struct reader in = reader_of(copy);
    const uint8_t *address = reader_take(&in, PRINCIPAL_ADDRESS_BYTES);
    struct span user = reader_span(&in);
    served->req.client_id = reader_span(&in);
    const struct group_policy_request *body =
        decode(group_policy_request_schema(), &in, &served->arena);
    if (body == NULL || body->kind != POLICY_SETTING) {
        leader_call_release(served);
        return NULL;
    }
    served->req.body = body;
    served->req.principal = principal_new(user, address);
    served->channel = channel;
    driver_request(driver, &served->req);
    return served;
}

struct served_call *leader_call_serve(const struct leader_call_targets *targets,
                                      struct raftlog_channel *channel,
                                      struct span message)
{
    struct reader in = reader_of(message);
    reader_u8(&in); /* LEADER_CALL_TYPE */
    uint8_t kind = reader_u8(&in);
    if (reader_is_failed(&in)) {
        return NULL;
    }
    struct span body = span_of(in.at, reader_left(&in));
    if (kind == CALL_POLICY) {
        return serve_policy(targets->driver, channel, body);
    }
    targets->notice(targets->ctx, (enum notice_kind)(kind - CALL_NOTICE), body);
    return NULL;
}
