/* The job that computes a target: the subscriptions that it is given, the members' vote for an
 * assignor, and the records that it makes. */
#include <criterion/criterion.h>
#include <string.h>

#include "rpc/base/reader.h"
#include "server/core/group/consumer/subscription/job_subscriptions.h"
#include "server/core/group/consumer/target/job.h"
#include "server/core/state/records/record.h"
#include "server/core/state/state.h"

static struct state *state;
static uint64_t index_;
static const char *const both[] = {"uniform", "range"};

static void apply(enum record_type type, const void *record)
{
    struct buf bytes = BUF_EMPTY;
    struct apply_result apply_result;
    record_append(&bytes, type, record);
    cr_assert_eq(state_apply(state, ++index_, 1, 1, buf_span(&bytes), &apply_result, 1), 1);
    cr_assert_eq(apply_result.error, 0);
    buf_close(&bytes);
}

static void add_topic(const char *name, int32_t partitions)
{
    struct record_topic_created record = {.name = span_from_cstr(name), .partitions = partitions};
    memcpy(record.uuid.bytes, name, strlen(name));
    apply(RECORD_TOPIC_CREATED, &record);
}

static const struct group *group(void)
{
    return state_group(state, SPAN_LITERAL("g"))->committed;
}

static struct job *new_job(const char *const *assignors, int32_t count)
{
    struct job_subscriptions *subscriptions = job_subscriptions_new(group());
    subscriptions->assignable.partitions_left = INT32_MAX;
    while (subscriptions->cursor != NULL) {
        job_subscriptions_continue(subscriptions, state, group(), 1);
    }
    struct job *job = job_new_target(state, group(), subscriptions, assignors, count);
    while (!job_add_members(job, group(), 1000)) {
    }
    return job;
}

static void add_member(const char *id, const char *assignor, const char *first, const char *second)
{
    struct span topics[] = {span_from_cstr(first), span_from_cstr(second)};
    struct record_consumer_member record = {
        .group = group()->id,
        .epoch = group()->generation + 1,
        .member_id = span_from_cstr(id),
        .instance_id = SPAN_NULL,
        .rack_id = SPAN_NULL,
        .regex = SPAN_NULL,
        .server_assignor = span_from_cstr(assignor),
        .topics = topics,
        .topics_count = second == NULL ? 1 : 2,
    };
    apply(RECORD_CONSUMER_MEMBER, &record);
}

static void set_up(void)
{
    struct record_group_created created = {.name = SPAN_LITERAL("g")};
    struct record_group_upgraded begun = {.epoch = 1};
    state = state_new();
    index_ = 0;
    add_topic("t", 6);
    add_topic("u", 3);
    apply(RECORD_GROUP_CREATED, &created);
    begun.group = state_group(state, SPAN_LITERAL("g"))->committed->id;
    apply(RECORD_GROUP_UPGRADED, &begun);
}

static void tear_down(void)
{
    state_free(state);
}

TestSuite(job, .init = set_up, .fini = tear_down);

Test(job, members_with_equal_subscriptions_are_one_class)
{
    add_member("a", NULL, "t", "u");
    add_member("b", NULL, "u", "t");
    add_member("c", NULL, "u", NULL);
    add_member("d", NULL, "t", "nowhere");
    add_member("e", NULL, "t", NULL);
    struct job *job = new_job(both, 2);
    cr_assert_eq(job->input.subscription_count, 3);
    cr_assert_eq(job->input.members[0].subscription, job->input.members[1].subscription);
    cr_assert_eq(job->input.members[3].subscription, job->input.members[4].subscription,
                 "other names, but the same topics");
    cr_assert_eq(job->input.topic_count, 2, "what is not there is not waited for");
    cr_assert_eq(job->input.subscriptions[job->input.members[3].subscription].topic_count, 1);
    cr_assert_eq(job->epoch, 6);
    cr_assert_eq(job->topics_version, state_totals(state)->topics_version);
    job_free(job);
}

Test(job, most_votes_win_then_the_configuration)
{
    const char *const other[] = {"range", "uniform"};
    add_member("a", NULL, "t", NULL);
    struct job *job = new_job(both, 2);
    cr_assert_eq(job->assignor, ASSIGNOR_UNIFORM);
    job_free(job);
    job = new_job(other, 2);
    cr_assert_eq(job->assignor, ASSIGNOR_RANGE);
    job_free(job);
    add_member("b", "range", "t", NULL);
    job = new_job(both, 2);
    cr_assert_eq(job->assignor, ASSIGNOR_RANGE, "the only vote");
    job_free(job);
    add_member("c", "uniform", "t", NULL);
    job = new_job(other, 2);
    cr_assert_eq(job->assignor, ASSIGNOR_RANGE, "a tie goes by the configuration");
    job_free(job);
    add_member("d", "uniform", "t", NULL);
    job = new_job(other, 1);
    cr_assert_eq(job->assignor, ASSIGNOR_RANGE, "one that is not configured has no votes");
    job_free(job);
}

/* Runs a job and applies its record. Returns the number of assignments in it. */
static int32_t run(int64_t *moved)
{
    struct job *job = new_job(both, 2);
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    size_t before = job->arena.used;
    job_assign(job);
    cr_assert_lt(job->arena.used - before, 1000, "the loop would have to free that");
    struct reader reader = reader_of(buf_span(&job->record));
    struct record record;
    cr_assert_eq(record_read(&reader, &arena, &record), 1);
    cr_assert_eq(record.type, RECORD_CONSUMER_TARGET);
    int32_t shares = ((const struct record_consumer_target *)record.body)->targets_count;
    apply(record.type, record.body);
    *moved = job->moved;
    cr_assert_eq(group()->consumer->assignment_epoch, group()->generation);
    arena_close(&arena);
    job_free(job);
    return shares;
}

Test(job, names_only_what_changes)
{
    int64_t moved;
    add_member("a", NULL, "t", NULL);
    cr_assert_eq(run(&moved), 1);
    cr_assert_eq(moved, 6);
    add_member("b", NULL, "t", NULL);
    cr_assert_eq(run(&moved), 2);
    cr_assert_eq(moved, 3);
    add_member("c", NULL, "nowhere", NULL);
    cr_assert_eq(run(&moved), 0);
    cr_assert_eq(moved, 0);
    struct record_topic_deleted gone = {.topic = state_topic(state, SPAN_LITERAL("t"))->id};
    apply(RECORD_TOPIC_DELETED, &gone);
    add_member("d", NULL, "u", NULL);
    cr_assert_eq(run(&moved), 3, "two lose what is gone, one gains");
    cr_assert_eq(moved, 3);
}
