#include "server/net/conn_account.h"

#include "rpc/ensure.h"

void conn_account_take(struct conn *conn, size_t bytes)
{
    conn->charged += bytes;
    budget_take(&conn->conns->budget, bytes);
}

void conn_account_give(struct conn *conn, size_t bytes)
{
    ensure(bytes <= conn->charged);
    conn->charged -= bytes;
    budget_give(&conn->conns->budget, bytes);
}

void conn_account_charge(struct request *request)
{
    size_t bytes = request_bytes(request);
    ensure(bytes >= request->charged);
    conn_account_take(request->conn, bytes - request->charged);
    request->charged = bytes;
}

void conn_account_sent(struct conn *conn, size_t bytes)
{
    size_t kept = outbox_sent_kept(&conn->outbox);
    conn->unsent -= bytes;
    conn_account_give(conn, conn->sent_kept + bytes - kept);
    conn->sent_kept = kept;
}
