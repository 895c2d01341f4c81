/* The work of one loop iteration is bounded. Work at the limit takes one iteration; one more item
 * takes two. */
#include <stdio.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "server/core/coordinator.h"
#include "server/core/group/consumer/target/job.h"
#include "server/core/group_loading.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/state/records/record.h"
#include "server/core/state/state.h"
#include "tests/unit/server/core/limits.h"

enum { SESSION_MS = 10000, NAME_BYTES = 16 };

static struct coordinator *core;
static uint64_t batch;
static int jobs, expired; /* since the input before */

static void drain(void)
{
    struct effects *effects = coordinator_effects(core);
    jobs = 0;
    expired = 0;
    for (const struct effect *effect; (effect = effects_next(effects)) != NULL;) {
        if (effect->kind == EFFECT_COMPUTE) {
            jobs++;
            job_free(effect->job);
        } else if (effect->kind == EFFECT_LOG) {
            expired += strncmp(effect->line, "pending_expired ", 16) == 0;
        }
    }
    effects_reset(effects);
}

static void apply(enum record_type type, const void *record)
{
    struct buf records = BUF_EMPTY;
    record_append(&records, type, record);
    struct applied applied = {.index = ++batch, .term = 1, .records = buf_span(&records)};
    coordinator_apply(core, &applied, 0);
    drain();
    buf_close(&records);
}

static void begin(void)
{
    struct record_topic_created topic = {.name = SPAN_LITERAL("t"), .partitions = 1};
    core = coordinator_new(&test_limits, 1);
    batch = 0;
    topic.uuid.bytes[0] = 1;
    apply(RECORD_TOPIC_CREATED, &topic);
}

static void end(void)
{
    coordinator_check(core);
    coordinator_free(core);
}

static void tick(int64_t now_ms)
{
    coordinator_tick(core, now_ms, now_ms);
    drain();
}

/* The node becomes the leader and has not looked at any group yet. */
static void lead(void)
{
    coordinator_winning(core, 2, 0);
    coordinator_elected(core, 2, 0);
    drain();
    ensure(jobs == 0);
}

static struct span name_of(char *text, int number)
{
    snprintf(text, NAME_BYTES, "%d", number);
    return span_from_cstr(text);
}

static const struct group *add_group(int number)
{
    char name[NAME_BYTES];
    struct record_group_created created = {.name = name_of(name, number)};
    apply(RECORD_GROUP_CREATED, &created);
    return state_group(coordinator_state(core), created.name)->committed;
}

/* Adds a consumer group without a target, for which a new leader starts a job. */
static void add_undecided(int number, int members)
{
    uint64_t group = add_group(number)->id;
    struct record_group_upgraded begun = {.group = group, .epoch = 1};
    struct span topic = SPAN_LITERAL("t");
    apply(RECORD_GROUP_UPGRADED, &begun);
    for (int i = 0; i < members; i++) {
        char id[NAME_BYTES];
        struct record_consumer_member member = {
            .group = group,
            .epoch = i + 2,
            .member_id = name_of(id, i),
            .instance_id = SPAN_NULL,
            .rack_id = SPAN_NULL,
            .regex = SPAN_NULL,
            .server_assignor = SPAN_NULL,
            .topics = &topic,
            .topics_count = 1,
        };
        apply(RECORD_CONSUMER_MEMBER, &member);
    }
}

/* Counts the iterations until the target job of a group with this many members starts. */
static int iterations_for_target(int members)
{
    int iterations = 0;
    begin();
    add_undecided(0, members);
    lead();
    do {
        tick(iterations++);
    } while (jobs == 0);
    end();
    return iterations;
}

static void check_assignments(void)
{
    ensure(iterations_for_target(1) == 1);
    ensure(iterations_for_target(LIMIT_SCAN_BATCH + 1) > iterations_for_target(LIMIT_SCAN_BATCH));
}

/* [empty] groups stand before those with a member. */
static void check_groups(int empty, int groups, int first, int second)
{
    begin();
    for (int i = 0; i < empty; i++) {
        add_group(i);
    }
    for (int i = 0; i < groups; i++) {
        add_undecided(empty + i, 1);
    }
    lead();
    tick(0);
    ensure(jobs == first);
    tick(0);
    ensure(jobs == second);
    end();
}

/* Whether a new leader loads a classic group of this size and the next group in one iteration. */
static bool reaches_next(int members)
{
    static char ids[LIMIT_SCAN_BATCH][NAME_BYTES];
    static struct record_member records[LIMIT_SCAN_BATCH];
    struct record_member_protocol protocol = {SPAN_LITERAL("range"), SPAN_LITERAL("x")};
    begin();
    for (int i = 0; i < members; i++) {
        records[i] = (struct record_member){
            .member_id = name_of(ids[i], i),
            .instance_id = SPAN_NULL,
            .session_timeout_ms = SESSION_MS,
            .rebalance_timeout_ms = SESSION_MS,
            .protocols = &protocol,
            .protocols_count = 1,
        };
    }
    struct record_generation generation = {
        .group = add_group(0)->id,
        .generation = 1,
        .protocol_type = SPAN_LITERAL("consumer"),
        .protocol_name = protocol.name,
        .leader = records[0].member_id,
        .members = records,
        .members_count = members,
    };
    apply(RECORD_GENERATION, &generation);
    add_undecided(1, 1);
    lead();
    tick(0);
    bool is_reached = jobs == 1;
    tick(0);
    ensure(is_reached || jobs == 1);
    end();
    return is_reached;
}

/* Member ids were handed out before the new leader was elected, and all of them expire at the same
 * moment. */
static void check_deadlines(int count, int first, int second)
{
    begin();
    uint64_t group = add_group(0)->id;
    for (int i = 0; i < count; i++) {
        char id[NAME_BYTES];
        struct record_member_pending pending = {group, name_of(id, i), SESSION_MS};
        apply(RECORD_MEMBER_PENDING, &pending);
    }
    lead();
    tick(0);
    tick(SESSION_MS - 1);
    tick(SESSION_MS);
    ensure(expired == first);
    tick(SESSION_MS);
    ensure(expired == second);
    end();
}

int main(void)
{
    enum { LIVE_GROUPS = LIMIT_SCAN_BATCH / (GROUP_LOADING_COST + 1) };
    check_assignments();
    check_groups(LIMIT_SCAN_BATCH - 1, 2, 1, 1);
    check_groups(0, LIVE_GROUPS, LIVE_GROUPS, 0);
    check_groups(0, LIVE_GROUPS + 1, LIVE_GROUPS, 1);
    ensure(reaches_next(LIMIT_SCAN_BATCH - GROUP_LOADING_COST - 1));
    ensure(!reaches_next(LIMIT_SCAN_BATCH - GROUP_LOADING_COST));
    check_deadlines(LIMIT_DEADLINES, LIMIT_DEADLINES, 0);
    check_deadlines(LIMIT_DEADLINES + 1, LIMIT_DEADLINES, 1);
    printf("ok\n");
    return 0;
}
