#include "server/gateway/listener/upstream_conn.h"

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/frame.h"
#include "server/descriptors.h"
#include "server/net/conn_memory.h"
#include "server/net/conns_reaper.h"
#include "server/system/tasks/lazy_free.h"

enum {
    /* Larger requests are not copied, and so cannot be retried. */
    KEPT_BYTES_MAX = 65536,
    DEADLINES_PER_ITERATION = 64,
};

struct upstream_conn {
    struct upstream_conns *all;
    struct conn *conn;
    struct broker_conn *broker_conn; /* NULL: not connected */
    struct deadline deadline;
    bool is_bound;

    /* The request in flight. */
    upstream_conn_done *done; /* NULL: none */
    void *ctx;
    struct buf frame; /* kept for retries; may be empty */
    int tries;
    int64_t due_ms;
    size_t charged; /* bytes of the partial response */

    struct queued_request {
        upstream_conn_done *done; /* NULL: none */
        void *ctx;
        struct buf frame;
        int64_t timeout_ms;
    } next;
};

static int64_t clock_ms(const struct upstream_conn *upstream)
{
    return (int64_t)uv_now(upstream->all->loop);
}

static void set_deadline(struct upstream_conn *upstream, int64_t at_ms)
{
    deadline_set(&upstream->all->deadlines, &upstream->deadline, at_ms);
    alarm_schedule(&upstream->all->alarm, at_ms);
}

static void watch_request(struct upstream_conn *upstream)
{
    int64_t at_ms = clock_ms(upstream) + UPSTREAM_CONN_WATCH_MS;
    set_deadline(upstream, min(at_ms, upstream->due_ms));
}

static void charge(struct upstream_conn *upstream, size_t bytes)
{
    conn_memory_subtract(upstream->conn, upstream->charged);
    conn_memory_add(upstream->conn, bytes);
    upstream->charged = bytes;
}

static void disconnect(struct upstream_conn *upstream)
{
    if (upstream->broker_conn != NULL) {
        broker_conn_free(upstream->broker_conn);
        upstream->broker_conn = NULL;
        upstream->all->count--;
    }
}

static void finish(struct upstream_conn *upstream, struct buf *response)
{
    upstream_conn_done *done = upstream->done;
    void *ctx = upstream->ctx;
    struct queued_request next = upstream->next;
    upstream->next = (struct queued_request){0};
    upstream->done = NULL;
    charge(upstream, 0);
    lazy_free_buf(upstream->all->loop, &upstream->frame);
    if (upstream->broker_conn != NULL && !upstream->is_bound) {
        set_deadline(upstream, clock_ms(upstream) + UPSTREAM_CONN_IDLE_MS);
    } else {
        deadline_clear(&upstream->all->deadlines, &upstream->deadline);
    }

    /* done() comes last, since it may free [upstream]. */
    if (next.done != NULL) {
        upstream_conn_send(upstream, &next.frame, next.timeout_ms, next.done, next.ctx);
    }
    if (done != NULL) {
        done(ctx, response);
    }
}

static void on_responded(void *ctx, struct buf *frame)
{
    finish(ctx, frame);
}

/* The connection's own timeout covers the rest of the response. If memory is short, this may close
 * the client immediately. */
static void on_partial(void *ctx, size_t bytes)
{
    struct upstream_conn *upstream = ctx;
    upstream->due_ms = INT64_MAX;
    if (bytes > upstream->charged) {
        charge(upstream, bytes);
        conns_reaper_shed(upstream->conn->conns);
    }
}

static bool send_request(struct upstream_conn *upstream);

static void on_failed(void *ctx, enum upstream_error error)
{
    (void)error;
    struct upstream_conn *upstream = ctx;
    /* Only a request that cannot have reached a broker is sent again. */
    bool is_repeatable =
        upstream->frame.len > 0 && !broker_conn_has_connected(upstream->broker_conn);
    disconnect(upstream);

    bool is_resent = false;
    if (is_repeatable && upstream->tries < UPSTREAM_CONN_TRIES) {
        is_resent = send_request(upstream);
    }
    if (!is_resent) {
        finish(upstream, NULL);
    }
}

static bool check_capacity(struct upstream_conns *all)
{
    if (all->count >= all->count_max) {
        log_limited(&all->limit_log_rate, LOG_LEVEL_WARN,
                    "kafka_connections_limited taken=%zu effect=\"further clients of the listeners "
                    "cannot reach Kafka\" advice=\"raise the open file limit, and restart the "
                    "node\"",
                    all->count_max);
    }
    return all->count < all->count_max;
}

static bool connect_if_needed(struct upstream_conn *upstream)
{
    static const struct broker_conn_callbacks callbacks = {on_responded, on_failed, on_partial};
    if (upstream->broker_conn != NULL) {
        return true;
    }
    /* A new connection would not have the client's login. */
    if (upstream->is_bound) {
        return false;
    }

    struct upstream_conns *all = upstream->all;
    struct endpoint broker;
    if (!kafka_client_pick(all->kafka, &broker)) {
        return false;
    }
    if (!check_capacity(all)) {
        return false;
    }
    upstream->broker_conn =
        broker_conn_new(kafka_client_conns(all->kafka), &broker, &callbacks, upstream);
    all->count++;
    return true;
}

/* Returns false if no broker connection is available. */
static bool send_request(struct upstream_conn *upstream)
{
    if (!connect_if_needed(upstream)) {
        return false;
    }
    const struct upstream_conns *all = upstream->all;
    struct buf *frame = &upstream->frame;
    struct broker_conn_response response = {(size_t)all->config->gateway_response_bytes_max,
                                            all->config->gateway_request_ms};
    upstream->tries++;
    if (frame->len > KEPT_BYTES_MAX) {
        broker_conn_send_frame(upstream->broker_conn, frame, response);
    } else {
        broker_conn_send(upstream->broker_conn,
                         span_of(frame->data + FRAME_PREFIX_BYTES, frame->len - FRAME_PREFIX_BYTES),
                         response);
    }
    return true;
}

/* Fails early if the broker is unreachable, since heartbeats may be queued behind the request. */
static void on_deadline(void *ctx, struct deadline *deadline)
{
    (void)ctx;
    struct upstream_conn *upstream = container_of(deadline, struct upstream_conn, deadline);
    if (upstream->done != NULL && upstream->broker_conn != NULL) {
        struct kafka_client *kafka = upstream->all->kafka;
        const struct endpoint *broker = broker_conn_broker(upstream->broker_conn);
        if (clock_ms(upstream) < upstream->due_ms && !kafka_client_is_unreachable(kafka, broker)) {
            watch_request(upstream);
            return;
        }
        upstream_error_log(&kafka_client_conns(kafka)->hints, clock_ms(upstream),
                           UPSTREAM_ERROR_TIMEOUT, broker, "a client's request");
    }

    /* After a timeout, the late response would be taken for that of the next request. An idle
     * connection stays only if it carries a login. */
    if (upstream->done != NULL || !upstream->is_bound) {
        disconnect(upstream);
    }
    finish(upstream, NULL);
}

static void on_alarm(void *ctx)
{
    struct upstream_conns *all = ctx;
    int64_t now_ms = (int64_t)uv_now(all->loop);
    bool has_more = deadlines_run(&all->deadlines, all, now_ms, DEADLINES_PER_ITERATION);
    alarm_schedule(&all->alarm, has_more ? now_ms + 1 : deadlines_next(&all->deadlines));
}

void upstream_conn_init_all(struct upstream_conns *all,
                            struct server *server,
                            struct kafka_client *kafka)
{
    *all = (struct upstream_conns){.kafka = kafka, .config = server->config, .loop = &server->loop};
    all->count_max = (size_t)descriptors_for_upstream(server->config);
    deadlines_init(&all->deadlines);
    alarm_init(&all->alarm, all->loop, on_alarm, all);
}

void upstream_conn_close_all(struct upstream_conns *all)
{
    alarm_close(&all->alarm);
    deadlines_close(&all->deadlines);
}

struct upstream_conn *upstream_conn_new(struct upstream_conns *all, struct conn *conn)
{
    struct upstream_conn *upstream = memory_alloc(sizeof *upstream);
    *upstream = (struct upstream_conn){.all = all, .conn = conn};
    deadline_init(&upstream->deadline, on_deadline);
    return upstream;
}

void upstream_conn_free(struct upstream_conn *upstream)
{
    disconnect(upstream);
    upstream->done = NULL;
    upstream->next.done = NULL;
    lazy_free_buf(upstream->all->loop, &upstream->next.frame);
    finish(upstream, NULL);
    free(upstream);
}

void upstream_conn_send(struct upstream_conn *upstream,
                        struct buf *frame,
                        int64_t timeout_ms,
                        upstream_conn_done *done,
                        void *ctx)
{
    if (upstream->done != NULL) {
        ensure(upstream->next.done == NULL);
        upstream->next = (struct queued_request){done, ctx, *frame, timeout_ms};
        *frame = BUF_EMPTY;
        int64_t due_ms = clock_ms(upstream) + timeout_ms;
        upstream->due_ms = min(upstream->due_ms, due_ms);
        return;
    }
    upstream->done = done;
    upstream->ctx = ctx;
    upstream->frame = *frame;
    upstream->tries = 0;
    *frame = BUF_EMPTY;

    /* A request that cannot be sent is due at once. It fails in on_deadline(), so that done() never
     * runs inside this function. */
    upstream->due_ms = clock_ms(upstream);
    if (send_request(upstream)) {
        upstream->due_ms += timeout_ms;
    }
    watch_request(upstream);
}

void upstream_conn_bind(struct upstream_conn *upstream)
{
    upstream->is_bound = true;
}

bool upstream_conn_is_open(const struct upstream_conn *upstream)
{
    return upstream->broker_conn != NULL;
}

bool upstream_conn_is_lost(struct upstream_conn *upstream)
{
    if (!upstream->is_bound || upstream->broker_conn != NULL) {
        return false;
    }
    struct endpoint broker;
    return kafka_client_pick(upstream->all->kafka, &broker);
}
