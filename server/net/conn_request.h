/* One request of a connection: its frame, its call, and its response if that must wait.
 *
 *   READ     the frame has arrived; nothing has been done with it
 *   RUNNING  the request is decoded, and its handler responds to it now or later
 *   HELD     the response (of Fetch) waits until its time is up or another request follows
 *   DONE     the response is encoded and waits for those to earlier requests
 *
 * Requests come from a pool together with their memory, so that in steady use nothing is
 * allocated. */
#ifndef SERVER_NET_CONN_REQUEST_H
#define SERVER_NET_CONN_REQUEST_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "rpc/base/arena.h"
#include "rpc/base/buf.h"
#include "rpc/kafka/api.h"
#include "server/core/containers/deadline.h"
#include "server/core/request/request.h"
#include "server/system/tasks/request_quotas.h"

struct scheduler_task;
struct conn;
struct conns;
struct outbuf;

enum conn_request_state {
    CONN_REQUEST_READ,
    CONN_REQUEST_RUNNING,
    CONN_REQUEST_HELD,
    CONN_REQUEST_DONE
};

struct conn_request {
    struct request req; /* must be the first field: conn_request_of_request() */
    struct arena arena;
    struct buf frame;            /* with the length prefix */
    struct buf encoded;          /* the response, if conn_response_encode() has made it */
    struct scheduler_task *task; /* the handler works on the request in slices; NULL: it does not */
    struct conns *conns;
    struct conn *conn;         /* NULL: the connection is gone */
    struct conn_request *next; /* of the connection, in the order of arrival, or of the pool */
    const struct api *api;
    int32_t correlation_id;
    int64_t arrived_ms; /* by the loop's clock */
    uint64_t arrival;   /* counts the requests of all connections */
    enum conn_request_state state;
    bool is_rejected; /* DONE: the connection is closed after the responses to earlier requests */
    struct outbuf *response; /* HELD and DONE; NULL: the request gets no response */
    struct deadline hold;    /* HELD: when the response leaves */
    struct request_quotas shares;
    size_t charged;       /* bytes that the request holds of the budget */
    char client_host[48]; /* the text of req.client_host, which must outlive the connection */
};

enum {
    CONN_REQUEST_POOL = 1024,      /* requests that the pool keeps */
    CONN_REQUEST_KEEP_BYTES = 4096 /* memory that arena and frame may each keep in the pool */
};

struct conn_request_pool {
    uv_loop_t *loop;
    struct conn_request *first;
    size_t count;
    size_t in_use;
    deadline_fn *hold_over;
};

/* The deadline [hold] of each request calls [hold_over]. */
void conn_request_pool_init(struct conn_request_pool *pool,
                            uv_loop_t *loop,
                            deadline_fn *hold_over);
void conn_request_pool_close(struct conn_request_pool *pool);

struct conn_request *conn_request_acquire(struct conn_request_pool *pool);
/* Frees the memory that conn_request_bytes() counts. */
void conn_request_empty(struct conn_request_pool *pool, struct conn_request *request);
/* The request must be in no list and have no response. */
void conn_request_release(struct conn_request_pool *pool, struct conn_request *request);

static inline struct conn_request *conn_request_of_request(struct request *req)
{
    return (struct conn_request *)(void *)req;
}

/* The memory that the request holds besides the struct. */
static inline size_t conn_request_bytes(const struct conn_request *request)
{
    return request->frame.cap + request->encoded.cap + request->arena.held;
}

/* The API key in the frame, or -1 if the frame is too short. */
int conn_request_peek_key(const struct conn_request *request);

#endif
