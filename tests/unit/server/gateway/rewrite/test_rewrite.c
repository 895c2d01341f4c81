/* The routing table, and all rewrites except Metadata. */
#include <criterion/criterion.h>

#include "leaks.h"
#include "server/gateway/rewrite/routes.h"
#include "tests/unit/server/gateway/rewrite/rewrite_fixture.h"

#define SECRET SPAN_LITERAL(FIXTURE_SECRET)
#define ADDRESS SPAN_LITERAL("see " FIXTURE_SECRET ":7000")

static struct rewrite_fixture s;

static void open_fixture(void)
{
    rewrite_fixture_init(&s);
}

static void close_and_check(void)
{
    rewrite_fixture_close(&s);
    leaks_abort();
}

TestSuite(rewrites, .init = open_fixture, .fini = close_and_check);

static bool is(struct span text, const char *expected)
{
    return span_equal(text, span_from_cstr(expected));
}

/* A version that the table lacks would reach dispatch.c, which knows nothing of Kafka. */
Test(rewrites, routes_fit_what_roster_speaks)
{
    for (const struct api *api = api_next(NULL); api != NULL; api = api_next(api)) {
        const struct route *route = routes_find(api->key);
        cr_assert(route != NULL && route->at_listener != ROUTE_CLOSE, "%s", api->name);
        cr_assert_str_eq(route->name, api->name);
        cr_assert(route->max_version == api->max_version ||
                      (route->max_version > api->max_version && route->at_listener == ROUTE_PASS),
                  "%s", api->name);
        cr_assert_eq(route->flexible_since <= api->max_version,
                     api_is_flexible(api, api->max_version));
    }
    cr_assert_eq(routes_at_endpoint(API_Fetch, 18), ROUTE_PASS);
    cr_assert_eq(routes_at_endpoint(API_Fetch, 19), ROUTE_CLOSE);
    cr_assert_eq(routes_at_endpoint(API_Fetch, -1), ROUTE_CLOSE);
    cr_assert_eq(routes_at_endpoint(ROUTE_KEY_ShareFetch, 0), ROUTE_CLOSE);
    cr_assert_eq(routes_at_endpoint(30000, 0), ROUTE_CLOSE);
}

Test(rewrites, an_endpoint_declines_rosters_groups)
{
    s.is_at_endpoint = true;
    for (const struct api *api = api_next(NULL); api != NULL; api = api_next(api)) {
        bool is_declined = routes_find(api->key)->at_endpoint == ROUTE_GROUP;
        for (int version = api->min_version; is_declined && version <= api->max_version;
             version++) {
            rewrite_fixture_begin(&s, api->key, version, NULL);
            rewrite_fixture_response(&s);
        }
    }
    rewrite_fixture_begin(&s, API_Heartbeat, 4, NULL);
    cr_assert_eq(s.rewrite.error, KAFKA_NOT_COORDINATOR);
    struct txn_offset_commit_request_topic topic = {
        .partitions = &(struct txn_offset_commit_request_partition){0}, .partitions_count = 1};
    rewrite_fixture_begin(&s, API_TxnOffsetCommit, 5,
                          &(struct txn_offset_commit_request){.topics = &topic, .topics_count = 1});
    cr_assert_eq(s.rewrite.error, KAFKA_NOT_COORDINATOR);
}

Test(rewrites, an_unauthenticated_client_gets_only_versions)
{
    principal_release(s.committed.principal);
    s.committed.principal = NULL;
    s.is_at_endpoint = true;
    cr_assert_eq(rewrite_fixture_begin(&s, API_FindCoordinator, 3, NULL), REWRITE_CLOSE);
    cr_assert_eq(rewrite_fixture_begin(&s, API_ApiVersions, 0, NULL), REWRITE_FORWARD);
}

/* Returns 100 * min + max, or -1. */
static int range_of(const struct api_versions_response *response, int key)
{
    for (int32_t i = 0; i < response->api_keys_count; i++) {
        if (response->api_keys[i].api_key == key) {
            return 100 * response->api_keys[i].min_version + response->api_keys[i].max_version;
        }
    }
    return -1;
}

static void assert_cut(const struct api_versions_response *response)
{
    cr_assert_eq(range_of(response, API_Produce), 313);
    cr_assert_eq(range_of(response, API_Metadata), 12);
    cr_assert_eq(range_of(response, API_JoinGroup), s.is_at_endpoint ? 205 : 9);
    cr_assert_eq(range_of(response, API_OffsetCommit), s.is_at_endpoint ? -1 : 110);
    cr_assert_eq(range_of(response, 55), 1);
    cr_assert_eq(range_of(response, ROUTE_KEY_ShareFetch), 102);
    cr_assert_eq(range_of(response, API_Fetch), -1);
}

static const struct api_versions_response *request_versions(int version,
                                                            const char *cluster,
                                                            int node)
{
    rewrite_fixture_begin(&s, API_ApiVersions, version,
                          &(struct api_versions_request){SPAN_LITERAL("a"), SPAN_LITERAL("1"),
                                                         span_from_cstr(cluster), node});
    return s.step == REWRITE_RESPOND ? rewrite_fixture_response(&s) : NULL;
}

Test(rewrites, a_listener_reports_versions_from_the_state)
{
    const struct api_versions_response *response = request_versions(5, "kafka", FIXTURE_BASE + 1);
    assert_cut(response);
    cr_assert(response->supported_features_count == 2 && response->finalized_features_count == 1);
    cr_assert(response->finalized_features_epoch == 9);
    cr_assert_eq(response->finalized_features[0].max_version_level, 2);
    cr_assert_eq(request_versions(3, NULL, -1)->supported_features_count, 1);
    cr_assert_eq(request_versions(5, "kafka", 1)->error_code, KAFKA_REBOOTSTRAP_REQUIRED);
}

Test(rewrites, an_endpoint_reports_the_versions_of_its_broker)
{
    struct api_versions_response_api_key keys[] = {
        {0, 3, 99}, {3, 0, 12}, {11, 2, 5}, {55, 0, 2}, {78, 1, 2}};
    struct api_versions_response upstream = {.api_keys = keys, .api_keys_count = 5};
    s.is_at_endpoint = true;
    request_versions(3, NULL, -1);
    rewrite_fixture_end(&s, &upstream);
    assert_cut(rewrite_fixture_response(&s));

    upstream = (struct api_versions_response){
        .error_code = KAFKA_UNSUPPORTED_VERSION,
        .api_keys = &(struct api_versions_response_api_key){18, 0, 3},
        .api_keys_count = 1};
    request_versions(0, NULL, -1);
    struct span rejection = rewrite_fixture_encode_response(&s, &upstream);
    request_versions(5, NULL, -1);
    rewrite_fixture_end_frame(&s, rejection);
    cr_assert_eq(range_of(rewrite_fixture_response(&s), API_ApiVersions), 3);
}

Test(rewrites, coordinators)
{
    const struct find_coordinator_response *response;
    rewrite_fixture_begin(&s, API_FindCoordinator, 3, NULL);
    response = rewrite_fixture_response(&s);
    cr_assert(response->node_id == FIXTURE_BASE + 1 && response->port == FIXTURE_PORT);

    struct span keys[] = {SPAN_LITERAL("a"), SPAN_LITERAL("b"), SPAN_LITERAL("c")};
    struct find_coordinator_request request = {
        .key_type = 1, .coordinator_keys = keys, .coordinator_keys_count = 3};
    rewrite_fixture_begin(&s, API_FindCoordinator, 3, &request);
    rewrite_fixture_end(&s, &(struct find_coordinator_response){.node_id = 2, .host = SECRET});
    response = rewrite_fixture_response(&s);
    cr_assert(response->node_id == 2 && is(response->host, "host2") &&
              response->port == FIXTURE_FIRST_PORT + 1);

    struct find_coordinator_response_coordinator named[] = {
        {keys[0], 1, SECRET, 1, 0, SPAN_NULL},
        {keys[1], 3, SECRET, 1, 0, SPAN_NULL},
        {keys[2], 1, SECRET, 1, KAFKA_INVALID_REQUEST, ADDRESS}};
    rewrite_fixture_begin(&s, API_FindCoordinator, 6, &request);
    rewrite_fixture_end(
        &s, &(struct find_coordinator_response){.coordinators = named, .coordinators_count = 3});
    response = rewrite_fixture_response(&s);
    cr_assert_eq(response->coordinators[0].port, FIXTURE_FIRST_PORT);
    cr_assert_eq(response->coordinators[1].error_code, KAFKA_COORDINATOR_NOT_AVAILABLE);
    cr_assert_eq(response->coordinators[2].error_code, KAFKA_INVALID_REQUEST);

    for (int version = 1; version <= 6; version++) {
        rewrite_fixture_begin(&s, API_FindCoordinator, version, &request);
        rewrite_fixture_end(&s, NULL);
        rewrite_fixture_response(&s);
        cr_assert_eq(s.rewrite.error, KAFKA_COORDINATOR_NOT_AVAILABLE);
    }
}

Test(rewrites, the_cluster_has_only_upstream_brokers)
{
    struct describe_cluster_response_broker brokers[] = {{.broker_id = 2, .host = SECRET},
                                                         {.broker_id = 3, .host = SECRET}};
    rewrite_fixture_begin(&s, API_DescribeCluster, 2, NULL);
    rewrite_fixture_end(&s, &(struct describe_cluster_response){.cluster_id = SPAN_LITERAL("kafka"),
                                                                .controller_id = 3,
                                                                .brokers = brokers,
                                                                .brokers_count = 2});
    const struct describe_cluster_response *response = rewrite_fixture_response(&s);
    cr_assert(response->brokers_count == 1 && response->controller_id == 2);
    cr_assert_eq(response->brokers[0].port, FIXTURE_FIRST_PORT + 1);

    rewrite_fixture_begin(&s, API_DescribeCluster, 2,
                          &(struct describe_cluster_request){.endpoint_type = 2});
    cr_assert_eq(s.rewrite.error, KAFKA_MISMATCHED_ENDPOINT_TYPE);
}

Test(rewrites, settings_are_split_and_addresses_withheld)
{
    struct describe_configs_request_resource resources[] = {{2, SPAN_LITERAL("jobs"), NULL, -1},
                                                            {4, SPAN_LITERAL("1"), NULL, -1},
                                                            {4, SPAN_LITERAL("1000001"), NULL, -1},
                                                            {32, SPAN_LITERAL("g"), NULL, -1},
                                                            {2, SPAN_LITERAL("orders"), NULL, -1}};
    rewrite_fixture_begin(
        &s, API_DescribeConfigs, 4,
        &(struct describe_configs_request){.resources = resources, .resources_count = 5});
    const struct describe_configs_request *requested = rewrite_fixture_forwarded(&s);
    cr_assert(requested->resources_count == 3 &&
              is(requested->resources[2].resource_name, "orders"));

    struct describe_configs_response_synonym synonym = {.value = ADDRESS};
    struct describe_configs_response_config configs[] = {
        {.name = SPAN_LITERAL("advertised.listeners"), .value = SECRET},
        {.name = SPAN_LITERAL("plugin.target"), .value = ADDRESS},
        {.name = SPAN_LITERAL("x"), .value = SPAN_EMPTY, .synonyms = &synonym, .synonyms_count = 1},
        {.name = SPAN_LITERAL("num.partitions"), .value = SPAN_LITERAL("3")}};
    struct describe_configs_response_result result = {
        .error_message = ADDRESS, .resource_type = 4, .configs = configs, .configs_count = 4};
    rewrite_fixture_end(
        &s, &(struct describe_configs_response){.results = &result, .results_count = 1});
    const struct describe_configs_response *response = rewrite_fixture_response(&s);
    cr_assert(response->results_count == 3 && s.rewrite.error == KAFKA_NONE);
    cr_assert(response->results[0].configs[0].is_sensitive);
    cr_assert(is(response->results[0].configs[3].value, "3"));
}

Test(rewrites, kafka_never_changes_a_topic_that_an_own_one_hides)
{
    struct span names[] = {SPAN_LITERAL("jobs"), SPAN_LITERAL("orders")};
    rewrite_fixture_begin(
        &s, API_DeleteTopics, 5,
        &(struct delete_topics_request){.topic_names = names, .topic_names_count = 2});
    const struct delete_topics_request *requested = rewrite_fixture_forwarded(&s);
    cr_assert(requested->topic_names_count == 1 && is(requested->topic_names[0], "orders"));
    struct delete_topics_response_topic deleted = {.name = names[1]};
    rewrite_fixture_end(
        &s, &(struct delete_topics_response){.responses = &deleted, .responses_count = 1});
    const struct delete_topics_response *response = rewrite_fixture_response(&s);
    cr_assert(response->responses_count == 2 && is(response->responses[1].name, "jobs"));
    cr_assert_eq(response->responses[1].error_code, KAFKA_POLICY_VIOLATION);

    struct delete_topics_request_topic by_id = {SPAN_NULL, fixture_uuid(7)};
    rewrite_fixture_begin(&s, API_DeleteTopics, 6,
                          &(struct delete_topics_request){.topics = &by_id, .topics_count = 1});
    cr_assert_eq(s.rewrite.error, KAFKA_POLICY_VIOLATION);
    struct create_topics_request_topic created = {.name = names[0]};
    rewrite_fixture_begin(&s, API_CreateTopics, 7,
                          &(struct create_topics_request){.topics = &created, .topics_count = 1});
    cr_assert_eq(s.rewrite.error, KAFKA_TOPIC_ALREADY_EXISTS);
    struct create_partitions_request_topic grown = {.name = names[0]};
    rewrite_fixture_begin(&s, API_CreatePartitions, 3,
                          &(struct create_partitions_request){.topics = &grown, .topics_count = 1});
    cr_assert_eq(s.rewrite.error, KAFKA_POLICY_VIOLATION);
}

Test(rewrites, a_node_does_not_lead_upstream_partitions)
{
    struct span orders = SPAN_LITERAL("orders");
    struct fetch_request_topic fetched = {
        .topic = orders,
        .partitions = &(struct fetch_request_partition){.current_leader_epoch = -1},
        .partitions_count = 1};
    struct fetch_request fetch = {.topics = &fetched, .topics_count = 1};
    const struct fetch_response *records = fixture_call(&s.committed, API_Fetch, 11, &fetch);
    cr_assert_eq(records->responses[0].partitions[0].error_code, KAFKA_NOT_LEADER_OR_FOLLOWER);

    struct list_offsets_request_topic listed = {
        .name = orders,
        .partitions = &(struct list_offsets_request_partition){.timestamp = -1},
        .partitions_count = 1};
    const struct list_offsets_response *ends =
        fixture_call(&s.committed, API_ListOffsets, 5,
                     &(struct list_offsets_request){.topics = &listed, .topics_count = 1});
    cr_assert_eq(ends->topics[0].partitions[0].error_code, KAFKA_NOT_LEADER_OR_FOLLOWER);

    struct produce_request_topic sent = {.name = orders,
                                         .partition_data = &(struct produce_request_partition){0},
                                         .partition_data_count = 1};
    const struct produce_response *acks = fixture_call(
        &s.committed, API_Produce, 9,
        &(struct produce_request){.acks = 1, .topic_data = &sent, .topic_data_count = 1});
    cr_assert_eq(acks->responses[0].partition_responses[0].error_code,
                 KAFKA_NOT_LEADER_OR_FOLLOWER);

    s.committed.ctx.id_base = 0;
    records = fixture_call(&s.committed, API_Fetch, 11, &fetch);
    cr_assert_eq(records->responses[0].partitions[0].error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
}

/* IncrementalAlterConfigs v1 or AlterConfigs v0, for one resource "r" with one setting. */
static enum rewrite_step alter(bool is_incremental, uint8_t type)
{
    const uint8_t incremental[] = {0, 0, 0,    0, 0,   44, 0, 1,   0, 0, 0,   7, 0, 1, 'c',
                                   0, 2, type, 2, 'r', 2,  2, 'k', 0, 2, 'v', 0, 0, 0, 0};
    const uint8_t whole[] = {0, 0, 0,    0, 0, 33,  0, 0, 0, 0, 0, 7, 0,   1, 'c', 0,   0,
                             0, 1, type, 0, 1, 'r', 0, 0, 0, 1, 0, 1, 'k', 0, 1,   'v', 0};
    s.frame.len = 0;
    buf_append(&s.frame, is_incremental ? incremental : whole,
               is_incremental ? sizeof incremental : sizeof whole);
    return rewrite_fixture_begin_frame(&s, buf_span(&s.frame));
}

Test(rewrites, errors_of_altered_settings_report_no_address)
{
    const struct buf *out = &s.rewrite.out;
    cr_assert_eq(alter(false, 2), REWRITE_FORWARD);
    cr_assert_eq(rewrite_fixture_end_frame(&s, SPAN_NULL), REWRITE_CLOSE);

    const uint8_t expected[] = {0, 0, 0, 18, 0,  0, 0, 7, 0,   0, 0,
                                0, 0, 2, 0,  40, 0, 2, 2, 'r', 0, 0};
    buf_append(&s.response, expected, 16);
    buf_put_span(&s.response, ADDRESS);
    buf_append(&s.response, expected + 17, 5);
    cr_assert_eq(alter(true, 2), REWRITE_FORWARD);
    cr_assert_eq(rewrite_fixture_end_frame(&s, buf_span(&s.response)), REWRITE_RESPOND);
    cr_assert(span_equal(buf_span(out), span_of(expected, sizeof expected)));
}
