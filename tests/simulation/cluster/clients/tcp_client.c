#include "tests/simulation/cluster/clients/tcp_client.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/frame.h"
#include "tests/simulation/cluster/clients/message_frame.h"
#include "tests/simulation/cluster/oracle/machine.h"
#include "tests/simulation/cluster/oracle/oracle.h"
#include "tests/simulation/cluster/runner/time.h"
#include "tests/simulation/cluster/world/network.h"
#include "tests/simulation/cluster/world/node.h"

enum { CONNECT_MS = 3000, RESPONSE_BYTES_MAX = 64 << 20 };

enum tcp_client_state { TCP_CLIENT_OPENS, TCP_CLIENT_GREETS, TCP_CLIENT_READY };

struct tcp_client {
    struct sim *sim;
    struct network_conn *conn; /* NULL: closed */
    enum tcp_client_state state;
    int16_t handshake_version;
    struct buf in;
    bool is_not_reading;
};

/* ---- All messages ---- */

void wire_open(struct sim *sim)
{
    sim->wire = calloc(1, sizeof *sim->wire);
    ensure(sim->wire != NULL);
    sim->wire->messages_count = 1;
}

void wire_close(struct sim *sim)
{
    struct wire *wire = sim->wire;
    for (int32_t i = 1; i < wire->messages_count; i++) {
        if (wire->messages[i] != NULL) {
            message_unlink(wire->messages[i]);
        }
    }
    for (int32_t i = 1; i < wire->messages_count; i++) {
        if (wire->messages[i] != NULL) {
            message_unref(wire->messages[i]);
        }
    }
    free(wire->messages);
    free(wire);
    sim->wire = NULL;
}

struct message *wire_find(struct sim *sim, int32_t correlation_id)
{
    const struct wire *wire = sim->wire;
    bool is_known = correlation_id > 0 && correlation_id < wire->messages_count;
    return is_known ? wire->messages[correlation_id] : NULL;
}

void wire_forget(struct sim *sim, struct message *message)
{
    struct wire *wire = sim->wire;
    if (wire->messages[message->correlation_id] == message) {
        wire->messages[message->correlation_id] = NULL;
        message_unref(message);
    }
}

static void remember(struct sim *sim, struct message *message)
{
    struct wire *wire = sim->wire;
    if (wire->messages_count >= wire->messages_cap) {
        wire->messages_cap = wire->messages_cap * 2 + 1024;
        size_t cap = (size_t)wire->messages_cap;
        wire->messages = realloc(wire->messages, cap * sizeof *wire->messages);
        ensure(wire->messages != NULL);
    }
    message->correlation_id = wire->messages_count++;
    message->refs++;
    wire->messages[message->correlation_id] = message;
}

/* ---- Channels ---- */

void channel_init(struct sim *sim, struct channel *channel, int host, int64_t timeout_ms)
{
    *channel = (struct channel){
        .host = host, .machine = -1, .last = &channel->first, .timeout_ms = timeout_ms};
    channel->next = sim->wire->channels;
    sim->wire->channels = channel;
    channel->tcp_client = calloc(1, sizeof *channel->tcp_client);
    ensure(channel->tcp_client != NULL);
    channel->tcp_client->sim = sim;
}

void channel_close(struct channel *channel)
{
    if (channel->tcp_client == NULL) {
        return;
    }
    for (struct message *message = channel->first, *next; message != NULL; message = next) {
        next = message->next;
        message->channel = NULL;
        message_unref(message);
    }
    channel->first = NULL;
    if (channel->tcp_client->conn != NULL) {
        network_reset(channel->tcp_client->conn);
    }
    buf_close(&channel->tcp_client->in);
    free(channel->tcp_client);
    channel->tcp_client = NULL;
}

/* The connection has ended or must be closed. All clients that wait for a response are notified. */
static void end(struct channel *channel, bool is_open)
{
    struct tcp_client *tcp_client = channel->tcp_client;
    struct sim *sim = tcp_client->sim;
    struct message *message = channel->first;
    struct network_conn *conn = tcp_client->conn;
    channel->epoch++;
    channel->machine = -1;
    channel->first = NULL;
    channel->last = &channel->first;
    tcp_client->conn = NULL;
    tcp_client->in.len = 0;
    if (conn != NULL && is_open) {
        if (rng_per_mille(&sim->rng, 300)) {
            network_reset(conn);
        } else {
            network_close(conn);
        }
    }
    for (struct message *next; message != NULL; message = next) {
        next = message->next;
        message->channel = NULL;
        message->done(sim, message, NULL);
        message_unref(message);
    }
}

void channel_break(struct sim *sim, struct channel *channel)
{
    sim->wire->broken++;
    end(channel, true);
}

static void end_pause(struct sim *sim, void *who, uint64_t what)
{
    struct channel *channel = who;
    if (channel->epoch != what || channel->tcp_client == NULL ||
        channel->tcp_client->conn == NULL) {
        return;
    }
    if (channel->paused_until_ms > sim->now_ms) {
        events_add(sim, channel->paused_until_ms, end_pause, channel, what);
        return;
    }
    channel->tcp_client->is_not_reading = false;
    network_pause(channel->tcp_client->conn, false);
}

static void write_request(struct channel *channel, const struct message *message)
{
    struct buf frame = BUF_EMPTY;
    message_frame(message, &frame);
    network_write(channel->tcp_client->conn, frame.data, frame.len);
    buf_close(&frame);
}

static void send_api_versions(struct channel *channel)
{
    struct tcp_client *tcp_client = channel->tcp_client;
    const struct api *api = api_find(API_ApiVersions);
    tcp_client->state = TCP_CLIENT_GREETS;
    tcp_client->handshake_version =
        (int16_t)rng_between(&tcp_client->sim->rng, api->min_version, api->max_version);
    struct message *message =
        message_alloc(tcp_client->sim, API_ApiVersions, tcp_client->handshake_version, "greeting");
    struct api_versions_request request;
    codec_set_defaults(api_versions_request_schema(), &request);
    request.client_software_name = SPAN_LITERAL("simulated");
    request.client_software_version = SPAN_LITERAL("1");
    message_set_request(tcp_client->sim, message, &request);
    message->correlation_id = CORRELATION_HANDSHAKE;
    write_request(channel, message);
    message_unref(message);
}

static void opened(void *ctx, struct network_conn *conn)
{
    struct channel *channel = ctx;
    (void)conn;
    time_enter(channel->tcp_client->sim);
    send_api_versions(channel);
}

static void closed(void *ctx, struct network_conn *conn, enum network_closing closing)
{
    struct channel *channel = ctx;
    struct sim *sim = channel->tcp_client->sim;
    time_enter(sim);
    if (conn != channel->tcp_client->conn) {
        return;
    }
    sim_trace(sim, "host %d: connection to n%d %s", channel->host, channel->machine + 1,
              network_closing_text(closing));
    end(channel, false);
}

/* ---- Responses ---- */

static void on_api_versions(struct channel *channel, struct span content)
{
    struct tcp_client *tcp_client = channel->tcp_client;
    struct sim *sim = tcp_client->sim;
    struct arena arena;
    struct api_versions_response response;
    struct reader reader = reader_of(content);
    arena_init(&arena, SIZE_MAX);
    if (reader_be32(&reader) != CORRELATION_HANDSHAKE ||
        codec_decode(api_versions_response_schema(), tcp_client->handshake_version, &reader, &arena,
                     &response) != CODEC_OK ||
        reader_left(&reader) != 0 || response.error_code != 0) {
        sim_fail(sim, "n%d does not say which APIs it serves", channel->machine + 1);
    }
    for (const struct api *api = api_next(NULL); api != NULL; api = api_next(api)) {
        int32_t i = 0;
        while (i < response.api_keys_count && response.api_keys[i].api_key != api->key) {
            i++;
        }
        if (api->is_advertised && i == response.api_keys_count) {
            sim_fail(sim, "n%d does not serve API %d", channel->machine + 1, api->key);
        }
    }
    arena_close(&arena);
    sim->wire->handshakes++;
    tcp_client->state = TCP_CLIENT_READY;
    for (const struct message *at = channel->first; at != NULL; at = at->next) {
        write_request(channel, at);
    }
}

static void take_response(struct channel *channel, struct span content)
{
    struct sim *sim = channel->tcp_client->sim;
    struct message *message = channel->first;
    struct reader reader = reader_of(content);
    int32_t correlation_id = (int32_t)reader_be32(&reader);
    if (message == NULL || reader_is_failed(&reader) || message->correlation_id != correlation_id) {
        sim_fail(sim, "n%d responds with %d where %d is the next", channel->machine + 1,
                 correlation_id, message == NULL ? -1 : message->correlation_id);
    }
    void *response = message_read_response(sim, message, &reader);
    sim->wire->responses++;
    channel->first = message->next;
    if (channel->first == NULL) {
        channel->last = &channel->first;
    }
    message->channel = NULL;
    message->done(sim, message, response);
    message_unref(message);
}

static void resume_reading(struct channel *channel)
{
    struct tcp_client *tcp_client = channel->tcp_client;
    if (!tcp_client->is_not_reading) {
        tcp_client->is_not_reading = true;
        network_pause(tcp_client->conn, true);
        events_add(tcp_client->sim, channel->paused_until_ms, end_pause, channel, channel->epoch);
    }
}

static void take_frames(struct channel *channel)
{
    struct tcp_client *tcp_client = channel->tcp_client;
    uint64_t epoch = channel->epoch;
    size_t used = 0;
    while (channel->epoch == epoch) {
        struct frame frame;
        struct span rest = span_of(tcp_client->in.data + used, tcp_client->in.len - used);
        enum frame_status status =
            rest.len == 0 ? FRAME_INCOMPLETE : frame_parse(rest, RESPONSE_BYTES_MAX, &frame);
        if (status == FRAME_INVALID) {
            sim_fail(tcp_client->sim, "n%d sent no frame", channel->machine + 1);
        }
        if (status != FRAME_COMPLETE) {
            break;
        }
        used += FRAME_PREFIX_BYTES + frame.size;
        if (tcp_client->state == TCP_CLIENT_GREETS) {
            on_api_versions(channel, frame.content);
        } else {
            take_response(channel, frame.content);
        }
    }
    if (channel->epoch == epoch && used > 0) {
        memmove(tcp_client->in.data, tcp_client->in.data + used, tcp_client->in.len - used);
        tcp_client->in.len -= used;
    }
}

static void on_bytes(void *ctx, struct network_conn *conn, const uint8_t *bytes, size_t len)
{
    struct channel *channel = ctx;
    struct tcp_client *tcp_client = channel->tcp_client;
    time_enter(tcp_client->sim);
    if (conn != tcp_client->conn) {
        return;
    }
    buf_append(&tcp_client->in, bytes, len);
    if (channel->paused_until_ms > tcp_client->sim->now_ms) {
        resume_reading(channel);
        return;
    }
    take_frames(channel);
}

void channel_open(struct sim *sim, struct channel *channel, int machine)
{
    static const struct network_events events = {opened, on_bytes, closed};
    char host[TEXT];
    ensure(channel->first == NULL && channel->tcp_client->conn == NULL);
    channel->machine = machine;
    channel->incarnation = sim->machines[machine].incarnation;
    channel->tcp_client->state = TCP_CLIENT_OPENS;
    channel->tcp_client->in.len = 0;
    channel->tcp_client->is_not_reading = false;
    snprintf(host, sizeof host, "n%d", machine + 1);
    channel->tcp_client->conn = network_connect(channel->host, host, NODE_CLIENT_PORT,
                                                (int64_t)CONNECT_MS * WORLD_MS, &events, channel);
}

/* ---- Requests ---- */

struct message *message_new(struct sim *sim,
                            struct channel *channel,
                            int16_t key,
                            int16_t version,
                            const char *client_id)
{
    struct message *message = message_alloc(sim, key, version, client_id);
    ensure(channel->machine >= 0);
    message->channel = channel;
    message->epoch = channel->epoch;
    message->machine = channel->machine;
    remember(sim, message);
    return message;
}

static void time_out(struct sim *sim, void *who, uint64_t what)
{
    struct channel *channel = who;
    const struct message *at = channel->tcp_client == NULL ? NULL : channel->first;
    while (at != NULL && at->correlation_id != (int32_t)what) {
        at = at->next;
    }
    if (at != NULL && channel->paused_until_ms > sim->now_ms) {
        events_add(sim, channel->paused_until_ms + 1000, time_out, channel,
                   what); /* the response may
                           * be unread */
    } else if (at != NULL) {
        sim->wire->timeouts++;
        sim_trace(sim, "host %d: API %d (%d) has no response from n%d", channel->host,
                  at->req.api_key, at->correlation_id, channel->machine + 1);
        time_check_timeout(sim, at);
        channel_break(sim, channel);
    }
}

void message_send(struct sim *sim,
                  struct message *message,
                  const void *request,
                  message_fn *done,
                  void *owner,
                  uint64_t tag)
{
    struct channel *channel = message->channel;
    message->done = done;
    message->owner = owner;
    message->tag = tag;
    message->sent_ms = sim->now_ms;
    message_set_request(sim, message, request);
    oracle_sent(sim, message);
    *channel->last = message;
    channel->last = &message->next;
    if (channel->tcp_client->state == TCP_CLIENT_READY) {
        write_request(channel, message);
    }
    int64_t most_ms = message->timeout_ms > 0 ? message->timeout_ms : channel->timeout_ms;
    events_add(sim, sim->now_ms + most_ms, time_out, channel, (uint64_t)message->correlation_id);
}

void wire_break_some(struct sim *sim, int per_mille)
{
    for (struct channel *channel = sim->wire->channels; channel != NULL; channel = channel->next) {
        if (channel->tcp_client->conn != NULL && rng_per_mille(&sim->rng, per_mille)) {
            channel_break(sim, channel);
        }
    }
}
