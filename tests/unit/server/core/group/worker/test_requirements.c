/* Shards that require labels (docs/guides/stateful.md). */
#include <criterion/criterion.h>
#include <stdio.h>

#include "rpc/kafka/errors.h"
#include "server/core/state/consumer/consumer_group.h"
#include "server/core/state/topic/requirements.h"
#include "server/core/state/topic/shard_names.h"
#include "tests/unit/server/core/group/worker/service.h"

enum { A, B, C };

TestSuite(requirements, .init = service_init, .fini = fixture_close);

static const struct group *group(void)
{
    return state_group(coordinator_state(fixture.harness.core), SPAN_LITERAL("g"))->committed;
}

static const struct topic *topic(void)
{
    return state_topic(coordinator_state(fixture.harness.core), SPAN_LITERAL("t"));
}

static bool requires(const char *name, const char *labels)
{
    int32_t partition = shard_names_find(topic(), span_from_cstr(name));
    return requirements_are(topic(), partition, span_from_cstr(labels));
}

static int start(const char *labels)
{
    return service_start((struct service_options){.labels = labels});
}

static void expect_owner(int32_t first, int32_t count, int worker)
{
    for (int32_t i = first; i < first + count; i++) {
        cr_assert_eq(service.owner[i], worker, "s%d is at %d", i, service.owner[i]);
    }
}

/* A has a GPU, and s0 to s3 need one. */
static void begin(void)
{
    service_require(0, 4, "gpu");
    service_require(4, 8, nullptr);
    start("gpu,big");
    start(nullptr);
    start("big");
    SERVICE_EXPECT("4 4 4");
    expect_owner(0, 4, A);
    service.counts = (struct service_counts){0};
}

Test(requirements, a_shard_needs_all_its_labels_and_a_rack_is_one)
{
    service_require(0, 1, "gpu,rack=b");
    service_require(1, 1, "gpu,eu");
    service_start((struct service_options){.labels = "gpu", .rack = "a"});
    service_start((struct service_options){.labels = "gpu", .rack = "b"});
    service_start((struct service_options){.labels = "eu", .rack = "b"});
    SERVICE_EXPECT("0 1 0");
    start("eu,gpu");
    SERVICE_EXPECT("0 1 0 1");
}

Test(requirements, a_change_is_a_handover_with_a_warm_up)
{
    begin();
    int32_t shard = 4;
    while (service.owner[shard] != B) {
        shard++;
    }
    service.workers[A].is_slow = service.workers[C].is_slow = true;
    cr_assert_eq(service_require(shard, 1, "big")->requirements_changed, 1);
    service_settle();
    cr_assert_eq(service.owner[shard], B);

    service.workers[A].is_slow = service.workers[C].is_slow = false;
    SERVICE_EXPECT("4 4 4");
    cr_assert_eq(service.owner[shard], C);
    cr_assert_eq(service.counts.warm_starts, 2); /* and one in exchange */
    cr_assert_eq(service.counts.cold_starts, 0);
}

Test(requirements, without_a_member_that_qualifies_the_shard_stops_and_the_group_is_calm)
{
    begin();
    service_require(0, 1, "tpu");
    service_settle();
    cr_assert_eq(service.owner[0], NOBODY);

    int32_t epoch = group()->generation;
    service_require(0, 1, nullptr);
    struct span name = SPAN_LITERAL("s5");
    fixture_request(
        SHARD_REQUEST_ShardNames, 0,
        &(struct shard_names_request){
            .topic = SPAN_LITERAL("t"), .create = &name, .create_count = 1, .weight = 1});
    service_fail_over();
    service_settle();
    cr_assert_eq(group()->generation, epoch);
}

Test(requirements, the_last_one_that_is_removed_restores_the_balance)
{
    service_require(0, 12, "gpu");
    start("gpu");
    start(nullptr);
    SERVICE_EXPECT("12 0");
    service_require(0, 12, "");
    cr_assert_null(topic()->requirements);
    SERVICE_EXPECT("6 6");
}

Test(requirements, neither_a_pin_nor_a_drain_nor_a_failure_violates_one)
{
    begin();
    struct span shard = SPAN_LITERAL("t/s0");
    fixture_policy((struct group_policy_request){
        .kind = POLICY_PIN, .shards = &shard, .shards_count = 1, .member = SPAN_LITERAL("w1")});
    SERVICE_EXPECT("4 4 4");
    service.workers[A].is_failing = true;
    SERVICE_EXPECT("4 4 4");
    service.workers[A].is_draining = true;
    SERVICE_EXPECT("4 4 4");
    expect_owner(0, 4, A);
    cr_assert_not(service.workers[A].is_drained);

    start("gpu");
    SERVICE_EXPECT("0 4 4 4");
}

Test(requirements, a_restart_without_the_label_does_not_get_the_reserved_shards)
{
    service_require(0, 2, "gpu");
    service_require(2, 2, nullptr);
    service_start((struct service_options){.labels = "gpu", .name = "pod"});
    start(nullptr);
    SERVICE_EXPECT("2 2");
    service_stop(A, MINUTE_MS);
    service.counts = (struct service_counts){0};
    service_start((struct service_options){.name = "pod"});
    SERVICE_EXPECT("1 1");
    expect_owner(0, 2, NOBODY);
    cr_assert_eq(service.counts.cold_starts + service.counts.warm_starts, 1);
}

Test(requirements, a_target_from_before_a_change_starts_no_shard)
{
    service_require(0, 2, nullptr);
    start(nullptr);
    start(nullptr);
    SERVICE_EXPECT("1 1");
    int32_t shard = service.owner[0] == A ? 0 : 1;
    service_stop(A, 0);
    fixture_wait(100);
    service_require(shard, 1, "gpu");
    service_heartbeat(B);
    cr_assert_eq(service.owner[shard], NOBODY);
}

Test(requirements, a_group_can_ignore_them)
{
    service_require(0, 4, "gpu");
    start(nullptr);
    SERVICE_EXPECT("0");
    fixture_set(GROUP_SETTING_IGNORE_REQUIREMENTS, 1);
    SERVICE_EXPECT("4");
    fixture_set(GROUP_SETTING_IGNORE_REQUIREMENTS, -1);
    SERVICE_EXPECT("0");
}

/* With unequal capacities the group is weighted, and that assignor does not count shards. */
Test(requirements, other_shards_make_room_under_max_shards)
{
    service_require(0, 6, nullptr);
    service_start((struct service_options){.labels = "gpu", .capacity = 5});
    start(nullptr);
    fixture_set(GROUP_SETTING_MAX_SHARDS, 5);
    SERVICE_EXPECT("5 1");
    service_require(6, 4, "gpu");
    SERVICE_EXPECT("5 5");
    expect_owner(6, 4, A);
}

Test(requirements, making_room_may_take_a_chain_of_moves)
{
    service_require(0, 1, "eu");
    fixture_set(GROUP_SETTING_MAX_SHARDS, 1);
    start("eu,gpu");
    SERVICE_EXPECT("1");
    service_require(1, 1, nullptr);
    service_start((struct service_options){.labels = "eu", .capacity = 2});
    SERVICE_EXPECT("1 1");
    start(nullptr);
    SERVICE_EXPECT("1 1 0");
    service_require(2, 1, "gpu");
    SERVICE_EXPECT("1 1 1");
}

Test(requirements, a_shard_that_waits_for_room_starts_no_rebalance)
{
    service_require(0, 3, "gpu");
    fixture_set(GROUP_SETTING_MAX_SHARDS, 2);
    start("gpu");
    start(nullptr);
    SERVICE_EXPECT("2 0");
    int32_t epoch = group()->generation;
    struct shard_names_request other = {.topic = SPAN_LITERAL("other"),
                                        .create = fixture_names(0, 1),
                                        .create_count = 1,
                                        .weight = -1};
    fixture_request(SHARD_REQUEST_ShardNames, 0, &other);
    service_fail_over();
    service_settle();
    cr_assert_eq(group()->generation, epoch);
    service_require(3, 1, nullptr);
    SERVICE_EXPECT("2 1");
}

Test(requirements, they_come_first_when_there_is_too_little_room)
{
    service_require(0, 4, nullptr);
    service_require(4, 4, "gpu");
    fixture_set(GROUP_SETTING_MAX_SHARDS, 4);
    start(nullptr);
    SERVICE_EXPECT("4");
    service_stop(A, 0);
    start("gpu");
    start("other");
    SERVICE_EXPECT("4 4");
    expect_owner(4, 4, B);
}

Test(requirements, a_child_has_those_of_all_its_parents)
{
    service_require(0, 1, "gpu");
    service_require(1, 1, "eu,big");
    struct span child = SPAN_LITERAL("child");
    struct shard_declaration declaration = {.parents = fixture_names(0, 2), .parents_count = 2};
    fixture_request(SHARD_REQUEST_ShardNames, 0,
                    &(struct shard_names_request){.topic = SPAN_LITERAL("t"),
                                                  .create = &child,
                                                  .create_count = 1,
                                                  .declarations = &declaration,
                                                  .declarations_count = 1,
                                                  .weight = -1});
    cr_assert(requires("child", "big,eu,gpu"));
}

static const struct shard_sync_response *sync(const char *first, const char *second)
{
    struct span names[] = {SPAN_LITERAL("s0"), SPAN_LITERAL("s1"), SPAN_LITERAL("s1")};
    struct shard_requirement requirements[] = {
        {SPAN_NULL}, {span_from_cstr(first)}, {span_from_cstr(second)}};
    struct shard_sync_request request = {.topic = SPAN_LITERAL("t"),
                                         .if_version = (int64_t)topic()->shards_version,
                                         .names = names,
                                         .names_count = 3,
                                         .requirements = requirements,
                                         .requirements_count = 3};
    return fixture_request(SHARD_REQUEST_ShardSync, 0, &request);
}

Test(requirements, a_sync_changes_only_those_that_it_has)
{
    service_require(0, 2, "gpu");
    cr_assert_eq(sync(nullptr, "eu,big")->requirements_changed, 1);
    cr_assert(requires("s0", "gpu") && requires("s1", "big,eu"));
    uint64_t version = topic()->shards_version;
    cr_assert_eq(sync("big,eu", "eu,big")->error_code, KAFKA_NONE);
    cr_assert_eq(sync("eu", "us")->error_code, KAFKA_INVALID_REQUEST);
    cr_assert_eq(sync("e u", nullptr)->error_code, KAFKA_INVALID_REQUEST);
    cr_assert_eq(topic()->shards_version, version);
}

Test(requirements, a_topic_has_a_limited_number_of_labels)
{
    char label[16];
    for (int32_t i = 0; i < LIMIT_TOPIC_LABELS; i++) {
        snprintf(label, sizeof label, "l%d", i);
        cr_assert_eq(service_require(i, 1, label)->error_code, KAFKA_NONE);
    }
    cr_assert_eq(service_require(0, 1, "more")->error_code, KAFKA_POLICY_VIOLATION);
    cr_assert_eq(service_require(0, 1, "l1")->error_code, KAFKA_NONE);
    cr_assert_eq(service_require(0, 1, "more")->error_code, KAFKA_NONE);
}

Test(requirements, a_label_and_a_list_have_a_limited_length)
{
    char list[LIMIT_LABEL_LIST_BYTES + 2] = "";
    memset(list, 'x', LIMIT_LABEL_BYTES);
    cr_assert_eq(service_require(0, 1, list)->error_code, KAFKA_NONE);
    list[LIMIT_LABEL_BYTES] = 'x';
    cr_assert_eq(service_require(0, 1, list)->error_code, KAFKA_INVALID_REQUEST);

    for (int i = 0; i < LIMIT_LABEL_LIST_BYTES; i++) {
        list[i] = i % 100 == 99 ? ',' : 'x';
    }
    cr_assert_eq(service_require(0, 1, list)->error_code, KAFKA_NONE);
    cr_assert_eq(service_heartbeat(start(list))->error_code, KAFKA_NONE);
    list[LIMIT_LABEL_LIST_BYTES] = 'x';
    cr_assert_eq(service_require(0, 1, list)->error_code, KAFKA_INVALID_REQUEST);
    cr_assert_eq(service_heartbeat(start(list))->error_code, KAFKA_INVALID_REQUEST);
}

Test(requirements, shards_beyond_the_limit_of_sets_get_no_owner)
{
    for (int32_t shard = 0; shard < LIMIT_REQUIREMENT_SETS + 5; shard++) {
        char list[32] = "z";
        size_t len = 1;
        for (int bit = 0; bit < 10; bit++) {
            if ((shard >> bit & 1) != 0) {
                list[len++] = ',';
                list[len++] = (char)('a' + bit);
            }
        }
        service_require(shard, 1, list);
    }
    start("a,b,c,d,e,f,g,h,i,j,z");
    start(nullptr);
    SERVICE_EXPECT("1000 0");
}

Test(requirements, a_worker_cannot_claim_a_rack_by_a_label)
{
    service_require(0, 1, nullptr);
    cr_assert_eq(service_heartbeat(start("rack=a"))->error_code, KAFKA_INVALID_REQUEST);
}

Test(requirements, they_need_the_feature_level)
{
    fixture_close();
    fixture_init();
    cr_assert_eq(service_require(0, 1, "gpu")->error_code, KAFKA_INVALID_REQUEST);
    cr_assert_eq(service_require(0, 1, "")->error_code, KAFKA_NONE);
    cr_assert_eq(service_heartbeat(start("gpu"))->error_code, KAFKA_INVALID_REQUEST);
}
