/* R20 (follower responses): what a node says of topics that it does not find, while others may
 * know them. */
#include <criterion/criterion.h>

#include "fixture.h"
#include "leaks.h"

static struct fixture f;

static void open_cluster(void)
{
    fixture_open_jobs(&f);
}

static void close_and_check(void)
{
    fixture_close(&f);
    leaks_abort();
}

TestSuite(catching_up, .init = open_cluster, .fini = close_and_check);

static const struct metadata_response *request_metadata(const char *topic)
{
    struct metadata_request_topic requested = {.name = span_from_cstr(topic)};
    return fixture_call(&f, API_Metadata, 12,
                        &(struct metadata_request){.topics = &requested, .topics_count = 1});
}

static const struct describe_configs_response *request_configs(const char *topic)
{
    struct describe_configs_request_resource requested = {
        .resource_type = 2, .resource_name = span_from_cstr(topic), .configuration_keys_count = -1};
    return fixture_call(
        &f, API_DescribeConfigs, 4,
        &(struct describe_configs_request){.resources = &requested, .resources_count = 1});
}

static int16_t fetch(const char *topic)
{
    struct fetch_request_partition partition = {.current_leader_epoch = -1};
    struct fetch_request_topic requested = {
        .topic = span_from_cstr(topic), .partitions = &partition, .partitions_count = 1};
    const struct fetch_response *response = fixture_call(
        &f, API_Fetch, 12, &(struct fetch_request){.topics = &requested, .topics_count = 1});
    return response->responses[0].partitions[0].error_code;
}

static int16_t find_epoch(const char *topic)
{
    struct offset_for_leader_epoch_request_partition partition = {.current_leader_epoch = -1};
    struct offset_for_leader_epoch_request_topic requested = {
        .topic = span_from_cstr(topic), .partitions = &partition, .partitions_count = 1};
    const struct offset_for_leader_epoch_response *response = fixture_call(
        &f, API_OffsetForLeaderEpoch, 4,
        &(struct offset_for_leader_epoch_request){.topics = &requested, .topics_count = 1});
    return response->topics[0].partitions[0].error_code;
}

static int16_t list_offsets(const char *topic)
{
    struct list_offsets_request_partition partition = {.current_leader_epoch = -1, .timestamp = -1};
    struct list_offsets_request_topic requested = {
        .name = span_from_cstr(topic), .partitions = &partition, .partitions_count = 1};
    const struct list_offsets_response *response =
        fixture_call(&f, API_ListOffsets, 7,
                     &(struct list_offsets_request){.topics = &requested, .topics_count = 1});
    return response->topics[0].partitions[0].error_code;
}

/* Java consumers drop a topic that has any error, and rebalance. So there is no response. */
Test(catching_up, a_node_that_has_not_caught_up_does_not_deny_a_topic)
{
    f.ctx.has_caught_up = false;
    f.ctx.leader_id = 2;
    cr_assert_null(request_metadata("other"));
    cr_assert_str_eq(f.hint_event, "not_caught_up");
    cr_assert_null(
        fixture_call(&f, API_Metadata, 12, &(struct metadata_request){.topics_count = -1}),
        "a list of all topics says that there are no others");
    cr_assert_null(request_configs("other"));
    cr_assert_eq(fetch("other"), KAFKA_NOT_LEADER_OR_FOLLOWER);
    cr_assert_eq(find_epoch("other"), KAFKA_NOT_LEADER_OR_FOLLOWER);
    cr_assert_eq(list_offsets("other"), KAFKA_NOT_LEADER_OR_FOLLOWER);
}

/* The topic may have grown. A group's leader would reassign, without the new partitions. */
Test(catching_up, it_does_not_count_the_partitions_of_a_topic)
{
    f.ctx.leader_id = 2;
    cr_assert_eq(request_metadata("jobs")->topics[0].error_code, KAFKA_NONE);
    f.ctx.has_caught_up = false;
    cr_assert_null(request_metadata("jobs"));
}

Test(catching_up, it_rejects_the_handshake_of_librdkafka_except_at_a_gateway_without_a_leader)
{
    struct api_versions_request request = {.client_software_name = SPAN_LITERAL("librdkafka"),
                                           .client_software_version = SPAN_LITERAL("2"),
                                           .node_id = -1};
    cr_assert_not_null(fixture_call(&f, API_ApiVersions, 3, &request));
    f.ctx.has_caught_up = false;
    cr_assert_null(fixture_call(&f, API_ApiVersions, 3, &request));
    cr_assert_not_null(fixture_call(&f, API_ApiVersions, 2, &request));
    request.client_software_name = SPAN_LITERAL("kafka-python");
    cr_assert_not_null(fixture_call(&f, API_ApiVersions, 4, &request));
    request.client_software_name = SPAN_LITERAL("confluent-kafka-go");
    cr_assert_null(fixture_call(&f, API_ApiVersions, 3, &request));
    request.client_software_name = SPAN_LITERAL("binding");
    request.client_software_version = SPAN_LITERAL("1-librdkafka-2");
    cr_assert_null(fixture_call(&f, API_ApiVersions, 3, &request));
    f.ctx.id_base = 1000;
    f.ctx.leader_id = 2;
    cr_assert_null(fixture_call(&f, API_ApiVersions, 3, &request));
    f.ctx.leader_id = 0;
    cr_assert_not_null(fixture_call(&f, API_ApiVersions, 3, &request));
}

Test(catching_up, it_denies_no_topic_id)
{
    struct fetch_request_topic requested = {.topic_id = {{1}},
                                            .partitions = &(struct fetch_request_partition){0},
                                            .partitions_count = 1};
    struct fetch_request request = {.topics = &requested, .topics_count = 1};
    f.ctx.leader_id = 2;
    const struct fetch_response *fetched = fixture_call(&f, API_Fetch, 13, &request);
    cr_assert_eq(fetched->responses[0].partitions[0].error_code, KAFKA_UNKNOWN_TOPIC_ID);
    f.ctx.has_caught_up = false;
    fetched = fixture_call(&f, API_Fetch, 13, &request);
    cr_assert_eq(fetched->responses[0].partitions[0].error_code, KAFKA_NOT_LEADER_OR_FOLLOWER);
    struct metadata_request by_id = {.topics = &(struct metadata_request_topic){.topic_id = {{1}}},
                                     .topics_count = 1};
    cr_assert_null(fixture_call(&f, API_Metadata, 12, &by_id));
}

/* A list says that there is nothing else. */
Test(catching_up, it_lists_no_users_and_no_quotas)
{
    struct describe_users_request users = {.users_count = -1};
    struct describe_client_quotas_request quotas = {0};
    cr_assert_not_null(fixture_call(&f, API_DescribeUserScramCredentials, 0, &users));
    cr_assert_not_null(fixture_call(&f, API_DescribeClientQuotas, 1, &quotas));
    f.ctx.has_caught_up = false;
    cr_assert_null(fixture_call(&f, API_DescribeUserScramCredentials, 0, &users));
    cr_assert_null(fixture_call(&f, API_DescribeClientQuotas, 1, &quotas));
}

Test(catching_up, it_returns_what_it_knows)
{
    f.ctx.has_caught_up = false;
    f.ctx.leader_id = 2;
    cr_assert_eq(request_configs("jobs")->results[0].error_code, KAFKA_NONE);
    cr_assert_eq(fetch("jobs"), KAFKA_NONE);
    cr_assert_eq(find_epoch("jobs"), KAFKA_NONE);
    const struct metadata_response *brokers =
        fixture_call(&f, API_Metadata, 12, &(struct metadata_request){0});
    cr_assert_eq(brokers->brokers_count, 1, "clients that start ask for the brokers alone");
    cr_assert_eq(f.hints, 0);
}

/* It may be cut off, while others create topics. */
Test(catching_up, a_node_without_a_leader_reports_not_yet)
{
    f.ctx.leader_id = 0;
    cr_assert_eq(request_metadata("other")->topics[0].error_code, KAFKA_LEADER_NOT_AVAILABLE);
    cr_assert_eq(request_configs("other")->results[0].error_code, KAFKA_LEADER_NOT_AVAILABLE);
    cr_assert_eq(fetch("other"), KAFKA_NOT_LEADER_OR_FOLLOWER);
    cr_assert_eq(find_epoch("other"), KAFKA_NOT_LEADER_OR_FOLLOWER);
    cr_assert_eq(list_offsets("other"), KAFKA_NOT_LEADER_OR_FOLLOWER);
    cr_assert_eq(f.hints, 0, "nobody is advised to create the topic");
}

Test(catching_up, a_node_that_follows_denies_a_topic)
{
    f.ctx.leader_id = 2;
    cr_assert_eq(request_metadata("other")->topics[0].error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    cr_assert_eq(request_configs("other")->results[0].error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    cr_assert_eq(fetch("other"), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    cr_assert_eq(find_epoch("other"), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
}

Test(catching_up, old_acls_neither_deny_nor_allow)
{
    uint64_t denials = 0;
    struct access_policy policy = {.is_on = true};
    struct access rules = {.state = f.state, .policy = &policy, .denials = &denials};
    f.principal = principal_new(SPAN_LITERAL("ann"), (uint8_t[PRINCIPAL_ADDRESS_BYTES]){0});
    f.ctx.access = &rules;
    cr_assert_eq(fetch("jobs"), KAFKA_TOPIC_AUTHORIZATION_FAILED);
    f.ctx.leader_id = 0;
    cr_assert_eq(fetch("jobs"), KAFKA_NOT_LEADER_OR_FOLLOWER);
    cr_assert_null(fixture_call(&f, API_DescribeAcls, 3, &(struct describe_acls_request){0}));
    policy.allows_uncovered = true;
    cr_assert_eq(fetch("jobs"), KAFKA_NONE);
    f.ctx.leader_id = 2;
    f.ctx.has_caught_up = false;
    cr_assert_eq(fetch("jobs"), KAFKA_NOT_LEADER_OR_FOLLOWER);
    cr_assert_null(request_metadata("jobs"));
    cr_assert_eq(denials, 1);
    principal_release(f.principal);
}

Test(catching_up, a_topic_that_is_named_by_its_id_keeps_its_name_secret)
{
    struct access rules = {
        f.state, &(struct access_policy){.is_on = true}, &(uint64_t){0}, NULL, NULL, false};
    f.principal = principal_new(SPAN_LITERAL("ann"), (uint8_t[PRINCIPAL_ADDRESS_BYTES]){0});
    f.ctx.access = &rules;
    struct uuid id = state_topic(f.state, SPAN_LITERAL("jobs"))->uuid;
    struct metadata_request request = {.topics = &(struct metadata_request_topic){.topic_id = id},
                                       .topics_count = 1};
    const struct metadata_response *metadata = fixture_call(&f, API_Metadata, 12, &request);
    cr_assert_eq(metadata->topics[0].error_code, KAFKA_TOPIC_AUTHORIZATION_FAILED);
    cr_assert(span_is_null(metadata->topics[0].name) && metadata->topics[0].partitions_count == 0);
    struct fetch_request_topic requested = {
        .topic_id = id, .partitions = &(struct fetch_request_partition){0}, .partitions_count = 1};
    const struct fetch_response *fetched = fixture_call(
        &f, API_Fetch, 13, &(struct fetch_request){.topics = &requested, .topics_count = 1});
    cr_assert_eq(fetched->responses[0].partitions[0].error_code, KAFKA_TOPIC_AUTHORIZATION_FAILED);
    principal_release(f.principal);
}
