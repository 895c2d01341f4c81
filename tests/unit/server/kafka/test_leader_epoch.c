/* OffsetForLeaderEpoch: protocol.md, "Topics without data". */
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

TestSuite(leader_epoch, .init = set_up, .fini = tear_down);

static const struct offset_for_leader_epoch_response_partition *end_of(
    int16_t version,
    struct offset_for_leader_epoch_request_partition partition)
{
    struct offset_for_leader_epoch_request_topic topic = {
        .topic = SPAN_LITERAL("jobs"), .partitions = &partition, .partitions_count = 1};
    const struct offset_for_leader_epoch_response *response = fixture_call(
        &f, API_OffsetForLeaderEpoch, version,
        &(struct offset_for_leader_epoch_request){.topics = &topic, .topics_count = 1});
    cr_assert(span_equal(response->topics[0].topic, SPAN_LITERAL("jobs")));
    cr_assert_eq(response->topics[0].partitions[0].partition, partition.partition);
    return response->topics[0].partitions;
}

Test(leader_epoch, the_epoch_never_ended_before_a_position)
{
    f.ctx.leader_id = 0;
    for (int16_t version = 2; version <= 4; version++) {
        for (int32_t epoch = 0; epoch < 2; epoch++) {
            const struct offset_for_leader_epoch_response_partition *end =
                end_of(version, (struct offset_for_leader_epoch_request_partition){
                                    .current_leader_epoch = -1, .leader_epoch = epoch});
            cr_assert_eq(end->error_code, 0);
            cr_assert_eq(end->leader_epoch, 0);
            cr_assert_eq(end->end_offset, INT64_MAX);
        }
    }
}

Test(leader_epoch, the_end_of_an_epoch_checks_partition_and_epoch)
{
    struct offset_for_leader_epoch_request_partition requested = {.partition = 3,
                                                                  .current_leader_epoch = -1};
    cr_assert_eq(end_of(4, requested)->error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    cr_assert_eq(end_of(4, requested)->end_offset, -1);
    requested.partition = 0;
    requested.current_leader_epoch = 1;
    cr_assert_eq(end_of(4, requested)->error_code, KAFKA_UNKNOWN_LEADER_EPOCH);
    requested.current_leader_epoch = -2;
    cr_assert_eq(end_of(4, requested)->error_code, KAFKA_FENCED_LEADER_EPOCH);
    requested.current_leader_epoch = 0;
    requested.leader_epoch = -1;
    cr_assert_eq(end_of(4, requested)->error_code, 0);
    cr_assert_eq(end_of(4, requested)->leader_epoch, -1);
    cr_assert_eq(end_of(4, requested)->end_offset, -1);
}
