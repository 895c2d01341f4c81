#include "server/core/compute_job.h"

#include "server/core/group/consumer/subscription/topic_names.h"
#include "server/core/group/consumer/target/job.h"

bool compute_job_is_target(const struct job *job)
{
    return job->kind == JOB_TARGET;
}

uint64_t compute_job_account(const struct job *job)
{
    return job->account;
}

struct job *compute_job_next(const struct job *job)
{
    return job->next;
}

void compute_job_set_next(struct job *job, struct job *next)
{
    job->next = next;
}

void compute_job_discard(struct job *job)
{
    job_free(job);
}

void compute_job_assign(struct job *job)
{
    job_assign(job);
}

int32_t compute_job_patterns_count(const struct job *job)
{
    return job->patterns_count;
}

struct span compute_job_pattern(const struct job *job, int32_t index)
{
    return job->patterns[index].text;
}

const struct span *compute_job_topic_names(const struct job *job, size_t *count)
{
    *count = (size_t)job->topic_names->count;
    return job->topic_names->names;
}

void compute_job_set_matches(struct job *job, int32_t index, const bool *matches)
{
    job_set_matches(job, &job->patterns[index], matches);
}

void compute_job_reject_pattern(struct job *job, int32_t index, struct span message)
{
    job->patterns[index].is_valid = false;
    job->patterns[index].message = arena_copy(&job->arena, message);
}
