/* Fuzzes the ACL APIs. The input is a sequence of requests: an API byte, a version byte and the
 * body. The user is allowed everything until the ACLs change that. Each request must get a
 * response, and the state must stay consistent and survive a snapshot. */
#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/limits.h"
#include "server/kafka/local.h"
#include "tests/unit/server/core/harness.h"

static int responses;

static void encode(struct request *req, const void *response)
{
    struct buf out = BUF_EMPTY;
    if (response != NULL) {
        codec_encode(api_find(req->api_key)->response(), req->api_version, response, &out);
    }
    buf_close(&out);
    responses++;
}

static void begin(struct harness *harness)
{
    harness_init(harness, encode);
    struct coordinator_limits limits = *coordinator_limits(harness->core);
    limits.access = (struct access_policy){.is_on = true, .allows_uncovered = true};
    coordinator_set_limits(harness->core, &limits);
}

static void send_request(struct harness *harness, struct request *req)
{
    responses = 0;
    if (local_serves(req->api_key)) {
        struct local_context context = {.state = coordinator_state(harness->core),
                                        .access = coordinator_access(harness->core),
                                        .leader_id = 1,
                                        .has_caught_up = true};
        struct local_response response;
        local_handle(&context, req, &response);
        encode(req, response.response);
    } else {
        harness_request(harness, req);
        harness_commit(harness);
        harness_tick(harness, harness->now_ms + 1);
    }
    ensure(responses == 1);
}

static void check_snapshot(struct harness *harness)
{
    struct buf bytes = BUF_EMPTY;
    struct state *state = state_new();
    void *frozen = coordinator_freeze(harness->core);
    coordinator_encode(frozen, &bytes);
    coordinator_release(harness->core, frozen);
    ensure(state_restore(state, buf_span(&bytes)) == 0);
    state_free(state);
    buf_close(&bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct harness harness;
    struct arena arena;
    struct reader reader = reader_of(span_of(data, size));
    struct principal *user = principal_new(SPAN_LITERAL("a"), (uint8_t[ACL_HOST_BYTES]){[15] = 1});
    arena_init(&arena, RPC_REQUEST_ARENA_BYTES);
    begin(&harness);
    while (!reader_is_failed(&reader) && reader_left(&reader) > 2) {
        const struct api *api = api_find(API_DescribeAcls + reader_u8(&reader) % 3);
        void *request = arena_alloc(&arena, api->request()->size);
        struct request req = {.api_key = api->key,
                              .api_version = reader_u8(&reader) % 4,
                              .body = request,
                              .arena = &arena,
                              .principal = user};
        if (codec_decode_trusted(api->request(), req.api_version, &reader, &arena, request) !=
            CODEC_OK) {
            break;
        }
        send_request(&harness, &req);
    }
    check_snapshot(&harness);
    harness_close(&harness);
    arena_close(&arena);
    principal_release(user);
    return 0;
}
