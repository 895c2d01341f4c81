/* Groups and members that are too large for one turn. Their work goes in chunks, one entry after
 * the other, or into chores that pause. */
#include <stdio.h>

#include "rpc/api.h"
#include "rpc/codec.h"
#include "rpc/ensure.h"
#include "rpc/errors.h"
#include "server/core/call/internal.h"
#include "server/core/consumer/group_plan.h"
#include "server/core/consumer/job.h"
#include "server/core/coordinator.h"
#include "server/core/facts/consumer_protocol.h"
#include "server/core/facts/state.h"
#include "server/core/records/feature_level.h"
#include "server/core/records/record.h"
#include "tests/core/limits.h"

enum { HELD = 8, TOPICS = 2 * LIMIT_TARGET_SHARES + 2, NAMES = LIMIT_STEP_RUNS + 1, TEXT = 16 };

static struct coordinator *core;
static struct arena arena;
static uint64_t batch;
static int64_t now_ms;
static struct span names[NAMES];
static struct buf held[HELD]; /* proposals that nobody has committed yet */
static uint64_t numbers[HELD];
static struct job *jobs[HELD]; /* that have not run yet */
static struct call *making;
static const void *reply;
static int held_count, jobs_count;
static int committed[RECORD_TYPES_END]; /* proposals, by their first record; 0: empty ones */
static int chores, studies;
static void (*during_pause)(void);

static void drain(void)
{
    struct effects *effects = coordinator_effects(core);
    for (const struct effect *effect; (effect = effects_next(effects)) != NULL;) {
        ensure(held_count < HELD && jobs_count < HELD);
        if (effect->kind == EFFECT_PROPOSE) {
            held[held_count] = BUF_EMPTY;
            buf_append(&held[held_count], effect->records.data, effect->records.len);
            numbers[held_count++] = effect->number;
        } else if (effect->kind == EFFECT_COMPUTE) {
            jobs[jobs_count++] = effect->job;
        } else if (effect->kind == EFFECT_MAKE) {
            making = effect->call;
        } else if (effect->kind == EFFECT_REPLY) {
            reply = effect->response;
        }
    }
    effects_reset(effects);
}

static void commit(struct buf records, uint64_t number)
{
    struct applied applied = {.index = ++batch,
                              .term = 1,
                              .number = number,
                              .own = number != 0,
                              .records = buf_span(&records)};
    coordinator_apply(core, &applied, now_ms);
    buf_close(&records);
    drain();
}

static void apply(enum record_type type, const void *record)
{
    struct buf records = BUF_EMPTY;
    record_append(&records, type, record);
    commit(records, 0);
}

static void commit_next(void)
{
    struct buf records = held[0];
    uint64_t number = numbers[0];
    held_count--;
    memmove(held, held + 1, (size_t)held_count * sizeof *held);
    memmove(numbers, numbers + 1, (size_t)held_count * sizeof *numbers);
    int type = records.len == 0 ? 0 : records.data[0];
    bool is_chunk = type == RECORD_CONSUMER_TARGET_STAGED || type == RECORD_CONSUMER_UPGRADE ||
                    type == RECORD_CONSUMER_DOWNGRADE;
    ensure(!is_chunk || held_count == 0);
    committed[type]++;
    commit(records, number);
}

static void pause_work(struct pace *pace)
{
    void (*act)(void) = during_pause;
    during_pause = NULL;
    pace->pause_at = pace->steps + 1000;
    if (act != NULL) {
        act();
    }
}

static void run_job(void)
{
    struct job *job = jobs[--jobs_count];
    job_assign(job);
    coordinator_computed(core, job, now_ms);
    drain();
}

static void tick(void)
{
    now_ms++;
    coordinator_tick(core, now_ms, now_ms);
    drain();
}

/* Does the next thing that the coordinator waits for. */
static void step(void)
{
    if (making != NULL) {
        struct call *call = making;
        struct pace pace = {.pause_at = 1000, .pause = pause_work};
        making = NULL;
        chores++;
        studies += call->is_studying;
        coordinator_made(core, call, coordinator_make(core, call, &pace), now_ms);
        ensure(pace.pause_at > 1000);
        drain();
    } else if (held_count > 0) {
        commit_next();
    } else if (jobs_count > 0) {
        run_job();
    } else {
        tick();
    }
}

static void send_call(int16_t api_key, int16_t version, const void *request)
{
    struct call *call = arena_alloc(&arena, sizeof *call);
    *call = (struct call){.api_key = api_key,
                          .api_version = version,
                          .request = request,
                          .client_id = SPAN_LITERAL("c"),
                          .client_host = SPAN_LITERAL("/h"),
                          .arena = &arena,
                          .is_sliced = true};
    reply = NULL;
    chores = studies = 0;
    memset(committed, 0, sizeof committed);
    coordinator_request(core, call, now_ms);
    drain();
}

static const void *ask(int16_t api_key, int16_t version, const void *request)
{
    send_call(api_key, version, request);
    while (reply == NULL) {
        step();
    }
    return reply;
}

static struct span name_of(const char *prefix, int number)
{
    char text[TEXT];
    snprintf(text, sizeof text, "%s%d", prefix, number);
    return arena_copy(&arena, span_from_cstr(text));
}

static const struct group *group(const char *name)
{
    return state_group(coordinator_state(core), span_from_cstr(name))->facts;
}

static void add_topic(int number)
{
    struct record_topic_created topic = {.name = names[number], .partitions = 1};
    memcpy(topic.uuid.bytes, &number, sizeof number);
    topic.uuid.bytes[15] = 1;
    apply(RECORD_TOPIC_CREATED, &topic);
}

static void begin(int topics)
{
    core = coordinator_new(&test_limits, 1);
    batch = 0;
    memset(committed, 0, sizeof committed);
    apply(RECORD_FEATURE_LEVEL, &(struct record_feature_level){FEATURE_LEVEL_SLICES});
    for (int i = 0; i < topics; i++) {
        add_topic(i);
    }
}

static void lead(void)
{
    coordinator_winning(core, 1, now_ms);
    coordinator_elected(core, 1, now_ms);
    drain();
}

static void end(void)
{
    coordinator_check(core);
    while (held_count > 0) {
        buf_close(&held[--held_count]);
    }
    while (jobs_count > 0) {
        job_free(jobs[--jobs_count]);
    }
    coordinator_free(core);
}

static uint64_t add_group(const char *name, bool is_classic)
{
    apply(RECORD_GROUP_CREATED, &(struct record_group_created){.name = span_from_cstr(name)});
    if (!is_classic) {
        apply(RECORD_CONSUMER_BEGUN, &(struct record_consumer_begun){group(name)->id, 1});
    }
    return group(name)->id;
}

/* Member [i] names topic [i]. */
static struct record_consumer_member member_of(const char *name, int i)
{
    return (struct record_consumer_member){.group = group(name)->id,
                                           .epoch = group(name)->generation + 1,
                                           .member_id = names[i],
                                           .instance_id = names[i],
                                           .session_timeout_ms = 45000,
                                           .topics = &names[i],
                                           .topics_count = 1};
}

/* The first heartbeat of a member that names so many topics, the last one first. */
static struct consumer_group_heartbeat_request *first_beat(int topics)
{
    struct consumer_group_heartbeat_request *request =
        codec_new(&arena, consumer_group_heartbeat_request_schema(), 1);
    request->group_id = SPAN_LITERAL("g");
    request->member_id = SPAN_LITERAL("m");
    request->rebalance_timeout_ms = 60000;
    request->topic_partitions_count = 0;
    request->subscribed_topic_names = arena_alloc(&arena, (size_t)topics * sizeof *names);
    request->subscribed_topic_names_count = topics;
    for (int i = 0; i < topics; i++) {
        request->subscribed_topic_names[i] = names[topics - 1 - i];
    }
    return request;
}

static const struct consumer_group_heartbeat_response *beat(const void *request)
{
    return ask(API_ConsumerGroupHeartbeat, 1, request);
}

/* ---- A member with many topics ---- */

static void add_last_topic(void)
{
    add_topic(TOPICS - 1);
}

static void check_studies(int topics, int expected)
{
    begin(topics);
    lead();
    struct consumer_group_heartbeat_request *request = first_beat(topics);
    const struct consumer_group_heartbeat_response *response = beat(request);
    ensure(studies == expected && response->assignment->topic_partitions_count == topics);

    request->member_epoch = response->member_epoch;
    request->topic_partitions_count = -1;
    request->subscribed_topic_names[topics / 2] = names[0];
    during_pause = add_last_topic;
    response = beat(request);
    while (consumer_revoking(group("g")->members[0]).count == 0) {
        for (int i = 0; i < 100; i++) {
            step();
        }
        response = beat(request);
    }
    ensure(studies > 0 && response->assignment->topic_partitions_count == topics - 1);
    end();
}

static void check_portions(int topics, int steps)
{
    begin(topics);
    lead();
    struct consumer_group_heartbeat_request *request = first_beat(topics);
    const struct consumer_group_heartbeat_response *response = beat(request);
    ensure(response->assignment->topic_partitions_count == LIMIT_STEP_RUNS);
    for (int i = 1; i < steps; i++) {
        ensure(consumer_phase(group("g")) == CONSUMER_RECONCILING);
        request->member_epoch = response->member_epoch;
        request->topic_partitions_count = request->subscribed_topic_names_count = -1;
        response = beat(request);
    }
    ensure(response->assignment->topic_partitions_count == topics);
    ensure(consumer_phase(group("g")) == CONSUMER_SETTLED);
    end();
}

/* ---- A target in chunks ---- */

enum mishap { NO_MISHAP, REFUSED, REPLACED, NEW_TOPIC };

static void check_target(enum mishap mishap, int chunks)
{
    begin(TOPICS);
    add_group("g", false);
    for (int i = 0; i < TOPICS; i++) {
        struct record_consumer_member member = member_of("g", i);
        apply(RECORD_CONSUMER_MEMBER, &member);
    }
    lead();
    while (held_count == 0) {
        step();
    }
    if (mishap == REFUSED) {
        commit_next();
        buf_close(&held[--held_count]);
        coordinator_refused(core, numbers[0], true, now_ms);
        drain();
    } else if (mishap == REPLACED) { /* the first chunk names a member that has gone */
        struct record_consumer_member member = member_of("g", 0);
        member.member = group("g")->members[0]->id;
        member.is_reborn = true;
        member.epoch--;
        apply(RECORD_CONSUMER_MEMBER, &member);
    }
    while (group("g")->consumer->assignment_epoch < group("g")->generation) {
        step();
    }
    for (int i = 0; i < TOPICS; i++) {
        ensure(consumer_target_of(group("g"), group("g")->members[i]).count == 1);
    }
    ensure(committed[RECORD_CONSUMER_TARGET_STAGED] == chunks);
    coordinator_deposed(core, now_ms); /* no seat has heard of the replacement */
    end();
}

/* ---- A large classic group ---- */

/* Each member subscribes to nothing, with [bytes] of metadata. The last one may be unreadable. */
static void add_generation(int count, size_t bytes, bool is_readable)
{
    static const uint8_t zeros[LIMIT_UPGRADE_BYTES];
    struct record_member_protocol protocols[] = {{SPAN_LITERAL("range"), span_of(zeros, bytes)},
                                                 {SPAN_LITERAL("range"), SPAN_LITERAL("x")}};
    struct record_member *members = arena_alloc(&arena, (size_t)count * sizeof *members);
    for (int i = 0; i < count; i++) {
        members[i] = (struct record_member){.member_id = names[i],
                                            .session_timeout_ms = 45000,
                                            .rebalance_timeout_ms = 45000,
                                            .protocols = &protocols[!is_readable && i == count - 1],
                                            .protocols_count = 1};
    }
    struct record_generation generation = {.group = add_group("g", true),
                                           .generation = 1,
                                           .protocol_type = SPAN_LITERAL("consumer"),
                                           .protocol_name = protocols[0].name,
                                           .leader = names[0],
                                           .members = members,
                                           .members_count = count};
    apply(RECORD_GENERATION, &generation);
}

static void add_classic_facts(int count, size_t bytes, bool is_readable)
{
    add_generation(count, bytes, is_readable);
    apply(RECORD_ASSIGNMENT, &(struct record_assignment){.group = group("g")->id, .generation = 1});
}

static void add_classic(int count, size_t bytes, bool is_readable)
{
    add_classic_facts(count, bytes, is_readable);
    lead();
}

static void check_upgrade(int members, size_t bytes, int records)
{
    begin(1);
    add_classic(members, bytes, true);
    ensure(beat(first_beat(1))->assignment->topic_partitions_count == 1);
    ensure(committed[RECORD_CONSUMER_UPGRADE] == records);
    ensure(group("g")->consumer->classic_count == members);
    end();
}

static void check_upgrade_refused(void)
{
    begin(1);
    add_classic(LIMIT_CHUNK_MEMBERS + 1, 10, false);
    int64_t weight = state_totals(coordinator_state(core))->members_weight;
    ensure(beat(first_beat(1))->error_code == KAFKA_GROUP_ID_NOT_FOUND);
    commit_next();
    ensure(committed[RECORD_CONSUMER_UPGRADE] == 1 && group("g")->consumer == NULL);
    ensure(state_totals(coordinator_state(core))->members_weight == weight);
    end();
}

/* The only member has every second partition of a topic. */
static void check_upgrade_scattered(int runs, int16_t error)
{
    begin(1);
    apply(RECORD_TOPIC_CREATED,
          &(struct record_topic_created){.name = names[1], .uuid = {{2}}, .partitions = 2 * runs});
    struct consumer_protocol_topic_partition topic = {
        .topic = names[1],
        .partitions = arena_alloc(&arena, (size_t)runs * sizeof(int32_t)),
        .partitions_count = runs};
    for (int i = 0; i < runs; i++) {
        topic.partitions[i] = 2 * i;
    }
    struct buf share = BUF_EMPTY;
    consumer_protocol_write_assignment(
        &share, 0,
        &(struct consumer_protocol_assignment){.assigned_partitions = &topic,
                                               .assigned_partitions_count = 1});
    add_generation(1, 10, true);
    struct record_member_assignment row = {.member = group("g")->members[0]->id,
                                           .assignment = buf_span(&share)};
    apply(
        RECORD_ASSIGNMENT,
        &(struct record_assignment){
            .group = group("g")->id, .generation = 1, .assignments = &row, .assignments_count = 1});
    buf_close(&share);
    lead();
    ensure(beat(first_beat(1))->error_code == error);
    ensure(error != KAFKA_NONE || consumer_owned(group("g")->members[0]).count == runs);
    end();
}

static struct join_group_request *classic_join(struct span member_id, struct span metadata)
{
    struct join_group_request *request = codec_new(&arena, join_group_request_schema(), 1);
    request->group_id = SPAN_LITERAL("g");
    request->member_id = member_id;
    request->session_timeout_ms = request->rebalance_timeout_ms = 45000;
    request->protocol_type = SPAN_LITERAL("consumer");
    request->protocols = arena_alloc(&arena, sizeof *request->protocols);
    request->protocols[0].name = SPAN_LITERAL("range");
    request->protocols[0].metadata = metadata;
    request->protocols_count = 1;
    return request;
}

/* The members of a classic group have stayed when it was upgraded, and need nothing further. */
static void check_downgrade(int members, enum mishap mishap, int records)
{
    begin(0);
    add_classic_facts(members, 10, true);
    apply(RECORD_CONSUMER_BEGUN, &(struct record_consumer_begun){group("g")->id, 1});
    int64_t began_ms = now_ms;
    lead();
    while (held_count == 0) {
        step();
    }
    if (mishap == REFUSED) {
        commit_next();
        buf_close(&held[--held_count]);
        coordinator_refused(core, numbers[0], true, now_ms);
        drain();
    } else if (mishap == NEW_TOPIC) {
        commit_next();
        add_topic(0);
    }
    while (group("g")->consumer != NULL) {
        step();
    }
    ensure(committed[RECORD_CONSUMER_DOWNGRADE] == records);
    ensure((now_ms - began_ms >= LIMIT_DOWNGRADE_RETRY_MS) == (mishap == NEW_TOPIC));
    ensure(group("g")->members_count == members && group_phase(group("g")) == GROUP_PREPARING);
    tick();
    struct heartbeat_request request = {SPAN_LITERAL("g"), 1, names[0], SPAN_NULL};
    const struct heartbeat_response *response = ask(API_Heartbeat, 3, &request);
    ensure(response->error_code == KAFKA_REBALANCE_IN_PROGRESS);
    end();
}

/* ---- A new leader ---- */

static int16_t commit_as(struct span member_id)
{
    struct offset_commit_request *request = codec_new(&arena, offset_commit_request_schema(), 1);
    request->group_id = SPAN_LITERAL("g");
    request->member_id = member_id;
    request->generation_id_or_member_epoch = 1;
    request->topics = codec_new(&arena, offset_commit_request_topic_schema(), 1);
    request->topics->name = names[0];
    request->topics->partitions = codec_new(&arena, offset_commit_request_partition_schema(), 1);
    request->topics_count = request->topics->partitions_count = 1;
    const struct offset_commit_response *response = ask(API_OffsetCommit, 7, request);
    return response->topics->partitions->error_code;
}

/* Commits go on while the members get their seats. A heartbeat waits for so many ticks. */
static void check_seating(int members, int ticks, bool is_deposed)
{
    begin(1);
    add_classic(members, 10, true);
    int64_t began_ms = now_ms;
    ensure(commit_as(names[members - 1]) == KAFKA_NONE);
    ensure(commit_as(SPAN_LITERAL("stranger")) == KAFKA_UNKNOWN_MEMBER_ID && now_ms == began_ms);
    struct heartbeat_request request = {SPAN_LITERAL("g"), 1, names[members - 1], SPAN_NULL};
    send_call(API_Heartbeat, 3, &request);
    for (int i = 0; i < ticks; i++) {
        ensure(reply == NULL);
        tick();
        coordinator_check(core);
    }
    if (is_deposed) {
        coordinator_deposed(core, now_ms);
        drain();
    }
    const struct heartbeat_response *response = reply;
    ensure(response != NULL);
    ensure(response->error_code == (is_deposed ? KAFKA_NOT_COORDINATOR : KAFKA_NONE));
    end();
}

/* A follower asks for ticks until it has freed the seats that it had as the leader. */
static void check_deposed(int members, int ticks)
{
    begin(0);
    add_classic(members, 10, true);
    tick();
    coordinator_deposed(core, now_ms);
    for (int i = 0; i < ticks; i++) {
        ensure(coordinator_next_deadline(core) == now_ms + 1);
        tick();
    }
    ensure(coordinator_next_deadline(core) == INT64_MAX);
    end();
}

static int count_live(void)
{
    int count = 0;
    uint64_t at = 0;
    for (const struct group_slot *slot; (slot = state_next_group(core->state, &at)) != NULL;) {
        count += slot->live != NULL;
    }
    return count;
}

/* The same for its live groups, each of which has a seat. Only a call that waits in one of them is
 * answered at once. If the node wins again, it serves when all are freed. */
static void check_deposed_groups(int groups, int ticks, bool wins)
{
    begin(0);
    for (int i = 0; i < groups; i++) {
        char name[TEXT];
        snprintf(name, sizeof name, "g%.0d", i);
        add_group(name, false);
        struct record_consumer_member member = member_of(name, 0);
        apply(RECORD_CONSUMER_MEMBER, &member);
        struct record_consumer_target target = {.group = member.group, .epoch = member.epoch};
        apply(RECORD_CONSUMER_TARGET, &target);
    }
    lead();
    while (core->takeover_pending) {
        tick();
    }
    send_call(API_ConsumerGroupHeartbeat, 1, first_beat(1));
    ensure(reply == NULL);
    coordinator_deposed(core, now_ms);
    drain();
    const struct consumer_group_heartbeat_response *response = reply;
    ensure(response != NULL && response->error_code == KAFKA_NOT_COORDINATOR);
    ensure(count_live() == groups);
    if (wins) {
        lead();
    }
    for (int i = 0; i < ticks; i++) {
        int before = count_live();
        ensure(!coordinator_is_leading(core));
        ensure(coordinator_next_deadline(core) == now_ms + !wins);
        tick();
        ensure(before - count_live() <= LIMIT_SLICE_SEATS / 2);
        coordinator_check(core);
    }
    ensure(wins ? coordinator_is_leading(core) : coordinator_next_deadline(core) == INT64_MAX);
    end();
}

/* No call has to come for sessions to begin, and so to end. */
static void check_seating_without_calls(void)
{
    begin(0);
    add_classic(LIMIT_SLICE_MEMBERS + 1, 10, true);
    for (int i = 0; i < 45000; i++) {
        tick();
    }
    ensure(held_count == 0);
    for (int i = 0; i < 100; i++) {
        step();
    }
    ensure(group("g")->members_count == 0);
    end();
}

/* A session does not end while the member's heartbeat waits for the seats of others. */
static void check_slow_seating(void)
{
    begin(0);
    add_classic(LIMIT_SLICE_MEMBERS + 1, 10, true);
    tick();
    tick();
    now_ms += 45000 - 1;
    struct heartbeat_request request = {SPAN_LITERAL("g"), 1, names[0], SPAN_NULL};
    const struct heartbeat_response *response = ask(API_Heartbeat, 3, &request);
    ensure(response->error_code == KAFKA_NONE);
    end();
}

/* ---- Classic members among others ---- */

/* A classic client names so many topics in a server-assigned group, and gets them all. */
static void check_classic_giant(void)
{
    begin(TOPICS);
    lead();
    beat(first_beat(0));
    struct buf bytes = BUF_EMPTY;
    struct consumer_protocol_subscription subscription = {
        .topics = first_beat(TOPICS)->subscribed_topic_names, .topics_count = TOPICS};
    buf_put_be16(&bytes, 0);
    codec_encode(consumer_protocol_subscription_schema(), 0, &subscription, &bytes);
    const struct join_group_response *joined =
        ask(API_JoinGroup, 3, classic_join(SPAN_EMPTY, buf_span(&bytes)));
    ensure(joined->error_code == KAFKA_NONE && studies == 2);
    struct sync_group_request sync = {.group_id = SPAN_LITERAL("g"),
                                      .generation_id = joined->generation_id,
                                      .member_id = joined->member_id};
    const struct sync_group_response *synced = ask(API_SyncGroup, 3, &sync);
    struct consumer_protocol_assignment assignment;
    ensure(consumer_protocol_read_assignment(synced->assignment, &arena, &assignment));
    ensure(chores == 1 && assignment.assigned_partitions_count == TOPICS);
    buf_close(&bytes);
    end();
}

/* The leader remembers a protocol that all classic members support, but not one that a member has
 * given up since. */
static void check_common_protocol(void)
{
    static const uint8_t nothing[10];
    struct span metadata = span_of(nothing, sizeof nothing);
    begin(1);
    add_classic(1, sizeof nothing, true);
    beat(first_beat(1));
    for (int i = 0; i < 3; i++) {
        struct join_group_request *request = classic_join(i < 2 ? names[0] : SPAN_EMPTY, metadata);
        request->protocols[0].name = i == 1 ? SPAN_LITERAL("other") : SPAN_LITERAL("range");
        const struct join_group_response *joined = ask(API_JoinGroup, 3, request);
        ensure(joined->error_code == (i < 2 ? KAFKA_NONE : KAFKA_INCONSISTENT_GROUP_PROTOCOL));
    }
    end();
}

/* An empty entry stands between two portions. */
static void check_leave(int members, int portions)
{
    begin(0);
    add_classic(members, 10, true);
    struct leave_group_request request = {.group_id = SPAN_LITERAL("g"), .members_count = members};
    request.members = arena_alloc(&arena, (size_t)members * sizeof *request.members);
    for (int i = 0; i < members; i++) {
        request.members[i].member_id = names[i];
    }
    const struct leave_group_response *response = ask(API_LeaveGroup, 3, &request);
    ensure(committed[0] == portions - 1 && group("g")->members_count == 0);
    ensure(response->error_code == KAFKA_NONE && response->members_count == members);
    for (int i = 0; i < members; i++) {
        ensure(response->members[i].error_code == KAFKA_NONE &&
               span_equal(response->members[i].member_id, names[i]));
    }
    end();
}

/* ---- The memory of a census ---- */

/* Three groups have two members each, with one expression and different names. */
static void add_matching(int matches)
{
    static const char *const groups[] = {"a", "b", "c"};
    static uint64_t ids[TOPICS];
    begin(matches);
    const struct state *state = coordinator_state(core);
    for (int i = 0; i < matches; i++) {
        ids[i] = state_topic(state, names[i])->id;
    }
    for (int g = 0; g < 3; g++) {
        struct record_pattern pattern = {SPAN_LITERAL(".*"), ids, matches, 0, 0};
        struct record_consumer_patterns found = {
            .group = add_group(groups[g], false),
            .seen_epoch = 3,
            .epoch = 4,
            .topics_version = state_totals(state)->topics_version,
            .patterns = &pattern,
            .patterns_count = 1};
        for (int i = 0; i < 2; i++) {
            struct record_consumer_member member = member_of(groups[g], i);
            member.regex = pattern.regex;
            apply(RECORD_CONSUMER_MEMBER, &member);
        }
        apply(RECORD_CONSUMER_PATTERNS, &found);
    }
    lead();
}

static void check_census(int matches, int at_once)
{
    add_matching(matches);
    for (int done = 0; done < 3; done += at_once) {
        for (int i = 0; i < 1000; i++) {
            tick();
        }
        ensure(jobs_count == at_once);
        while (jobs_count + held_count > 0) {
            step();
        }
    }
    end();
}

/* A group keeps the result of a dry run whose call has timed out. No group waits for that. */
static void check_abandoned_plan(void)
{
    add_matching(2 * LIMIT_COMBINED_MATCHES + 1);
    for (int i = 0; i < 1000; i++) {
        step();
    }
    send_call(CALL_GROUP_PLAN, 0, &(struct group_plan_request){.group_id = SPAN_LITERAL("a")});
    while (jobs_count == 0) {
        step();
    }
    while (reply == NULL) {
        tick();
    }
    ensure(((const struct group_plan_response *)reply)->refusal.error != KAFKA_NONE);
    run_job();
    const struct group_plan_response *plan =
        ask(CALL_GROUP_PLAN, 0, &(struct group_plan_request){SPAN_LITERAL("b"), names[0]});
    ensure(plan->refusal.error == KAFKA_NONE && plan->moves_count > 0);
    end();
}

int main(void)
{
    arena_init(&arena, SIZE_MAX);
    for (int i = 0; i < NAMES; i++) {
        names[i] = name_of("t", i);
    }
    check_studies(LIMIT_CHEAP_STEPS, 0);
    check_studies(LIMIT_CHEAP_STEPS + 1, 2);
    check_portions(LIMIT_STEP_RUNS, 1);
    check_portions(LIMIT_STEP_RUNS + 1, 2);
    check_target(NO_MISHAP, 2);
    check_target(REFUSED, 1 + 1 + 2); /* the second one removes the first */
    check_target(REPLACED, 1 + 2);
    check_upgrade(LIMIT_CHUNK_MEMBERS, 10, 0);
    check_upgrade(LIMIT_CHUNK_MEMBERS + 1, 10, 2 + 2 + 1);
    check_upgrade(2, LIMIT_UPGRADE_BYTES - 1, 0);
    check_upgrade(2, LIMIT_UPGRADE_BYTES, 2 + 2 + 1);
    check_upgrade_refused();
    check_upgrade_scattered(LIMIT_UPGRADE_RUNS, KAFKA_NONE);
    check_upgrade_scattered(LIMIT_UPGRADE_RUNS + 1, KAFKA_GROUP_ID_NOT_FOUND);
    check_downgrade(LIMIT_CHUNK_MEMBERS, NO_MISHAP, 0);
    check_downgrade(LIMIT_CHUNK_MEMBERS + 1, NO_MISHAP, 2 + 1);
    check_downgrade(LIMIT_CHUNK_MEMBERS + 1, REFUSED, 1 + 2 + 1);
    check_downgrade(LIMIT_CHUNK_MEMBERS + 1, NEW_TOPIC, 2 + 2 + 1);
    check_seating(LIMIT_SLICE_MEMBERS, 0, false);
    check_seating(LIMIT_SLICE_MEMBERS + 1, LIMIT_SLICE_MEMBERS / LIMIT_SLICE_SEATS + 1, false);
    check_seating(LIMIT_SLICE_MEMBERS + 1, 1, true);
    check_seating_without_calls();
    check_slow_seating();
    check_deposed(LIMIT_SLICE_SEATS - 1, 1); /* the group counts, too */
    check_deposed(LIMIT_SLICE_SEATS, 2);
    check_deposed(LIMIT_SLICE_MEMBERS + 1, 1); /* it makes none of the seats that are missing */
    check_deposed_groups(LIMIT_SLICE_SEATS / 2, 1, false);
    check_deposed_groups(LIMIT_SLICE_SEATS / 2 + 1, 2, false);
    check_deposed_groups(LIMIT_SLICE_SEATS / 2, 0, true);
    check_deposed_groups(LIMIT_SLICE_SEATS + 1, 2, true);
    check_classic_giant();
    check_common_protocol();
    check_leave(LIMIT_LEAVING_MEMBERS, 1);
    check_leave(LIMIT_LEAVING_MEMBERS + 1, 2);
    check_census(2 * LIMIT_COMBINED_MATCHES, 3);
    check_census(2 * LIMIT_COMBINED_MATCHES + 1, 1);
    check_abandoned_plan();
    arena_close(&arena);
    puts("pass");
    return 0;
}
