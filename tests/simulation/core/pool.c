#include "tests/simulation/core/pool.h"

#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "server/core/group/consumer/subscription/topic_names.h"
#include "server/core/group/consumer/target/job.h"
#include "tests/simulation/cluster/clients/subscriber.h"

enum { MOSTLY_MS = 5, LATE_MS = 6000 };

struct work {
    struct machine *machine;
    uint64_t incarnation;
    struct job *job;
};

static void match(struct job *job)
{
    for (int32_t i = 0; i < job->patterns_count; i++) {
        struct job_pattern *pattern = &job->patterns[i];
        bool *matches = arena_alloc(&job->arena, (size_t)job->topic_names->count + 1);
        bool is_any;
        if (!subscriber_matches(pattern->text, SPAN_EMPTY, &is_any)) {
            pattern->message = SPAN_LITERAL("not valid");
            continue;
        }
        for (int32_t k = 0; k < job->topic_names->count; k++) {
            subscriber_matches(pattern->text, job->topic_names->names[k], &matches[k]);
        }
        job_set_matches(job, pattern, matches);
    }
}

static void done(struct sim *sim, void *who, uint64_t what)
{
    struct work *work = who;
    struct machine *machine = work->machine;
    bool is_there =
        !sim->is_over && machine->core != NULL && machine->incarnation == work->incarnation;
    if (is_there && cluster_is_paused(sim, machine)) {
        events_add(sim, machine->own->resume_ms, done, work, what);
        return;
    }
    if (is_there) {
        cluster_begin_input(sim, machine);
        coordinator_computed(machine->core, work->job, sim->now_ms);
        cluster_end_input(sim, machine);
    } else {
        job_free(work->job);
    }
    free(work);
}

void pool_compute(struct sim *sim, struct machine *machine, struct job *job)
{
    struct work *work = malloc(sizeof *work);
    ensure(work != NULL);
    *work = (struct work){machine, machine->incarnation, job};
    if (job->kind == JOB_TARGET) {
        /* the job has its own copy of the state, so the time at which it runs makes no
         * difference */
        job_assign(job);
    } else {
        match(job);
    }
    bool is_late =
        sim->faults->computes_late && sim->stage == STAGE_CHAOS && rng_per_mille(&sim->rng, 300);
    int64_t ms = rng_below(&sim->rng, is_late ? LATE_MS : MOSTLY_MS);
    int64_t done_ms = sim->now_ms + ms;
    if (done_ms > machine->own->computed_ms) {
        machine->own->computed_ms = done_ms;
    }
    events_add(sim, done_ms, done, work, 0);
}

bool pool_is_late(const struct sim *sim)
{
    for (int i = 0; i < MACHINES; i++) {
        if (sim->machines[i].own->computed_ms > sim->now_ms + MOSTLY_MS) {
            return true;
        }
    }
    return false;
}
