#include "tests/unit/server/gateway/rewrite/rewrite_fixture.h"

#include <string.h>

#include "rpc/base/ensure.h"
#include "server/core/state/kafka_cluster.h"

enum { CORRELATION_ID = 77 };

static void add_node(struct rewrite_fixture *fixture, uint64_t id, const char *host)
{
    struct node_listener listener = {SPAN_LITERAL("PLAINTEXT"), span_from_cstr(host), FIXTURE_PORT,
                                     FIXTURE_FIRST_PORT, 2};
    struct buf registration = BUF_EMPTY;
    node_encode_registration(&(struct node){.listeners = &listener, .listeners_count = 1},
                             &registration);
    fixture_apply(&fixture->committed, RECORD_NODE,
                  &(struct record_node){.node = id, .registration = buf_span(&registration)});
    buf_close(&registration);
}

static void add_kafka(struct rewrite_fixture *fixture)
{
    struct record_kafka_api apis[] = {{0, 3, 99}, {3, 0, 12}, {11, 2, 5}, {55, 0, 2}, {78, 1, 2}};
    struct record_kafka_feature features[] = {{SPAN_LITERAL("group.version"), 0, 1, 0},
                                              {SPAN_LITERAL("transaction.version"), 1, 2, 2}};
    struct record_kafka_broker brokers[3];
    for (int32_t i = 0; i < 3; i++) {
        brokers[i] = (struct record_kafka_broker){
            i + 1, i < 2 ? i : -1, SPAN_LITERAL(FIXTURE_SECRET), FIXTURE_KAFKA_PORT, SPAN_NULL,
            true};
    }
    fixture_apply(&fixture->committed, RECORD_KAFKA_CLUSTER,
                  &(struct record_kafka_cluster){.cluster_id = SPAN_LITERAL("kafka"),
                                                 .apis = apis,
                                                 .apis_count = 5,
                                                 .features = features,
                                                 .features_count = 2,
                                                 .features_epoch = 9,
                                                 .brokers = brokers,
                                                 .brokers_count = 3});
    fixture_apply(&fixture->committed, RECORD_KAFKA_TOPIC,
                  &(struct record_kafka_topic){SPAN_LITERAL("orders"), fixture_uuid(9), 2});
}

void rewrite_fixture_init(struct rewrite_fixture *fixture)
{
    *fixture = (struct rewrite_fixture){.config = {.gateway_node_id_base = FIXTURE_BASE,
                                                   .bound = {{.name = "PLAINTEXT"}},
                                                   .listeners_count = 1,
                                                   .gateway.ports = {{.count = 2}}}};
    struct fixture *committed = &fixture->committed;
    fixture_init(committed);
    committed->ctx.id_base = FIXTURE_BASE;
    committed->ctx.cluster_id = "kafka";
    committed->principal = principal_new(SPAN_LITERAL("a"), (uint8_t[PRINCIPAL_ADDRESS_BYTES]){0});
    add_node(fixture, 1, "host1");
    add_node(fixture, 2, "host2");
    fixture_topic(committed, "jobs", 3, 7);
    add_kafka(fixture);
    struct broker_map_node nodes[] = {{state_node(committed->state, 1), true},
                                      {state_node(committed->state, 2), true}};
    fixture->broker_map =
        broker_map_new(&fixture->config, kafka_cluster_of(committed->state), nodes, 2, false);
}

static void forget_request(struct rewrite_fixture *fixture)
{
    buf_close(&fixture->rewrite.out);
    buf_close(&fixture->rewrite.scratch);
}

void rewrite_fixture_close(struct rewrite_fixture *fixture)
{
    forget_request(fixture);
    buf_close(&fixture->frame);
    buf_close(&fixture->response);
    broker_map_release(fixture->broker_map);
    principal_release(fixture->committed.principal);
    fixture_close(&fixture->committed);
}

static void report_topic(void *ctx, struct span name, const struct uuid *id, int32_t partitions)
{
    (void)name, (void)id, (void)partitions;
    ((struct rewrite_fixture *)ctx)->topics_seen++;
}

static void report_broker(void *ctx, int32_t id)
{
    (void)id;
    ((struct rewrite_fixture *)ctx)->brokers_seen++;
}

enum rewrite_step rewrite_fixture_begin_frame(struct rewrite_fixture *fixture, struct span frame)
{
    forget_request(fixture);
    fixture->topics_seen = fixture->brokers_seen = 0;
    fixture->rewrite = (struct rewrite){.local = fixture->committed.ctx,
                                        .broker_map = fixture->broker_map,
                                        .config = &fixture->config,
                                        .is_at_endpoint = fixture->is_at_endpoint,
                                        .principal = fixture->committed.principal,
                                        .hooks = {report_topic, report_broker, NULL, fixture},
                                        .frame = frame,
                                        .arena = &fixture->committed.arena};
    return fixture->step = rewrite_begin(&fixture->rewrite, fixture->yield);
}

enum rewrite_step rewrite_fixture_end_frame(struct rewrite_fixture *fixture, struct span response)
{
    ensure(fixture->step == REWRITE_FORWARD);
    buf_close(&fixture->rewrite.out);
    return fixture->step = rewrite_end(&fixture->rewrite, response, fixture->yield);
}

enum rewrite_step rewrite_fixture_begin(struct rewrite_fixture *fixture,
                                        int key,
                                        int version,
                                        const void *request)
{
    const struct api *api = api_find(key);
    fixture->frame.len = 0;
    frame_begin_request(&fixture->frame, api, version, CORRELATION_ID, SPAN_LITERAL("client"));
    codec_encode(
        api->request(), version,
        request != NULL ? request : codec_new(&fixture->committed.arena, api->request(), 1),
        &fixture->frame);
    frame_end_response(&fixture->frame, 0);
    return rewrite_fixture_begin_frame(fixture, buf_span(&fixture->frame));
}

struct span rewrite_fixture_encode_response(struct rewrite_fixture *fixture, const void *response)
{
    const struct rewrite *a = &fixture->rewrite;
    fixture->response.len = 0;
    frame_begin_response(&fixture->response, a->api, a->req.api_version, CORRELATION_ID);
    codec_encode(a->api->response(), a->req.api_version, response, &fixture->response);
    frame_end_response(&fixture->response, 0);
    return buf_span(&fixture->response);
}

enum rewrite_step rewrite_fixture_end(struct rewrite_fixture *fixture, const void *response)
{
    return rewrite_fixture_end_frame(
        fixture, response == NULL ? SPAN_NULL : rewrite_fixture_encode_response(fixture, response));
}

static struct reader read_out(struct rewrite_fixture *fixture)
{
    struct span out = arena_copy(&fixture->committed.arena, buf_span(&fixture->rewrite.out));
    struct reader reader = reader_of(out);
    ensure(reader_be32(&reader) == out.len - FRAME_PREFIX_BYTES);
    return reader;
}

static const void *decode(struct rewrite_fixture *fixture,
                          const struct kafka_schema *schema,
                          struct reader *reader)
{
    void *message = arena_alloc(&fixture->committed.arena, schema->size);
    ensure(codec_decode_trusted(schema, fixture->rewrite.req.api_version, reader,
                                &fixture->committed.arena, message) == CODEC_OK);
    ensure(reader_left(reader) == 0);
    return message;
}

const void *rewrite_fixture_forwarded(struct rewrite_fixture *fixture)
{
    struct request_header header;
    const struct api *api;
    ensure(fixture->step == REWRITE_FORWARD);
    struct reader reader = read_out(fixture);
    ensure(frame_read_header(&reader, &header, &api) == CODEC_OK);
    ensure(header.correlation_id == fixture->rewrite.header.correlation_id);
    return decode(fixture, api->request(), &reader);
}

const void *rewrite_fixture_response(struct rewrite_fixture *fixture)
{
    const struct rewrite *a = &fixture->rewrite;
    int32_t correlation_id;
    ensure(fixture->step == REWRITE_RESPOND);
    ensure(memmem(a->out.data, a->out.len, FIXTURE_SECRET, strlen(FIXTURE_SECRET)) == NULL);
    struct reader reader = read_out(fixture);
    ensure(frame_read_response_header(&reader, a->api, a->req.api_version, &correlation_id) ==
           CODEC_OK);
    ensure(correlation_id == a->header.correlation_id);
    return decode(fixture, a->api->response(), &reader);
}
