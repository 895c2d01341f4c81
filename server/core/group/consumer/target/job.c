#include "server/core/group/consumer/target/job.h"

#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/core/containers/ids.h"
#include "server/core/group/consumer/placement/plan.h"
#include "server/core/group/consumer/subscription/job_subscriptions.h"
#include "server/core/group/consumer/subscription/topic_names.h"
#include "server/core/request/principal.h"
#include "server/core/state/state.h"

enum { MEMBER_RANGES = 16 }; /* copying this many ranges costs as much as one member */

static struct job *job_new(const struct state *state, const struct group *group, enum job_kind kind)
{
    struct job *job = memory_new(sizeof *job);
    arena_init(&job->arena, SIZE_MAX);
    job->kind = kind;
    job->group = group->id;
    job->account = group->account;
    job->epoch = group->generation;
    job->topics_version = state_totals(state)->topics_version;
    return job;
}

void job_free(struct job *job)
{
    if (job == NULL) {
        return;
    }
    buf_close(&job->record);
    for (int32_t i = 0; i < job->patterns_count; i++) {
        for (int32_t k = 0; k < job->patterns[i].samples_count; k++) {
            principal_release(job->patterns[i].samples[k]);
        }
    }

    job_subscriptions_free(job->subscriptions);
    plan_release(job->previous_plan);
    plan_release(job->plan);
    topic_names_release(job->topic_names, job->account);
    arena_close(&job->arena);
    free(job);
}

void job_drop_subscriptions(struct job *job)
{
    /* The topic ids belong to the subscriptions, but the job's moves still refer to them. */
    struct span topics = span_of(job->topics, (size_t)job->input.topic_count * sizeof *job->topics);
    job->topics = (uint64_t *)(uintptr_t)arena_copy(&job->arena, topics).data;
    job->input.topics = NULL;
    job->input.subscriptions = NULL;
    job_subscriptions_free(job->subscriptions);
    job->subscriptions = NULL;
}

/* ---- Assignor selection: most votes win, then the order in the configuration ---- */

static void choose_assignor(struct job *job,
                            const struct job_subscriptions *subscriptions,
                            const char *const *assignors,
                            int32_t assignors_count)
{
    int32_t max = -1;
    for (int32_t i = 0; i < assignors_count; i++) {
        struct span name = span_from_cstr(assignors[i]);
        enum assignor_kind kind;
        bool is_known = assignor_find(name, &kind);
        ensure(is_known);
        if (subscriptions->votes[kind] > max) {
            max = subscriptions->votes[kind];
            job->assignor = kind;
            job->assignor_name = arena_copy(&job->arena, name);
        }
    }
}

/* ---- The input ---- */

/* Copies the member's current target, without topics that no member subscribes to. */
static void add_current(struct job *job, struct ranges target, struct assignor_member *member)
{
    const struct job_subscriptions *subscriptions = job->subscriptions;
    struct assignor_range *current = (struct assignor_range *)(uintptr_t)member->current;
    uint64_t topic = 0;
    int32_t at = -1;
    for (int32_t i = 0; i < target.count; i++) {
        if (target.at[i].topic != topic) {
            topic = target.at[i].topic;
            at = ids_find_next(subscriptions->topics, subscriptions->topics_count, max(at, 0),
                               topic);
        }
        if (at >= 0) {
            current[member->current_count++] =
                (struct assignor_range){at, target.at[i].first, target.at[i].count};
        }
    }
}

struct job *job_new_target(const struct state *state,
                           const struct group *group,
                           struct job_subscriptions *subscriptions,
                           const char *const *assignors,
                           int32_t assignors_count)
{
    struct job *job = job_new(state, group, JOB_TARGET);
    size_t count = (size_t)group->members_count;
    choose_assignor(job, subscriptions, assignors, assignors_count);
    job->subscriptions = subscriptions;
    job->topics = subscriptions->topics;
    job->input.topics = subscriptions->assignable.topics;
    job->unowned.group_partitions = subscriptions->assignable.partitions_cut;
    job->has_weights = subscriptions->assignable.has_weights;
    job->input.topic_count = subscriptions->topics_count;
    job->input.subscriptions = subscriptions->classes;
    job->input.subscription_count = subscriptions->classes_count;
    job->input.steps = ASSIGNOR_STEPS;
    job->input.members = arena_alloc_raw(&job->arena, count * sizeof *job->input.members);
    job->members = arena_alloc_raw(&job->arena, count * sizeof *job->members);
    job->is_reduced = arena_alloc_raw(&job->arena, count * sizeof *job->is_reduced);
    return job;
}

int32_t job_capacity(const struct member *member)
{
    return consumer_is_worker(member) ? member->consumer->worker->capacity : 1;
}

bool job_add_members(struct job *job, const struct group *group, int32_t max)
{
    struct assignor_member *members = (struct assignor_member *)(uintptr_t)job->input.members;
    ensure(group->generation == job->epoch);
    while (job->input.member_count < group->members_count && max > 0) {
        int32_t at = job->input.member_count;
        const struct member *member = group->members[at];
        struct ranges target = consumer_target_of(member);
        job->members[at] = member->id;
        members[at] = (struct assignor_member){
            .member_id = arena_copy(&job->arena, member->member_id),
            .instance_id = arena_copy(&job->arena, member->instance_id),
            .capacity = job_capacity(member),
            .subscription = job->subscriptions->class_of[at],
            .current =
                arena_alloc_raw(&job->arena, (size_t)target.count * sizeof(struct assignor_range)),
        };
        add_current(job, target, &members[at]);
        max -= 1 + target.count / MEMBER_RANGES;
        job->is_reduced[at] = members[at].current_count < target.count;
        job->input.member_count++;
    }
    return job->input.member_count == group->members_count;
}

/* ---- Patterns ---- */

struct job *job_new_patterns(const struct state *state,
                             const struct group *group,
                             struct topic_names *topic_names)
{
    struct job *job = job_new(state, group, JOB_PATTERNS);
    job->topic_names = topic_names;
    job->topics_version = topic_names->topics_version;
    return job;
}

struct job_pattern *job_pattern_of(const struct job *job, struct span text)
{
    if (job == NULL) {
        return NULL;
    }
    for (int32_t i = 0; i < job->patterns_count; i++) {
        if (span_equal(job->patterns[i].text, text)) {
            return &job->patterns[i];
        }
    }
    return NULL;
}

void job_add_pattern(struct job *job, struct span text)
{
    if (job_pattern_of(job, text) != NULL) {
        return;
    }
    /* Double the array at each power of two. */
    if ((job->patterns_count & (job->patterns_count - 1)) == 0) {
        size_t room = (size_t)max(2 * job->patterns_count, 1);
        struct job_pattern *grown = arena_alloc(&job->arena, room * sizeof *grown);
        if (job->patterns_count > 0) {
            memcpy(grown, job->patterns, (size_t)job->patterns_count * sizeof *grown);
        }
        job->patterns = grown;
    }
    job->patterns[job->patterns_count++] =
        (struct job_pattern){.text = arena_copy(&job->arena, text)};
}

void job_set_matches(struct job *job, struct job_pattern *pattern, const bool *matches)
{
    int32_t count = 0;
    for (int32_t i = 0; i < job->topic_names->count; i++) {
        if (matches[i]) {
            count++;
        }
    }
    pattern->is_valid = true;
    pattern->topics = arena_alloc(&job->arena, (size_t)count * sizeof *pattern->topics);
    for (int32_t i = 0; i < job->topic_names->count; i++) {
        if (matches[i]) {
            pattern->topics[pattern->topics_count++] = job->topic_names->topics[i];
        }
    }
}
