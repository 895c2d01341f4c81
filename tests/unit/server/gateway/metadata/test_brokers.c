/* The slots of brokers, and the versions that they have in common. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "rpc/kafka/schema.h"
#include "server/gateway/metadata/broker_slots.h"
#include "server/gateway/metadata/common_versions.h"
#include "server/gateway/metadata/limits.h"

static struct broker_slots slots;
static const struct broker_slots_rules rules = {.slots = 3, .id_end = 9, .reclaim_ms = 1000};

static void end(void)
{
    broker_slots_close(&slots);
}

TestSuite(brokers, .fini = end);

/* Each digit of [ids] is a broker; the first one responds. Returns "id=slot" for each broker, with
 * "?" if it is unlisted. */
static const char *handle(const char *ids, int64_t now_ms)
{
    static char result[100];
    struct metadata_response_broker reported[10];
    struct metadata_response list = {.cluster_id = SPAN_LITERAL("one"), .brokers = reported};
    for (const char *id = ids; *id != '\0'; id++) {
        reported[list.brokers_count++] =
            (struct metadata_response_broker){*id - '0', SPAN_LITERAL("host"), 9092, SPAN_NULL};
    }
    if (!broker_slots_update(&slots, NULL, &list, ids[0] - '0', &rules, now_ms)) {
        return "rejected";
    }
    for (int32_t i = 0, len = 0; i < slots.count; i++) {
        const struct record_kafka_broker *broker = &slots.brokers[i];
        len += snprintf(result + len, sizeof result - (size_t)len, " %d=%d%s", broker->id,
                        broker->slot, broker->is_listed ? "" : "?");
    }
    return result + 1;
}

Test(brokers, slots_stay_and_are_given_back_late)
{
    cr_assert_str_eq(handle("53", 0), "3=0 5=1");
    cr_assert_str_eq(handle("", 0), "rejected");
    cr_assert_str_eq(handle("355", 0), "rejected");
    cr_assert_str_eq(handle("5", 0), "3=0 5=1");
    cr_assert(broker_slots_has_missing(&slots));
    cr_assert_str_eq(handle("51", 0), "1=2 3=0? 5=1");
    cr_assert_str_eq(handle("513", 10), "1=2 3=0 5=1");
    handle("51", 20);
    handle("51", 20);
    cr_assert_str_eq(handle("51", 20 + METADATA_SYNC_SLOT_KEPT_MS - 1), "1=2 3=0? 5=1");
    cr_assert_str_eq(handle("519", 20 + METADATA_SYNC_SLOT_KEPT_MS), "1=2 5=1 9=-1");
}

Test(brokers, one_without_a_slot_gets_that_of_an_unlisted_one)
{
    cr_assert_str_eq(handle("1234", 0), "1=0 2=1 3=2 4=-1");
    handle("134", 0);
    handle("134", 0);
    cr_assert_str_eq(handle("134", rules.reclaim_ms - 1), "1=0 2=1? 3=2 4=-1");
    cr_assert_str_eq(handle("134", rules.reclaim_ms), "1=0 3=2 4=1");
}

Test(brokers, a_fenced_one_cannot_keep_itself_listed)
{
    handle("12", 0);
    handle("1", 0);
    handle("21", 0);
    cr_assert_str_eq(handle("1", 0), "1=0 2=1?");
}

Test(brokers, versions_are_those_that_all_have)
{
    struct api_versions_response_api_key old[] = {{3, 0, 10}, {0, 0, 9}, {7, 0, 1}, {999, 0, 1}};
    struct api_versions_response_api_key new[] = {{0, 3, 13}, {3, 0, 13}, {7, 2, 3}, {8, 0, 1}};
    struct api_versions_response_supported_feature features[] = {
        {SPAN_LITERAL("z"), 0, 2}, {SPAN_LITERAL("a"), 1, 5}, {SPAN_LITERAL("only"), 0, 1}};
    struct api_versions_response_finalized_feature level = {SPAN_LITERAL("z"), 2, 2};
    struct api_versions_response response = {.api_keys = new,
                                             .api_keys_count = 4,
                                             .supported_features = features,
                                             .supported_features_count = 3,
                                             .finalized_features = &level,
                                             .finalized_features_count = 1,
                                             .finalized_features_epoch = 8};
    static struct common_versions common;
    struct record_kafka_cluster all;
    struct arena arena;
    common_versions_add(&common, &response);
    response.api_keys = old;
    response.supported_features_count = 2;
    response.finalized_features_epoch = 7;
    level.max_version_level = 1;
    common_versions_add(&common, &response);
    arena_init(&arena, SIZE_MAX);
    common_versions_write(&common, &arena, &all);
    cr_assert_eq(all.apis_count, 2);
    cr_assert_arr_eq(all.apis, ((struct record_kafka_api[]){{0, 3, 9}, {3, 0, 10}}),
                     2 * sizeof *all.apis);
    cr_assert(all.features_count == 2 && all.features_epoch == 8);
    cr_assert(all.features[0].level == 0 && all.features[1].level == 2);
    arena_close(&arena);
}
