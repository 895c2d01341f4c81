/* A request with as many items as allowed takes effect wholly or not at all across a failover. */
#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/state/security/acls.h"
#include "tests/unit/server/core/harness.h"

static struct harness harness;
static struct arena arena;
static int lines, responses, failures;

static void on_response(struct request *req, const void *response)
{
    const struct create_topics_response *topics = response;
    const struct create_acls_response *acls = response;
    const struct delete_acls_response *deletion = response;
    for (int i = 0; req->api_key == API_CreateTopics && i < topics->topics_count; i++) {
        failures += topics->topics[i].error_code != KAFKA_NONE;
    }
    for (int i = 0; req->api_key == API_CreateAcls && i < acls->results_count; i++) {
        failures += acls->results[i].error_code != KAFKA_NONE;
    }
    for (int i = 0; req->api_key == API_DeleteAcls && i < deletion->filter_results_count; i++) {
        failures += deletion->filter_results[i].error_code != KAFKA_NONE;
    }
    responses++;
}

static void on_log(const char *line)
{
    lines += strstr(line, "_created ") != NULL;
}

static struct span name_of(int number)
{
    char text[256];
    snprintf(text, sizeof text, "%0*d", LIMIT_TOPIC_NAME_BYTES, number);
    return arena_copy(&arena, span_from_cstr(text));
}

static struct request *call_of(int16_t api_key, const void *request)
{
    struct request *req = arena_alloc(&arena, sizeof *req);
    *req = (struct request){.api_key = api_key,
                            .api_version = 1,
                            .body = request,
                            .client_id = SPAN_LITERAL("c"),
                            .client_host = SPAN_LITERAL("/h"),
                            .arena = &arena,
                            .is_operator = true};
    req->entropy[0] = 1;
    return req;
}

static struct request *begin(int16_t api_key, const void *request)
{
    harness_init(&harness, on_response);
    harness.log = on_log;
    lines = responses = failures = 0;
    return call_of(api_key, request);
}

static struct create_topics_request *topics_of(int count)
{
    struct create_topics_request *request = codec_new(&arena, create_topics_request_schema(), 1);
    request->topics = codec_new(&arena, create_topics_request_topic_schema(), count);
    request->topics_count = count;
    for (int i = 0; i < count; i++) {
        request->topics[i].name = name_of(i);
        request->topics[i].num_partitions = request->topics[i].replication_factor = -1;
    }
    return request;
}

/* Every other one is a denial. */
static struct create_acls_request *acls_with(int count)
{
    struct span principal = SPAN_LITERAL("User:a-long-name");
    struct create_acls_request *request = arena_alloc(&arena, sizeof *request);
    request->creations = arena_alloc(&arena, (size_t)count * sizeof *request->creations);
    request->creations_count = count;
    for (int i = 0; i < count; i++) {
        request->creations[i] = (struct create_acls_request_acl){ACL_TOPIC,
                                                                 name_of(i),
                                                                 ACL_LITERAL,
                                                                 principal,
                                                                 SPAN_LITERAL("*"),
                                                                 ACL_READ,
                                                                 i % 2 == 0 ? ACL_ALLOW : ACL_DENY};
    }
    return request;
}

static struct offset_commit_request *commit_of(int group, int partitions)
{
    struct offset_commit_request *request = codec_new(&arena, offset_commit_request_schema(), 1);
    struct offset_commit_request_topic *topic = arena_alloc(&arena, sizeof *topic);
    topic->name = name_of(0);
    topic->partitions = codec_new(&arena, offset_commit_request_partition_schema(), partitions);
    topic->partitions_count = partitions;
    for (int i = 0; i < partitions; i++) {
        topic->partitions[i].partition_index = i;
    }
    request->group_id = name_of(group);
    request->topics = topic;
    request->topics_count = 1;
    return request;
}

static void complete(struct request *req)
{
    int before = responses;
    harness_request(&harness, req);
    harness_commit(&harness);
    while (responses == before) {
        harness_tick(&harness, harness.now_ms + 1);
    }
}

static void begin_with_topic(void)
{
    struct create_topics_request *request = topics_of(1);
    request->topics->num_partitions = LIMIT_COMMIT_PARTITIONS;
    complete(begin(API_CreateTopics, request));
}

/* The leader is deposed with the request in flight, and the next leader commits the one entry that
 * it has proposed. Nothing may have changed before that entry. */
static void fail_over(struct request *req)
{
    uint64_t hash = coordinator_state_hash(harness.core);
    int before = responses;
    harness_request(&harness, req);
    ensure(harness.waiting_count == 1 && responses == before);
    struct span records = arena_copy(&arena, buf_span(&harness.waiting[0].records));
    harness_depose(&harness);
    harness_tick(&harness, harness.now_ms + 1);
    ensure(responses == before + 1 && coordinator_state_hash(harness.core) == hash);
    struct applied entry = {.index = ++harness.index, .term = 1, .records = records};
    coordinator_apply(harness.core, &entry, harness.now_ms);
    harness_drain(&harness);
}

static const struct state_totals *totals(void)
{
    return state_totals(coordinator_state(harness.core));
}

static int32_t count_acls(void)
{
    return acls_of(coordinator_state(harness.core))->count;
}

/* The deposed leader logs each change, with an unknown outcome. */
static void check_topics(void)
{
    fail_over(begin(API_CreateTopics, topics_of(LIMIT_CHANGES)));
    ensure(totals()->topics == LIMIT_CHANGES && lines == LIMIT_CHANGES);
    harness_close(&harness);
    complete(begin(API_CreateTopics, topics_of(LIMIT_CHANGES + 1)));
    ensure(totals()->topics == 0 && failures == LIMIT_CHANGES + 1);
    harness_close(&harness);
}

static void check_acls(void)
{
    enum { FILTERS = LIMIT_ACL_LOOKS / LIMIT_CHANGES };
    struct delete_acls_request_filter filters[FILTERS + 1];
    struct delete_acls_request deletion = {.filters = filters};
    fail_over(begin(API_CreateAcls, acls_with(LIMIT_CHANGES)));
    ensure(count_acls() == LIMIT_CHANGES);
    harness_close(&harness);

    complete(begin(API_CreateAcls, acls_with(LIMIT_CHANGES)));
    ensure(lines == LIMIT_CHANGES);
    for (int i = 0; i <= FILTERS; i++) { /* each is compared with all ACLs, and matches none */
        filters[i] = (struct delete_acls_request_filter){ACL_GROUP, SPAN_NULL, ACL_ANY, SPAN_NULL,
                                                         SPAN_NULL, ACL_ANY,   ACL_ANY};
    }
    for (int more = 0; more <= 1; more++) {
        deletion.filters_count = FILTERS + more;
        complete(call_of(API_DeleteAcls, &deletion));
        ensure(failures == more && count_acls() == LIMIT_CHANGES);
    }
    filters[0].resource_type = ACL_ANY;
    deletion.filters_count = 1;
    fail_over(call_of(API_DeleteAcls, &deletion));
    ensure(count_acls() == 0);
    harness_close(&harness);
}

static void check_groups(void)
{
    struct span names[LIMIT_CHANGES];
    struct delete_groups_request request = {.groups_names = names,
                                            .groups_names_count = LIMIT_CHANGES};
    begin_with_topic();
    for (int i = 0; i < LIMIT_CHANGES; i++) {
        names[i] = name_of(i);
        complete(call_of(API_OffsetCommit, commit_of(i, 1)));
    }
    ensure(totals()->groups == LIMIT_CHANGES);
    fail_over(call_of(API_DeleteGroups, &request));
    ensure(totals()->groups == 0);
    harness_close(&harness);
}

static void check_commit(void)
{
    begin_with_topic();
    fail_over(call_of(API_OffsetCommit, commit_of(0, LIMIT_COMMIT_PARTITIONS)));
    ensure(totals()->offsets == LIMIT_COMMIT_PARTITIONS);
    harness_close(&harness);
}

/* Responses that wait for the followers are all sent when the node stops. */
static void check_flush(void)
{
    enum { REQUESTS = 300 };
    harness_request(&harness, begin(API_CreateAcls, acls_with(1)));
    for (int i = 1; i < REQUESTS; i++) {
        struct create_acls_request *request = acls_with(1);
        request->creations[0].resource_name = name_of(i);
        harness_request(&harness, call_of(API_CreateAcls, request));
    }
    harness_commit(&harness);
    ensure(responses == 0);
    harness_depose(&harness);
    coordinator_flush(harness.core);
    harness_drain(&harness);
    ensure(responses == REQUESTS && failures == 0);
    harness_close(&harness);
}

int main(void)
{
    arena_init(&arena, SIZE_MAX);
    check_topics();
    check_acls();
    check_groups();
    check_commit();
    check_flush();
    arena_close(&arena);
    return 0;
}
