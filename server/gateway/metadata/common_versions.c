#include "server/gateway/metadata/common_versions.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/schema.h"

/* Intersects two ranges of versions. A range is empty if its maximum is below its minimum. */
static void narrow(int16_t *our_min, int16_t *our_max, int16_t their_min, int16_t their_max)
{
    *our_min = (int16_t)max(*our_min, their_min);
    *our_max = (int16_t)min(*our_max, their_max);
}

static struct span name_of(const struct common_versions_feature *feature)
{
    return span_of(feature->name, feature->name_len);
}

/* Keeps features sorted, since brokers list them in different orders. */
static void add_feature(struct common_versions *common, struct span name)
{
    int32_t at = common->features_count;
    bool is_valid_name = name.len > 0 && name.len <= LIMIT_KAFKA_TEXT_BYTES;
    if (at == LIMIT_KAFKA_FEATURES || !is_valid_name) {
        return;
    }
    for (; at > 0 && span_compare(name_of(&common->features[at - 1]), name) > 0; at--) {
        common->features[at] = common->features[at - 1];
    }
    common->features[at] =
        (struct common_versions_feature){.is.max_version = INT16_MAX, .name_len = name.len};
    memcpy(common->features[at].name, name.data, name.len);
    common->features_count++;
}

static const struct record_kafka_feature *find_feature(const struct record_kafka_cluster *reported,
                                                       struct span name)
{
    for (int32_t i = 0; i < reported->features_count; i++) {
        if (span_equal(reported->features[i].name, name)) {
            return &reported->features[i];
        }
    }
    return NULL;
}

static void intersect_apis(struct common_versions *common,
                           const struct record_kafka_cluster *reported)
{
    /* An API that the broker does not list has an empty range. */
    struct record_kafka_api theirs[LIMIT_KAFKA_APIS];
    for (int16_t key = 0; key < LIMIT_KAFKA_APIS; key++) {
        theirs[key] = (struct record_kafka_api){.key = key, .max_version = -1};
    }
    for (int32_t i = 0; i < reported->apis_count; i++) {
        if (reported->apis[i].key >= 0 && reported->apis[i].key < LIMIT_KAFKA_APIS) {
            theirs[reported->apis[i].key] = reported->apis[i];
        }
    }

    for (int16_t key = 0; key < LIMIT_KAFKA_APIS; key++) {
        struct record_kafka_api *api = &common->apis[key];
        if (common->responses == 0) {
            *api = theirs[key];
        } else {
            narrow(&api->min_version, &api->max_version, theirs[key].min_version,
                   theirs[key].max_version);
        }
    }
}

static void intersect_features(struct common_versions *common,
                               const struct record_kafka_cluster *reported)
{
    /* A feature that the first broker lacks cannot be common to all. */
    bool is_first = common->responses == 0;
    for (int32_t i = 0; is_first && i < reported->features_count; i++) {
        add_feature(common, reported->features[i].name);
    }
    bool is_newer = is_first || reported->features_epoch > common->epoch;
    if (is_newer) {
        common->epoch = reported->features_epoch;
    }

    for (int32_t i = 0; i < common->features_count; i++) {
        static const struct record_kafka_feature unsupported = {.max_version = -1};
        struct record_kafka_feature *ours = &common->features[i].is;
        const struct record_kafka_feature *theirs =
            find_feature(reported, name_of(&common->features[i]));
        if (theirs == NULL) {
            theirs = &unsupported;
        }
        narrow(&ours->min_version, &ours->max_version, theirs->min_version, theirs->max_version);
        if (is_newer) {
            ours->level = theirs->level;
        }
    }
}

static void intersect(struct common_versions *common, const struct record_kafka_cluster *reported)
{
    intersect_apis(common, reported);
    intersect_features(common, reported);
    common->responses++;
}

void common_versions_add_stored(struct common_versions *common, const struct kafka_cluster *known)
{
    intersect(common, &known->record);
}

void common_versions_add(struct common_versions *common,
                         const struct api_versions_response *response)
{
    struct record_kafka_api apis[LIMIT_KAFKA_APIS];
    struct record_kafka_feature features[LIMIT_KAFKA_FEATURES];
    struct record_kafka_cluster reported = {
        .apis = apis,
        .apis_count = min(response->api_keys_count, LIMIT_KAFKA_APIS),
        .features = features,
        .features_count = min(response->supported_features_count, LIMIT_KAFKA_FEATURES),
        .features_epoch = response->finalized_features_epoch,
    };

    for (int32_t i = 0; i < reported.apis_count; i++) {
        const struct api_versions_response_api_key *api = &response->api_keys[i];
        apis[i] = (struct record_kafka_api){api->api_key, api->min_version, api->max_version};
    }
    for (int32_t i = 0; i < reported.features_count; i++) {
        const struct api_versions_response_supported_feature *from =
            &response->supported_features[i];
        features[i] =
            (struct record_kafka_feature){from->name, from->min_version, from->max_version, 0};
        for (int32_t k = 0; k < min(response->finalized_features_count, LIMIT_KAFKA_FEATURES);
             k++) {
            if (span_equal(response->finalized_features[k].name, from->name)) {
                features[i].level = response->finalized_features[k].max_version_level;
            }
        }
    }

    intersect(common, &reported);
}

void common_versions_write(const struct common_versions *common,
                           struct arena *arena,
                           struct record_kafka_cluster *record)
{
    record->apis = arena_alloc(arena, sizeof common->apis);
    record->features = arena_alloc(arena, LIMIT_KAFKA_FEATURES * sizeof *record->features);
    record->apis_count = 0;
    record->features_count = 0;
    record->features_epoch = common->epoch;
    for (int32_t key = 0; key < LIMIT_KAFKA_APIS; key++) {
        if (common->apis[key].min_version <= common->apis[key].max_version) {
            record->apis[record->apis_count++] = common->apis[key];
        }
    }
    for (int32_t i = 0; i < common->features_count; i++) {
        struct record_kafka_feature feature = common->features[i].is;
        if (feature.min_version <= feature.max_version) {
            feature.name = arena_copy(arena, name_of(&common->features[i]));
            record->features[record->features_count++] = feature;
        }
    }
}
