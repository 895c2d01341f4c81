/* What requests about shards cost the event loop and the leader's memory. Costs are call counts,
 * taken with the linker's --wrap. tests/stress/attacks_workers.py measures the same in time. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/target/group_plan.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/group/group_seek.h"
#include "server/core/state/state_size.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/view/shard_view.h"
#include "tests/unit/server/core/group/worker/fixture.h"

TestSuite(costs, .init = fixture_init, .fini = fixture_close);

/* ---- Counting ---- */

static struct cost {
    int64_t shards;   /* visited */
    int64_t offsets;  /* looked up */
    int64_t entries;  /* of sorted arrays, visited */
    int64_t searches; /* for grants to revoke */
    int64_t copies;   /* of a group's grants and starts */
} cost;

#define WRAP(type, name, ...)        \
    type __real_##name(__VA_ARGS__); \
    type __wrap_##name(__VA_ARGS__); \
    type __wrap_##name(__VA_ARGS__)

WRAP(const struct shard *, lineage_shard, const struct topic *topic, int32_t partition)
{
    cost.shards++;
    return __real_lineage_shard(topic, partition);
}

WRAP(const struct offset_row *, offsets_find, const struct offsets *all, uint64_t topic, int32_t at)
{
    cost.offsets++;
    return __real_offsets_find(all, topic, at);
}

WRAP(void *, sorted_array_next, const struct sorted_array *array, uint64_t *at)
{
    cost.entries++;
    return __real_sorted_array_next(array, at);
}

WRAP(void, apply_revoke_grants, struct state *state, struct group_slot *slot)
{
    cost.searches++;
    __real_apply_revoke_grants(state, slot);
}

WRAP(void, group_shards_set, struct cow *cow, struct group *group, struct group_shards next)
{
    cost.copies++;
    __real_group_shards_set(cow, group, next);
}

/* ---- Topics and groups ---- */

#define TOPIC SPAN_LITERAL("t")

static struct span numbered(const char *prefix, int32_t number)
{
    char text[32];
    snprintf(text, sizeof text, "%s%d", prefix, number);
    return arena_copy(&fixture.arena, span_from_cstr(text));
}

static const struct topic *topic(void)
{
    return state_topic(fixture.harness.core->state, TOPIC);
}

static const struct group_slot *slot_of(int32_t group)
{
    return state_group(fixture.harness.core->state, numbered("g", group));
}

static struct shard_names_request *new_names(void)
{
    struct shard_names_request *request =
        codec_new(&fixture.arena, shard_names_request_schema(), 1);
    request->topic = TOPIC;
    return request;
}

static void change_names(const struct shard_names_request *request)
{
    const struct shard_names_response *response =
        fixture_request(SHARD_REQUEST_ShardNames, 0, request);
    cr_assert_eq(response->error_code, KAFKA_NONE);
}

/* The parent of the shard with a number; -1: none. */
typedef int32_t parent_fn(int32_t shard);

static int32_t no_parent(int32_t shard)
{
    (void)shard;
    return -1;
}

static int32_t first_shard(int32_t shard)
{
    return shard == 0 ? -1 : 0;
}

/* Declares the stream shards [first, first + count). */
static struct shard_names_request *new_listing(int32_t first, int32_t count, parent_fn *parent_of)
{
    struct shard_names_request *request = new_names();
    request->create = fixture_names(first, count);
    request->create_count = count;
    request->declarations =
        arena_alloc(&fixture.arena, (size_t)count * sizeof *request->declarations);
    request->declarations_count = count;
    for (int32_t i = 0; i < count; i++) {
        int32_t parent = parent_of(first + i);
        request->declarations[i].is_stream = true;
        if (parent >= 0) {
            request->declarations[i].parents = fixture_names(parent, 1);
            request->declarations[i].parents_count = 1;
        }
    }
    return request;
}

static void declare(int32_t first, int32_t count, parent_fn *parent_of)
{
    change_names(new_listing(first, count, parent_of));
}

static struct worker_heartbeat_request *new_heartbeat(int32_t group, const char *member)
{
    struct worker_heartbeat_request *request =
        codec_new(&fixture.arena, worker_heartbeat_request_schema(), 1);
    request->group_id = numbered("g", group);
    request->member_id = span_from_cstr(member);
    request->topics = arena_alloc(&fixture.arena, sizeof *request->topics);
    request->topics[request->topics_count++] = TOPIC;
    request->session_timeout_ms = 30 * MINUTE_MS;
    request->wait_ms = 0;
    return request;
}

static const struct worker_heartbeat_response *beat(struct worker_heartbeat_request *request)
{
    const struct worker_heartbeat_response *response =
        fixture_request(WORKER_REQUEST_WorkerHeartbeat, 0, request);
    cr_assert_eq(response->error_code, KAFKA_NONE);
    request->version = response->version;
    return response;
}

/* Returns the heartbeat of a worker that owns all of the topic's [shards]. */
static struct worker_heartbeat_request *add_owner(int32_t group, int32_t shards)
{
    struct worker_heartbeat_request *request = new_heartbeat(group, "owner");
    for (int i = 0; i < 3; i++) {
        beat(request);
        fixture_wait(100);
    }
    const struct group *committed = slot_of(group)->committed;
    cr_assert_eq(consumer_owners_count(committed->consumer->owners), shards);
    return request;
}

static void add_idle_member(int32_t group)
{
    struct worker_heartbeat_request *request = new_heartbeat(group, "idle");
    request->capacity = 0;
    beat(request);
    fixture_wait(100);
}

static void leave(int32_t group, const char *member)
{
    struct worker_leave_request request = {.group_id = numbered("g", group),
                                           .member_id = span_from_cstr(member)};
    fixture_request(WORKER_REQUEST_WorkerLeave, 0, &request);
}

/* A seek of the shards [first, first + count) to offset 0. */
static struct group_seek_request *new_seek(int32_t group,
                                           int32_t first,
                                           int32_t count,
                                           bool is_finished)
{
    static int32_t seeks;
    struct group_seek_request *request = codec_new(&fixture.arena, group_seek_request_schema(), 1);
    request->group_id = numbered("g", group);
    request->id = numbered("seek", seeks++);
    request->offsets = arena_alloc(&fixture.arena, (size_t)count * sizeof *request->offsets);
    request->offsets_count = count;
    for (int32_t i = 0; i < count; i++) {
        request->offsets[i] = (struct group_seek_request_offset){
            .topic = TOPIC,
            .name = numbered("s", first + i),
            .metadata = SPAN_EMPTY,
            .is_finished = is_finished,
        };
    }
    return request;
}

static void finish(int32_t group, int32_t first, int32_t count)
{
    const struct group_seek_response *response =
        fixture_request(SHARD_REQUEST_GroupSeek, 0, new_seek(group, first, count, true));
    cr_assert_eq(response->error_code, KAFKA_NONE);
}

static int64_t granted(int32_t group)
{
    return range_set_partitions(&group_shards_of(slot_of(group)->committed)->granted);
}

enum { FAN = 10000 };

/* A root with FAN - 1 children, which are granted to each group. Its only member has capacity 0. */
static void add_fan(int32_t groups)
{
    declare(0, FAN, first_shard);
    for (int32_t group = 0; group < groups; group++) {
        finish(group, 0, 1);
        add_idle_member(group);
        cr_assert_eq(granted(group), FAN - 1);
    }
}

static struct offset_commit_request *new_commit(int32_t group, struct span name, int32_t partition)
{
    struct offset_commit_request *request =
        codec_new(&fixture.arena, offset_commit_request_schema(), 1);
    request->group_id = numbered("g", group);
    request->generation_id_or_member_epoch = -1;
    request->retention_time_ms = -1;
    request->topics = arena_alloc(&fixture.arena, sizeof *request->topics);
    request->topics_count = 1;
    request->topics->name = name;
    request->topics->partitions = arena_alloc(&fixture.arena, sizeof *request->topics->partitions);
    request->topics->partitions_count = 1;
    request->topics->partitions->partition_index = partition;
    return request;
}

/* Names the topic [count] times, each time with the next partition. */
static struct offset_delete_request *new_deletion(int32_t first, int32_t count)
{
    struct offset_delete_request *request = arena_alloc(&fixture.arena, sizeof *request);
    request->group_id = numbered("g", 0);
    request->topics = arena_alloc(&fixture.arena, (size_t)count * sizeof *request->topics);
    request->topics_count = count;
    for (int32_t i = 0; i < count; i++) {
        struct offset_delete_request_topic *item = &request->topics[i];
        item->name = TOPIC;
        item->partitions = arena_alloc(&fixture.arena, sizeof *item->partitions);
        item->partitions[item->partitions_count++].partition_index = first + i;
    }
    return request;
}

static struct group_start_request *new_start(int32_t group, struct span name)
{
    struct group_start_request *request =
        codec_new(&fixture.arena, group_start_request_schema(), 1);
    request->group_id = numbered("g", group);
    request->topic = name;
    return request;
}

/* ---- One request ---- */

enum { PAIRS = 200, PARENTS_FROM = 5000 };

static int32_t own_parent(int32_t shard)
{
    return PARENTS_FROM + shard;
}

static int32_t common_root(int32_t shard)
{
    return shard == PARENTS_FROM - 1 ? -1 : PARENTS_FROM - 1;
}

static int32_t earlier_parent(int32_t shard)
{
    return shard < PAIRS ? -1 : shard - PAIRS;
}

Test(costs, deleted_parents_are_created_again_with_one_pass_over_the_topic)
{
    declare(0, PAIRS, own_parent);
    declare(PARENTS_FROM - 1, 1 + PAIRS, common_root);
    fixture_create(2 * PARENTS_FROM, 4000, -1);
    struct shard_names_request *deletion = new_names();
    deletion->remove = fixture_names(PARENTS_FROM, PAIRS);
    deletion->force = true;
    deletion->remove_count = PAIRS;
    change_names(deletion);
    fixture_wait(1000);

    cost = (struct cost){0};
    cr_assert_eq(fixture_create(PARENTS_FROM, PAIRS, -1)->created, PAIRS);
    cr_assert_leq(cost.shards, 20 * topic()->partitions_count);
    const struct shard *child = lineage_shard(topic(), 0);
    cr_assert_eq(child->parents[0], topic()->partitions_count - PAIRS);
    cr_assert_eq(child->parents[1], -1);
}

static int32_t first_and_late(int32_t shard)
{
    return shard == FAN ? -1 : FAN;
}

Test(costs, a_late_parent_revokes_only_its_descendants_with_one_search_for_all_groups)
{
    enum { GROUPS = 60 };
    add_fan(GROUPS);
    struct shard_names_request *listing = new_listing(1, 1, first_and_late);
    listing->declarations->parents = arena_alloc(&fixture.arena, 2 * sizeof(struct span));
    listing->declarations->parents[0] = numbered("s", 0);
    listing->declarations->parents[1] = numbered("s", FAN);
    listing->declarations->parents_count = 2;
    change_names(listing);
    fixture_wait(1000);

    fixture_begin(SHARD_REQUEST_ShardNames, 0, new_listing(FAN, 1, first_and_late));
    cost = (struct cost){0};
    harness_commit_round(&fixture.harness);
    for (int32_t group = 0; group < GROUPS; group++) {
        cr_assert_eq(granted(group), FAN - 2);
        cr_assert_not(group_shards_is_granted(slot_of(group)->committed, topic()->id, 1));
    }
    cr_assert_eq(cost.searches, 0);
}

Test(costs, a_deletion_of_offsets_searches_the_grants_once)
{
    declare(0, 2 * PAIRS, earlier_parent);
    finish(0, 0, PAIRS);
    add_idle_member(0);
    leave(0, "idle");
    cr_assert_eq(granted(0), PAIRS);

    cost = (struct cost){0};
    fixture_request(API_OffsetDelete, 0, new_deletion(0, PAIRS));
    cr_assert_eq(cost.searches, 1);
    cr_assert_eq(granted(0), 0);
}

Test(costs, a_start_visits_no_granted_shard)
{
    add_fan(1);
    leave(0, "idle");
    cost = (struct cost){0};
    fixture_request(SHARD_REQUEST_GroupStart, 0, new_start(0, TOPIC));
    cr_assert_eq(cost.copies, 1);
    cr_assert_eq(cost.shards, 0);
}

static void create_topic(struct span name, int32_t partitions)
{
    struct create_topics_request_topic item = {
        .name = name, .num_partitions = partitions, .replication_factor = -1};
    fixture_request(API_CreateTopics, 5,
                    &(struct create_topics_request){.topics = &item, .topics_count = 1});
}

static void commit_briefly(int32_t group, struct span name, int32_t partition)
{
    struct offset_commit_request *commit = new_commit(group, name, partition);
    commit->retention_time_ms = 1;
    fixture_request(API_OffsetCommit, 2, commit);
}

Test(costs, expiry_neither_visits_a_left_topic_nor_copies_the_starts_for_each)
{
    enum { TOPICS = 20, PARTITIONS = 5000 };
    for (int32_t i = 0; i < TOPICS; i++) {
        create_topic(numbered("u", i), PARTITIONS);
        fixture_request(SHARD_REQUEST_GroupStart, 0, new_start(0, numbered("u", i)));
        commit_briefly(0, numbered("u", i), 0);
    }
    cost = (struct cost){0};
    fixture_wait(11 * MINUTE_MS);
    cr_assert_eq(fixture.harness.core->counters.offsets_expired, TOPICS);
    cr_assert_lt(cost.offsets, PARTITIONS);
    cr_assert_eq(cost.copies, 1);
}

Test(costs, a_resume_of_a_topic_visits_no_failure_of_another)
{
    enum { SHARDS = 100 };
    fixture_create(0, SHARDS, -1);
    fixture_add_workers(1, 1);
    fixture.workers[0].failures = 1;
    fixture_heartbeat();
    struct span *topics = arena_alloc(&fixture.arena, SHARDS * sizeof *topics);
    for (int32_t i = 0; i < SHARDS; i++) {
        topics[i] = numbered("u", i);
        create_topic(topics[i], 1);
    }

    cost = (struct cost){0};
    fixture_policy((struct group_policy_request){
        .kind = POLICY_PAUSE, .removes = true, .topics = topics, .topics_count = SHARDS});
    cr_assert_leq(cost.entries, 5 * SHARDS);
}

/* ---- Many requests at once ---- */

enum { AT_ONCE = 120 };

/* Applies all proposals. Returns the most that have had records in one round trip of the log. */
static int32_t most_writes_at_once(void)
{
    int32_t most = 0;
    while (fixture.harness.waiting_count > 0) {
        int32_t writes = 0;
        for (size_t i = 0; i < fixture.harness.waiting_count; i++) {
            writes += fixture.harness.waiting[i].records.len > 0 ? 1 : 0;
        }
        most = writes > most ? writes : most;
        harness_commit_round(&fixture.harness);
        harness_tick(&fixture.harness, fixture.harness.now_ms);
    }
    cr_assert_eq(coordinator_delayed_requests(fixture.harness.core), 0);
    return most;
}

/* Returns where the last response will be stored. */
static const void **begin_unlistings(void)
{
    const void **response = NULL;
    for (int32_t i = 0; i < AT_ONCE; i++) {
        struct shard_names_request *request = new_names();
        request->unlist = fixture_names(i, 1);
        request->unlist_count = 1;
        response = fixture_begin(SHARD_REQUEST_ShardNames, 0, request);
    }
    return response;
}

static int16_t error_of(const void **response)
{
    const struct shard_names_response *names = *response;
    return names->error_code;
}

Test(costs, writes_to_a_small_topic_never_wait)
{
    declare(0, LIMIT_COSTLY_WRITE_MIN - 1, no_parent);
    begin_unlistings();
    cr_assert_eq(most_writes_at_once(), AT_ONCE);
}

Test(costs, writes_to_a_large_topic_take_turns_and_others_pass_them)
{
    enum { FITTING = LIMIT_COSTLY_WRITES / LIMIT_COSTLY_WRITE_MIN };
    declare(0, LIMIT_COSTLY_WRITE_MIN, no_parent);
    const void **last = begin_unlistings();
    cr_assert_eq(fixture.harness.waiting_count, FITTING);
    fixture_begin(API_OffsetCommit, 2, new_commit(0, TOPIC, 0));
    cr_assert_eq(most_writes_at_once(), FITTING + 1);
    cr_assert_eq(error_of(last), KAFKA_NONE);
    cr_assert(lineage_shard(topic(), AT_ONCE - 1)->is_unlisted);
}

Test(costs, a_write_that_waits_for_its_turn_times_out_or_is_redirected)
{
    declare(0, FAN, no_parent);
    const void **last = begin_unlistings();
    harness_tick(&fixture.harness, fixture.harness.now_ms + LIMIT_WAITS_MS);
    cr_assert_eq(error_of(last), KAFKA_REQUEST_TIMED_OUT);

    last = begin_unlistings();
    harness_depose(&fixture.harness);
    cr_assert_neq(error_of(last), KAFKA_NONE);
    cr_assert_eq(coordinator_delayed_requests(fixture.harness.core), 0);
}

enum { FAN_WRITES_MAX = LIMIT_COSTLY_WRITES / FAN };

Test(costs, creations_and_splits_in_a_large_topic_take_turns)
{
    declare(0, FAN, no_parent);
    for (int32_t i = 0; i < AT_ONCE; i++) {
        fixture_begin(SHARD_REQUEST_ShardNames, 0, new_listing(FAN + i, 1, no_parent));
    }
    cr_assert_eq(most_writes_at_once(), FAN_WRITES_MAX);

    for (int32_t i = 0; i < AT_ONCE; i++) {
        struct shard_request *split = codec_new(&fixture.arena, shard_request_schema(), 1);
        split->topic = TOPIC;
        split->shards = arena_alloc(&fixture.arena, sizeof *split->shards);
        split->shards[split->shards_count++].name = numbered("s", i);
        split->children = fixture_names(2 * FAN + 2 * i, 2);
        split->children_count = 2;
        fixture_begin(SHARD_REQUEST_ShardSplit, 0, split);
    }
    cr_assert_eq(most_writes_at_once(), FAN_WRITES_MAX);
}

Test(costs, writes_that_may_reopen_a_shard_take_turns)
{
    /* The root's children stay granted, while another sealed shard is changed. */
    add_fan(1);
    leave(0, "idle");
    declare(FAN, 1, no_parent);
    declare(FAN + 1, 1, first_and_late);
    for (int32_t i = 0; i < AT_ONCE; i++) {
        fixture_begin(SHARD_REQUEST_GroupSeek, 0, new_seek(0, FAN, 1, i % 2 == 0));
    }
    cr_assert_eq(most_writes_at_once(), FAN_WRITES_MAX);

    for (int32_t i = 0; i < AT_ONCE; i++) {
        fixture_begin(API_OffsetCommit, 2, new_commit(0, TOPIC, FAN));
    }
    cr_assert_eq(most_writes_at_once(), FAN_WRITES_MAX);

    for (int32_t i = 0; i < AT_ONCE; i++) {
        fixture_begin(API_OffsetDelete, 0, new_deletion(FAN, 1));
    }
    cr_assert_eq(most_writes_at_once(), FAN_WRITES_MAX);
}

Test(costs, commits_to_active_shards_never_wait)
{
    add_fan(1);
    leave(0, "idle");
    for (int32_t i = 0; i < AT_ONCE; i++) {
        fixture_begin(API_OffsetCommit, 2, new_commit(0, TOPIC, 1));
    }
    cr_assert_eq(most_writes_at_once(), AT_ONCE);
}

Test(costs, settings_of_a_group_with_many_rules_take_turns)
{
    fixture_create(0, LIMIT_PAUSES, -1);
    fixture_add_workers(1, -1);
    struct span *shards = arena_alloc(&fixture.arena, LIMIT_PAUSES * sizeof *shards);
    for (int32_t i = 0; i < LIMIT_PAUSES; i++) {
        shards[i] = numbered("t/s", i);
    }
    fixture_policy((struct group_policy_request){
        .kind = POLICY_PAUSE, .shards = shards, .shards_count = LIMIT_PAUSES});
    fixture_wait(1000);

    struct group_policy_request_setting change = {GROUP_SETTING_SESSION_TIMEOUT_MS, 50000};
    struct group_policy_request request = {.group_id = SPAN_LITERAL("g"),
                                           .kind = POLICY_SETTING,
                                           .settings = &change,
                                           .settings_count = 1};
    for (int32_t i = 0; i < AT_ONCE; i++) {
        fixture_begin(SHARD_REQUEST_GroupPolicy, 0, &request);
    }
    cr_assert_leq(most_writes_at_once(), LIMIT_COSTLY_WRITES / LIMIT_PAUSES);
}

/* Each round trip of the log takes 100 ms, in which the groups can scan their topics. */
static void apply_rounds(int32_t rounds)
{
    for (int32_t i = 0; i < rounds; i++) {
        harness_commit_round(&fixture.harness);
        for (int32_t ms = 0; ms < 100; ms++) {
            harness_tick(&fixture.harness, fixture.harness.now_ms + 1);
        }
    }
}

/* The next requests come on a new connection of this user. The caller releases the result. */
static struct principal *connect_as(const char *user)
{
    static const uint8_t address[PRINCIPAL_ADDRESS_BYTES];
    fixture.principal = principal_new(span_from_cstr(user), address);
    return fixture.principal;
}

Test(costs, accounts_take_turns)
{
    declare(0, FAN, no_parent);
    const void **last = begin_unlistings();
    struct principal *other = connect_as("other");
    const void **created =
        fixture_begin(SHARD_REQUEST_ShardNames, 0, new_listing(FAN, 1, no_parent));
    apply_rounds(2);
    cr_assert_not_null(*created);
    cr_assert_null(*last);
    most_writes_at_once();
    principal_release(other);
}

Test(costs, the_end_of_a_seek_gets_a_turn_while_requests_wait)
{
    add_fan(1);
    fixture_wait(MINUTE_MS); /* so that the seek's pause gets into the target at once */
    fixture_begin(SHARD_REQUEST_GroupSeek, 0, new_seek(0, 1, 1, false));
    const void **last = begin_unlistings();

    uint64_t delayed = fixture.harness.core->counters.limit_costly_writes;
    apply_rounds(8);
    cr_assert_eq(group_seek_of(slot_of(0)->committed)->status, SEEK_DONE);
    cr_assert_eq(fixture.harness.core->counters.limit_costly_writes, delayed + 1);
    cr_assert_null(*last);
    most_writes_at_once();
}

Test(costs, only_a_creation_that_may_be_of_a_late_parent_pays_for_the_groups)
{
    declare(0, AT_ONCE, own_parent);
    for (int32_t group = 0; group < LIMIT_COSTLY_WRITES / AT_ONCE; group++) {
        fixture_request(API_OffsetCommit, 2, new_commit(group, TOPIC, 0));
    }
    for (int32_t i = 0; i < AT_ONCE; i++) {
        fixture_begin(SHARD_REQUEST_ShardNames, 0, new_listing(AT_ONCE + i, 1, first_shard));
    }
    cr_assert_eq(most_writes_at_once(), AT_ONCE);

    for (int32_t i = 0; i < AT_ONCE; i++) {
        fixture_begin(SHARD_REQUEST_ShardNames, 0, new_listing(own_parent(i), 1, no_parent));
    }
    cr_assert_eq(most_writes_at_once(), 1);

    /* The children are still in flight when their parents arrive. */
    fixture_begin(SHARD_REQUEST_ShardNames, 0, new_listing(FAN, AT_ONCE, own_parent));
    for (int32_t i = 0; i < AT_ONCE; i++) {
        fixture_begin(SHARD_REQUEST_ShardNames, 0, new_listing(own_parent(FAN + i), 1, no_parent));
    }
    cr_assert_leq(most_writes_at_once(), 2);
}

/* Returns the error of a commit that waits for its turn, while a later one to its group passes. */
static int16_t error_of_passed_commit(struct principal *waiting, struct principal *passing)
{
    begin_unlistings();
    fixture.principal = waiting;
    const void **response = fixture_begin(API_OffsetCommit, 2, new_commit(0, TOPIC, FAN));
    fixture.principal = passing;
    fixture_begin(API_OffsetCommit, 2, new_commit(0, TOPIC, 1));
    most_writes_at_once();
    const struct offset_commit_response *commit = *response;
    return commit->topics->partitions->error_code;
}

/* A client that has given up on a commit sends the next one on a new connection. */
Test(costs, a_commit_that_waits_does_not_overwrite_a_later_one)
{
    add_fan(1);
    leave(0, "idle");
    declare(FAN, 2, first_and_late);
    struct principal *first = connect_as("user");
    struct principal *second = connect_as("user");
    cr_assert_eq(error_of_passed_commit(first, second), KAFKA_COORDINATOR_NOT_AVAILABLE);
    declare(0, AT_ONCE, first_shard); /* lists them again */
    cr_assert_eq(error_of_passed_commit(first, first), KAFKA_COORDINATOR_NOT_AVAILABLE);
    principal_release(first);
    principal_release(second);
}

/* ---- Memory ---- */

static int32_t every_other_shard(int32_t shard)
{
    return shard % 2 == 0 ? 0 : -1;
}

Test(costs, grants_wait_for_room_in_the_state)
{
    enum { SHARDS = 1000 };
    declare(0, 1, no_parent);
    finish(0, 0, 1);
    add_idle_member(0);
    fixture_begin(SHARD_REQUEST_ShardNames, 0, new_listing(1, SHARDS, every_other_shard));

    /* Room for the shards, but not for a range for every other one. */
    struct coordinator *core = fixture.harness.core;
    core->limits.state_bytes_max = (int64_t)state_size_total(state_totals(core->state)) +
                                   SHARDS * (STATE_SIZE_PARTITION + STATE_SIZE_LABEL + 4);
    fixture_wait(100);
    beat(new_heartbeat(0, "idle"));
    fixture_wait(1000);
    cr_assert_eq(granted(0), 0);

    core->limits.state_bytes_max *= 2;
    fixture_wait(LIMIT_FULL_RETRY_MS);
    cr_assert_eq(granted(0), SHARDS / 2);
}

Test(costs, the_result_of_a_dry_run_is_not_kept_without_its_request)
{
    fixture_create(0, 10, -1);
    add_idle_member(0);
    /* This is what a request leaves that has timed out before its job began. */
    struct group_runtime *runtime = slot_of(0)->runtime;
    runtime->consumer->balance.pending_plan = (struct pending_plan){.is_open = true, .req = 1};
    runtime_mark_dirty(fixture.harness.core, runtime);
    fixture_wait(MINUTE_MS);
    cr_assert_not(runtime->consumer->balance.pending_plan.is_open);
    cr_assert_null(runtime->consumer->balance.plan);
}

static void report_loads(struct worker_heartbeat_request *request, int32_t count)
{
    request->load = arena_alloc(&fixture.arena, (size_t)count * sizeof *request->load);
    request->load_count = count;
    for (int32_t i = 0; i < count; i++) {
        request->load[i] = (struct worker_load){numbered("t/s", i), 1000};
    }
    beat(request);
}

static int32_t known_loads(int32_t group)
{
    int32_t count = 0;
    for (int32_t i = 0; i < topic()->partitions_count; i++) {
        count += shard_view_load(slot_of(group), topic()->id, i, fixture.harness.now_ms) > 0;
    }
    return count;
}

Test(costs, reports_are_limited_and_a_small_group_gets_its_share)
{
    enum { SHARDS = 200, ROOM = 1 + 130 }; /* the topic counts as one */
    struct coordinator *core = fixture.harness.core;
    fixture_create(0, SHARDS, -1);
    struct worker_heartbeat_request *large = add_owner(0, SHARDS);
    struct worker_heartbeat_request *small = add_owner(1, SHARDS);

    /* As if other groups used the rest, and none of them had to give way. */
    core->shard_reports.used += LIMIT_SHARD_REPORTS - ROOM;
    report_loads(large, ROOM - 1);
    cr_assert_eq(core->counters.limit_shard_reports, 0);
    report_loads(large, ROOM);
    cr_assert_eq(core->counters.limit_shard_reports, 1);
    cr_assert_eq(known_loads(0), ROOM - 1);

    report_loads(small, 9);
    cr_assert_eq(known_loads(1), 9);
    cr_assert_eq(known_loads(0), ROOM - 1 - 10);
    cr_assert_eq(coordinator_tables(core).shard_reports, LIMIT_SHARD_REPORTS);

    core->shard_reports.used -= LIMIT_SHARD_REPORTS - ROOM;
    leave(0, "owner");
    leave(1, "owner");
    cr_assert_eq(coordinator_tables(core).shard_reports, 0);
}
