/* Metadata through the gateway. */
#include <criterion/criterion.h>

#include "leaks.h"
#include "tests/unit/server/gateway/rewrite/rewrite_fixture.h"

#define SECRET SPAN_LITERAL(FIXTURE_SECRET)

static struct rewrite_fixture s;
static struct metadata_response upstream;

static struct metadata_response_topic topic_of(const char *name, uint8_t mark, int32_t partitions)
{
    static int32_t replicas[] = {1, 2, 3};
    struct metadata_response_topic topic = {
        .name = span_from_cstr(name),
        .topic_id = fixture_uuid(mark),
        .partitions =
            codec_new(&s.committed.arena, metadata_response_partition_schema(), partitions),
        .partitions_count = partitions,
        .topic_authorized_operations = 8};
    for (int32_t i = 0; i < partitions; i++) {
        topic.partitions[i] = (struct metadata_response_partition){.partition_index = i,
                                                                   .leader_id = 1 + i % 3,
                                                                   .leader_epoch = 5,
                                                                   .replica_nodes = replicas,
                                                                   .replica_nodes_count = 3};
    }
    return topic;
}

static void open_fixture(void)
{
    static struct metadata_response_broker brokers[4];
    static struct metadata_response_topic topics[3];
    rewrite_fixture_init(&s);
    for (int32_t i = 0; i < 4; i++) {
        brokers[i] =
            (struct metadata_response_broker){i + 1, SECRET, FIXTURE_KAFKA_PORT, SPAN_LITERAL("r")};
    }
    topics[0] = topic_of("orders", 9, 2);
    topics[1] = topic_of("jobs", 10, 1);
    topics[2] = topic_of("new", 11, 3);
    upstream = (struct metadata_response){.throttle_time_ms = 4,
                                          .brokers = brokers,
                                          .brokers_count = 4,
                                          .cluster_id = SPAN_LITERAL("kafka"),
                                          .controller_id = 2,
                                          .topics = topics,
                                          .topics_count = 3,
                                          .cluster_authorized_operations = 6};
}

static void close_and_check(void)
{
    rewrite_fixture_close(&s);
    leaks_abort();
}

TestSuite(metadata, .init = open_fixture, .fini = close_and_check);

static bool is(struct span text, const char *expected)
{
    return span_equal(text, span_from_cstr(expected));
}

static enum rewrite_step request_all(int version)
{
    return rewrite_fixture_begin(&s, API_Metadata, version,
                                 &(struct metadata_request){.topics_count = version == 0 ? 0 : -1});
}

static enum rewrite_step request_for(int version, const char *first, const char *second)
{
    struct metadata_request_topic topics[] = {{.name = span_from_cstr(first)},
                                              {.name = span_from_cstr(second)}};
    return rewrite_fixture_begin(&s, API_Metadata, version,
                                 &(struct metadata_request){.topics = topics,
                                                            .topics_count = second == NULL ? 1 : 2,
                                                            .allow_auto_topic_creation = true});
}

Test(metadata, both_clusters_in_every_version)
{
    for (int version = 0; version <= 13; version++) {
        request_all(version);
        rewrite_fixture_end(&s, &upstream);
        const struct metadata_response *response = rewrite_fixture_response(&s);
        cr_assert_eq(response->brokers_count, 4);
        cr_assert(is(response->brokers[1].host, "host2"));
        cr_assert_eq(response->brokers[1].node_id, 2);
        cr_assert_eq(response->brokers[1].port, FIXTURE_FIRST_PORT + 1);
        cr_assert_eq(response->brokers[2].node_id, FIXTURE_BASE + 1);
        cr_assert_eq(response->brokers[2].port, FIXTURE_PORT);
        cr_assert(version < 1 ||
                  (response->controller_id == 2 && is(response->brokers[0].rack, "r")));
        cr_assert(version < 2 || is(response->cluster_id, "kafka"));
        cr_assert(version < 3 || response->throttle_time_ms == 4);
        cr_assert(version < 8 || version > 10 || response->cluster_authorized_operations == 6);

        cr_assert_eq(response->topics_count, 3);
        const struct metadata_response_topic *fresh = &response->topics[1],
                                             *own = &response->topics[2];
        cr_assert(is(response->topics[0].name, "orders") && is(fresh->name, "new"));
        cr_assert(version < 8 || fresh->topic_authorized_operations == 8);
        cr_assert(fresh->partitions[1].leader_id == 2 && fresh->partitions[1].error_code == 0);
        cr_assert_eq(fresh->partitions[2].leader_id, -1);
        cr_assert_eq(fresh->partitions[2].error_code, KAFKA_LEADER_NOT_AVAILABLE);
        cr_assert_eq(fresh->partitions[2].replica_nodes_count, 3);
        cr_assert(is(own->name, "jobs") && own->partitions_count == 3);
        cr_assert_eq(own->partitions[0].leader_id, FIXTURE_BASE + 1);
        cr_assert(s.topics_seen == 1 && s.brokers_seen == 1);
    }
}

Test(metadata, kafka_is_not_requested_an_own_topic)
{
    upstream.topics_count = 1;
    for (int version = 0; version <= 13; version++) {
        request_for(version, "jobs", "orders");
        const struct metadata_request *requested = rewrite_fixture_forwarded(&s);
        cr_assert(requested->topics_count == 1 && is(requested->topics[0].name, "orders"));
        rewrite_fixture_end(&s, &upstream);
        const struct metadata_response *response = rewrite_fixture_response(&s);
        cr_assert(response->topics_count == 2 && is(response->topics[1].name, "jobs"));

        request_for(version, "jobs", NULL);
        response = rewrite_fixture_response(&s);
        cr_assert(response->topics_count == 1 && response->brokers_count == 4);

        request_for(version, "orders", NULL);
        rewrite_fixture_end(&s, &upstream);
        response = rewrite_fixture_response(&s);
        cr_assert_eq(response->topics_count, 1);
    }
}

Test(metadata, a_node_that_has_not_caught_up_asks_only_for_what_it_knows)
{
    s.committed.ctx.has_caught_up = false;
    cr_assert_eq(request_for(12, "orders", NULL), REWRITE_FORWARD);
    cr_assert_eq(request_for(12, "unknown", NULL), REWRITE_CLOSE);
}

Test(metadata, a_controller_without_endpoint_is_replaced)
{
    upstream.controller_id = 3;
    request_all(12);
    rewrite_fixture_end(&s, &upstream);
    cr_assert_eq(((const struct metadata_response *)rewrite_fixture_response(&s))->controller_id,
                 FIXTURE_BASE + 1);
}

static void assert_from_state(void)
{
    const struct metadata_response *response = rewrite_fixture_response(&s);
    cr_assert(is(response->cluster_id, "kafka") && response->topics_count == 2);
    cr_assert(is(response->topics[1].name, "orders") && response->topics[1].error_code == 0);
    cr_assert_eq(response->topics[1].partitions_count, 2);
    cr_assert_eq(response->topics[1].partitions[1].leader_id, -1);
    cr_assert_eq(response->topics[0].partitions[1].leader_id, FIXTURE_BASE + 1);
}

Test(metadata, without_kafka_no_topic_is_missing)
{
    request_all(12);
    rewrite_fixture_end(&s, NULL);
    assert_from_state();

    request_for(12, "jobs", "unknown");
    rewrite_fixture_end(&s, NULL);
    const struct metadata_response *response = rewrite_fixture_response(&s);
    cr_assert(response->topics_count == 2 &&
              response->topics[0].error_code == KAFKA_LEADER_NOT_AVAILABLE);
}

Test(metadata, only_kafka_lists_what_its_rules_may_hide)
{
    s.config.listener[CONFIG_LISTENER_KAFKA].has_sasl = true;
    request_all(12);
    cr_assert_eq(rewrite_fixture_end(&s, NULL), REWRITE_CLOSE);
}

Test(metadata, without_kafka_rosters_rules_deny_only_its_own_topics)
{
    uint64_t denials = 0;
    struct access_policy policy = {.is_on = true, .super_users = ""};
    s.committed.ctx.access =
        &(struct access){s.committed.state, &policy, &denials, NULL, NULL, false};
    request_for(12, "orders", "jobs");
    rewrite_fixture_end(&s, NULL);
    const struct metadata_response *response = rewrite_fixture_response(&s);
    cr_assert_eq(response->topics[0].error_code, KAFKA_LEADER_NOT_AVAILABLE);
    cr_assert_eq(response->topics[1].error_code, KAFKA_TOPIC_AUTHORIZATION_FAILED);
}

Test(metadata, another_cluster_counts_as_none)
{
    upstream.cluster_id = SPAN_LITERAL("other");
    request_all(12);
    rewrite_fixture_end(&s, &upstream);
    assert_from_state();
    cr_assert_eq(s.topics_seen, 0);
}

Test(metadata, a_cut_response_counts_as_none)
{
    request_all(12);
    struct span response = rewrite_fixture_encode_response(&s, &upstream);
    for (size_t len = 1; len < response.len; len++) {
        request_all(12);
        rewrite_fixture_end_frame(&s, span_of(response.data, len));
        assert_from_state();
    }
}

Test(metadata, unknown_tagged_fields_are_dropped)
{
    request_all(12);
    rewrite_fixture_encode_response(&s, &upstream);
    s.response.len--;
    buf_append(&s.response, (uint8_t[]){1, 42, sizeof FIXTURE_SECRET}, 3);
    buf_append(&s.response, FIXTURE_SECRET, sizeof FIXTURE_SECRET);
    rewrite_fixture_end_frame(&s, buf_span(&s.response));
    cr_assert_eq(((const struct metadata_response *)rewrite_fixture_response(&s))->topics_count, 3);
}

static size_t longest_slice_bytes;

static void measure(struct yield *yield)
{
    static size_t before;
    size_t len = s.rewrite.out.len;
    if (len > before + longest_slice_bytes) {
        longest_slice_bytes = len - before;
    }
    before = len;
    yield->pause_at = yield->steps + 100;
}

Test(metadata, more_partitions_than_the_codec_takes_pass_in_slices)
{
    enum { PARTITIONS = 140000 };
    upstream.topics[0] = topic_of("orders", 9, PARTITIONS);
    s.yield = &(struct yield){.pause = measure};
    request_all(12);
    rewrite_fixture_end(&s, &upstream);
    cr_assert_eq(((const struct metadata_response *)rewrite_fixture_response(&s))
                     ->topics[0]
                     .partitions_count,
                 PARTITIONS);
    measure(s.yield); /* the last slice */
    cr_assert(longest_slice_bytes > 0 && longest_slice_bytes <= 100 * YIELD_STEP_BYTES);
}

Test(metadata, another_listener_shows_nothing_of_kafka)
{
    s.committed.ctx.id_base = 0;
    const struct metadata_response *response = fixture_call(
        &s.committed, API_Metadata, 12, &(struct metadata_request){.topics_count = -1});
    cr_assert(response->topics_count == 1 && is(response->topics[0].name, "jobs"));
    cr_assert_eq(response->brokers[0].node_id, 1);
}
