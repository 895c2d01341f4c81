/* Measures the leader's heap usage per offset and member. The allocator's statistics are
 * deterministic. The accounted state size must stay close to them. */
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/consumer/target/loads.h"
#include "server/core/group/worker/worker_requests.h"
#include "server/core/limits.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/state.h"
#include "server/core/state/state_size.h"
#include "tests/unit/server/core/harness.h"

/* What the heap keeps from an earlier measurement moves the next one by up to 100 kB, so each needs
 * many things. */
enum { GROUP_MAX = 1000, OFFSETS = 100000, MEMBERS = 50000, SMALL_GROUPS = 5000 };
enum { MEMBER_PARTITIONS = 3 }; /* partitions for each member of a consumer group */

static struct harness harness;
static struct arena arena;

static void on_response(struct request *req, const void *response)
{
    (void)req;
    (void)response;
}

static void send_call(int16_t api_key, int16_t version, const void *request)
{
    static uint64_t number;
    struct request *req = arena_alloc(&arena, sizeof *req);
    *req = (struct request){.api_key = api_key,
                            .api_version = version,
                            .body = request,
                            .client_id = SPAN_LITERAL("rdkafka"),
                            .client_host = SPAN_LITERAL("/10.20.30.40"),
                            .arena = &arena};
    number++;
    memcpy(req->entropy, &number, sizeof number);
    harness_request(&harness, req);
}

static void send_request(int16_t api_key, int16_t version, const void *request)
{
    send_call(api_key, version, request);
    harness_commit(&harness);
}

static void wait_for_responses(void)
{
    harness_commit(&harness);
    while (coordinator_delayed_requests(harness.core) > 0) {
        harness_tick(&harness, harness.now_ms + 100);
        harness_commit(&harness);
    }
}

static void add_offsets(struct span group, int32_t count)
{
    static struct offset_commit_request_partition partitions[GROUP_MAX];
    for (int32_t i = 0; i < count; i++) {
        partitions[i].partition_index = i;
    }
    struct offset_commit_request_topic topic = {
        .name = SPAN_LITERAL("jobs"), .partitions = partitions, .partitions_count = count};
    struct offset_commit_request request = {.group_id = group,
                                            .generation_id_or_member_epoch = -1,
                                            .retention_time_ms = -1,
                                            .topics = &topic,
                                            .topics_count = 1};
    send_request(API_OffsetCommit, 8, &request);
}

/* A member has 88 bytes of texts: its id, client id, host, protocol and subscription. */
static void add_members(struct span group, int32_t count)
{
    struct join_group_request_protocol protocol = {SPAN_LITERAL("range"),
                                                   SPAN_LITERAL("twenty bytes of data")};
    struct join_group_request request = {.group_id = group,
                                         .session_timeout_ms = 1800000,
                                         .rebalance_timeout_ms = 1800000,
                                         .member_id = SPAN_EMPTY,
                                         .protocol_type = SPAN_LITERAL("consumer"),
                                         .protocols = &protocol,
                                         .protocols_count = 1};
    for (int32_t i = 0; i < count; i++) {
        send_request(API_JoinGroup, 3, &request);
    }
    wait_for_responses();
}

/* The members also get an assignment. */
static void add_synced(struct span name, int32_t count)
{
    static struct sync_group_request_assignment shares[GROUP_MAX];
    add_members(name, count);
    const struct group *group = state_group(coordinator_state(harness.core), name)->committed;
    for (int32_t i = 0; i < count; i++) {
        shares[i].member_id = arena_copy(&arena, group->members[i]->member_id);
        shares[i].assignment = SPAN_LITERAL("one partition of one topic");
    }
    struct sync_group_request request = {.group_id = name,
                                         .generation_id = group->generation,
                                         .assignments = shares,
                                         .assignments_count = count};
    for (int32_t i = 0; i < count; i++) {
        request.member_id = shares[i].member_id;
        send_request(API_SyncGroup, 3, &request);
    }
    harness_tick(&harness, harness.now_ms + count);
    ensure(coordinator_delayed_requests(harness.core) == 0 && group_phase(group) == GROUP_STABLE);
}

/* ---- Members of consumer groups ---- */

static struct span topic_name = {(const uint8_t *)"jobs", 4};
static int32_t prepare_timeout_ms;

/* The consumer acknowledges its whole assignment. */
static void heartbeat_as_consumer(const struct group *group, const struct member *member)
{
    struct assigned_ranges owned = consumer_owned(member);
    struct consumer_group_heartbeat_request_topic *topic = arena_alloc(&arena, sizeof *topic);
    topic->topic_id = state_topic(coordinator_state(harness.core), topic_name)->uuid;
    topic->partitions =
        arena_alloc(&arena, (size_t)assigned_ranges_partitions(owned) * sizeof(int32_t));
    for (; owned.count > 0; assigned_ranges_next(&owned)) {
        for (int32_t i = 0; i < owned.at->count; i++) {
            topic->partitions[topic->partitions_count++] = owned.at->first + i;
        }
    }
    struct consumer_group_heartbeat_request *request =
        codec_new(&arena, consumer_group_heartbeat_request_schema(), 1);
    request->group_id = group->name;
    request->member_id = arena_copy(&arena, member->member_id);
    request->member_epoch = member->consumer->epoch;
    request->topic_partitions = topic;
    request->topic_partitions_count = 1;
    send_call(API_ConsumerGroupHeartbeat, 1, request);
}

static void join_as_consumer(struct span group, struct span id)
{
    struct consumer_group_heartbeat_request *request =
        codec_new(&arena, consumer_group_heartbeat_request_schema(), 1);
    request->group_id = group;
    request->member_id =
        span_of(id.data + id.len - 22, 22); /* as long as Kafka's clients make it */
    request->rebalance_timeout_ms = 1800000;
    request->subscribed_topic_names = &topic_name;
    request->subscribed_topic_names_count = 1;
    request->topic_partitions_count = 0;
    send_call(API_ConsumerGroupHeartbeat, 1, request);
}

static struct worker_heartbeat_request *new_heartbeat(struct span group, struct span id)
{
    struct worker_heartbeat_request *request =
        codec_new(&arena, worker_heartbeat_request_schema(), 1);
    request->group_id = group;
    request->member_id = id;
    request->topics = &topic_name;
    request->topics_count = 1;
    request->session_timeout_ms = 1800000;
    request->wait_ms = 0;
    request->prepare_timeout_ms = prepare_timeout_ms;
    if (prepare_timeout_ms > 0) {
        request->load = arena_alloc(&arena, sizeof *request->load);
        request->load[request->load_count++] = (struct worker_load){SPAN_LITERAL("jobs/0"), 1000};
    }
    return request;
}

/* The worker releases all that it is asked to. */
static void heartbeat_as_worker(const struct group *group, const struct member *member)
{
    struct worker_heartbeat_request *request =
        new_heartbeat(group->name, arena_copy(&arena, member->member_id));
    struct assigned_ranges revoking = consumer_revoking(member);
    request->version = (int64_t)member->consumer->worker->version;
    request->released = arena_alloc(
        &arena, (size_t)assigned_ranges_partitions(revoking) * sizeof *request->released);
    for (; revoking.count > 0; assigned_ranges_next(&revoking)) {
        for (int32_t i = 0; i < revoking.at->count; i++) {
            char shard[32];
            snprintf(shard, sizeof shard, "jobs/%d", revoking.at->first + i);
            request->released[request->released_count++] = (struct worker_shard){
                arena_copy(&arena, span_from_cstr(shard)), (int64_t)revoking.at->owner_epoch};
        }
    }
    send_call(WORKER_REQUEST_WorkerHeartbeat, 0, request);
}

static void join_as_worker(struct span group, struct span id)
{
    send_call(WORKER_REQUEST_WorkerHeartbeat, 0, new_heartbeat(group, id));
}

/* The members join and send heartbeats until the group is stable. Then some time passes. */
static void add_settled(struct span name,
                        int32_t count,
                        void (*join)(struct span, struct span),
                        void (*send_heartbeat)(const struct group *, const struct member *))
{
    static unsigned number;
    harness.core->limits.consumer_session_timeout_ms = 1800000;
    harness.core->limits.consumer_assignment_interval_ms = 100;
    for (int32_t i = 0; i < count; i++) {
        char id[40];
        snprintf(id, sizeof id, "00000000-0000-0000-0000-%012u", number++);
        join(name, arena_copy(&arena, span_from_cstr(id)));
    }
    wait_for_responses();
    const struct group *group = state_group(coordinator_state(harness.core), name)->committed;
    for (bool is_settled = false; !is_settled;) {
        is_settled = consumer_phase(group) == CONSUMER_RECONCILED;
        for (int32_t i = 0; i < count; i++) {
            send_heartbeat(group, group->members[i]);
        }
        wait_for_responses();
        harness_tick(&harness, harness.now_ms + count);
        harness_commit(&harness);
    }
    ensure(consumer_owners_count(group->consumer->owners) == MEMBER_PARTITIONS * count);
}

static void add_consumers(struct span name, int32_t count)
{
    add_settled(name, count, join_as_consumer, heartbeat_as_consumer);
}

static void add_workers(struct span name, int32_t count)
{
    add_settled(name, count, join_as_worker, heartbeat_as_worker);
}

/* They also report a load. The leader then keeps a plan and a table of loads for the group. */
static void add_warming_workers(struct span name, int32_t count)
{
    harness.core->limits.balance_interval_ms = 1800000;
    prepare_timeout_ms = 1;
    add_workers(name, count);
    prepare_timeout_ms = 0;
}

/* ---- Measurements ---- */

static int64_t heap_bytes(void)
{
    struct mallinfo2 heap = mallinfo2();
    return (int64_t)(heap.uordblks + heap.hblkhd);
}

static bool measure(const char *what,
                    void (*add)(struct span, int32_t),
                    int32_t count,
                    int32_t per_group,
                    int64_t most)
{
    struct create_topics_request_topic topic = {.name = SPAN_LITERAL("jobs"),
                                                .num_partitions = MEMBER_PARTITIONS * per_group,
                                                .replication_factor = -1};
    harness_init(&harness, on_response);
    arena_init(&arena, SIZE_MAX);
    send_request(API_CreateTopics, 5,
                 &(struct create_topics_request){.topics = &topic, .topics_count = 1});
    int64_t before = 0;
    for (int32_t i = 0; i <= count / per_group; i++) {
        char name[32];
        snprintf(name, sizeof name, "group-%d", i);
        add(span_from_cstr(name), per_group);
        arena_reset(&arena, 0);
        before = i == 0 ? heap_bytes() : before; /* the first group warms up the buffers */
    }
    int64_t bytes = (heap_bytes() - before) / count;
    const struct state_totals *totals = state_totals(coordinator_state(harness.core));
    int64_t weight = (totals->stored_size + totals->members_size) / (count + per_group);
    ensure(totals->offsets + totals->members == (uint64_t)(count + per_group));
    printf("%s in groups of %d: %d bytes each (at most %d), weight %d\n", what, per_group,
           (int)bytes, (int)most, (int)weight);
    harness_close(&harness);
    arena_close(&arena);
    /* A consumer group needs up to two thirds more memory than its accounted size. A group of one
     * must fit in four times its size, which operators are instructed to provision. */
    bool is_consumer = add == add_workers || add == add_warming_workers || add == add_consumers;
    int64_t slack = per_group == 1 ? 3 * weight : is_consumer ? weight * 2 / 3 : weight / 8;
    return bytes > 0 && bytes <= most && bytes <= weight + slack;
}

/* The tables of owners and of loads, in groups that held all partitions and keep the last one. */
static bool measure_tables(int32_t last, int64_t most)
{
    enum { GROUPS = 100 };
    struct consumer_owners *owners[GROUPS];
    struct sparse loads[GROUPS] = {0};
    int64_t before = heap_bytes();
    for (int32_t i = 0; i < GROUPS; i++) {
        owners[i] = consumer_owners_new();
        consumer_owners_move(owners[i],
                             &(struct assigned_range){.topic = 1, .first = last, .count = 1}, 0, 7);
        consumer_owners_move(owners[i], &(struct assigned_range){.topic = 1, .count = last}, 0, 8);
        ensure(consumer_owners_find(owners[i], 1, last / 2) == 8);
        consumer_owners_move(owners[i], &(struct assigned_range){.topic = 1, .count = last}, 8, 0);
        sparse_add(&loads[i], sizeof(struct shard_load), last);
    }
    int64_t bytes = (heap_bytes() - before) / GROUPS;
    for (int32_t p = -1; p <= last + 64; p++) {
        ensure(consumer_owners_find(owners[0], 1, p) == (p == last ? 7 : 0));
    }
    for (int32_t i = 0; i < GROUPS; i++) {
        consumer_owners_free(owners[i]);
        sparse_close(&loads[i]);
    }
    printf("tables for partition %d: %d bytes (at most %d)\n", last, (int)bytes, (int)most);
    return bytes > 0 && bytes <= most;
}

/* The lags of every 64th shard take no more memory than twice their size. */
static bool measure_scattered_lags(void)
{
    enum { LAGS = 1500, DISTANCE = 64 };
    struct sparse lags = {0};
    int64_t before = heap_bytes();
    for (int32_t i = 0; i < LAGS; i++) {
        sparse_add(&lags, sizeof(struct shard_lag), i * DISTANCE + DISTANCE - 1);
    }
    int64_t bytes = (heap_bytes() - before) / LAGS;
    int64_t most = 2 * (int64_t)sizeof(struct shard_lag);
    sparse_close(&lags);
    printf("scattered lags: %d bytes each (at most %d)\n", (int)bytes, (int)most);
    return bytes > 0 && bytes <= most;
}

static void add_with_metadata(struct span group, int32_t count)
{
    static const uint8_t text[4096];
    struct offset_commit_request_partition partition = {.committed_metadata = {text, sizeof text}};
    struct offset_commit_request_topic topic = {
        .name = SPAN_LITERAL("jobs"), .partitions = &partition, .partitions_count = 1};
    struct offset_commit_request request = {.group_id = group,
                                            .generation_id_or_member_epoch = -1,
                                            .retention_time_ms = -1,
                                            .topics = &topic,
                                            .topics_count = 1};
    for (; partition.partition_index < count; partition.partition_index++) {
        send_request(API_OffsetCommit, 8, &request);
    }
}

static uint64_t weight_of(const struct coordinator *core)
{
    return state_size_total(state_totals(coordinator_state(core)));
}

/* Returns the snapshot of a state to which the limit lets [add] add nothing more. */
static struct buf fill_state(void (*add)(struct span, int32_t), int32_t per_group, int64_t limit)
{
    struct create_topics_request_topic topic = {
        .name = SPAN_LITERAL("jobs"), .num_partitions = GROUP_MAX, .replication_factor = -1};
    struct buf snapshot = BUF_EMPTY;
    harness_init(&harness, on_response);
    harness.core->limits.state_bytes_max = limit;
    arena_init(&arena, SIZE_MAX);
    send_request(API_CreateTopics, 5,
                 &(struct create_topics_request){.topics = &topic, .topics_count = 1});
    for (uint64_t before = 0, i = 0; before < weight_of(harness.core); i++) {
        char name[32];
        snprintf(name, sizeof name, "group-%d", (int)i);
        before = weight_of(harness.core);
        add(span_from_cstr(name), per_group);
        arena_reset(&arena, 0);
    }
    ensure(weight_of(harness.core) > (uint64_t)limit * 99 / 100);
    void *frozen = coordinator_freeze(harness.core);
    coordinator_encode(frozen, &snapshot);
    coordinator_release(harness.core, frozen);
    harness_close(&harness);
    arena_close(&arena);
    return snapshot;
}

/* A follower with a full state reads a full snapshot. It holds both states, and the snapshot as it
 * came and unpacked. Only one state counts for the limit, and all fits into four times its size.
 */
static bool installs(const char *what, void (*add)(struct span, int32_t), int32_t per_group)
{
    enum { LIMIT = 4 << 20, STEP = 64 << 10 };
    struct buf snapshot = fill_state(add, per_group, LIMIT);
    int64_t empty = heap_bytes();
    struct state *state = state_new();
    ensure(state_restore(state, buf_span(&snapshot)) == 0);
    int64_t one = heap_bytes() - empty;
    int64_t weight = (int64_t)state_size_total(state_totals(state));
    int64_t peak = 0;
    for (bool has_more = true; has_more;) {
        has_more = state_read_ahead(state, buf_span(&snapshot), STEP);
        peak = heap_bytes() - empty > peak ? heap_bytes() - empty : peak;
        ensure((int64_t)state_size_total(state_totals(state)) == weight);
    }
    ensure(state_restore(state, buf_span(&snapshot)) == 0);
    while (state_has_garbage(state)) {
        state_sweep(state);
    }
    ensure((int64_t)state_size_total(state_totals(state)) == weight);
    int64_t after = heap_bytes() - empty;
    int64_t need = peak + 2 * (int64_t)snapshot.len;
    printf("a snapshot of %s needs %d %% of its weight (at most 400), and then %d %%\n", what,
           (int)(100 * need / weight), (int)(100 * after / weight));
    state_free(state);
    buf_close(&snapshot);
    return peak > one * 3 / 2 && need <= 4 * weight && after < one * 9 / 8;
}

int main(void)
{
    bool is_good = measure("offsets", add_offsets, OFFSETS, 10, 63);
    is_good &= measure("offsets", add_offsets, OFFSETS, 100, 46);
    /* 13 bytes of these two are room for deadlines whose pages are not used yet (deadline.c). */
    is_good &= measure("members in a rebalance", add_members, MEMBERS, 10, 740);
    is_good &= measure("members in a rebalance", add_members, MEMBERS, GROUP_MAX, 660);
    is_good &= measure("stable members", add_synced, MEMBERS, 10, 790);
    is_good &= measure("consumers", add_consumers, MEMBERS, 10, 1280);
    is_good &= measure("consumers", add_consumers, MEMBERS, GROUP_MAX, 990);
    is_good &= measure("workers", add_workers, MEMBERS, 10, 1680);
    is_good &= measure("stable members", add_synced, SMALL_GROUPS, 1, 2250);
    is_good &= measure("consumers", add_consumers, SMALL_GROUPS, 1, 4020);
    is_good &= measure("workers", add_workers, SMALL_GROUPS, 1, 4530);
    is_good &= measure("workers with a warm-up", add_warming_workers, SMALL_GROUPS, 1, 5290);
    is_good &= measure("workers with a warm-up", add_warming_workers, MEMBERS, 10, 1740);
    is_good &= measure_tables(9, 950);
    is_good &= measure_tables(99999, 2400);
    is_good &= measure_scattered_lags();
    is_good &= installs("offsets", add_offsets, 10);
    is_good &= installs("metadata", add_with_metadata, 100);
    is_good &= installs("members", add_members, 10);
    return is_good ? 0 : 1;
}
