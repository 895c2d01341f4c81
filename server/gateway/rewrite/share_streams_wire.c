#include "server/gateway/rewrite/share_streams_wire.h"

#include "rpc/kafka/errors.h"
#include "server/gateway/rewrite/routes.h"

static bool is_batched(int16_t key)
{
    return key == ROUTE_KEY_ShareGroupDescribe || key == ROUTE_KEY_StreamsGroupDescribe ||
           key == ROUTE_KEY_DescribeShareGroupOffsets;
}

/* Skips the rest of a group in DescribeShareGroupOffsets. */
static void skip_topics(struct wire *wire)
{
    struct reader *reader = &wire->reader;
    /* The array may be null, which wire_read_count() rejects. Its encoded length is one too high.
     */
    for (uint32_t n = reader_uvarint32(reader); n > 1 && !reader_is_failed(reader); n--) {
        wire_read_string(wire);
        int32_t partitions = wire_read_count(wire, INT32_MAX);
        reader_take(reader, sizeof(int32_t) * (size_t)partitions);
        wire_read_end(wire);
        yield_steps(wire->yield, 1);
    }
    wire_read_end(wire);
}

bool share_streams_wire_read(struct wire request,
                             int16_t key,
                             struct arena *arena,
                             struct share_streams_groups *groups)
{
    groups->count = 1;
    if (is_batched(key)) {
        groups->count = wire_read_count(&request, SHARE_STREAMS_GROUPS_MAX);
    }
    groups->ids = arena_alloc(arena, (size_t)groups->count * sizeof *groups->ids);
    groups->errors = arena_alloc(arena, (size_t)groups->count * sizeof *groups->errors);
    for (int32_t i = 0; i < groups->count; i++) {
        struct span id = wire_read_string(&request);
        if (span_is_null(id)) {
            return false;
        }
        groups->ids[i] = arena_copy(arena, id);
        groups->errors[i].error = KAFKA_NOT_COORDINATOR;
        yield_step(request.yield, id.len);
        if (key == ROUTE_KEY_DescribeShareGroupOffsets) {
            skip_topics(&request);
        }
    }
    return !reader_is_failed(&request.reader);
}

/* Encoded default values. NIL and EMPTY are strings or arrays. */
#define I8 "\0"
#define I32 "\0\0\0\0"
#define I64 I32 I32
#define NIL "\0"
#define EMPTY "\1"
#define NO_STRUCT "\xff"
#define NO_OPERATIONS "\x80\0\0\0"

/* The fields that follow the error and the group id, in the order of Kafka's definitions. */
static struct span remaining_fields(int16_t key, int16_t version)
{
    switch (key) {
        case ROUTE_KEY_ShareGroupHeartbeat:
            return SPAN_LITERAL(NIL I32 I32 NO_STRUCT);
        case ROUTE_KEY_ShareGroupDescribe:
            return SPAN_LITERAL(EMPTY I32 I32 EMPTY EMPTY NO_OPERATIONS);
        case ROUTE_KEY_StreamsGroupHeartbeat:
            return version == 0 ? SPAN_LITERAL(EMPTY I32 I32 I32 I32 EMPTY NIL NIL NIL I32 NIL)
                                : SPAN_LITERAL(EMPTY I32 I32 I32 I64 EMPTY NIL NIL NIL I8 I32 NIL);
        case ROUTE_KEY_StreamsGroupDescribe:
            return version == 0
                       ? SPAN_LITERAL(EMPTY I32 I32 NO_STRUCT EMPTY NO_OPERATIONS)
                       : SPAN_LITERAL(EMPTY I32 I32 NO_STRUCT EMPTY NO_OPERATIONS NO_STRUCT I8 NIL);
        case ROUTE_KEY_AlterShareGroupOffsets:
        case ROUTE_KEY_DeleteShareGroupOffsets:
            return SPAN_LITERAL(EMPTY);
        default:
            return SPAN_EMPTY;
    }
}

static void write_group(const struct wire *wire,
                        int16_t key,
                        struct span id,
                        struct request_error failure,
                        struct buf *out)
{
    bool is_id_first = key == ROUTE_KEY_DescribeShareGroupOffsets;
    if (is_id_first) {
        wire_write_string(wire, id, out);
        wire_write_count(wire, 0, out); /* topics */
    }
    buf_put_be16(out, (uint16_t)failure.error);
    wire_write_string(wire, failure.text, out);
    if (is_batched(key) && !is_id_first) {
        wire_write_string(wire, id, out);
    }
    struct span rest = remaining_fields(key, wire->version);
    buf_append(out, rest.data, rest.len);
    wire_write_end(wire, out);
}

void share_streams_wire_write(const struct wire *response,
                              int16_t key,
                              const struct share_streams_groups *groups,
                              struct buf *out)
{
    buf_put_be32(out, 0); /* throttle_time_ms */
    if (is_batched(key)) {
        wire_write_count(response, groups->count, out);
    }
    for (int32_t i = 0; i < groups->count; i++) {
        write_group(response, key, groups->ids[i], groups->errors[i], out);
        yield_step(response->yield, groups->ids[i].len);
    }
    if (is_batched(key)) {
        wire_write_end(response, out);
    }
}
