/* A single-stepped coordinator for the tests of large groups. It counts proposals and tasks. */
#ifndef TESTS_UNIT_SERVER_CORE_GROUP_CONSUMER_FIXTURE_H
#define TESTS_UNIT_SERVER_CORE_GROUP_CONSUMER_FIXTURE_H

#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/core/coordinator.h"
#include "server/core/group/consumer/target/job.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/state/records/record.h"
#include "server/core/state/state.h"
#include "tests/unit/server/core/limits.h"

enum { HELD = 8, TOPICS = 4002, NAMES = 5001, TEXT = 16 };

static struct coordinator *core;
static struct arena arena;
static uint64_t batch;
static int64_t now_ms;
static struct span names[NAMES];
static struct buf held[HELD]; /* proposals that nobody has committed yet */
static uint64_t numbers[HELD];
static struct job *jobs[HELD]; /* that have not run yet */
static struct request *making;
static const void *last_response;
static int held_count, jobs_count;
static int committed[RECORD_TYPES_END]; /* proposals, by their first record; 0: empty ones */
static size_t committed_bytes;
static size_t scratch_bytes; /* allocated from the effects arena */
static int tasks;
static void (*during_pause)(void);

static inline void drain(void)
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
        } else if (effect->kind == EFFECT_BUILD_RESPONSE) {
            making = effect->req;
        } else if (effect->kind == EFFECT_RESPONSE) {
            last_response = effect->response;
        }
    }
    scratch_bytes += effects->arena.used;
    effects_reset(effects);
}

static inline void commit(struct buf records, uint64_t number)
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

static inline void apply(enum record_type type, const void *record)
{
    struct buf records = BUF_EMPTY;
    record_append(&records, type, record);
    commit(records, 0);
}

static inline void commit_next(void)
{
    struct buf records = held[0];
    uint64_t number = numbers[0];
    held_count--;
    memmove(held, held + 1, (size_t)held_count * sizeof *held);
    memmove(numbers, numbers + 1, (size_t)held_count * sizeof *numbers);
    int type = records.len == 0 ? 0 : records.data[0];
    committed[type]++;
    committed_bytes += records.len;
    commit(records, number);
}

static inline void pause_work(struct yield *yield)
{
    void (*act)(void) = during_pause;
    during_pause = NULL;
    yield->pause_at = yield->steps + 1000;
    if (act != NULL) {
        act();
    }
}

static inline void run_job(void)
{
    struct job *job = jobs[--jobs_count];
    job_assign(job);
    coordinator_computed(core, job, now_ms);
    drain();
}

static inline void tick(void)
{
    now_ms++;
    coordinator_tick(core, now_ms, now_ms);
    drain();
}

/* Does the next thing that the coordinator waits for. */
static inline void step(void)
{
    if (making != NULL) {
        struct request *req = making;
        struct yield yield = {.pause_at = 1000, .pause = pause_work};
        making = NULL;
        tasks++;
        const void *made =
            coordinator_build_response(core, req, &yield); /* its pauses may move the clock */
        coordinator_response_built(core, req, made, now_ms);
        ensure(yield.pause_at > 1000);
        drain();
    } else if (held_count > 0) {
        commit_next();
    } else if (jobs_count > 0) {
        run_job();
    } else {
        tick();
    }
}

static inline void send_request(int16_t api_key, int16_t version, const void *request)
{
    struct request *req = arena_alloc(&arena, sizeof *req);
    *req = (struct request){.api_key = api_key,
                            .api_version = version,
                            .body = request,
                            .client_id = SPAN_LITERAL("c"),
                            .client_host = SPAN_LITERAL("/h"),
                            .arena = &arena,
                            .is_sliced = true};
    last_response = NULL;
    tasks = 0;
    committed_bytes = 0;
    memset(committed, 0, sizeof committed);
    coordinator_request(core, req, now_ms);
    drain();
}

static inline const void *round_trip(int16_t api_key, int16_t version, const void *request)
{
    send_request(api_key, version, request);
    while (last_response == NULL) {
        step();
    }
    return last_response;
}

static inline struct span name_of(const char *prefix, int number)
{
    char text[TEXT];
    snprintf(text, sizeof text, "%s%d", prefix, number);
    return arena_copy(&arena, span_from_cstr(text));
}

static inline const struct group *group(const char *name)
{
    return state_group(coordinator_state(core), span_from_cstr(name))->committed;
}

static inline void add_topic(int number)
{
    struct record_topic_created topic = {.name = names[number], .partitions = 1};
    memcpy(topic.uuid.bytes, &number, sizeof number);
    topic.uuid.bytes[15] = 1;
    apply(RECORD_TOPIC_CREATED, &topic);
}

static inline void begin(int topics)
{
    core = coordinator_new(&test_limits, 1);
    batch = 0;
    memset(committed, 0, sizeof committed);
    for (int i = 0; i < topics; i++) {
        add_topic(i);
    }
}

static inline void lead(void)
{
    coordinator_winning(core, 1, now_ms);
    coordinator_elected(core, 1, now_ms);
    drain();
}

static inline void end(void)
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

static inline uint64_t add_group(const char *name, bool is_classic)
{
    apply(RECORD_GROUP_CREATED, &(struct record_group_created){.name = span_from_cstr(name)});
    if (!is_classic) {
        apply(RECORD_GROUP_UPGRADED, &(struct record_group_upgraded){group(name)->id, 1});
    }
    return group(name)->id;
}

/* Member [i] names topic [i]. */
static inline struct record_consumer_member member_of(const char *name, int i)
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
static inline struct consumer_group_heartbeat_request *first_heartbeat(int topics)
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

static inline const struct consumer_group_heartbeat_response *send_heartbeat(const void *request)
{
    return round_trip(API_ConsumerGroupHeartbeat, 1, request);
}

static inline void begin_all(void)
{
    arena_init(&arena, SIZE_MAX);
    for (int i = 0; i < NAMES; i++) {
        names[i] = name_of("t", i);
    }
}

#endif
