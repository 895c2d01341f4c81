#include "server/core/state/kafka_cluster.h"

#include <stdlib.h>

#include "rpc/base/memory.h"
#include "rpc/kafka/codec.h"
#include "server/core/containers/hash.h"
#include "server/core/limits.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/state_edit.h"
#include "server/core/state/state_size.h"

const struct kafka_cluster *kafka_cluster_of(const struct state *state)
{
    return state->kafka;
}

static int compare_broker(const void *id, const void *row)
{
    int32_t wanted = *(const int32_t *)id;
    const struct record_kafka_broker *broker = row;
    if (wanted == broker->id) {
        return 0;
    }
    return wanted < broker->id ? -1 : 1;
}

static int compare_api(const void *key, const void *row)
{
    return *(const int16_t *)key - ((const struct record_kafka_api *)row)->key;
}

const struct record_kafka_broker *kafka_cluster_broker(const struct kafka_cluster *cluster,
                                                       int32_t id)
{
    if (cluster == NULL) {
        return NULL;
    }
    return bsearch(&id, cluster->record.brokers, (size_t)cluster->record.brokers_count,
                   sizeof *cluster->record.brokers, compare_broker);
}

const struct record_kafka_api *kafka_cluster_api(const struct kafka_cluster *cluster, int16_t key)
{
    if (cluster == NULL) {
        return NULL;
    }
    return bsearch(&key, cluster->record.apis, (size_t)cluster->record.apis_count,
                   sizeof *cluster->record.apis, compare_api);
}

static bool is_text(struct span text)
{
    return text.len >= 1 && text.len <= LIMIT_KAFKA_TEXT_BYTES;
}

static bool is_broker_valid(const struct record_kafka_broker *broker)
{
    if (!is_text(broker->host) || broker->rack.len > LIMIT_KAFKA_TEXT_BYTES) {
        return false;
    }
    bool has_valid_port = broker->port >= 1 && broker->port <= UINT16_MAX;
    bool has_valid_slot = broker->slot >= -1 && broker->slot < LIMIT_KAFKA_BROKERS;
    return has_valid_port && has_valid_slot;
}

static bool are_brokers_valid(const struct record_kafka_cluster *fields)
{
    if (fields->brokers_count > LIMIT_KAFKA_BROKERS) {
        return false;
    }
    bool is_taken[LIMIT_KAFKA_BROKERS] = {false};
    int32_t last_id = -1;
    for (int32_t i = 0; i < fields->brokers_count; i++) {
        const struct record_kafka_broker *broker = &fields->brokers[i];
        if (broker->id <= last_id || !is_broker_valid(broker)) {
            return false;
        }
        last_id = broker->id;

        /* A slot stands for a port of the gateway, which can lead to only one broker. */
        if (broker->slot >= 0) {
            if (is_taken[broker->slot]) {
                return false;
            }
            is_taken[broker->slot] = true;
        }
    }
    return true;
}

static bool are_apis_valid(const struct record_kafka_cluster *fields)
{
    if (fields->apis_count > LIMIT_KAFKA_APIS) {
        return false;
    }
    int last_key = -1;
    for (int32_t i = 0; i < fields->apis_count; i++) {
        if (fields->apis[i].key <= last_key) {
            return false;
        }
        last_key = fields->apis[i].key;
    }
    return true;
}

static bool are_features_valid(const struct record_kafka_cluster *fields)
{
    if (fields->features_count > LIMIT_KAFKA_FEATURES) {
        return false;
    }
    for (int32_t i = 0; i < fields->features_count; i++) {
        if (!is_text(fields->features[i].name)) {
            return false;
        }
    }
    return true;
}

bool kafka_cluster_is_valid(const struct record_kafka_cluster *fields)
{
    if (!is_text(fields->cluster_id) || fields->groups.len > LIMIT_GROUP_LIST_BYTES) {
        return false;
    }
    return are_apis_valid(fields) && are_features_valid(fields) && are_brokers_valid(fields);
}

/* Copies [size] bytes to [*out], and advances it. */
static void *copy_to(uint8_t **out, const void *bytes, size_t size)
{
    void *at = *out;
    if (size > 0) {
        memcpy(at, bytes, size);
    }
    *out += size;
    return at;
}

/* The version is one allocation. Its strings borrow from its own copy of the body. */
static struct kafka_cluster *version_new(const struct record_kafka_cluster *fields)
{
    size_t brokers_size = (size_t)fields->brokers_count * sizeof *fields->brokers;
    size_t features_size = (size_t)fields->features_count * sizeof *fields->features;
    size_t apis_size = (size_t)fields->apis_count * sizeof *fields->apis;
    struct buf body = BUF_EMPTY;
    codec_encode(record_kafka_cluster_schema(), 0, fields, &body);

    struct kafka_cluster *cluster =
        memory_new(sizeof *cluster + brokers_size + features_size + apis_size + body.len);
    uint8_t *out = (uint8_t *)(cluster + 1);
    uint8_t *own_body = out + brokers_size + features_size + apis_size;
    memcpy(own_body, body.data, body.len);
    cluster->body = span_of(own_body, body.len);
    cluster->hash = hash_end(hash_span(hash_begin(ROW_HASH_KAFKA_CLUSTER), cluster->body));

    /* Decoding makes the strings point into that body. It leaves the arrays in the arena. */
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    const struct record_kafka_cluster *decoded =
        record_decode(RECORD_KAFKA_CLUSTER, 0, cluster->body, &arena);
    cluster->record = *decoded;
    cluster->record.brokers = copy_to(&out, cluster->record.brokers, brokers_size);
    cluster->record.features = copy_to(&out, cluster->record.features, features_size);
    cluster->record.apis = copy_to(&out, cluster->record.apis, apis_size);
    arena_close(&arena);
    buf_close(&body);
    return cluster;
}

static void account(struct state *state, int sign)
{
    if (state->kafka != NULL) {
        state->rows_hash += (uint64_t)sign * state->kafka->hash;
        state->totals.stored_size += sign * state_size_of_text(state->kafka->body.len);
    }
}

void kafka_cluster_set(struct state *state, const struct record_kafka_cluster *fields)
{
    struct kafka_cluster *old = state->kafka;
    account(state, -1);
    state->kafka = NULL;
    if (fields != NULL) {
        state->kafka = version_new(fields);
        state->kafka->cow_epoch = state->cow.current;
    }
    account(state, 1);
    if (old != NULL) {
        cow_drop(&state->cow, old, old->cow_epoch);
    }
}
