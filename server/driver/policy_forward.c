#include "server/driver/policy_forward.h"

#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/codec.h"
#include "server/core/containers/deadline.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/topics/shard_requests.h"

enum { TIMEOUT_MS = 2 * LIMIT_PROPOSAL_TIMEOUT_MS };

/* NULL: malformed. */
static void *decode(const struct kafka_schema *schema, struct reader *in, struct arena *arena)
{
    void *body = arena_alloc(arena, schema->size);
    return !reader_is_failed(in) && codec_decode(schema, 0, in, arena, body) == CODEC_OK ? body
                                                                                         : NULL;
}

/* ---- The follower ---- */

struct call {
    struct request *req;
    const void *response;
    struct raftlog_channel *channel;
    uv_timer_t timer;
};

static bool on_received(void *ctx, struct span message)
{
    struct call *call = ctx;
    struct reader in = reader_of(arena_copy(call->req->arena, message));
    call->response = decode(group_policy_response_schema(), &in, call->req->arena);
    return false;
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
    call->req->answered(call->req, call->response);
}

static void on_timeout(uv_timer_t *timer)
{
    raftlog_channel_close(((struct call *)timer->data)->channel);
}

void policy_forward_request(struct driver *driver, struct request *req)
{
    static const struct raftlog_channel_events events = {on_received, on_closed};
    struct call *call = malloc(sizeof *call);
    ensure(call != NULL);
    *call = (struct call){.req = req, .timer.data = call};
    if (driver->log != NULL && driver->leader_id != 0 && driver->leader_id != driver->node_id) {
        call->channel = raftlog_channel_dial(driver->log, driver->leader_id, &events, call);
    }
    if (call->channel == NULL) {
        free(call);
        driver_request(driver, req);
        return;
    }
    ensure(uv_timer_init(driver->loop, &call->timer) == 0);
    ensure(uv_timer_start(&call->timer, on_timeout, TIMEOUT_MS, 0) == 0);
    struct buf *out = raftlog_channel_begin(call->channel);
    buf_put_u8(out, POLICY_FORWARD_TYPE);
    buf_append(out, req->principal->address, PRINCIPAL_ADDRESS_BYTES);
    buf_put_span(out, req->principal->name);
    buf_put_span(out, req->client_id);
    codec_encode(group_policy_request_schema(), 0, req->body, out);
    raftlog_channel_send(call->channel);
}

/* ---- The leader ---- */

/* Lives until it has been both answered and released. */
struct forwarded_policy {
    struct request req;
    struct arena arena;
    struct raftlog_channel *channel; /* NULL once either has happened */
};

void policy_forward_release(struct forwarded_policy *served)
{
    if (served != NULL && served->channel != NULL) {
        served->channel = NULL;
    } else if (served != NULL) {
        principal_release(served->req.principal);
        arena_close(&served->arena);
        free(served);
    }
}

static void on_answered(struct request *req, const void *response)
{
    struct forwarded_policy *served = container_of(req, struct forwarded_policy, req);
    if (served->channel != NULL) {
        codec_encode(group_policy_response_schema(), 0, response,
                     raftlog_channel_begin(served->channel));
        raftlog_channel_send(served->channel);
    }
    policy_forward_release(served);
}

struct forwarded_policy *policy_forward_serve(struct driver *driver,
                                              struct raftlog_channel *channel,
                                              struct span message)
{
    struct forwarded_policy *served = malloc(sizeof *served);
    ensure(served != NULL);
    *served = (struct forwarded_policy){.req = {.api_key = SHARD_REQUEST_GroupPolicy,
                                                .client_host = SPAN_LITERAL("-"),
                                                .arena = &served->arena,
                                                .answered = on_answered,
                                                .is_authorized = true}};
    arena_init(&served->arena, RPC_REQUEST_ARENA_BYTES);
    struct reader in = reader_of(arena_copy(&served->arena, message));
    reader_u8(&in);
    const uint8_t *address = reader_take(&in, PRINCIPAL_ADDRESS_BYTES);
    struct span user = reader_span(&in);
    served->req.client_id = reader_span(&in);
    const struct group_policy_request *body =
        decode(group_policy_request_schema(), &in, &served->arena);
    if (body == NULL || body->kind != POLICY_SETTING) {
        policy_forward_release(served);
        return NULL;
    }
    served->req.body = body;
    served->req.principal = principal_new(user, address);
    served->channel = channel;
    driver_request(driver, &served->req);
    return served;
}
