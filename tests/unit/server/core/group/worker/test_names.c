/* Named shards in large numbers. tests/scenarios/names/lifecycle.txt shows a single one. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/core/state/topic/shard_names.h"
#include "tests/unit/server/core/group/worker/fixture.h"

TestSuite(names, .init = fixture_init, .fini = fixture_close);

static const struct state *state(void)
{
    return coordinator_state(fixture.harness.core);
}

static const struct topic *topic(void)
{
    return state_topic(state(), SPAN_LITERAL("t"));
}

static struct shard_names_request deletion(int32_t first, int32_t count)
{
    return (struct shard_names_request){.topic = SPAN_LITERAL("t"),
                                        .remove = fixture_names(first, count),
                                        .remove_count = count,
                                        .wait_ms = INT32_MAX};
}

/* The group "kafka" commits offset 7 to these partitions. */
static void commit(const int32_t *partitions, int32_t count)
{
    struct offset_commit_request *request =
        codec_new(&fixture.arena, offset_commit_request_schema(), 1);
    struct offset_commit_request_topic requested = {
        .name = SPAN_LITERAL("t"),
        .partitions = codec_new(&fixture.arena, offset_commit_request_partition_schema(), count),
        .partitions_count = count};
    for (int32_t i = 0; i < count; i++) {
        requested.partitions[i].partition_index = partitions[i];
        requested.partitions[i].committed_offset = 7;
    }
    request->group_id = SPAN_LITERAL("kafka");
    request->topics = &requested;
    request->topics_count = 1;
    fixture_request(API_OffsetCommit, 9, request);
}

/* One client never learns that its shard of the first round is gone. */
Test(names, a_million_come_and_go)
{
    enum { COUNT = LIMIT_SHARD_NAMES, COMMITTED = 1500 };
    static int64_t freed_ms[LIMIT_PARTITIONS];
    static int32_t partitions[COUNT];
    static const int32_t stubborn = 5;
    for (int32_t first = 0; first < 1000000; first += COUNT) {
        cr_assert_eq(fixture_create(first, COUNT, -1)->created, COUNT);
        if (first > 0) {
            commit(partitions, COMMITTED);
            commit(&stubborn, 1);
        }
        cr_assert_eq(state_totals(state())->offsets, 0, "a new shard has an old one's offset");
        struct shard_names_request request = deletion(first, COUNT);
        int32_t early = 0;
        for (int32_t i = 0; i < COUNT; i++) {
            partitions[i] = shard_names_find(topic(), request.remove[i]);
            int64_t *then_ms = &freed_ms[partitions[i]];
            early += *then_ms > 0 && fixture.harness.now_ms - *then_ms < 60 * MINUTE_MS;
            *then_ms = fixture.harness.now_ms;
        }
        cr_assert_eq(early, 0);
        commit(partitions, COMMITTED);
        cr_assert_eq(state_totals(state())->offsets, COMMITTED);
        fixture_request(SHARD_REQUEST_ShardNames, 0, &request);
        fixture_wait(8 * MINUTE_MS);
        arena_reset(&fixture.arena, 0);
    }
    cr_assert_eq(coordinator_counters(fixture.harness.core)->shards_freed, 1000000);
    cr_assert_lt(topic()->partitions_count, 100000);
    cr_assert_eq(shard_names_counts(topic()).name_bytes, 0);
}

Test(names, a_full_topic_takes_a_name_when_a_number_has_rested)
{
    cr_assert_eq(fixture_create(0, LIMIT_SHARD_NAMES + 1, -1)->error_code, KAFKA_INVALID_REQUEST);
    for (int32_t first = 0; first < LIMIT_PARTITIONS; first += LIMIT_SHARD_NAMES) {
        cr_assert_eq(fixture_create(first, LIMIT_SHARD_NAMES, -1)->created, LIMIT_SHARD_NAMES);
    }
    struct shard_names_request request = deletion(77777, 1);
    fixture_request(SHARD_REQUEST_ShardNames, 0, &request);
    fixture_wait(LIMIT_SHARD_REST_MS - 1);
    cr_assert_eq(fixture_create(LIMIT_PARTITIONS, 1, -1)->error_code, KAFKA_POLICY_VIOLATION);
    fixture_wait(1);
    cr_assert_eq(fixture_create(LIMIT_PARTITIONS, 1, -1)->partition, 77777);
}

Test(names, a_list_is_one_entry)
{
    uint64_t index = fixture.harness.index;
    cr_assert_eq(fixture_create(0, LIMIT_SHARD_NAMES, -1)->created, LIMIT_SHARD_NAMES);
    cr_assert_eq(fixture.harness.index, index + 1);
}

Test(names, an_illegal_name_or_too_many_bytes_reject_the_whole_list)
{
    enum { LEN = 200, COUNT = LIMIT_SHARD_NAMES_BYTES / LEN };
    static char texts[COUNT][LEN + 1];
    static struct span names[COUNT + 1];
    for (int i = 0; i < COUNT; i++) {
        snprintf(texts[i], sizeof texts[i], "%0*d", LEN, i);
        names[i] = span_of(texts[i], LEN);
    }
    names[COUNT] = SPAN_LITERAL("x");
    struct shard_names_request request = {
        .topic = SPAN_LITERAL("t"), .create = names, .create_count = COUNT + 1};
    const struct shard_names_response *response =
        fixture_request(SHARD_REQUEST_ShardNames, 0, &request);
    cr_assert(response->error_code == KAFKA_INVALID_REQUEST && topic() == NULL);
    request.create_count = COUNT;
    texts[COUNT - 1][0] = '/';
    response = fixture_request(SHARD_REQUEST_ShardNames, 0, &request);
    cr_assert(response->error_code == KAFKA_INVALID_REQUEST && topic() == NULL);
    texts[COUNT - 1][0] = '0';
    response = fixture_request(SHARD_REQUEST_ShardNames, 0, &request);
    cr_assert_eq(response->created, COUNT);
}

Test(names, concurrent_lists_share_a_new_topic)
{
    struct shard_names_request requests[5];
    for (int i = 0; i < 5; i++) {
        requests[i] = (struct shard_names_request){.topic = SPAN_LITERAL("t"),
                                                   .create = fixture_names(1000 * i, 1000),
                                                   .create_count = 1000};
        fixture_begin(SHARD_REQUEST_ShardNames, 0, &requests[i]);
    }
    fixture_wait(0);
    cr_assert_eq(shard_names_counts(topic()).live, 5000);
}

Test(names, a_name_concerns_only_the_groups_of_its_topic)
{
    fixture_create(0, 1, -1);
    struct state_totals before = *state_totals(state());
    uint64_t bit = state_topic_bit(topic()->id);
    fixture_create(1, 1, -1);
    cr_assert(state_topics_changed_since(state(), before.topics_version, bit));
    cr_assert_not(state_topics_changed_since(state(), before.topics_version, ~bit));
    cr_assert(state_topics_changed_since(state(), before.topics_version - 1, ~bit),
              "a new topic does");
}

Test(names, waits_are_limited_in_number_and_time)
{
    fixture_create(0, 1, -1);
    fixture_add_workers(1, 1);
    struct shard_names_request request = deletion(0, 1);
    fixture.responses = 0;
    for (int i = 0; i <= LIMIT_SHARD_WAITS; i++) {
        fixture_begin(SHARD_REQUEST_ShardNames, 0, &request);
    }
    fixture_wait(LIMIT_SHARD_WAIT_MS - 1);
    cr_assert_eq(fixture.responses, 1);
    fixture_wait(20);
    cr_assert_eq(fixture.responses, LIMIT_SHARD_WAITS + 1);
}

Test(names, more_held_shards_than_one_pass_takes_keep_no_other_waiting)
{
    fixture_create(0, LIMIT_RETIRING_SHARDS + 1, -1);
    fixture_add_workers(1, 1);
    fixture_create(LIMIT_RETIRING_SHARDS + 1, 1, -1);
    struct shard_names_request request = deletion(0, LIMIT_RETIRING_SHARDS + 2);
    fixture_request(SHARD_REQUEST_ShardNames, 0, &request);
    fixture_wait(100);
    cr_assert_eq(state_totals(state())->ending, LIMIT_RETIRING_SHARDS + 1);
    fixture_work(30000);
    cr_assert_eq(state_totals(state())->ending, 0);
}
