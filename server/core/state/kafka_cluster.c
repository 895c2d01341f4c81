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
    int32_t a = *(const int32_t *)id, b = ((const struct record_kafka_broker *)row)->id;
    return (a > b) - (a < b);
}

static int compare_api(const void *key, const void *row)
{
    return *(const int16_t *)key - ((const struct record_kafka_api *)row)->key;
}

const struct record_kafka_broker *kafka_cluster_broker(const struct kafka_cluster *cluster,
                                                       int32_t id)
{
    return cluster == NULL
               ? NULL
               : bsearch(&id, cluster->record.brokers, (size_t)cluster->record.brokers_count,
                         sizeof *cluster->record.brokers, compare_broker);
}

const struct record_kafka_api *kafka_cluster_api(const struct kafka_cluster *cluster, int16_t key)
{
    return cluster == NULL ? NULL
                           : bsearch(&key, cluster->record.apis, (size_t)cluster->record.apis_count,
                                     sizeof *cluster->record.apis, compare_api);
}

static bool is_text(struct span text)
{
    return text.len >= 1 && text.len <= LIMIT_KAFKA_TEXT_BYTES;
}

static bool are_brokers_valid(const struct record_kafka_cluster *fields)
{
    bool is_taken[LIMIT_KAFKA_BROKERS] = {false};
    for (int32_t i = 0; i < fields->brokers_count; i++) {
        const struct record_kafka_broker *broker = &fields->brokers[i];
        if (broker->id <= (i == 0 ? -1 : broker[-1].id) || !is_text(broker->host) ||
            broker->port < 1 || broker->port > UINT16_MAX ||
            broker->rack.len > LIMIT_KAFKA_TEXT_BYTES || broker->slot < -1 ||
            broker->slot >= LIMIT_KAFKA_BROKERS || (broker->slot >= 0 && is_taken[broker->slot])) {
            return false;
        }
        if (broker->slot >= 0) {
            is_taken[broker->slot] = true;
        }
    }
    return true;
}

bool kafka_cluster_is_valid(const struct record_kafka_cluster *fields)
{
    bool is_valid = is_text(fields->cluster_id) && fields->apis_count <= LIMIT_KAFKA_APIS &&
                    fields->groups.len <= LIMIT_GROUP_LIST_BYTES &&
                    fields->features_count <= LIMIT_KAFKA_FEATURES &&
                    fields->brokers_count <= LIMIT_KAFKA_BROKERS;
    for (int32_t i = 0; is_valid && i < fields->apis_count; i++) {
        is_valid = fields->apis[i].key > (i == 0 ? -1 : fields->apis[i - 1].key);
    }
    for (int32_t i = 0; is_valid && i < fields->features_count; i++) {
        is_valid = is_text(fields->features[i].name);
    }
    return is_valid && are_brokers_valid(fields);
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
    size_t brokers = (size_t)fields->brokers_count * sizeof *fields->brokers;
    size_t features = (size_t)fields->features_count * sizeof *fields->features;
    size_t apis = (size_t)fields->apis_count * sizeof *fields->apis;
    struct buf body = BUF_EMPTY;
    struct arena arena;
    codec_encode(record_kafka_cluster_schema(), 0, fields, &body);
    struct kafka_cluster *k = memory_new(sizeof *k + brokers + features + apis + body.len);
    uint8_t *out = (uint8_t *)(k + 1);
    k->body = span_of(memcpy(out + brokers + features + apis, body.data, body.len), body.len);
    k->hash = hash_end(hash_span(hash_begin(ROW_HASH_KAFKA_CLUSTER), k->body));
    arena_init(&arena, SIZE_MAX);
    k->record = *(const struct record_kafka_cluster *)record_decode(RECORD_KAFKA_CLUSTER, 0,
                                                                    k->body, &arena);
    k->record.brokers = copy_to(&out, k->record.brokers, brokers);
    k->record.features = copy_to(&out, k->record.features, features);
    k->record.apis = copy_to(&out, k->record.apis, apis);
    arena_close(&arena);
    buf_close(&body);
    return k;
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
    state->kafka = fields == NULL ? NULL : version_new(fields);
    account(state, 1);
    if (state->kafka != NULL) {
        state->kafka->cow_epoch = state->cow.current;
    }
    if (old != NULL) {
        cow_drop(&state->cow, old, old->cow_epoch);
    }
}
