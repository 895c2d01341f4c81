#include "server/net/conn_requests.h"

#include "rpc/ensure.h"
#include "server/net/conn_account.h"

void conn_requests_push(struct conn *conn, struct request *request)
{
    request->conn = conn;
    request->conns = conn->conns;
    request->arrived_ms = (int64_t)uv_now(conn->conns->loop);
    *conn->last = request;
    conn->last = &request->next;
    conn->pending++;
    request->arrival = ++conn->conns->counters.requests;
    if (conn->todo == NULL) {
        conn->todo = request;
    }
    conn_account_charge(request);
}

void conn_requests_give_back(struct conns *conns, struct conn *conn, struct request *request)
{
    if (conn != NULL) {
        conn_account_give(conn, request->charged);
    } else {
        conns->budget.abandoned -= request->charged;
        budget_give(&conns->budget, request->charged);
    }
    request->charged = 0;
    request_give(&conns->requests, request);
}

struct request *conn_requests_take_first(struct conn *conn)
{
    struct request *request = conn->first;
    ensure(request != conn->todo);
    conn->first = request->next;
    if (conn->first == NULL) {
        conn->last = &conn->first;
    }
    conn->pending--;
    return request;
}

void conn_requests_abandon(struct conn *conn, struct request *request)
{
    /* The budget still counts the memory, but no longer as the connection's. */
    conn->charged -= request->charged;
    conn->conns->budget.abandoned += request->charged;
    request->next = NULL;
    request->conn = NULL;
    conn->conns->events.gone(conn->conns->events_ctx, request);
}

static void drop_reply(struct conn *conn, struct request *request)
{
    if (request->reply != NULL) {
        conn->unsent -= request->reply->bytes.len;
        conn_account_give(conn, request->reply->bytes.len);
        outbox_pool_give(&conn->conns->outbufs, request->reply);
        request->reply = NULL;
    }
}

void conn_requests_drop(struct conn *conn)
{
    struct request *request = conn->first;
    conn->first = NULL;
    conn->last = &conn->first;
    conn->todo = NULL;
    conn->pending = 0;
    while (request != NULL) {
        struct request *next = request->next;
        if (request->state == REQUEST_HELD) {
            deadline_clear(&conn->conns->holds, &request->hold);
        }
        drop_reply(conn, request);
        if (request->state == REQUEST_RUNNING) {
            conn_requests_abandon(conn, request);
        } else {
            request->next = NULL;
            conn_requests_give_back(conn->conns, conn, request);
        }
        request = next;
    }
}
