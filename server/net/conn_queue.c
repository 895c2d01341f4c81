#include "server/net/conn_queue.h"

void conn_queue_add_ready(struct conn *conn)
{
    if (!conn->is_ready && !conn->is_closed) {
        conn->is_ready = true;
        TAILQ_INSERT_HEAD(&conn->conns->ready, conn, ready);
    }
}

void conn_queue_remove_ready(struct conn *conn)
{
    if (conn->is_ready) {
        conn->is_ready = false;
        TAILQ_REMOVE(&conn->conns->ready, conn, ready);
    }
}

static void push_dirty_backlog(struct conn *conn)
{
    fair_queue_push(&conn->conns->dirty_backlog, conn->socket.client.bytes, &conn->dirty_backlog);
}

void conn_queue_add_dirty(struct conn *conn)
{
    if (conn->is_dirty || conn->is_closed) {
        return;
    }
    conn->is_dirty = true;
    /* The backlog costs a lookup, so a node that keeps up does not use it. */
    if (fair_queue_is_empty(&conn->conns->dirty_backlog)) {
        TAILQ_INSERT_TAIL(&conn->conns->dirty, conn, dirty);
    } else {
        push_dirty_backlog(conn);
    }
}

void conn_queue_remove_dirty(struct conn *conn)
{
    if (!conn->is_dirty) {
        return;
    }
    conn->is_dirty = false;
    if (conn->dirty_backlog.flow == NULL) {
        TAILQ_REMOVE(&conn->conns->dirty, conn, dirty);
    } else {
        fair_queue_remove(&conn->conns->dirty_backlog, &conn->dirty_backlog);
    }
}

bool conn_queue_has_dirty(const struct conns *conns)
{
    return !TAILQ_EMPTY(&conns->dirty) || !fair_queue_is_empty(&conns->dirty_backlog);
}

struct conn *conn_queue_pop_dirty(struct conns *conns)
{
    struct conn *conn = TAILQ_FIRST(&conns->dirty);
    if (conn != NULL) {
        TAILQ_REMOVE(&conns->dirty, conn, dirty);
    } else {
        struct fair_queue_entry *entry = fair_queue_take(&conns->dirty_backlog);
        fair_queue_charge(&conns->dirty_backlog, 1, LOOP_BUDGET_TURN_WRITES);
        conn = container_of(entry, struct conn, dirty_backlog);
    }
    conn->is_dirty = false;
    return conn;
}

void conn_queue_carry_dirty_over(struct conns *conns)
{
    struct conn *conn;
    while ((conn = TAILQ_FIRST(&conns->dirty)) != NULL) {
        TAILQ_REMOVE(&conns->dirty, conn, dirty);
        push_dirty_backlog(conn);
    }
}

void conn_queue_add_waiting(struct conn *conn)
{
    if (!conn->is_waiting && !conn->is_closed) {
        conn->is_waiting = true;
        fair_queue_push(&conn->conns->waiting, conn->socket.client.bytes, &conn->waiting);
    }
}

void conn_queue_remove_waiting(struct conn *conn)
{
    conn->is_waiting = false;
    fair_queue_remove(&conn->conns->waiting, &conn->waiting);
}

struct conn *conn_queue_take_waiting(struct conns *conns)
{
    struct fair_queue_entry *entry = fair_queue_take(&conns->waiting);
    struct conn *conn = container_of(entry, struct conn, waiting);
    conn->is_waiting = false;
    return conn;
}
