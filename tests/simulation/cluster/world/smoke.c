/* Smoke test: creates a topic and a group, kills the leader, and checks that the next leader has
 * both. */
#include <stdlib.h>
#include <string.h>

#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/frame.h"
#include "server/core/coordinator.h"
#include "server/server.h"
#include "tests/simulation/cluster/world/network.h"
#include "tests/simulation/cluster/world/node.h"
#include "tests/simulation/cluster/world/workload.h"

enum { CREATE_TOPICS = 19, JOIN_GROUP = 11, RESPONSE_BYTES_MAX = 1 << 20 };

/* One request and its response. */
struct exchange {
    struct network_conn *conn;
    struct buf frame, response;
    bool has_response, is_closed;
};

static void on_opened(void *ctx, struct network_conn *conn)
{
    struct exchange *exchange = ctx;
    network_write(conn, exchange->frame.data, exchange->frame.len);
}

static void on_bytes(void *ctx, struct network_conn *conn, const uint8_t *bytes, size_t len)
{
    struct exchange *exchange = ctx;
    struct frame frame;
    (void)conn;
    buf_append(&exchange->response, bytes, len);
    exchange->has_response =
        frame_parse(buf_span(&exchange->response), RESPONSE_BYTES_MAX, &frame) == FRAME_COMPLETE;
}

static void on_closed(void *ctx, struct network_conn *conn, enum network_closing closing)
{
    struct exchange *exchange = ctx;
    (void)conn;
    (void)closing;
    exchange->is_closed = true;
}

static const struct network_events events = {on_opened, on_bytes, on_closed};

static void frame_request(int16_t key, int16_t version, const void *request, struct buf *out)
{
    buf_put_be32(out, 0);
    buf_put_be16(out, (uint16_t)key);
    buf_put_be16(out, (uint16_t)version);
    buf_put_be32(out, 1);
    buf_put_be16(out, 5);
    buf_append(out, "smoke", 5);
    codec_encode(api_find(key)->request(), version, request, out);
    buf_set_be32(out, 0, (uint32_t)(out->len - FRAME_PREFIX_BYTES));
}

static int find_leader(void)
{
    for (int node = 1; node <= world_nodes(); node++) {
        const struct server *server = node_server(node);
        if (server != NULL && server->driver.coordinator != NULL &&
            driver_is_leading(&server->driver)) {
            return node;
        }
    }
    return 0;
}

static int wait_for_leader(int64_t seconds)
{
    int64_t end_us = world_now_us() + seconds * WORLD_SECOND;
    while (find_leader() == 0) {
        if (!world_step(end_us)) {
            world_fail("no leader within %lld s", (long long)seconds);
        }
    }
    return find_leader();
}

/* Asks the leader, and decodes the response into [response], whose memory is in the arena. */
static void send_request(int16_t key,
                         int16_t version,
                         const void *request,
                         struct arena *arena,
                         void *response)
{
    struct exchange exchange = {.frame = BUF_EMPTY, .response = BUF_EMPTY};
    char host[] = {'n', (char)('0' + wait_for_leader(10)), '\0'};
    frame_request(key, version, request, &exchange.frame);
    exchange.conn = network_connect(0, host, NODE_CLIENT_PORT, 0, &events, &exchange);
    int64_t end_us = world_now_us() + 10 * WORLD_SECOND;
    while (!exchange.has_response && !exchange.is_closed && world_step(end_us)) {
    }
    if (!exchange.has_response) {
        world_fail("API %d got no response, closed=%d", key, exchange.is_closed);
    }
    struct reader reader = reader_of(arena_copy(arena, buf_span(&exchange.response)));
    reader.at += FRAME_PREFIX_BYTES + 4;
    if (codec_decode(api_find(key)->response(), version, &reader, arena, response) != CODEC_OK) {
        world_fail("API %d: the response does not decode", key);
    }
    network_close(exchange.conn);
    buf_close(&exchange.frame);
    buf_close(&exchange.response);
}

static void create_topic(int16_t expected)
{
    struct arena arena;
    arena_init(&arena, RESPONSE_BYTES_MAX);
    struct create_topics_request_topic topic;
    struct create_topics_request request;
    struct create_topics_response response;
    codec_set_defaults(create_topics_request_topic_schema(), &topic);
    codec_set_defaults(create_topics_request_schema(), &request);
    topic.name = span_from_cstr("shards");
    topic.num_partitions = 8;
    topic.replication_factor = 1;
    request.topics = &topic;
    request.topics_count = 1;
    send_request(CREATE_TOPICS, 2, &request, &arena, &response);
    if (response.topics_count != 1 || response.topics[0].error_code != expected) {
        world_fail("CreateTopics said %d, not %d",
                   response.topics_count == 1 ? response.topics[0].error_code : -1, expected);
    }
    arena_close(&arena);
}

static int32_t join_group(void)
{
    struct arena arena;
    arena_init(&arena, RESPONSE_BYTES_MAX);
    struct join_group_request_protocol protocol;
    struct join_group_request request;
    struct join_group_response response;
    codec_set_defaults(join_group_request_protocol_schema(), &protocol);
    codec_set_defaults(join_group_request_schema(), &request);
    protocol.name = span_from_cstr("range");
    protocol.metadata = span_from_cstr("anything");
    request.group_id = span_from_cstr("group");
    request.session_timeout_ms = 10000;
    request.rebalance_timeout_ms = 10000;
    request.protocol_type = span_from_cstr("consumer");
    request.protocols = &protocol;
    request.protocols_count = 1;
    send_request(JOIN_GROUP, 2, &request, &arena, &response);
    if (response.error_code != 0) {
        world_fail("JoinGroup said %d", response.error_code);
    }
    int32_t generation = response.generation_id;
    arena_close(&arena);
    return generation;
}

static int nodes_of(const struct workload_config *setting)
{
    return setting->nodes == 0 ? 3 : setting->nodes;
}

static void run(const struct workload_config *setting)
{
    int64_t seconds = setting->seconds == 0 ? 30 : setting->seconds;
    for (int node = 1; node <= world_nodes(); node++) {
        node_configure(node, "group.initial.rebalance.delay.ms=0\n");
        node_boot(node);
    }
    create_topic(0);
    int32_t before = join_group();
    int old = wait_for_leader(1);
    node_kill(old);
    wait_for_leader(5);
    create_topic(36); /* it is there already */
    int32_t after = join_group();
    if (after <= before) {
        world_fail("generation %d follows %d", after, before);
    }
    node_boot(old);
    world_run_until(seconds * WORLD_SECOND);
    uint64_t hash = 0;
    for (int node = 1; node <= world_nodes(); node++) {
        const struct server *server = node_server(node);
        if (server == NULL) {
            world_fail("node %d is off: %s", node, node_last_error(node));
        }
        uint64_t own = coordinator_state_hash(server->driver.coordinator);
        hash = node == 1 ? own : hash;
        if (own != hash) {
            world_fail("node %d has another state", node);
        }
    }
}

const struct workload workload_smoke = {.name = "smoke",
                                        .help = "a topic, a group, a killed leader",
                                        .nodes = nodes_of,
                                        .run = run};
