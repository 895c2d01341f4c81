#include "tests/simulation/cluster/world/committer.h"

#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "server/core/coordinator.h"
#include "server/server.h"
#include "tests/simulation/cluster/world/blocking_client.h"
#include "tests/simulation/cluster/world/node.h"

static struct {
    int coordinator;
    int64_t offset;
    int64_t acknowledged;
} client;

void committer_start(void)
{
    blocking_client_create_topic(0);
    client.coordinator = blocking_client_await_leader(1);
    client.offset = 0;
    client.acknowledged = 0;
}

int committer_node(void)
{
    return client.coordinator;
}

void committer_turn_to(int node)
{
    client.coordinator = node;
}

static int16_t commit(void)
{
    struct arena arena;
    arena_init(&arena, BLOCKING_CLIENT_RESPONSE_BYTES_MAX);
    struct offset_commit_request_partition partition;
    struct offset_commit_request_topic topic;
    struct offset_commit_request request;
    struct offset_commit_response response;
    codec_set_defaults(offset_commit_request_partition_schema(), &partition);
    codec_set_defaults(offset_commit_request_topic_schema(), &topic);
    codec_set_defaults(offset_commit_request_schema(), &request);
    partition.committed_offset = ++client.offset;
    topic.name = span_from_cstr(BLOCKING_CLIENT_TOPIC);
    topic.partitions = &partition;
    topic.partitions_count = 1;
    request.group_id = span_from_cstr("group");
    request.topics = &topic;
    request.topics_count = 1;
    blocking_client_request(client.coordinator, API_OffsetCommit, 2, &request, &arena, &response);
    int16_t error = response.topics[0].partitions[0].error_code;
    arena_close(&arena);
    if (error == 0) {
        client.acknowledged = client.offset;
    }
    return error;
}

bool committer_fetch(int node)
{
    struct arena arena;
    arena_init(&arena, BLOCKING_CLIENT_RESPONSE_BYTES_MAX);
    struct offset_fetch_request request;
    struct offset_fetch_response response;
    codec_set_defaults(offset_fetch_request_schema(), &request);
    request.group_id = span_from_cstr("group");
    request.topics_count = -1; /* all */
    blocking_client_request(node, API_OffsetFetch, 2, &request, &arena, &response);
    bool has_offset = response.error_code == 0;
    if (has_offset) {
        int64_t offset = response.topics[0].partitions[0].committed_offset;
        committer_expect_at_most("commits that a read has missed", client.acknowledged - offset, 0);
    }
    arena_close(&arena);
    return has_offset;
}

/* Like librdkafka, the client asks only the node that it already talks to, as long as that runs. */
static void find_coordinator(void)
{
    while (!node_is_on(client.coordinator)) {
        client.coordinator = client.coordinator % world_nodes() + 1;
    }
    struct arena arena;
    arena_init(&arena, BLOCKING_CLIENT_RESPONSE_BYTES_MAX);
    struct find_coordinator_request request;
    struct find_coordinator_response response;
    codec_set_defaults(find_coordinator_request_schema(), &request);
    request.key = span_from_cstr("group");
    blocking_client_request(client.coordinator, API_FindCoordinator, 1, &request, &arena,
                            &response);
    if (response.error_code == 0 && node_is_on(response.node_id)) {
        client.coordinator = response.node_id;
    }
    arena_close(&arena);
}

int64_t committer_run(int64_t seconds)
{
    int64_t end_us = world_now_us() + seconds * WORLD_SECOND;
    int64_t committed_us = world_now_us();
    int64_t longest_us = 0;
    while (world_now_us() < end_us) {
        bool is_committed = node_is_on(client.coordinator) && commit() == 0;
        if (world_now_us() - committed_us > longest_us) {
            longest_us = world_now_us() - committed_us;
        }
        if (is_committed) {
            committed_us = world_now_us();
        } else {
            find_coordinator();
        }
        world_run_until(world_now_us() + COMMITTER_INTERVAL_MS * WORLD_MS);
    }
    return longest_us / WORLD_MS;
}

struct raftlog_stats committer_stats_of(int node)
{
    struct raftlog_stats stats;
    raftlog_stats(node_server(node)->driver.log, &stats);
    return stats;
}

int64_t committer_present_term(void)
{
    return (int64_t)committer_stats_of(blocking_client_await_leader(60)).term;
}

void committer_expect_at_most(const char *what, int64_t found, int64_t max)
{
    world_trace(0, "%s: %lld", what, (long long)found);
    if (found > max) {
        world_fail("%s: %lld, but at most %lld is right", what, (long long)found, (long long)max);
    }
}

static uint64_t state_hash_of(int node)
{
    return coordinator_state_hash(node_server(node)->driver.coordinator);
}

void committer_expect_equal_states(void)
{
    for (int node = 1; node <= world_nodes(); node++) {
        if (node_is_on(node) && state_hash_of(node) != state_hash_of(client.coordinator)) {
            world_fail("node %d has another state", node);
        }
    }
}
