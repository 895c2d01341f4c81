#include "server/http/forward/remote.h"

#include "rpc/base/memory.h"
#include "server/driver/leader_call.h"
#include "server/http/auth/authn.h"
#include "server/http/conn/http_conn.h"
#include "server/http/conn/incoming.h"
#include "server/http/conn/outgoing.h"
#include "server/http/exchange.h"
#include "server/http/forward/envelope.h"

/* A channel from a follower. */
struct downstream {
    const struct remote_targets *targets;
    struct served_call *call; /* or NULL */
    struct raftlog_channel *channel;
    struct buf streams; /* struct http_conn *, by id; NULL: unused */
    uint32_t streams_count;
};

static struct http_conn **stream_of(const struct downstream *downstream, uint32_t id)
{
    return (struct http_conn **)(void *)downstream->streams.data + id;
}

static void end_stream(struct remote *remote)
{
    *stream_of(remote->downstream, remote->id) = NULL;
    remote->downstream = NULL;
}

void remote_close(struct http_conn *conn)
{
    if (conn->remote.downstream != NULL) {
        envelope_signal(conn->remote.downstream->channel, ENVELOPE_RESET, conn->remote.id);
        end_stream(&conn->remote);
    }
}

/* ---- One request ---- */

static void send_chunk(struct remote *remote, struct exchange *exchange)
{
    struct raftlog_channel *channel = remote->downstream->channel;
    struct span chunk = outgoing_next(exchange);
    struct buf *out =
        envelope_begin(channel, exchange->is_sent ? ENVELOPE_END : ENVELOPE_DATA, remote->id);
    buf_put_be16(out, (uint16_t)exchange->status);
    buf_append(out, chunk.data, chunk.len);
    raftlog_channel_send(channel);

    /* The next chunk waits for ENVELOPE_MORE, so a slow client cannot fill the channel. */
    remote->is_blocked = true;
    if (exchange->is_sent) {
        end_stream(remote);
    }
}

enum keepalive_need remote_step(struct http_conn *conn)
{
    struct remote *remote = &conn->remote;
    struct exchange *exchange = conn->keepalive.exchange;
    bool is_first_step = conn->keepalive.phase != KEEPALIVE_RESPONSE;
    if (remote->downstream != NULL && is_first_step) {
        conn->keepalive.phase = KEEPALIVE_RESPONSE;
        incoming_remote(exchange);
        keepalive_hold_if_suspended(exchange);
    }
    if (conn->is_held) {
        return KEEPALIVE_EVENT;
    }
    if (remote->downstream != NULL && !remote->is_blocked) {
        send_chunk(remote, exchange);
    }
    return remote->downstream == NULL ? KEEPALIVE_END : KEEPALIVE_EVENT;
}

static void hang_up(struct http_conn *conn)
{
    struct exchange *exchange = conn->keepalive.exchange;
    bool is_first = !conn->has_hung_up;
    conn->has_hung_up = true;
    if (!conn->is_held) {
        http_conn_schedule(conn);
    } else if (is_first && exchange->on_disconnect != NULL) {
        exchange->on_disconnect(exchange);
    }
}

/* ---- The channel ---- */

static struct port *find_port(struct port **ports, struct span name)
{
    for (; *ports != NULL; ports++) {
        const char *own = (*ports)->options.name;
        if (own != NULL && span_equal(span_from_cstr(own), name)) {
            break;
        }
    }
    return *ports;
}

static bool open_stream(struct downstream *downstream, uint32_t id, struct reader *in)
{
    struct envelope envelope = {0};
    if (!envelope_decode(in, &envelope)) {
        return false;
    }
    struct port *port = find_port(downstream->targets->ports, envelope.port);
    if (port == NULL) {
        envelope_signal(downstream->channel, ENVELOPE_NO_PORT, id);
        return true;
    }

    /* The request runs later, in the port's time slice, so it is copied out of the message. */
    struct http_conn *conn = http_conn_open_remote(port, envelope.address);
    struct parser_part head = {.method = envelope.method, .target = envelope.target};
    head.headers[HEADER_USER_AGENT] = envelope.agent;
    *stream_of(downstream, id) = conn;
    conn->remote = (struct remote){.downstream = downstream, .id = id};
    conn->keepalive.exchange = exchange_new(conn, &head);
    buf_append(&conn->keepalive.exchange->body, envelope.body.data, envelope.body.len);
    authn_import(conn->keepalive.exchange, &envelope);
    http_conn_schedule(conn); /* after the import, since the user decides its place */
    return true;
}

static void on_signal(struct http_conn *conn, uint8_t type)
{
    if (type == ENVELOPE_MORE) {
        conn->remote.is_blocked = false;
        http_conn_schedule(conn);
        return;
    }
    if (type == ENVELOPE_CANCEL) {
        remote_close(conn);
    }
    hang_up(conn);
}

/* Returns false if the message violates the protocol. */
static bool on_received(void *ctx, struct span message)
{
    struct downstream *downstream = ctx;
    struct reader in = reader_of(message);
    uint8_t type = reader_u8(&in);
    /* A node's own calls to the leader (driver/leader_call.h) arrive on such channels, too. */
    if (type == LEADER_CALL_TYPE && downstream->call == NULL) {
        downstream->call =
            leader_call_serve(downstream->targets->calls, downstream->channel, message);
        return downstream->call != NULL;
    }

    if (type == REMOTE_REPORT_TYPE) {
        const struct remote_targets *targets = downstream->targets;
        targets->write_report(targets->report_ctx, raftlog_channel_begin(downstream->channel));
        raftlog_channel_send(downstream->channel);
        return true;
    }

    uint32_t id = reader_be32(&in);
    if (reader_is_failed(&in) || type > ENVELOPE_CANCEL) {
        return false;
    }
    /* A follower skips no id, so the table grows by one stream at a time. */
    if (id > downstream->streams_count) {
        return false;
    }
    if (id == downstream->streams_count) {
        buf_append(&downstream->streams, &(struct http_conn *){NULL}, sizeof(struct http_conn *));
        downstream->streams_count++;
    }

    struct http_conn *conn = *stream_of(downstream, id);
    if (type == ENVELOPE_REQUEST) {
        if (conn != NULL) {
            return false;
        }
        return open_stream(downstream, id, &in);
    }
    /* The follower may have sent the signal before it received the end of the stream. */
    if (conn != NULL) {
        on_signal(conn, type);
    }
    return true;
}

static void on_closed(void *ctx, bool was_connected)
{
    struct downstream *downstream = ctx;
    (void)was_connected;
    for (uint32_t id = 0; id < downstream->streams_count; id++) {
        struct http_conn *conn = *stream_of(downstream, id);
        if (conn != NULL) {
            end_stream(&conn->remote);
            hang_up(conn);
        }
    }
    leader_call_release(downstream->call);
    buf_close(&downstream->streams);
    free(downstream);
}

static void *on_accepted(void *targets, struct raftlog_channel *channel)
{
    struct downstream *downstream = memory_alloc(sizeof *downstream);
    *downstream = (struct downstream){.targets = targets, .channel = channel};
    return downstream;
}

void remote_listen(struct remote_targets *targets)
{
    static const struct raftlog_channel_events events = {on_received, on_closed};
    raftlog_channel_listen(targets->calls->driver->log,
                           (struct raftlog_channel_acceptor){on_accepted, &events, targets});
}
