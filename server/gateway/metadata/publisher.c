#include "server/gateway/metadata/publisher.h"

#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/codec.h"
#include "server/core/containers/deadline.h"
#include "server/core/state/kafka_cluster.h"
#include "server/core/state/state.h"

void publisher_init(struct publisher *publisher, struct driver *driver, struct alarm *alarm)
{
    *publisher = (struct publisher){.driver = driver, .alarm = alarm};
    arena_init(&publisher->arena, SIZE_MAX);
}

void publisher_close(struct publisher *publisher)
{
    ensure(!publisher->is_in_flight);
    arena_close(&publisher->arena);
}

static void on_response(struct request *req, const void *response)
{
    struct publisher *publisher = container_of(req, struct publisher, req);
    publisher->is_in_flight = false;
    publisher->response = response;
    alarm_schedule(publisher->alarm, driver_now_ms(publisher->driver) + 1);
}

static void begin(struct publisher *publisher)
{
    ensure(!publisher->is_in_flight);
    arena_reset(&publisher->arena, 0);
    publisher->request = (struct kafka_update_request){0};
    publisher->response = NULL;
}

static void submit(struct publisher *publisher)
{
    publisher->is_in_flight = true;
    publisher->req = (struct request){
        .api_key = REQUEST_KAFKA_UPDATE,
        .body = &publisher->request,
        .client_id = SPAN_LITERAL("gateway"),
        .client_host = SPAN_LITERAL("-"),
        .arena = &publisher->arena,
        .responded = on_response,
    };
    driver_request(publisher->driver, &publisher->req);
}

/* ---- The cluster ---- */

static bool is_unchanged(const struct record_kafka_broker *broker,
                         const struct record_kafka_broker *was)
{
    bool has_same_status = was->is_listed == broker->is_listed && was->slot == broker->slot;
    bool has_same_address = was->port == broker->port && span_equal(was->host, broker->host);
    return has_same_status && has_same_address;
}

static void log_broker(const struct record_kafka_broker *broker,
                       const struct record_kafka_broker *was)
{
    struct log_text host;
    if (was != NULL && is_unchanged(broker, was)) {
        return;
    }
    if (broker->slot < 0) {
        log_event(LOG_LEVEL_ERROR,
                  "kafka_broker_without_port broker=%d effect=\"clients cannot reach its "
                  "partitions\" advice=\"widen gateway.ports, and keep gateway.node.id.base above "
                  "all brokers' ids\"",
                  broker->id);
        return;
    }
    log_event(LOG_LEVEL_INFO, "%s broker=%d slot=%d host=%s port=%d",
              broker->is_listed ? "kafka_broker_listed" : "kafka_broker_unlisted", broker->id,
              broker->slot, log_text(&host, broker->host), broker->port);
}

bool publisher_send_cluster(struct publisher *publisher, const struct record_kafka_cluster *cluster)
{
    const struct kafka_cluster *known = kafka_cluster_of(driver_state(publisher->driver));
    struct buf body = BUF_EMPTY;
    codec_encode(record_kafka_cluster_schema(), 0, cluster, &body);
    bool has_changed = known == NULL || !span_equal(known->body, buf_span(&body));
    if (has_changed) {
        begin(publisher);
        /* Decoding the encoded record makes a deep copy. */
        struct span copy = arena_copy(&publisher->arena, buf_span(&body));
        publisher->request.cluster =
            record_decode(RECORD_KAFKA_CLUSTER, 0, copy, &publisher->arena);
        for (int32_t i = 0; i < cluster->brokers_count; i++) {
            log_broker(&cluster->brokers[i], kafka_cluster_broker(known, cluster->brokers[i].id));
        }
        submit(publisher);
    }
    buf_close(&body);
    return has_changed;
}

/* ---- Topics ---- */

static void *copy_batch(struct publisher *publisher,
                        const void *items,
                        size_t size,
                        size_t count,
                        int32_t *taken)
{
    *taken = (int32_t)min(count, LIMIT_KAFKA_BATCH);
    size_t bytes = size * (size_t)*taken;
    void *copy = arena_alloc(&publisher->arena, bytes);
    memcpy(copy, items, bytes);
    return copy;
}

void publisher_send_deleted(struct publisher *publisher, const struct uuid *gone, size_t count)
{
    struct kafka_update_request *request = &publisher->request;
    struct log_batch lines = {0};
    begin(publisher);
    request->gone = copy_batch(publisher, gone, sizeof *gone, count, &request->gone_count);
    for (int32_t i = 0; i < request->gone_count; i++) {
        const struct topic *topic = state_topic_by_uuid(driver_state(publisher->driver), &gone[i]);
        char line[LIMIT_TOPIC_NAME_BYTES + 100];
        if (topic != NULL) {
            snprintf(line, sizeof line, "kafka_topic_deleted topic=%.*s effect=\"offsets deleted\"",
                     (int)topic->name.len, (const char *)topic->name.data);
            log_batch_add(&lines, LOG_LEVEL_INFO, 0, line);
        }
    }
    log_batch_write(&lines);
    submit(publisher);
}

void publisher_send_topics(struct publisher *publisher,
                           const struct record_kafka_topic *topics,
                           size_t count)
{
    struct kafka_update_request *request = &publisher->request;
    begin(publisher);
    request->topics = copy_batch(publisher, topics, sizeof *topics, count, &request->topics_count);
    for (int32_t i = 0; i < request->topics_count; i++) {
        request->topics[i].name = arena_copy(&publisher->arena, topics[i].name);
    }
    submit(publisher);
}
