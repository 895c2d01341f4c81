#include "server/net/conn_pipeline.h"

#include "rpc/kafka/api.h"
#include "server/net/conn_pending.h"
#include "server/net/conn_queue.h"
#include "server/net/conn_response.h"

/* R12 (order on a connection): commits do not wait for each other. All other requests wait for
 * those before them. */
static bool may_start(struct conn *conn)
{
    const struct conn_request *next = conn->todo;
    if (next == NULL || conn->is_held || conn->is_out_of_memory || conn->is_rejecting ||
        deadline_is_set(&conn->mute) || conn->unsent >= conn->conns->limits.unsent_bytes_max) {
        return false;
    }
    return conn->first == next || (conn_request_peek_key(conn->first) == API_OffsetCommit &&
                                   conn_request_peek_key(next) == API_OffsetCommit);
}

bool conn_pipeline_has_time(struct conn *conn)
{
    struct loop_budget *budget = &conn->conns->loop_budget;
    if (conn->begun_in != budget->number) {
        conn->begun_in = budget->number;
        conn->begun = 0;
    }
    return conn->begun < CONN_REQUESTS_PER_ITERATION &&
           loop_budget_has_time(budget, LOOP_WORK_REQUEST);
}

static bool is_join(const struct request *req)
{
    if (req->api_key == API_ConsumerGroupHeartbeat) {
        const struct consumer_group_heartbeat_request *heartbeat = req->body;
        return heartbeat->member_epoch == 0;
    }
    return req->api_key == API_JoinGroup || req->api_key == API_SyncGroup;
}

/* A client that has closed its side does not wait for other members, so its join counts as
 * abandoned. */
static void abandon_join(struct conn *conn)
{
    const struct conn_request *first = conn->first;
    if (conn->is_shut && !conn->is_held && first != NULL && first->state == CONN_REQUEST_RUNNING &&
        is_join(&first->req)) {
        conn_pending_abandon(conn, conn_pending_take_first(conn));
    }
}

static void begin(struct conn *conn)
{
    struct conns *conns = conn->conns;
    struct conn_request *request = conn->todo;
    loop_budget_count(&conns->loop_budget, LOOP_WORK_REQUEST);
    conn->begun++;
    conn->todo = request->next;
    request->state = CONN_REQUEST_RUNNING;
    if (!conn->is_excess) {
        conns->events.request(conns->events_ctx, request);
    } else {
        conn_response_reject(request);
    }
    abandon_join(conn);
}

void conn_pipeline_hold(struct conn *conn, bool is_held)
{
    conn->is_held = is_held;
    if (!is_held) {
        conn_queue_add_ready(conn);
    }
}

static void on_mute_over(void *ctx, struct deadline *deadline)
{
    (void)ctx;
    conn_queue_add_ready(container_of(deadline, struct conn, mute));
}

void conn_pipeline_mute(struct conn *conn, int32_t ms)
{
    struct conns *conns = conn->conns;
    if (!deadline_is_set(&conn->mute)) {
        deadline_init(&conn->mute, on_mute_over);
    }
    if (!conns->is_stopping) {
        deadline_set(&conns->holds, &conn->mute, (int64_t)uv_now(conns->loop) + ms);
    }
}

void conn_pipeline_send_due(struct conn *conn)
{
    while (conn_response_is_due(conn) && conn_pipeline_has_time(conn)) {
        loop_budget_count(&conn->conns->loop_budget, LOOP_WORK_REQUEST);
        conn->begun++;
        conn_response_send_due(conn);
    }
    if (conn_response_is_due(conn)) {
        conn_queue_remove_ready(conn);
        conn_queue_add_waiting(conn);
    }
}

void conn_pipeline_run(struct conn *conn)
{
    if (conn->is_beginning || conn->is_waiting) {
        return;
    }
    conn->is_beginning = true;
    if (conn->first != NULL && conn->first->state == CONN_REQUEST_HELD &&
        (conn->todo != NULL || conn->is_shut)) {
        conn_response_release(conn->first);
    }
    abandon_join(conn);
    while (may_start(conn)) {
        if (!conn_pipeline_has_time(conn)) {
            conn_queue_add_waiting(conn);
            break;
        }
        begin(conn);
        if (memory_budget_is_far_over(&conn->conns->budget)) {
            conn_queue_add_ready(conn);
            break;
        }
    }
    conn->is_beginning = false;
}
