#include "server/net/conn_request.h"

#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/kafka/frame.h"
#include "rpc/kafka/limits.h"
#include "server/system/tasks/lazy_free.h"

void conn_request_pool_init(struct conn_request_pool *pool, uv_loop_t *loop, deadline_fn *hold_over)
{
    *pool = (struct conn_request_pool){.loop = loop, .hold_over = hold_over};
}

static void free_request(struct conn_request *request)
{
    arena_close(&request->arena);
    buf_close(&request->frame);
    free(request);
}

void conn_request_pool_close(struct conn_request_pool *pool)
{
    ensure(pool->in_use == 0);
    while (pool->first != NULL) {
        struct conn_request *request = pool->first;
        pool->first = request->next;
        free_request(request);
    }
    pool->count = 0;
}

static struct conn_request *new_request(deadline_fn *hold_over)
{
    struct conn_request *request = memory_new(sizeof *request);
    arena_init(&request->arena, RPC_REQUEST_ARENA_BYTES);
    deadline_init(&request->hold, hold_over);
    return request;
}

struct conn_request *conn_request_acquire(struct conn_request_pool *pool)
{
    struct conn_request *request = pool->first;
    if (request == NULL) {
        request = new_request(pool->hold_over);
    } else {
        pool->first = request->next;
        pool->count--;
    }
    pool->in_use++;

    request->next = NULL;
    request->conn = NULL;
    request->api = NULL;
    request->response = NULL;
    request->charged = 0;
    request->state = CONN_REQUEST_READ;
    request->is_rejected = false;
    return request;
}

void conn_request_empty(struct conn_request_pool *pool, struct conn_request *request)
{
    lazy_free_arena(pool->loop, &request->arena);
    lazy_free_buf(pool->loop, &request->frame);
    lazy_free_buf(pool->loop, &request->encoded);
}

void conn_request_release(struct conn_request_pool *pool, struct conn_request *request)
{
    ensure(request->response == NULL && request->charged == 0 && pool->in_use > 0);
    pool->in_use--;
    principal_release(request->req.principal);
    request->req.principal = NULL;

    /* Freeing much memory at once would stall the loop. */
    if (conn_request_bytes(request) >= LAZY_FREE_BYTES || request->encoded.cap > 0) {
        conn_request_empty(pool, request);
    }
    if (pool->count >= CONN_REQUEST_POOL) {
        free_request(request);
        return;
    }

    /* Small buffers stay, so that the next small request allocates nothing. */
    arena_reset(&request->arena, CONN_REQUEST_KEEP_BYTES);
    request->frame.len = 0;
    if (request->frame.cap > CONN_REQUEST_KEEP_BYTES) {
        buf_close(&request->frame);
    }
    request->next = pool->first;
    pool->first = request;
    pool->count++;
}

int conn_request_peek_key(const struct conn_request *request)
{
    if (request->frame.len < FRAME_PREFIX_BYTES + 2) {
        return -1;
    }
    const uint8_t *at = request->frame.data + FRAME_PREFIX_BYTES;
    return at[0] << 8 | at[1];
}
