#include "server/core/state/records/record.h"

#include "rpc/base/ensure.h"
#include "rpc/kafka/codec.h"

#define RECORD(name_, type_, number_, version_) HEAD(name_, 0, version_, 0)
#define SCHEMA_ROWS "server/core/state/records/records.def"
#include "rpc/kafka/schema_tables.h"
#undef RECORD

typedef const struct kafka_schema *schema_fn(void);

static schema_fn *const schemas[RECORD_TYPES_END] = {
#define RECORD(name_, type_, number_, version_) [number_] = name_##_schema,
#include "rpc/kafka/schema_messages.h"
#undef RECORD
};

const struct kafka_schema *record_schema(unsigned type)
{
    if (type >= RECORD_TYPES_END || schemas[type] == NULL) {
        return NULL;
    }
    return schemas[type]();
}

void record_append(struct buf *out, enum record_type type, const void *body)
{
    const struct kafka_schema *schema = record_schema(type);
    ensure(schema != NULL);
    buf_put_u8(out, (uint8_t)type);
    buf_put_u8(out, (uint8_t)schema->max_version);
    codec_encode(schema, schema->max_version, body, out);
}

static const void *decode(const struct kafka_schema *schema,
                          uint8_t version,
                          struct reader *reader,
                          struct arena *arena)
{
    void *body = arena_alloc(arena, schema->size);
    enum codec_error error = codec_decode_trusted(schema, version, reader, arena, body);
    return error == CODEC_OK ? body : NULL;
}

int record_read(struct reader *reader, struct arena *arena, struct record *record)
{
    if (!reader_is_failed(reader) && reader_left(reader) == 0) {
        return 0;
    }

    uint8_t type = reader_u8(reader);
    uint8_t version = reader_u8(reader);
    const struct kafka_schema *schema = record_schema(type);
    const uint8_t *at = reader->at;
    if (schema == NULL || reader_is_failed(reader)) {
        return -1;
    }

    const void *body = decode(schema, version, reader, arena);
    if (body == NULL) {
        return -1;
    }
    *record = (struct record){
        .type = (enum record_type)type,
        .version = version,
        .bytes = span_of(at, (size_t)(reader->at - at)),
        .body = body,
    };
    return 1;
}

const void *record_decode(enum record_type type,
                          uint8_t version,
                          struct span bytes,
                          struct arena *arena)
{
    const struct kafka_schema *schema = record_schema((unsigned)type);
    if (schema == NULL) {
        return NULL;
    }
    struct reader reader = reader_of(bytes);
    const void *body = decode(schema, version, &reader, arena);
    if (body == NULL || reader_left(&reader) != 0) {
        return NULL;
    }
    return body;
}

const char *rebalance_cause_name(enum rebalance_cause cause)
{
    static const char *const names[] = {
        [CAUSE_NONE] = "none",         [CAUSE_JOIN] = "join",
        [CAUSE_CHANGE] = "change",     [CAUSE_LEAVE] = "leave",
        [CAUSE_SESSION] = "session",   [CAUSE_REJOIN] = "rejoin",
        [CAUSE_SYNC] = "sync",         [CAUSE_OPERATOR] = "operator",
        [CAUSE_FAILOVER] = "failover", [CAUSE_SIZE] = "size",
        [CAUSE_TOPICS] = "topics",     [CAUSE_LOAD] = "load",
        [CAUSE_CRASH] = "crash",       [CAUSE_WATCHDOG] = "watchdog",
        [CAUSE_FAILURE] = "failure",   [CAUSE_SETTINGS] = "settings",
        [CAUSE_PAUSE] = "pause",       [CAUSE_RESUME] = "resume",
        [CAUSE_PIN] = "pin",           [CAUSE_UNPIN] = "unpin",
        [CAUSE_DRAIN] = "drain",       [CAUSE_UNDRAIN] = "undrain",
        [CAUSE_DELAY] = "delay",       [CAUSE_BACKOFF] = "backoff",
        [CAUSE_WARMUP] = "warmup",     [CAUSE_SEEK] = "seek",
        [CAUSE_SCALE_UP] = "scale_up", [CAUSE_SCALE_DOWN] = "scale_down",
    };
    ensure((size_t)cause < sizeof names / sizeof names[0] && names[cause] != NULL);
    return names[cause];
}
