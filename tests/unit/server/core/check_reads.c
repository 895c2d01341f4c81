/* Reads that yield while the state changes or is reallocated. */
#include <setjmp.h>
#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/state/state.h"
#include "tests/unit/server/core/harness.h"

enum { MEMBERS = 4, PARTITIONS = LIMIT_FETCHED_AT_ONCE + 1 };

static struct harness harness;
static struct arena arena;
static struct state *state;
static struct span topic, classic, consumer;
static int pauses;

static void on_response(struct request *req, const void *response)
{
    ensure(req->deferred.build != NULL && response != NULL);
}

static void apply(enum record_type type, const void *record)
{
    struct buf records = BUF_EMPTY;
    struct apply_result apply_result;
    record_append(&records, type, record);
    state_apply(state, ++harness.index, 1, harness.now_ms, buf_span(&records), &apply_result, 1);
    ensure(apply_result.error == KAFKA_NONE);
    buf_close(&records);
}

static const struct group *group(struct span name)
{
    return state_group(state, name)->committed;
}

static void commit(int32_t count, int64_t offset)
{
    static struct record_offset offsets[PARTITIONS];
    for (int32_t i = 0; i < count; i++) {
        offsets[i] =
            (struct record_offset){.partition = (uint64_t)i, .offset = offset, .metadata = topic};
    }
    struct record_topic_offsets row = {
        .topic = state_topic(state, topic)->id, .offsets = offsets, .offsets_count = count};
    apply(RECORD_OFFSETS,
          &(struct record_offsets){
              .group = group(classic)->id, .retention_ms = -1, .topics = &row, .topics_count = 1});
}

static void add_members(void)
{
    struct record_member members[MEMBERS];
    struct record_member_protocol protocol = {topic, topic};
    apply(RECORD_GROUP_UPGRADED,
          &(struct record_group_upgraded){.group = group(consumer)->id, .epoch = 1});
    for (int i = 0; i < MEMBERS; i++) {
        struct span id = span_of(&"abcd"[i], 1);
        members[i] = (struct record_member){.member_id = id,
                                            .instance_id = id,
                                            .client_id = id,
                                            .client_host = id,
                                            .protocols = &protocol,
                                            .protocols_count = 1};
        apply(RECORD_CONSUMER_MEMBER, &(struct record_consumer_member){.group = group(consumer)->id,
                                                                       .epoch = i + 2,
                                                                       .member_id = id,
                                                                       .instance_id = id,
                                                                       .rack_id = id,
                                                                       .client_id = id,
                                                                       .client_host = id,
                                                                       .topics = &topic,
                                                                       .topics_count = 1});
    }
    apply(RECORD_GENERATION, &(struct record_generation){.group = group(classic)->id,
                                                         .generation = 1,
                                                         .protocol_type = topic,
                                                         .protocol_name = topic,
                                                         .members = members,
                                                         .members_count = MEMBERS});
    apply(RECORD_ASSIGNMENT,
          &(struct record_assignment){.group = group(classic)->id, .generation = 1});
}

/* ---- What happens during a pause ---- */

static void move_state(struct yield *yield)
{
    struct buf snapshot = BUF_EMPTY;
    void *frozen = coordinator_freeze(harness.core);
    coordinator_encode(frozen, &snapshot);
    coordinator_release(harness.core, frozen);
    ensure(state_restore(state, buf_span(&snapshot)) == 0);
    buf_close(&snapshot);
    yield->pause_at = yield->steps + yield->steps / 64 * 16;
}

static void commit_again(struct yield *yield)
{
    commit(LIMIT_FETCHED_AT_ONCE, ++pauses);
    yield->pause_at = yield->steps + PARTITIONS / 2;
}

static void delete_an_offset(struct yield *yield)
{
    uint64_t partition = (uint64_t)pauses++;
    apply(RECORD_OFFSETS_DELETED,
          &(struct record_offsets_deleted){.group = group(classic)->id,
                                           .topic = state_topic(state, topic)->id,
                                           .partitions = &partition,
                                           .partitions_count = 1});
    yield->pause_at = yield->steps + 100;
}

static void remove_a_member(struct yield *yield)
{
    uint64_t id = group(classic)->members[0]->id;
    (void)yield;
    if (++pauses == 8) { /* the first member has been read */
        apply(RECORD_MEMBERS_REMOVED,
              &(struct record_members_removed){
                  .group = group(classic)->id, .members = &id, .members_count = 1});
    }
}

static void install_snapshot(struct yield *yield)
{
    coordinator_deposed(harness.core, harness.now_ms);
    coordinator_restore(harness.core, SPAN_EMPTY);
    yield->pause_at = INT64_MAX;
}

/* ---- Reads ---- */

/* Encodes the response after the state was reallocated, so the sanitizer finds dangling
 * pointers. */
static const void *send_request(int16_t key,
                                int16_t version,
                                const void *request,
                                void (*pause)(struct yield *yield))
{
    struct request req = {.api_key = key,
                          .api_version = version,
                          .body = request,
                          .arena = &arena,
                          .is_sliced = true};
    struct yield yield = {.pause = pause};
    struct buf bytes = BUF_EMPTY;
    pauses = 0;
    harness_request(&harness, &req);
    harness_commit(&harness);
    const void *response = coordinator_build_response(harness.core, &req, &yield);
    move_state(&yield);
    codec_encode(api_find(key)->response(), version, response, &bytes);
    buf_close(&bytes);
    coordinator_response_built(harness.core, &req, response, harness.now_ms);
    ensure(effects_next(coordinator_effects(harness.core))->response == response);
    return response;
}

static const struct offset_fetch_response *fetch_all(void (*pause)(struct yield *yield))
{
    struct offset_fetch_request request = {.group_id = classic, .topics_count = -1};
    return send_request(API_OffsetFetch, 5, &request, pause);
}

static void check_offsets(void)
{
    commit(LIMIT_FETCHED_AT_ONCE, 0);
    ensure(fetch_all(commit_again)->topics->partitions_count == LIMIT_FETCHED_AT_ONCE &&
           pauses == 0);
    commit(PARTITIONS, 0);
    ensure(fetch_all(commit_again)->topics->partitions_count == PARTITIONS && pauses > 0);
    ensure(fetch_all(move_state)->topics->partitions_count == PARTITIONS);
    /* Each offset that stays is there once, although rows change their places. */
    const struct offset_fetch_response_topic *found = fetch_all(delete_an_offset)->topics;
    for (int32_t i = 1; i <= PARTITIONS - pauses; i++) {
        ensure(found->partitions[found->partitions_count - i].partition_index == PARTITIONS - i);
    }
    commit(PARTITIONS, 0);
}

static void count_pause(struct yield *yield)
{
    pauses++;
    yield->pause_at = yield->steps + 2 * ACCESS_STEPS;
}

/* Each group needs one authorization check for itself and one for its topic. */
static void check_acl_lookups(void)
{
    enum { GROUPS = 100 };
    struct offset_fetch_request_topic requested = {.name = topic};
    struct offset_fetch_request_group groups[GROUPS];
    for (int i = 0; i < GROUPS; i++) {
        groups[i] = (struct offset_fetch_request_group){
            .group_id = classic, .topics = &requested, .topics_count = 1};
    }
    const struct access_policy *policy = harness.core->access.policy;
    harness.core->access.policy = &(struct access_policy){.is_on = true};
    send_request(API_OffsetFetch, 8,
                 &(struct offset_fetch_request){.groups = groups, .groups_count = GROUPS},
                 count_pause);
    ensure(pauses >= GROUPS);
    harness.core->access.policy = policy;
}

static void check_groups(void)
{
    const struct list_groups_response *list =
        send_request(API_ListGroups, 5, &(struct list_groups_request){0}, move_state);
    ensure(list->groups_count == 2);
    struct consumer_group_describe_request of_consumer = {.group_ids = &consumer,
                                                          .group_ids_count = 1};
    const struct consumer_group_describe_response *shown =
        send_request(API_ConsumerGroupDescribe, 1, &of_consumer, move_state);
    ensure(span_equal(shown->groups->members[MEMBERS - 1].subscribed_topic_names[0], topic));
    struct describe_groups_request request = {.groups = &classic, .groups_count = 1};
    const struct describe_groups_response *described =
        send_request(API_DescribeGroups, 5, &request, move_state);
    ensure(span_equal(described->groups->members[MEMBERS - 1].member_metadata, topic));
    described = send_request(API_DescribeGroups, 5, &request, remove_a_member);
    ensure(described->groups->members_count == MEMBERS - 1);
    ensure(span_equal(described->groups->members[0].member_id, SPAN_LITERAL("b")));
}

/* ---- A group that changes in every pause ---- */

static struct span churned;
static int32_t removed_at_pin; /* -1: there was no pin */
static int32_t removed;
static jmp_buf *give_up; /* NULL: the read runs to completion */

static void churn(struct yield *yield)
{
    const struct group *committed = group(churned);
    uint64_t id = committed->members[0]->id;
    if (removed_at_pin >= 0 && give_up != NULL) {
        longjmp(*give_up, 1);
    }
    if (committed->consumer == NULL) {
        apply(RECORD_MEMBERS_REMOVED,
              &(struct record_members_removed){
                  .group = committed->id, .members = &id, .members_count = 1});
    } else {
        apply(RECORD_CONSUMER_REMOVED,
              &(struct record_consumer_removed){.group = committed->id,
                                                .epoch = committed->generation + 1,
                                                .members = &id,
                                                .members_count = 1});
    }
    removed++;
    if (yield->steps >= YIELD_LONG_STEPS && removed_at_pin < 0) {
        removed_at_pin = removed;
    } else if (removed_at_pin >= 0 && removed == removed_at_pin + 2) {
        move_state(yield);
    }
    yield->pause_at = yield->steps + 100;
}

/* Makes a group whose members have about 1 KiB each, and their numbers as their ids. */
static void add_churned(const char *name, int32_t count, bool is_classic)
{
    static const uint8_t filler[1024];
    static int32_t ids[1000];
    struct span host = span_of(filler, sizeof filler);
    struct record_member *members = arena_alloc(&arena, (size_t)count * sizeof *members);
    struct record_member_protocol protocol = {topic, topic};
    churned = span_from_cstr(name);
    removed = 0;
    removed_at_pin = -1;
    apply(RECORD_GROUP_CREATED, &(struct record_group_created){.name = churned});
    uint64_t id = group(churned)->id;
    if (!is_classic) {
        apply(RECORD_GROUP_UPGRADED, &(struct record_group_upgraded){.group = id, .epoch = 1});
    }
    for (int32_t i = 0; i < count; i++) {
        ids[i] = i;
        members[i] = (struct record_member){.member_id = span_of(&ids[i], sizeof *ids),
                                            .client_id = topic,
                                            .client_host = host,
                                            .protocols = &protocol,
                                            .protocols_count = 1};
        if (!is_classic) {
            apply(RECORD_CONSUMER_MEMBER,
                  &(struct record_consumer_member){.group = id,
                                                   .epoch = i + 2,
                                                   .member_id = members[i].member_id,
                                                   .client_id = topic,
                                                   .client_host = host,
                                                   .topics = &topic,
                                                   .topics_count = 1});
        }
    }
    if (is_classic) {
        apply(RECORD_GENERATION, &(struct record_generation){.group = id,
                                                             .generation = 1,
                                                             .protocol_type = topic,
                                                             .protocol_name = topic,
                                                             .members = members,
                                                             .members_count = count});
    }
}

static bool is_number(struct span member_id, int32_t number)
{
    return span_equal(member_id, span_of(&number, sizeof number));
}

/* A large group is still read with pauses, and shown as it was when it was pinned. */
static void check_churn(void)
{
    enum { LARGE = LIMIT_READ_AT_ONCE_BYTES / 1024 + 10, SMALL = LARGE * 2 / 3 };
    struct describe_groups_request request = {.groups = &churned, .groups_count = 1};
    add_churned("small", SMALL, true);
    send_request(API_DescribeGroups, 5, &request, churn);
    ensure(removed_at_pin < 0 && removed > 0 && removed < 20);

    add_churned("large", LARGE, true);
    const struct describe_groups_response *described =
        send_request(API_DescribeGroups, 5, &request, churn);
    ensure(removed_at_pin > 0 && removed > removed_at_pin + 20);
    ensure(described->groups->members_count == LARGE - removed_at_pin);
    for (int32_t i = 0; i < described->groups->members_count; i++) {
        ensure(is_number(described->groups->members[i].member_id, removed_at_pin + i));
    }

    add_churned("assigned", LARGE, false);
    struct consumer_group_describe_request of_consumer = {.group_ids = &churned,
                                                          .group_ids_count = 1};
    const struct consumer_group_describe_response *shown =
        send_request(API_ConsumerGroupDescribe, 1, &of_consumer, churn);
    ensure(removed_at_pin > 0 && removed > removed_at_pin + 20);
    ensure(shown->groups->members_count == LARGE - removed_at_pin);
    for (int32_t i = 0; i < shown->groups->members_count; i++) {
        ensure(is_number(shown->groups->members[i].member_id, removed_at_pin + i));
        ensure(span_equal(shown->groups->members[i].subscribed_topic_names[0], topic));
    }
}

/* The server cancels the read. A leaked pin would abort when the coordinator is freed. */
static void check_abandoned_pin(void)
{
    static jmp_buf back;
    static struct describe_groups_request request = {.groups = &churned, .groups_count = 1};
    static struct request req = {.api_key = API_DescribeGroups,
                                 .api_version = 5,
                                 .body = &request,
                                 .arena = &arena,
                                 .is_sliced = true};
    add_churned("abandoned", 1000, true);
    harness_request(&harness, &req);
    harness_commit(&harness);
    give_up = &back;
    if (setjmp(back) == 0) {
        coordinator_build_response(harness.core, &req, &(struct yield){.pause = churn});
    }
    give_up = NULL;
    ensure(req.deferred.has_pin);
    coordinator_response_built(harness.core, &req, NULL, harness.now_ms);
    ensure(effects_next(coordinator_effects(harness.core))->req == &req);
}

int main(void)
{
    topic = SPAN_LITERAL("jobs");
    classic = SPAN_LITERAL("classic");
    consumer = SPAN_LITERAL("consumer");
    arena_init(&arena, SIZE_MAX);
    harness_init(&harness, on_response);
    state = (struct state *)(uintptr_t)coordinator_state(harness.core);
    apply(RECORD_TOPIC_CREATED,
          &(struct record_topic_created){.name = topic, .uuid = {{1}}, .partitions = PARTITIONS});
    apply(RECORD_GROUP_CREATED, &(struct record_group_created){.name = classic});
    apply(RECORD_GROUP_CREATED, &(struct record_group_created){.name = consumer});
    check_offsets();
    check_acl_lookups();
    add_members();
    check_groups();
    check_churn();
    check_abandoned_pin();
    ensure(fetch_all(install_snapshot)->error_code == KAFKA_NOT_COORDINATOR);
    harness_close(&harness);
    arena_close(&arena);
    puts("ok");
    return 0;
}
