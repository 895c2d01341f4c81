#include "server/gateway/rewrite/metadata_wire.h"

#include <string.h>

#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"

enum { BROKERS_MAX = 1 << 16, REPLICAS_MAX = 1 << 15 };

/* ---- Fields before the topics ---- */

void metadata_wire_read_head(struct wire *wire, struct arena *arena, struct metadata_response *head)
{
    struct reader *reader = &wire->reader;
    codec_set_defaults(metadata_response_schema(), head);
    head->throttle_time_ms = 0;
    head->cluster_id = SPAN_NULL;
    head->controller_id = -1;

    if (wire->version >= 3) {
        head->throttle_time_ms = (int32_t)reader_be32(reader);
    }
    head->brokers_count = wire_read_count(wire, BROKERS_MAX);
    head->brokers = arena_alloc_raw(arena, (size_t)head->brokers_count * sizeof *head->brokers);
    for (int32_t i = 0; i < head->brokers_count; i++) {
        struct metadata_response_broker *broker = &head->brokers[i];
        broker->node_id = (int32_t)reader_be32(reader);
        broker->host = wire_read_string(wire);
        broker->port = (int32_t)reader_be32(reader);
        broker->rack = SPAN_NULL;
        if (wire->version >= 1) {
            broker->rack = wire_read_string(wire);
        }
        wire_read_end(wire);
        yield_steps(wire->yield, 1);
    }
    if (wire->version >= 2) {
        head->cluster_id = wire_read_string(wire);
    }
    if (wire->version >= 1) {
        head->controller_id = (int32_t)reader_be32(reader);
    }
    head->topics_count = wire_read_count(wire, INT32_MAX / 2);
}

void metadata_wire_write_head(const struct wire *wire,
                              const struct metadata_response *head,
                              struct buf *out)
{
    if (wire->version >= 3) {
        buf_put_be32(out, (uint32_t)head->throttle_time_ms);
    }
    wire_write_count(wire, head->brokers_count, out);
    for (int32_t i = 0; i < head->brokers_count; i++) {
        const struct metadata_response_broker *broker = &head->brokers[i];
        buf_put_be32(out, (uint32_t)broker->node_id);
        wire_write_string(wire, broker->host, out);
        buf_put_be32(out, (uint32_t)broker->port);
        if (wire->version >= 1) {
            wire_write_string(wire, broker->rack, out);
        }
        wire_write_end(wire, out);
        yield_step(wire->yield, broker->host.len + broker->rack.len);
    }
    if (wire->version >= 2) {
        wire_write_string(wire, head->cluster_id, out);
    }
    if (wire->version >= 1) {
        buf_put_be32(out, (uint32_t)head->controller_id);
    }
    wire_write_count(wire, head->topics_count, out);
}

/* ---- Topics ---- */

static void skip_broker_ids(struct wire *wire)
{
    int32_t count = wire_read_count(wire, REPLICAS_MAX);
    reader_take(&wire->reader, sizeof(int32_t) * (size_t)count);
}

static void walk_partition(struct wire *wire, struct metadata_wire_leaders leaders, struct buf *out)
{
    struct reader *reader = &wire->reader;
    const uint8_t *first = reader->at;
    const uint8_t *from = first;
    reader_be16(reader); /* error_code */
    uint32_t index = reader_be32(reader);
    int32_t leader = (int32_t)reader_be32(reader);
    bool needs_check = leaders.is_advertised != NULL && leader >= 0;
    if (needs_check && !leaders.is_advertised(leaders.ctx, leader)) {
        /* These three fields are replaced, with -1 for the leader. The copy begins after them. */
        buf_put_be16(out, KAFKA_LEADER_NOT_AVAILABLE);
        buf_put_be32(out, index);
        buf_put_be32(out, UINT32_MAX);
        from = reader->at;
    }

    if (wire->version >= 7) {
        reader_take(reader, sizeof(int32_t)); /* leader_epoch */
    }
    skip_broker_ids(wire); /* replica_nodes */
    skip_broker_ids(wire); /* isr_nodes */
    if (wire->version >= 5) {
        skip_broker_ids(wire); /* offline_replicas */
    }
    size_t bytes = reader_is_failed(reader) ? 0 : (size_t)(reader->at - first);
    wire_end_struct(wire, from, out);
    yield_step(wire->yield, bytes);
}

/* Reads one topic, and copies it unless [out] is NULL. */
static void walk_topic(struct wire *wire,
                       struct metadata_response_topic *topic,
                       struct metadata_wire_leaders leaders,
                       struct buf *out)
{
    struct reader *reader = &wire->reader;
    const uint8_t *from = reader->at;
    *topic = (struct metadata_response_topic){.error_code = (int16_t)reader_be16(reader)};
    topic->name = wire_read_string(wire);
    /* The name is copied as it is, and a client can decode a null one only from v12 on. */
    if (span_is_null(topic->name) && wire->version < 12) {
        reader_fail(reader);
    }
    if (wire->version >= 10) {
        const uint8_t *id = reader_take(reader, sizeof topic->topic_id);
        if (id != NULL) {
            memcpy(&topic->topic_id, id, sizeof topic->topic_id);
        }
    }
    if (wire->version >= 1) {
        topic->is_internal = reader_u8(reader) != 0;
    }
    topic->partitions_count = wire_read_count(wire, INT32_MAX);
    wire_copy_since(wire, from, out);
    for (int32_t i = 0; i < topic->partitions_count && !reader_is_failed(reader); i++) {
        walk_partition(wire, leaders, out);
    }
    from = reader->at;
    if (wire->version >= 8) {
        reader_take(reader, sizeof(int32_t)); /* topic_authorized_operations */
    }
    wire_end_struct(wire, from, out);
    yield_step(wire->yield, topic->name.len);
}

void metadata_wire_read_topic(struct wire *wire, struct metadata_response_topic *topic)
{
    walk_topic(wire, topic, (struct metadata_wire_leaders){0}, NULL);
}

void metadata_wire_copy_topic(struct wire *wire,
                              struct metadata_wire_leaders leaders,
                              struct buf *out)
{
    struct metadata_response_topic topic;
    walk_topic(wire, &topic, leaders, out);
}

void metadata_wire_copy_end(struct wire *wire, struct buf *out)
{
    const uint8_t *from = wire->reader.at;
    if (wire->version >= 8 && wire->version <= 10) {
        reader_take(&wire->reader, sizeof(int32_t)); /* cluster_authorized_operations */
    }
    if (wire->version >= 13) {
        reader_take(&wire->reader, sizeof(int16_t)); /* error_code */
    }
    wire_end_struct(wire, from, out);
}
