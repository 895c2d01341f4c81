#include "server/http/forward/forward.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/kafka/errors.h"
#include "server/http/auth/authn.h"
#include "server/http/conn/http_conn.h"
#include "server/http/conn/outgoing.h"
#include "server/http/exchange.h"
#include "server/http/forward/envelope.h"
#include "server/http/limits.h"
#include "server/http/reject.h"
#include "server/http/respond.h"

struct stream {
    struct exchange *exchange; /* NULL: unused or cancelled */
    bool is_open;
    uint32_t next_free;
};

/* A channel to the leader, or to a former one. */
struct upstream {
    struct port *port;
    struct raftlog_channel *channel;
    uint64_t node_id;
    uv_timer_t timer;
    bool was_deposed;   /* at the last tick */
    struct buf streams; /* struct stream, by id */
    uint32_t streams_count;
    uint32_t first_free; /* streams_count: none */
};

/* ---- Streams ---- */

static struct stream *stream_of(const struct upstream *upstream, uint32_t id)
{
    return (struct stream *)(void *)upstream->streams.data + id;
}

static uint32_t open_stream(struct upstream *upstream, struct exchange *exchange)
{
    uint32_t id = upstream->first_free;
    if (id == upstream->streams_count) {
        upstream->streams_count++;
        struct stream added = {.next_free = upstream->streams_count};
        buf_append(&upstream->streams, &added, sizeof added);
    }
    upstream->first_free = stream_of(upstream, id)->next_free;
    *stream_of(upstream, id) = (struct stream){.exchange = exchange, .is_open = true};
    return id;
}

static bool is_stream_open(const struct upstream *upstream, uint32_t id)
{
    return id < upstream->streams_count && stream_of(upstream, id)->is_open;
}

static void free_stream(struct upstream *upstream, uint32_t id)
{
    *stream_of(upstream, id) = (struct stream){.next_free = upstream->first_free};
    upstream->first_free = id;
}

/* The response is made in the port's time slice, since thousands of streams may end at once. */
static void resume(struct exchange *exchange)
{
    exchange->is_suspended = false;
    if (exchange->conn->is_held) {
        http_conn_resume(exchange->conn);
    }
}

static void signal_leader(const struct exchange *exchange, enum envelope_type type)
{
    if (exchange->forward.state == FORWARD_OPEN) {
        envelope_signal(exchange->forward.upstream->channel, type, exchange->forward.id);
    }
}

static void hang_up(struct exchange *exchange)
{
    signal_leader(exchange, ENVELOPE_HANG_UP);
}

static void cancel(struct exchange *exchange)
{
    if (exchange->forward.state == FORWARD_OPEN) {
        signal_leader(exchange, ENVELOPE_CANCEL);
        /* The id stays in use until the leader ends the stream, since a response may be on its
         * way. */
        stream_of(exchange->forward.upstream, exchange->forward.id)->exchange = NULL;
    }
}

/* ---- The channel ---- */

/* Returns false if the message violates the protocol. */
static bool on_received(void *ctx, struct span message)
{
    struct upstream *upstream = ctx;
    struct reader in = reader_of(message);
    uint8_t type = reader_u8(&in);
    uint32_t id = reader_be32(&in);
    bool has_data = type == ENVELOPE_DATA || type == ENVELOPE_END;
    unsigned status = 0;
    if (has_data) {
        status = reader_be16(&in);
    }
    if (reader_is_failed(&in) || !is_stream_open(upstream, id)) {
        return false;
    }

    struct exchange *exchange = stream_of(upstream, id)->exchange;
    bool ends_stream = type != ENVELOPE_DATA;
    if (ends_stream) {
        free_stream(upstream, id);
    }
    if (exchange == NULL) {
        return true; /* the request was cancelled */
    }

    if (has_data) {
        exchange->status = status;
        buf_append(&exchange->text, in.at, reader_left(&in));
        exchange->forward.state = type == ENVELOPE_END ? FORWARD_ENDED : FORWARD_OPEN;
    } else {
        exchange->forward.state = type == ENVELOPE_NO_PORT ? FORWARD_NO_PORT : FORWARD_LOST;
    }
    resume(exchange);
    return true;
}

static void free_upstream(uv_handle_t *timer)
{
    free(timer->data);
}

static void on_closed(void *ctx, bool was_connected)
{
    struct upstream *upstream = ctx;
    for (uint32_t id = 0; id < upstream->streams_count; id++) {
        struct exchange *exchange = stream_of(upstream, id)->exchange;
        if (exchange != NULL) {
            exchange->forward.state = was_connected ? FORWARD_LOST : FORWARD_UNREACHABLE;
            resume(exchange);
        }
    }
    if (upstream->port->upstream == upstream) {
        upstream->port->upstream = NULL;
    }
    buf_close(&upstream->streams);
    uv_close((uv_handle_t *)&upstream->timer, free_upstream);
}

/* A paused leader keeps its connections open, so only the election shows that it has failed. */
static void on_tick(uv_timer_t *timer)
{
    struct upstream *upstream = timer->data;
    const struct port *port = upstream->port;
    bool is_deposed =
        port->upstream != upstream || port->env.driver->leader_id != upstream->node_id;
    /* A deposed leader gets one more tick to respond to the requests that it has. */
    if (is_deposed && upstream->was_deposed) {
        raftlog_channel_close(upstream->channel);
    } else {
        upstream->was_deposed = is_deposed;
    }
}

/* Returns NULL if the leader cannot be dialed. */
static struct upstream *connect_to_leader(struct port *port)
{
    static const struct raftlog_channel_events events = {on_received, on_closed};
    const struct driver *driver = port->env.driver;
    if (port->upstream != NULL && port->upstream->node_id == driver->leader_id) {
        return port->upstream;
    }

    /* A channel to a former leader is closed by its own timer. */
    struct upstream *upstream = memory_alloc(sizeof *upstream);
    *upstream = (struct upstream){.port = port, .node_id = driver->leader_id};
    upstream->channel = raftlog_channel_dial(driver->log, driver->leader_id, &events, upstream);
    if (upstream->channel == NULL) {
        free(upstream);
        return NULL;
    }

    ensure(uv_timer_init(port->env.loop, &upstream->timer) == 0);
    upstream->timer.data = upstream;
    ensure(uv_timer_start(&upstream->timer, on_tick, HTTP_DEPOSED_MS, HTTP_DEPOSED_MS) == 0);
    port->upstream = upstream;
    return upstream;
}

/* ---- The request ---- */

static bool may_forward(const struct exchange *exchange)
{
    const struct driver *driver = exchange->env->driver;
    bool has_other_leader = driver->leader_id != driver->node_id && driver->leader_id != 0;
    if (!has_other_leader || exchange->conn->is_remote) {
        return false;
    }

    /* Heartbeats stop earlier than other requests, because a long poll would delay the shutdown. */
    enum stop_phase last = exchange->route->kind == ROUTE_HEARTBEAT ? STOP_RUNNING : STOP_LINGERING;
    return *exchange->env->stop_phase <= last;
}

bool forward_request(struct exchange *exchange)
{
    if (!may_forward(exchange)) {
        return false;
    }
    struct upstream *upstream = connect_to_leader(exchange->port);
    if (upstream == NULL) {
        return false;
    }
    if (reject_if_abandoned(exchange)) {
        return true;
    }

    struct envelope envelope = {
        .port = span_from_cstr(exchange->port->options.name),
        .address = exchange->conn->source->address,
        .method = span_from_cstr(exchange->method),
        .target = exchange->target,
        .agent = span_from_cstr(exchange->agent),
        .body = buf_span(&exchange->body),
    };
    authn_export(exchange, &envelope);
    uint32_t id = open_stream(upstream, exchange);
    struct buf *message = envelope_begin(upstream->channel, ENVELOPE_REQUEST, id);
    envelope_encode(&envelope, message);
    raftlog_channel_send(upstream->channel);
    exchange->port->counters.forwarded++;

    exchange->forward = (struct forward){FORWARD_OPEN, upstream, id};
    exchange->on_disconnect = hang_up;
    exchange->ended = cancel;
    exchange->is_suspended = true;
    return true;
}

void forward_end_waits(struct port *port)
{
    for (uint32_t id = 0; port->upstream != NULL && id < port->upstream->streams_count; id++) {
        struct exchange *exchange = stream_of(port->upstream, id)->exchange;
        if (exchange != NULL) {
            hang_up(exchange);
        }
    }
}

/* ---- The response ---- */

static void respond_failure(struct exchange *exchange)
{
    const char *name = exchange->port->options.name;
    /* The leader may have executed a lost request, so the audit log must not call it failed. */
    exchange->was_suspended = exchange->forward.state == FORWARD_LOST;
    if (exchange->forward.state == FORWARD_NO_PORT) {
        respond_error(exchange, HTTP_STATUS_SERVICE_UNAVAILABLE, KAFKA_NOT_CONTROLLER,
                      "The leader has no %s port: set its %s.listen.", name, name);
    } else if (exchange->was_suspended && exchange->route->kind == ROUTE_WRITE) {
        respond_error(exchange, HTTP_STATUS_GATEWAY_TIMEOUT, KAFKA_REQUEST_TIMED_OUT,
                      "This node lost the leader after forwarding this change. Outcome unknown: "
                      "check before you retry.");
    } else {
        exchange->retry_later = true;
        respond_error(exchange, HTTP_STATUS_SERVICE_UNAVAILABLE, KAFKA_COORDINATOR_NOT_AVAILABLE,
                      "This node cannot reach the leader. Try again. If this persists, check that "
                      "the nodes reach each other's peer ports.");
    }
    exchange->forward.state = FORWARD_NONE;
}

struct span forward_next(struct exchange *exchange)
{
    if (exchange->text.len > 0) {
        exchange->is_sent = exchange->forward.state == FORWARD_ENDED;
        return outgoing_relay(exchange);
    }
    if (exchange->forward.state == FORWARD_OPEN) {
        signal_leader(exchange, ENVELOPE_MORE);
        exchange->is_suspended = true;
        return SPAN_EMPTY;
    }

    /* The stream has failed. Once the head is sent, only closing can tell the client. */
    if (exchange->sent_bytes > 0) {
        exchange->is_sent = true;
        exchange->is_last = true;
        return SPAN_EMPTY;
    }
    respond_failure(exchange);
    return outgoing_next(exchange);
}
