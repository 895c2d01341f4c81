#include "server/net/conn_pipeline.h"

#include "rpc/kafka/api.h"
#include "server/net/conn_pending.h"
#include "server/net/conn_queue.h"
#include "server/net/conn_response.h"
#include "server/net/conn_unauth.h"

/* Whether something other than the order of requests keeps the next one from starting. */
static bool is_blocked(const struct conn *conn)
{
    if (conn->is_out_of_memory || conn->is_rejecting) {
        return true; /* the connection is about to close */
    }
    if (conn->is_held || deadline_is_set(&conn->mute)) {
        return true;
    }
    return conn->unsent >= conn->conns->limits.unsent_bytes_max;
}

static bool is_commit(const struct conn_request *request)
{
    return conn_request_peek_key(request) == API_OffsetCommit;
}

static bool may_start(struct conn *conn)
{
    const struct conn_request *next = conn->todo;
    if (next == NULL || is_blocked(conn)) {
        return false;
    }
    if (conn->first == next) {
        return true;
    }

    /* R12 (order on a connection): only commits do not wait for each other. If the first request is
     * a commit, so are all that have started after it. */
    return is_commit(conn->first) && is_commit(next);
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
    /* While the connection is held, the handler may not have decoded the request yet. */
    if (!conn->is_shut || conn->is_held) {
        return;
    }
    struct conn_request *first = conn->first;
    bool is_running = first != NULL && first->state == CONN_REQUEST_RUNNING;
    if (is_running && is_join(&first->req)) {
        conn_pending_take_first(conn);
        conn_pending_abandon(conn, first);
    }
}

static void begin(struct conn *conn)
{
    struct conns *conns = conn->conns;
    struct conn_request *request = conn->todo;
    loop_budget_count(&conns->loop_budget, LOOP_WORK_REQUEST);
    conn->begun++;
    conn_unauth_count_step(conn);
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

    /* Time is up. If the connection stayed ready, this iteration would resume it without end. */
    if (conn_response_is_due(conn)) {
        conn_queue_remove_ready(conn);
        conn_queue_add_waiting(conn);
    }
}

/* A held response (of Fetch) must not delay a later request, or the end of the connection. */
static bool must_release_first(const struct conn *conn)
{
    if (conn->first == NULL || conn->first->state != CONN_REQUEST_HELD) {
        return false;
    }
    return conn->todo != NULL || conn->is_shut;
}

void conn_pipeline_run(struct conn *conn)
{
    if (conn->is_beginning || conn->is_waiting) {
        return;
    }
    conn->is_beginning = true;
    if (must_release_first(conn)) {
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
            conn_queue_add_ready(conn); /* conns.c makes room, then the connection continues */
            break;
        }
    }
    conn->is_beginning = false;
}
