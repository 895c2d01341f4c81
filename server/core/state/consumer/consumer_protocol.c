#include "server/core/state/consumer/consumer_protocol.h"

#include "rpc/base/minmax.h"
#include "rpc/base/reader.h"
#include "rpc/kafka/codec.h"

/* The last version of both structs. Later versions can only append fields. [replicated] */
enum { LAST_VERSION = 3 };

static bool decode(const struct kafka_schema *schema,
                   int16_t version,
                   struct reader reader,
                   struct arena *arena,
                   void *out,
                   struct yield *yield)
{
    if (version < 0) {
        return false;
    }
    int known = min(version, LAST_VERSION);
    return codec_decode_yielding(schema, known, &reader, arena, out, yield) == CODEC_OK;
}

bool consumer_protocol_read_subscription(struct span bytes,
                                         struct arena *arena,
                                         struct consumer_protocol_subscription *subscription)
{
    return consumer_protocol_read_subscription_yielding(bytes, arena, subscription, NULL);
}

bool consumer_protocol_read_subscription_yielding(
    struct span bytes,
    struct arena *arena,
    struct consumer_protocol_subscription *subscription,
    struct yield *yield)
{
    const struct kafka_schema *schema = consumer_protocol_subscription_schema();
    struct reader reader = reader_of(bytes);
    int16_t version = (int16_t)reader_be16(&reader);
    if (reader_is_failed(&reader) || version < 0) {
        return false;
    }
    if (decode(schema, version, reader, arena, subscription, yield)) {
        return true;
    }
    /* Some clients omit the fields of the version that they announce. */
    return decode(schema, 0, reader, arena, subscription, yield);
}

int16_t consumer_protocol_version(struct span bytes)
{
    struct reader reader = reader_of(bytes);
    int16_t version = (int16_t)reader_be16(&reader);
    if (reader_is_failed(&reader) || version < 0) {
        return 0;
    }
    return version;
}

bool consumer_protocol_read_assignment(struct span bytes,
                                       struct arena *arena,
                                       struct consumer_protocol_assignment *assignment)
{
    const struct kafka_schema *schema = consumer_protocol_assignment_schema();
    struct reader reader = reader_of(bytes);
    if (span_is_empty(bytes)) {
        codec_set_defaults(schema, assignment);
        return true;
    }
    int16_t version = (int16_t)reader_be16(&reader);
    if (reader_is_failed(&reader)) {
        return false;
    }
    return decode(schema, version, reader, arena, assignment, NULL);
}

void consumer_protocol_write_assignment(struct buf *out,
                                        int16_t version,
                                        const struct consumer_protocol_assignment *assignment)
{
    int known = min(version, LAST_VERSION);
    buf_put_be16(out, (uint16_t)known);
    codec_encode(consumer_protocol_assignment_schema(), known, assignment, out);
}

bool consumer_protocol_is_builtin(struct span name)
{
    /* Kafka's four, KafkaJS's and kafka-go's. */
    static const char *const names[] = {
        "range",        "roundrobin", "sticky", "cooperative-sticky", "RoundRobinAssigner",
        "rack-affinity"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (span_equal(name, span_from_cstr(names[i]))) {
            return true;
        }
    }
    return false;
}
