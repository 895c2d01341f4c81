/* Fetch: protocol.md, "Topics without data". If the responses were wrong, real clients would ask
 * again without a pause. */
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

TestSuite(fetch, .init = set_up, .fini = tear_down);

static struct fetch_request_partition fetched[3];
static struct fetch_request_topic fetched_topic;

static struct fetch_request fetch_of_two(void)
{
    fetched[0] = (struct fetch_request_partition){.partition = 2,
                                                  .current_leader_epoch = -1,
                                                  .fetch_offset = 17,
                                                  .last_fetched_epoch = -1,
                                                  .log_start_offset = -1,
                                                  .high_watermark = INT64_MAX};
    fetched[1] = fetched[0];
    fetched[1].partition = 0;
    fetched[1].fetch_offset = 5000000000;
    fetched_topic = (struct fetch_request_topic){.topic = SPAN_LITERAL("jobs"),
                                                 .topic_id = fixture_uuid(7),
                                                 .partitions = fetched,
                                                 .partitions_count = 2};
    return (struct fetch_request){.replica_id = -1,
                                  .replica_state = {-1, -1},
                                  .max_wait_ms = 500,
                                  .min_bytes = 1,
                                  .max_bytes = INT32_MAX,
                                  .session_epoch = -1,
                                  .topics = &fetched_topic,
                                  .topics_count = 1,
                                  .rack_id = SPAN_EMPTY};
}

static const struct fetch_response *fetch(int16_t version, struct fetch_request request)
{
    return fixture_call(&f, API_Fetch, version, &request);
}

Test(fetch, a_fetch_is_empty_exact_and_held)
{
    f.ctx.leader_id = 2; /* any node responds */
    for (int16_t version = 0; version <= 18; version++) {
        const struct fetch_response *response = fetch(version, fetch_of_two());
        cr_assert_eq(f.response.hold_ms, 500);
        cr_assert_eq(response->error_code, 0);
        cr_assert_eq(response->session_id, 0);
        cr_assert_eq(response->responses_count, 1);
        cr_assert_eq(response->responses[0].partitions_count, 2);
        for (int i = 0; i < 2; i++) {
            const struct fetch_response_partition *p = &response->responses[0].partitions[i];
            cr_assert_eq(p->partition_index, fetched[i].partition);
            cr_assert_eq(p->error_code, 0);
            cr_assert_eq(p->high_watermark, fetched[i].fetch_offset);
            cr_assert_eq(p->last_stable_offset, version >= 4 ? fetched[i].fetch_offset : -1);
            cr_assert_eq(p->log_start_offset, version >= 5 ? 0 : -1);
            cr_assert_eq(p->preferred_read_replica, -1);
            cr_assert_not(span_is_null(p->records));
            cr_assert_eq(p->records.len, 0);
        }
    }
}

Test(fetch, aborted_transactions_are_null_unless_read_committed)
{
    struct fetch_request request = fetch_of_two();
    cr_assert_eq(fetch(11, request)->responses[0].partitions[0].aborted_transactions_count, -1);
    request.isolation_level = 1;
    cr_assert_eq(fetch(11, request)->responses[0].partitions[0].aborted_transactions_count, 0);
}

Test(fetch, a_fetch_gets_a_response_at_once_where_nothing_is_to_wait_for)
{
    struct fetch_request request = fetch_of_two();
    request.min_bytes = 0;
    fetch(11, request);
    cr_assert_eq(f.response.hold_ms, 0);
    request = fetch_of_two();
    request.max_wait_ms = 0;
    fetch(11, request);
    cr_assert_eq(f.response.hold_ms, 0);
    request = fetch_of_two();
    fetched_topic.partitions_count = 0;
    fetch(11, request);
    cr_assert_eq(f.response.hold_ms, 0);
    request = fetch_of_two();
    request.topics_count = 0;
    fetch(11, request);
    cr_assert_eq(f.response.hold_ms, 0);
    request.max_wait_ms = INT32_MIN;
    fetch(11, request);
    cr_assert_eq(f.response.hold_ms, 0);
}

static void assert_fetch_error(int16_t version, int16_t error)
{
    struct fetch_request request = {.max_wait_ms = 500,
                                    .min_bytes = 1,
                                    .session_epoch = -1,
                                    .topics = &fetched_topic,
                                    .topics_count = 1,
                                    .rack_id = SPAN_EMPTY};
    const struct fetch_response *response = fetch(version, request);
    cr_assert_eq(f.response.hold_ms, 0, "an error is reported at once");
    cr_assert_eq(response->error_code, 0);
    cr_assert_eq(response->responses[0].partitions[0].error_code, 0);
    cr_assert_eq(response->responses[0].partitions[1].error_code, error);
    cr_assert_eq(response->responses[0].partitions[1].high_watermark, -1);
    cr_assert_not(span_is_null(response->responses[0].partitions[1].records));
}

Test(fetch, fetching_checks_partition_and_epoch)
{
    fetch_of_two();
    fetched[1].partition = 3;
    assert_fetch_error(11, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_fetch_error(13, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    fetch_of_two();
    fetched[1].current_leader_epoch = 1;
    assert_fetch_error(9, KAFKA_UNKNOWN_LEADER_EPOCH);
    fetched[1].current_leader_epoch = -2;
    assert_fetch_error(9, KAFKA_FENCED_LEADER_EPOCH);
    fetched[1].current_leader_epoch = 0;
    fetch(9, fetch_of_two());
    cr_assert_eq(f.response.hold_ms, 500);
}

Test(fetch, an_unknown_topic_is_reported_by_name_or_by_id)
{
    struct fetch_request request = fetch_of_two();
    fetched_topic.topic = SPAN_LITERAL("none");
    fetched_topic.topic_id = fixture_uuid(9);
    const struct fetch_response *response = fetch(12, request);
    cr_assert_eq(response->responses[0].partitions[1].error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    response = fetch(13, request);
    cr_assert_eq(response->responses[0].partitions[1].error_code, KAFKA_UNKNOWN_TOPIC_ID);
    cr_assert(uuid_equal(response->responses[0].topic_id, fixture_uuid(9)));
    cr_assert_eq(f.response.hold_ms, 0);
}

Test(fetch, there_are_no_fetch_sessions)
{
    static const struct {
        int32_t id;
        int32_t epoch;
        int16_t error;
    } rows[] = {
        {0, 0, 0},
        {0, -1, 0},
        {0, 1, KAFKA_FETCH_SESSION_ID_NOT_FOUND},
        {9, 0, KAFKA_FETCH_SESSION_ID_NOT_FOUND},
        {9, 4, KAFKA_FETCH_SESSION_ID_NOT_FOUND},
        {9, -1, KAFKA_FETCH_SESSION_ID_NOT_FOUND},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct fetch_request request = fetch_of_two();
        request.session_id = rows[i].id;
        request.session_epoch = rows[i].epoch;
        const struct fetch_response *response = fetch(12, request);
        cr_assert_eq(response->error_code, rows[i].error);
        cr_assert_eq(response->session_id, 0);
        cr_assert_eq(response->responses_count, rows[i].error == 0 ? 1 : 0);
        cr_assert_eq(f.response.hold_ms, rows[i].error == 0 ? 500 : 0);
    }
}

Test(fetch, forgotten_topics_are_ignored)
{
    struct fetch_request_forgotten_topic forgotten = {.topic = SPAN_LITERAL("jobs")};
    struct fetch_request request = fetch_of_two();
    request.forgotten_topics_data = &forgotten;
    request.forgotten_topics_data_count = 1;
    cr_assert_eq(fetch(11, request)->responses[0].partitions_count, 2);
    cr_assert_eq(f.response.hold_ms, 500);
}
