#include "server/net/conn_input.h"

#include "server/net/conn_memory.h"
#include "server/net/conn_pending.h"
#include "server/net/conn_pipeline.h"
#include "server/net/conn_queue.h"
#include "server/net/conn_tls.h"
#include "server/system/tasks/lazy_free.h"

/* ---- Backpressure ---- */

/* Such a client may hold one small request at a time. */
static bool must_log_in(const struct conn *conn)
{
    return conn->listener->has_sasl && !conn->has_logged_in;
}

static size_t request_bytes_max(const struct conn *conn)
{
    return must_log_in(conn) ? (size_t)conn->listener->sasl_frame_bytes_max
                             : conn->conns->limits.request_bytes_max;
}

void conn_input_unpause(struct conn *conn)
{
    if (conn->is_paused) {
        conn->conns->paused--;
        conn->is_paused = false;
    }
}

/* Pauses or unpauses the connection as the memory budget demands. Returns whether it is paused. */
static bool update_paused(struct conn *conn)
{
    struct conns *conns = conn->conns;
    bool pause =
        memory_budget_is_over(&conns->budget) && conn->charged > MEMORY_BUDGET_ALLOWANCE_BYTES;
    if (pause && !conn->is_paused) {
        conns->paused++;
        conns->counters.limit_budget_paused++;
        log_limited(&conns->rates.limit_budget_paused, LOG_LEVEL_WARN,
                    "limit key=queued.max.bytes effect=not-read client=%s holds=%zu used=%zu",
                    conn->client_host, conn->charged, conns->budget.used);
        conn->is_paused = true;
    } else if (!pause && conn->is_paused) {
        conn_input_unpause(conn);
        conn_queue_add_ready(conn); /* the kept bytes may contain a whole request */
    }
    return pause;
}

/* Whether the connection may take another request. It may be paused or unpaused as a result. */
static bool may_read(struct conn *conn)
{
    struct conns *conns = conn->conns;
    if (conn->is_ending || conn->is_out_of_memory) {
        return false;
    }
    bool is_paused = update_paused(conn);
    if (is_paused || conn->is_rejecting) {
        return false;
    }

    if (must_log_in(conn)) {
        bool is_busy = conn->pending > 0 || conn->is_held;
        return !is_busy && conn->unsent < request_bytes_max(conn);
    }
    size_t pending = conn->pending;
    return pending < conns->limits.pipeline_max && conn->unsent < conns->limits.unsent_bytes_max;
}

/* Counts the limit because of which reading stops. */
static void count_stop(const struct conn *conn)
{
    struct conns *conns = conn->conns;
    bool will_close =
        conn->is_ending || conn->is_rejecting || conn->is_out_of_memory || conn->is_shut;
    if (will_close || must_log_in(conn)) {
        return;
    }
    /* update_paused() counts the memory budget, and waiting for a later iteration is no limit. */
    if (conn->is_paused || conn->is_waiting) {
        return;
    }

    if (conn->unsent >= conns->limits.unsent_bytes_max) {
        conns->counters.limit_unsent++;
        log_limited(&conns->rates.limit_unsent, LOG_LEVEL_INFO,
                    "limit key=connection.max.unsent.bytes effect=not-read client=%s unsent=%zu",
                    conn->client_host, conn->unsent);
    } else {
        conns->counters.limit_pipeline++;
        log_limited(&conns->rates.limit_pipeline, LOG_LEVEL_INFO,
                    "limit key=connection.max.pipelined.requests effect=not-read client=%s",
                    conn->client_host);
    }
}

static bool start_reading(struct conn *conn)
{
    struct conns *conns = conn->conns;
    int failed = read_poller_add(&conns->poller, &conn->socket, conn);
    conn->is_reading = failed == 0;
    if (failed != 0) {
        conns->counters.accept_failed++;
        log_limited(&conns->rates.accept_failed, LOG_LEVEL_ERROR,
                    "poll_failed effect=closed client=%s error=\"%s\"", conn->client_host,
                    uv_strerror(failed));
    }
    return conn->is_reading;
}

bool conn_input_update(struct conn *conn)
{
    bool is_handshaking = conn->tls != NULL && !conn_tls_may_read(conn);
    bool has_room = may_read(conn);
    bool should_read = has_room && !conn->is_shut && !is_handshaking;

    if (should_read && !conn->is_reading) {
        return start_reading(conn);
    }
    if (!should_read && conn->is_reading) {
        if (!is_handshaking) {
            count_stop(conn);
        }
        read_poller_remove(&conn->socket);
        conn->is_reading = false;
    }
    return true;
}

/* ---- Framing ---- */

/* Returns the length that frame_parse() has rejected. The frame begins in the inbox, unless that is
 * empty. */
static int32_t claimed(const struct conn *conn, struct span chunk)
{
    const struct inbox *inbox = &conn->inbox;
    struct span frame = chunk;
    if (!inbox_is_empty(inbox)) {
        frame = span_of(inbox->kept.data + inbox->at, inbox->kept.len - inbox->at);
    }
    struct reader prefix = reader_of(frame);
    return (int32_t)reader_be32(&prefix);
}

/* Whether the length is the first four bytes of a request of HTTP. */
static bool is_http(int32_t claim)
{
    static const char methods[][sizeof "GET "] = {"GET ", "HEAD", "PUT ", "POST", "PATC", "DELE"};
    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++) {
        struct reader method = reader_of(span_from_cstr(methods[i]));
        if (claim == (int32_t)reader_be32(&method)) {
            return true;
        }
    }
    return false;
}

static void count_oversized(struct conn *conn, int32_t claim)
{
    struct conns *conns = conn->conns;
    conns->counters.limit_request_bytes++;
    if (is_http(claim)) {
        log_limited(&conns->rates.limit_request_bytes, LOG_LEVEL_WARN,
                    "http_unexpected listener=%s client=%s effect=closed reason=\"this port is for "
                    "Kafka clients; HTTP goes to workers.listen (9095 by default) or admin.listen "
                    "(9094)\"",
                    conn->listener->name, conn->client_host);
        return;
    }
    log_limited(&conns->rates.limit_request_bytes, LOG_LEVEL_WARN,
                "limit key=%s effect=closed client=%s claimed=%d",
                must_log_in(conn) ? "sasl.server.max.receive.size" : "socket.request.max.bytes",
                conn->client_host, claim);
}

static void charge_inbox(struct conn *conn)
{
    size_t bytes = inbox_bytes(&conn->inbox);
    if (bytes != conn->inbox_charged) {
        conn_memory_subtract(conn, conn->inbox_charged);
        conn_memory_add(conn, bytes);
        conn->inbox_charged = bytes;
    }
}

/* Takes the next request and lets it begin. */
static enum frame_status take_request(struct conn *conn, struct span *chunk)
{
    struct conns *conns = conn->conns;
    struct conn_request *request = conn_request_acquire(&conns->requests);
    enum frame_status status =
        inbox_next(&conn->inbox, chunk, request_bytes_max(conn), &request->frame);
    if (status != FRAME_COMPLETE) {
        conn_request_release(&conns->requests, request);
        return status;
    }
    charge_inbox(conn); /* the request now holds what was taken out of the inbox */
    conn_pending_push(conn, request);
    conn_pipeline_run(conn);
    return status;
}

bool conn_input_take(struct conn *conn, struct span chunk)
{
    while (may_read(conn)) {
        if (chunk.len == 0 && inbox_is_empty(&conn->inbox)) {
            break;
        }
        enum frame_status status = take_request(conn, &chunk);
        if (status == FRAME_INVALID) {
            count_oversized(conn, claimed(conn, chunk));
            return false;
        }
        if (status == FRAME_INCOMPLETE) {
            break;
        }
        if (memory_budget_is_far_over(&conn->conns->budget)) {
            conn_queue_add_ready(conn); /* conns.c makes room, then the connection continues */
            break;
        }
    }

    /* The next read overwrites the chunk. Nothing after a rejected request will be needed. */
    if (!conn->is_rejecting) {
        inbox_keep(&conn->inbox, chunk);
        charge_inbox(conn);
    }
    return true;
}

bool conn_input_has_request(const struct conn *conn)
{
    return inbox_has_next(&conn->inbox, request_bytes_max(conn));
}

void conn_input_drop(struct conn *conn)
{
    conn_memory_subtract(conn, conn->inbox_charged);
    conn->inbox_charged = 0;
    lazy_free_buf(conn->conns->loop, &conn->inbox.kept);
    inbox_close(&conn->inbox);
}
