/* Regexes that match very many topics. Matches are written in entries of bounded size, and one more
 * topic costs only a few bytes. The subscription scan takes several iterations, and an oversized
 * record is split into parts. */
#include <stdio.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "server/core/coordinator.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/subscription/topic_names.h"
#include "server/core/group/consumer/target/job.h"
#include "server/core/state/records/record.h"
#include "server/core/state/state.h"
#include "tests/unit/server/core/limits.h"

enum { PATTERNS = 9, TOPICS = 2 * LIMIT_PATTERN_TOPICS + 1, TEXT = 16, HELD = 32 };

static struct coordinator *core;
static uint64_t batch, term;
static int64_t now_ms;
static int topics;
static int scan_ticks;        /* ticks after which a scan locked the group epoch */
static struct buf held[HELD]; /* proposals that nobody has committed yet */
static uint64_t numbers[HELD];
static int held_count;
static struct job *jobs[HELD]; /* that have not run yet */
static int jobs_count;
static size_t entries, longest; /* those about regular expressions that were committed */

static void drain(void)
{
    struct effects *effects = coordinator_effects(core);
    for (const struct effect *effect; (effect = effects_next(effects)) != NULL;) {
        if (effect->kind == EFFECT_PROPOSE) {
            ensure(held_count < HELD && effect->records.len <= LIMIT_PROPOSAL_BYTES);
            held[held_count] = BUF_EMPTY;
            buf_append(&held[held_count], effect->records.data, effect->records.len);
            numbers[held_count++] = effect->number;
        } else if (effect->kind == EFFECT_COMPUTE) {
            ensure(jobs_count < HELD);
            jobs[jobs_count++] = effect->job;
        }
    }
    effects_reset(effects);
}

static void commit(struct buf *records, uint64_t number)
{
    struct applied applied = {.index = ++batch,
                              .term = term,
                              .number = number,
                              .stamp_ms = now_ms,
                              .own = number != 0,
                              .records = buf_span(records)};
    coordinator_apply(core, &applied, now_ms);
    buf_close(records);
    drain();
}

static void apply(enum record_type type, const void *record)
{
    struct buf records = BUF_EMPTY;
    record_append(&records, type, record);
    commit(&records, 0);
}

static struct span name_of(char *text, const char *prefix, int number)
{
    snprintf(text, TEXT, "%s%d", prefix, number);
    return span_from_cstr(text);
}

static void add_topic(void)
{
    char name[TEXT];
    struct record_topic_created record = {.name = name_of(name, "t", topics), .partitions = 1};
    memcpy(record.uuid.bytes, &topics, sizeof topics);
    record.uuid.bytes[15] = 1;
    topics++;
    apply(RECORD_TOPIC_CREATED, &record);
}

static const struct group *group(void)
{
    return state_group(coordinator_state(core), SPAN_LITERAL("g"))->committed;
}

static void add_group(void)
{
    struct record_group_created created = {.name = SPAN_LITERAL("g")};
    apply(RECORD_GROUP_CREATED, &created);
    struct record_group_upgraded begun = {.group = group()->id, .epoch = 1};
    apply(RECORD_GROUP_UPGRADED, &begun);
    for (int i = 0; i < PATTERNS; i++) {
        char id[TEXT];
        char regex[TEXT];
        struct record_consumer_member member = {
            .group = group()->id,
            .epoch = i + 2,
            .member_id = name_of(id, "m", i),
            .regex = name_of(regex, "t.*|", i),
            .instance_id = SPAN_NULL,
            .rack_id = SPAN_NULL,
            .server_assignor = SPAN_NULL,
        };
        apply(RECORD_CONSUMER_MEMBER, &member);
    }
}

/* Each expression matches all topics. */
static void run_job(void)
{
    static bool matches[TOPICS + 2];
    struct job *job = jobs[--jobs_count];
    memset(matches, true, sizeof matches);
    if (job->kind == JOB_TARGET) {
        job_assign(job);
    }
    for (int32_t i = 0; i < job->patterns_count; i++) {
        job_set_matches(job, &job->patterns[i], matches);
    }
    coordinator_computed(core, job, now_ms);
    drain();
}

/* Commits [most] proposals at most, and lets up to two seconds pass. */
static void run(int most)
{
    entries = 0;
    longest = 0;
    for (int64_t end_ms = now_ms + 2000; now_ms < end_ms; now_ms += 20) {
        coordinator_tick(core, now_ms, now_ms);
        drain();
        const struct group_runtime *runtime =
            state_group(coordinator_state(core), SPAN_LITERAL("g"))->runtime;
        scan_ticks += runtime->consumer->scan.locks_epoch;
        while (held_count > 0 || jobs_count > 0) {
            if (jobs_count > 0) {
                run_job();
                continue;
            }
            if (most-- == 0) {
                return;
            }
            struct buf records = held[0];
            uint64_t number = numbers[0];
            held_count--;
            memmove(held, held + 1, (size_t)held_count * sizeof *held);
            memmove(numbers, numbers + 1, (size_t)held_count * sizeof *numbers);
            if (records.len > 0 && records.data[0] == RECORD_CONSUMER_PATTERNS) {
                entries++;
                longest = records.len > longest ? records.len : longest;
            }
            commit(&records, number);
        }
    }
}

static void lead(void)
{
    for (; held_count > 0; held_count--) {
        buf_close(&held[held_count - 1]); /* proposals of the term before are lost */
    }
    if (term > 0) {
        coordinator_deposed(core, now_ms);
    }
    term++;
    coordinator_winning(core, term, now_ms);
    coordinator_elected(core, term, now_ms);
    drain();
}

static void check_all_match(void)
{
    const struct consumer_group *consumer = group()->consumer;
    ensure(consumer->patterns_count == PATTERNS);
    for (int i = 0; i < PATTERNS; i++) {
        ensure(consumer->patterns[i].topics_count == topics);
        ensure(consumer->patterns[i].topics_version ==
               state_totals(coordinator_state(core))->topics_version);
    }
    coordinator_check(core);
}

/* A member's record of 1.2 MB, and a new leader that is elected in the middle of its parts. */
static void check_parts(void)
{
    static char text[40][30000];
    static struct span names[40];
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    add_group();
    lead();
    run(1000);
    for (size_t i = 0; i < 40; i++) {
        names[i] = span_of(memset(text[i], 'A' + (int)i, sizeof text[i]), sizeof text[i]);
    }
    struct consumer_group_heartbeat_request request = {.group_id = SPAN_LITERAL("g"),
                                                       .member_id = SPAN_LITERAL("long"),
                                                       .subscribed_topic_names = names,
                                                       .subscribed_topic_names_count = 40};
    for (int is_whole = 0; is_whole <= 1; is_whole++) {
        struct request req = {
            .api_key = API_ConsumerGroupHeartbeat, .body = &request, .arena = &arena};
        coordinator_request(core, &req, now_ms);
        drain();
        run(is_whole ? 1000 : 3);
        ensure((group_find_member(group(), request.member_id) != NULL) == is_whole);
        coordinator_deposed(core, now_ms);
        struct buf snapshot = BUF_EMPTY;
        void *frozen = coordinator_freeze(core);
        coordinator_encode(frozen, &snapshot);
        coordinator_release(core, frozen);
        ensure(coordinator_restore(core, buf_span(&snapshot)) == 0);
        buf_close(&snapshot);
        lead();
    }
    ensure(span_equal(
        group_find_member(group(), request.member_id)->consumer->subscription->topics[39],
        names[39]));
    arena_close(&arena);
}

/* Recording a topic for a group with start=latest takes a second, so each scan finds a new one, up
 * to a maximum. The group still gets a target. Deferred topics follow even if the setting is
 * reverted. */
static void check_new_topics(int most)
{
    add_group();
    apply(RECORD_GROUP_START, &(struct record_group_start){group()->id, GROUP_START_LATEST});
    add_topic();
    lead();
    run(0);
    for (int i = 0; group()->consumer->assignment_epoch < group()->generation; i++) {
        ensure(i < 8);
        if (topics < most) {
            add_topic();
        }
        if (held_count > 0 && held[0].data[0] == RECORD_TOPICS_STARTED) {
            now_ms += LIMIT_PATTERNS_INTERVAL_MS;
        }
        run(1);
    }
    coordinator_deposed(core, now_ms);
    apply(RECORD_GROUP_START, &(struct record_group_start){group()->id, GROUP_START_UNSET});
    lead();
    run(1000);
    int targeted = 0;
    for (int i = 0; i < PATTERNS; i++) {
        targeted += consumer_target_of(group()->members[i]).count;
    }
    ensure(targeted == topics);
}

/* A stable group gets that setting. Matches found while its topic is recorded must not be lost. */
static void check_matches_behind_notes(void)
{
    add_group();
    add_topic();
    lead();
    run(1000);
    apply(RECORD_GROUP_START, &(struct record_group_start){group()->id, GROUP_START_LATEST});
    ensure(held_count == 1 && held[0].data[0] == RECORD_TOPICS_STARTED);
    add_topic();
    consumer_runtime_shards_changed(core,
                                    state_group(coordinator_state(core), group()->name)->runtime);
    run(1000);
    check_all_match();
}

static struct topic_names *acquire_names(int account)
{
    return topic_names_acquire(core, (uint64_t)account,
                               state_totals(coordinator_state(core))->topics_version);
}

/* While one client's job is stuck, another client still gets a current copy of the topic names. */
static void check_one_copy_per_client(void)
{
    lead();
    add_topic();
    struct topic_names *slow = acquire_names(1);
    for (int i = 0; i < 2 * LIMIT_TOPIC_NAME_COPIES; i++) {
        add_topic();
        ensure(acquire_names(1) == NULL && topic_names_in_use(core, 1) &&
               !topic_names_in_use(core, 2));
        struct topic_names *other = acquire_names(2);
        ensure(other->count == topics);
        topic_names_release(other, 2);
    }
    topic_names_release(slow, 1);
    struct topic_names *next = acquire_names(1);
    ensure(next->count == topics);
    topic_names_release(next, 1);
}

static void check_name_copies(void)
{
    struct topic_names *taken[LIMIT_TOPIC_NAME_COPIES];
    lead();
    while (topics < LIMIT_SCAN_BATCH - LIMIT_TOPIC_NAME_COPIES) {
        add_topic();
    }
    for (int i = 0; i < LIMIT_TOPIC_NAME_COPIES; i++) {
        add_topic();
        taken[i] = acquire_names(i);
        ensure(taken[i]->count == topics && acquire_names(LIMIT_TOPIC_NAME_COPIES) == taken[i]);
        topic_names_release(taken[i], LIMIT_TOPIC_NAME_COPIES);
    }
    add_topic();
    for (int i = 0; i < 3; i++) {
        coordinator_tick(core, ++now_ms, -1);
        ensure(acquire_names(LIMIT_TOPIC_NAME_COPIES) == NULL); /* all slots are in use */
    }
    topic_names_release(taken[0], 0);
    ensure(acquire_names(0) == NULL && acquire_names(0) == NULL); /* one name is left to copy */
    uint64_t version = state_totals(coordinator_state(core))->topics_version;
    add_topic();
    coordinator_tick(core, ++now_ms, -1);
    taken[0] = topic_names_acquire(core, 0, version);
    ensure(taken[0]->count == LIMIT_SCAN_BATCH + 1 && taken[0]->topics_version == version);
    for (int i = 0; i < LIMIT_TOPIC_NAME_COPIES; i++) {
        topic_names_release(taken[i], (uint64_t)i);
    }
}

static void begin(void)
{
    struct coordinator_limits limits = test_limits;
    limits.member_metadata_bytes_max = 2 * LIMIT_PROPOSAL_BYTES;
    core = coordinator_new(&limits, 1);
    topics = 0;
}

int main(void)
{
    begin();
    check_name_copies();
    coordinator_free(core);
    begin();
    check_one_copy_per_client();
    coordinator_free(core);
    begin();
    check_parts();
    coordinator_free(core);
    begin();
    check_matches_behind_notes();
    coordinator_free(core);
    for (int most = 1; most <= 10; most++) {
        begin();
        check_new_topics(most);
        coordinator_free(core);
    }
    begin();
    while (topics < TOPICS) {
        add_topic();
    }
    add_group();
    lead();
    run(4); /* the first expression needs three entries, and this is in the middle of the second */
    ensure(group()->consumer->patterns[1].topics_count == LIMIT_PATTERN_TOPICS);
    lead();
    run(1000);
    check_all_match();
    ensure(longest < LIMIT_PROPOSAL_BYTES / 2);
    ensure(group()->consumer->assignment_epoch == group()->generation && scan_ticks >= PATTERNS);
    add_topic();
    lead(); /* a new leader looks at all groups */
    run(1000);
    check_all_match();
    ensure(entries == PATTERNS && longest < 100);
    coordinator_free(core);
    printf("ok\n");
    return 0;
}
