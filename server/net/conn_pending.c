#include "server/net/conn_pending.h"

#include "rpc/base/ensure.h"
#include "server/net/conn_memory.h"

void conn_pending_push(struct conn *conn, struct conn_request *request)
{
    request->conn = conn;
    request->conns = conn->conns;
    request->arrived_ms = (int64_t)uv_now(conn->conns->loop);
    *conn->last = request;
    conn->last = &request->next;
    conn->pending++;
    conn->conns->counters.requests++;
    request->arrival = conn->conns->counters.requests;
    if (conn->todo == NULL) {
        conn->todo = request;
    }
    conn_memory_charge(request);
}

void conn_pending_release(struct conns *conns, struct conn *conn, struct conn_request *request)
{
    if (conn != NULL) {
        conn_memory_subtract(conn, request->charged);
    } else {
        conns->budget.abandoned -= request->charged;
        memory_budget_subtract(&conns->budget, request->charged);
    }
    request->charged = 0;
    conn_request_release(&conns->requests, request);
}

struct conn_request *conn_pending_take_first(struct conn *conn)
{
    struct conn_request *request = conn->first;
    ensure(request != conn->todo);
    conn->first = request->next;
    if (conn->first == NULL) {
        conn->last = &conn->first;
    }
    conn->pending--;
    return request;
}

void conn_pending_abandon(struct conn *conn, struct conn_request *request)
{
    /* The budget still counts the memory, but no longer as the connection's. */
    conn->charged -= request->charged;
    conn->conns->budget.abandoned += request->charged;
    request->next = NULL;
    request->conn = NULL;
    conn->conns->events.gone(conn->conns->events_ctx, request);
}

static void drop_response(struct conn *conn, struct conn_request *request)
{
    if (request->response != NULL) {
        conn->unsent -= request->response->bytes.len;
        conn_memory_subtract(conn, request->response->bytes.len);
        outbox_pool_release(&conn->conns->outbufs, request->response);
        request->response = NULL;
    }
}

void conn_pending_drop(struct conn *conn)
{
    /* The list is emptied first, because abandoning a request calls its handler. */
    struct conn_request *request = conn->first;
    conn->first = NULL;
    conn->last = &conn->first;
    conn->todo = NULL;
    conn->pending = 0;

    while (request != NULL) {
        struct conn_request *next = request->next;
        if (request->state == CONN_REQUEST_HELD) {
            deadline_clear(&conn->conns->holds, &request->hold);
        }
        drop_response(conn, request);
        if (request->state == CONN_REQUEST_RUNNING) {
            conn_pending_abandon(conn, request);
        } else {
            request->next = NULL;
            conn_pending_release(conn->conns, conn, request);
        }
        request = next;
    }
}
