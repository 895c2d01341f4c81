/* ListOffsets: protocol.md, "Topics without data". */
#include <criterion/criterion.h>

#include "fixture.h"
#include "leaks.h"

static struct fixture f;

static void set_up(void)
{
    fixture_open_jobs(&f);
}

static void tear_down(void)
{
    fixture_close(&f);
    leaks_abort();
}

TestSuite(list_offsets, .init = set_up, .fini = tear_down);

static const struct list_offsets_response_partition *
list(int16_t version, const char *topic, struct list_offsets_request_partition partition)
{
    struct list_offsets_request_topic topics = {
        .name = span_from_cstr(topic), .partitions = &partition, .partitions_count = 1};
    const struct list_offsets_response *response = fixture_call(
        &f, API_ListOffsets, version,
        &(struct list_offsets_request){.replica_id = -1, .topics = &topics, .topics_count = 1});
    cr_assert_eq(response->topics_count, 1);
    cr_assert_eq(response->topics[0].partitions_count, 1);
    cr_assert_eq(response->topics[0].partitions[0].partition_index, partition.partition_index);
    return response->topics[0].partitions;
}

static const struct list_offsets_response_partition *list_at(int16_t version,
                                                             int32_t partition,
                                                             int64_t timestamp)
{
    return list(version, "jobs",
                (struct list_offsets_request_partition){.partition_index = partition,
                                                        .current_leader_epoch = -1,
                                                        .timestamp = timestamp,
                                                        .max_num_offsets = 1});
}

Test(list_offsets, a_client_that_may_check_its_offset_gets_no_end_below_a_commit)
{
    fixture_end(&f, "jobs", 1, 39);
    cr_assert_eq(list_at(8, 1, -1)->offset, 40);
    fixture_end(&f, "jobs", 1, 41);
    cr_assert_eq(list_at(8, 1, -1)->offset, 41);
    cr_assert_eq(list_at(8, 0, -1)->offset, 0);
    fixture_end(&f, "jobs", 1, 0);
    cr_assert_eq(list_at(8, 1, -1)->offset, 40);
}

Test(list_offsets, its_range_has_every_commit_in_every_version)
{
    for (int16_t version = 1; version <= 11; version++) {
        const struct list_offsets_response_partition *latest = list_at(version, 1, -1);
        cr_assert_eq(latest->error_code, 0);
        cr_assert_eq(latest->offset, 40);
        cr_assert_eq(latest->timestamp, -1);
        cr_assert_eq(latest->leader_epoch, version >= 4 ? 0 : -1);
        cr_assert_eq(list_at(version, 0, -1)->offset, 0, "nothing was committed there");
        cr_assert_eq(list_at(version, 1, -2)->offset, 0);
        cr_assert_eq(list_at(version, 1, -2)->error_code, 0);
    }
}

static void introduce(const char *library)
{
    fixture_call(&f, API_ApiVersions, 3,
                 &(struct api_versions_request){.client_software_name = span_from_cstr(library),
                                                .client_software_version = SPAN_LITERAL("1")});
}

Test(list_offsets, a_consumer_does_not_begin_at_the_commit_of_another_group)
{
    struct list_offsets_request_partition with_epoch = {.partition_index = 1, .timestamp = -1};
    cr_assert_eq(list(8, "jobs", with_epoch)->offset, 0);
    f.client_id = "kafka-python-2.0.2";
    cr_assert_eq(list_at(1, 1, -1)->offset, 0);
    introduce("sarama");
    cr_assert_eq(list_at(4, 1, -1)->offset, 40);
    introduce("librdkafka");
    cr_assert_eq(list_at(2, 1, -1)->offset, 0);
    introduce("apache-kafka-java");
    list_at(8, 1, -2);
    cr_assert_eq(list(8, "jobs", with_epoch)->offset, 0);
    fixture_end(&f, "jobs", 1, 30);
    cr_assert_eq(list(8, "jobs", with_epoch)->offset, 30);
}

Test(list_offsets, a_tool_gets_the_reported_end_or_none)
{
    introduce("apache-kafka-java");
    cr_assert_eq(list_at(8, 1, -1)->offset, -1);
    cr_assert_eq(list_at(8, 1, -1)->error_code, 0);
    fixture_end(&f, "jobs", 1, 30);
    cr_assert_eq(list_at(8, 1, -1)->offset, 30);
}

Test(list_offsets, a_tool_that_asks_for_the_range_gets_no_bound)
{
    introduce("apache-kafka-java");
    fixture_end(&f, "jobs", 1, 30);
    cr_assert_eq(list_at(8, 1, -2)->offset, 0);
    cr_assert_eq(list_at(8, 1, -1)->offset, OFFSET_UNBOUNDED);
    cr_assert_eq(list_at(8, 1, -1)->offset, 30, "only the next request completes the range");
    list_at(8, 0, -2);
    cr_assert_eq(list_at(8, 1, -1)->offset, 30, "that was another partition");
}

Test(list_offsets, no_record_has_a_time)
{
    const struct list_offsets_response_partition *response = list_at(5, 1, 1700000000000);
    cr_assert_eq(response->error_code, KAFKA_UNSUPPORTED_FOR_MESSAGE_FORMAT);
    cr_assert_eq(response->offset, -1);
    cr_assert_eq(response->timestamp, -1);
    cr_assert_eq(response->leader_epoch, -1);
}

Test(list_offsets, special_times_need_their_version)
{
    static const struct {
        int64_t timestamp;
        int16_t since;
        int64_t offset;
    } rows[] = {{-3, 7, -1}, {-4, 8, 0}, {-5, 9, -1}, {-6, 11, -1}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        int16_t before = (int16_t)(rows[i].since - 1);
        cr_assert_eq(list_at(before, 1, rows[i].timestamp)->error_code, KAFKA_UNSUPPORTED_VERSION);
        cr_assert_eq(list_at(rows[i].since, 1, rows[i].timestamp)->error_code, 0);
        cr_assert_eq(list_at(rows[i].since, 1, rows[i].timestamp)->offset, rows[i].offset);
    }
    cr_assert_eq(list_at(11, 1, -7)->error_code, KAFKA_UNSUPPORTED_VERSION);
}

Test(list_offsets, v0_lists_offsets)
{
    const struct list_offsets_response_partition *response = list_at(0, 1, -1);
    cr_assert_eq(response->old_style_offsets_count, 1);
    cr_assert_eq(response->old_style_offsets[0], 40);
    response = list(0, "jobs",
                    (struct list_offsets_request_partition){
                        .partition_index = 1, .timestamp = -1, .max_num_offsets = 9});
    cr_assert_eq(response->old_style_offsets_count, 2);
    cr_assert_eq(response->old_style_offsets[1], 0);
    response = list_at(0, 1, -2);
    cr_assert_eq(response->old_style_offsets_count, 1);
    cr_assert_eq(response->old_style_offsets[0], 0);
    cr_assert_eq(list_at(0, 1, 5)->old_style_offsets_count, 0);
}

Test(list_offsets, only_the_leader_lists_them)
{
    f.ctx.leader_id = 2;
    cr_assert_eq(list_at(5, 1, -1)->error_code, KAFKA_NOT_LEADER_OR_FOLLOWER);
    cr_assert_eq(list_at(5, 1, -1)->offset, -1);
    f.ctx.leader_id = 0;
    cr_assert_eq(list_at(5, 1, -1)->error_code, KAFKA_NOT_LEADER_OR_FOLLOWER);
}

Test(list_offsets, listing_checks_topic_partition_and_epoch)
{
    cr_assert_eq(list_at(5, 3, -1)->error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    cr_assert_eq(list_at(5, -1, -1)->error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    struct list_offsets_request_partition requested = {.current_leader_epoch = -1, .timestamp = -1};
    cr_assert_eq(list(5, "none", requested)->error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    requested.current_leader_epoch = 0;
    cr_assert_eq(list(5, "jobs", requested)->error_code, 0);
    requested.current_leader_epoch = 1;
    cr_assert_eq(list(5, "jobs", requested)->error_code, KAFKA_UNKNOWN_LEADER_EPOCH);
    requested.current_leader_epoch = -2;
    cr_assert_eq(list(5, "jobs", requested)->error_code, KAFKA_FENCED_LEADER_EPOCH);
}

Test(list_offsets, a_partition_listed_twice_is_invalid)
{
    struct list_offsets_request_partition partitions[] = {
        {.partition_index = 1, .current_leader_epoch = -1, .timestamp = -1},
        {.partition_index = 0, .current_leader_epoch = -1, .timestamp = -1},
        {.partition_index = 1, .current_leader_epoch = -1, .timestamp = -2},
    };
    struct list_offsets_request_topic topics[] = {
        {.name = SPAN_LITERAL("jobs"), .partitions = partitions, .partitions_count = 2},
        {.name = SPAN_LITERAL("jobs"), .partitions = partitions + 2, .partitions_count = 1},
    };
    const struct list_offsets_response *response =
        fixture_call(&f, API_ListOffsets, 5,
                     &(struct list_offsets_request){.topics = topics, .topics_count = 2});
    cr_assert_eq(response->topics[0].partitions[0].error_code, KAFKA_INVALID_REQUEST);
    cr_assert_eq(response->topics[0].partitions[1].error_code, 0);
    cr_assert_eq(response->topics[1].partitions[0].error_code, KAFKA_INVALID_REQUEST);
}
