#include "tests/simulation/cluster/workers/lossy_rpc.h"

#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/codec.h"
#include "server/core/group/worker/worker_requests.h"
#include "server/core/topics/shard_requests.h"
#include "server/server.h"
#include "tests/simulation/cluster/runner/time.h"
#include "tests/simulation/cluster/world/heap.h"
#include "tests/simulation/cluster/world/node.h"

/* One copy of a request, and then its response. */
struct lossy_rpc {
    struct lossy_rpc_params order;
    struct buf bytes;
    struct lossy_rpc *next;  /* in an inbox */
    struct lossy_rpc *older; /* of all */
};

/* The node's side, in the node's memory. */
struct server_request {
    struct request req;
    struct arena arena;
    struct lossy_rpc *lossy_rpc;
};

static struct lossy_rpcs {
    struct sim *sim;
    int mishaps_per_mille;
    struct lossy_rpc *newest;
    struct lossy_rpc *inboxes[MACHINES_MAX]; /* the last to come is the first to be read */
} lossy_rpcs;

static const struct api *api_of(const struct lossy_rpc *lossy_rpc)
{
    int key = lossy_rpc->order.key;
    return api_find(key) != NULL               ? api_find(key)
           : worker_requests_find(key) != NULL ? worker_requests_find(key)
                                               : shard_requests_find(key);
}

static void *unpack(struct lossy_rpc *lossy_rpc,
                    const struct kafka_schema *schema,
                    struct arena *arena)
{
    struct reader reader = reader_of(arena_copy(arena, buf_span(&lossy_rpc->bytes)));
    void *body = arena_alloc(arena, schema->size);
    ensure(codec_decode(schema, lossy_rpc->order.version, &reader, arena, body) == CODEC_OK);
    return body;
}

static bool has_fault(struct sim *sim)
{
    return sim->stage == STAGE_CHAOS && rng_per_mille(&sim->rng, lossy_rpcs.mishaps_per_mille);
}

static void transmit(struct sim *sim, struct lossy_rpc *lossy_rpc, event_fn *arrive, bool is_copy)
{
    int64_t most_ms = is_copy || has_fault(sim) ? LOSSY_RPC_LATE_MS >> rng_below(&sim->rng, 8) : 3;
    if (!has_fault(sim)) {
        events_add(sim, sim->now_ms + rng_between(&sim->rng, 1, most_ms), arrive, lossy_rpc, 0);
    }
}

static void deliver_response(struct sim *sim, void *who, uint64_t is_down)
{
    struct lossy_rpc *lossy_rpc = who;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    if (lossy_rpc->order.done != NULL) {
        lossy_rpc->order.done(
            sim, lossy_rpc->order.who, lossy_rpc->order.tag,
            is_down ? NULL : unpack(lossy_rpc, api_of(lossy_rpc)->response(), &arena));
    }
    arena_close(&arena);
    buf_close(&lossy_rpc->bytes);
}

static void on_response(struct request *req, const void *response)
{
    struct server_request *server_request = (struct server_request *)(void *)req;
    struct lossy_rpc *lossy_rpc = server_request->lossy_rpc;
    struct heap *heap = heap_switch(NULL);
    time_enter(lossy_rpcs.sim);
    lossy_rpc->bytes.len = 0;
    codec_encode(api_of(lossy_rpc)->response(), lossy_rpc->order.version, response,
                 &lossy_rpc->bytes);
    transmit(lossy_rpcs.sim, lossy_rpc, deliver_response, false);
    heap_switch(heap);
    arena_close(&server_request->arena);
    free(server_request);
}

static void read_inbox(struct server *server)
{
    struct sim *sim = lossy_rpcs.sim;
    struct lossy_rpc **inbox = &lossy_rpcs.inboxes[node_current() - 1];
    while (*inbox != NULL && server->driver.log != NULL) {
        struct lossy_rpc *lossy_rpc = *inbox;
        *inbox = lossy_rpc->next;
        struct server_request *server_request = calloc(1, sizeof *server_request);
        ensure(server_request != NULL);
        arena_init(&server_request->arena, SIZE_MAX);
        server_request->lossy_rpc = lossy_rpc;
        server_request->req = (struct request){
            .api_key = lossy_rpc->order.key,
            .api_version = lossy_rpc->order.version,
            .body = unpack(lossy_rpc, api_of(lossy_rpc)->request(), &server_request->arena),
            .client_id = SPAN_LITERAL("crew"),
            .client_host = SPAN_LITERAL("/10.0.2.1"),
            .arena = &server_request->arena,
            .responded = on_response,
            .is_operator = true,
        };
        sim->requests++;
        memcpy(server_request->req.entropy, &sim->requests, sizeof sim->requests);
        driver_request(&server->driver, &server_request->req);
    }
}

static void arrive(struct sim *sim, void *who, uint64_t what)
{
    struct lossy_rpc *lossy_rpc = who;
    int machine = lossy_rpc->order.machine;
    (void)what;
    if (node_is_on(machine + 1)) {
        lossy_rpc->next = lossy_rpcs.inboxes[machine];
        lossy_rpcs.inboxes[machine] = lossy_rpc;
        node_set_loop_hook(machine + 1, read_inbox);
    } else {
        deliver_response(sim, lossy_rpc, true);
    }
}

void lossy_rpc_send(struct sim *sim, struct lossy_rpc_params order, const void *request)
{
    for (int copies = 0; copies == 0 || has_fault(sim); copies++) {
        struct lossy_rpc *lossy_rpc = heap_world_calloc(sizeof *lossy_rpc);
        *lossy_rpc = (struct lossy_rpc){.order = order, .older = lossy_rpcs.newest};
        lossy_rpcs.newest = lossy_rpc;
        codec_encode(api_of(lossy_rpc)->request(), order.version, request, &lossy_rpc->bytes);
        transmit(sim, lossy_rpc, arrive, copies > 0);
    }
}

void lossy_rpc_open(struct sim *sim)
{
    lossy_rpcs =
        (struct lossy_rpcs){.sim = sim, .mishaps_per_mille = 10 << rng_below(&sim->rng, 4)};
}

void lossy_rpc_close(void)
{
    for (struct lossy_rpc *lossy_rpc = lossy_rpcs.newest, *older; lossy_rpc != NULL;
         lossy_rpc = older) {
        older = lossy_rpc->older;
        buf_close(&lossy_rpc->bytes);
        heap_world_free(lossy_rpc);
    }
}
