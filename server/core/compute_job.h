/* The job of an EFFECT_COMPUTE, as the driver sees it. A job computes a group's target assignment,
 * or matches regular expressions against the names of all topics.
 *
 * The driver owns it until coordinator_computed(). It has copies of all its input, so it may run in
 * any thread. Everything else happens in the coordinator's thread. */
#ifndef SERVER_CORE_COMPUTE_JOB_H
#define SERVER_CORE_COMPUTE_JOB_H

#include <stdint.h>

#include "rpc/base/span.h"

struct job;

/* Whether it computes a target assignment. Otherwise it matches patterns. */
bool compute_job_is_target(const struct job *job);
/* An id of the client that created the job's group, for fair scheduling. */
uint64_t compute_job_account(const struct job *job);
/* Each job has one link for the driver's queues. The coordinator does not use it. */
struct job *compute_job_next(const struct job *job);
void compute_job_set_next(struct job *job, struct job *next);
/* Frees a job that will not be returned to the coordinator. */
void compute_job_discard(struct job *job);

/* ---- Computing a target ---- */

void compute_job_assign(struct job *job);

/* ---- Matching patterns. The core has no regex engine, so the driver sets each result. ---- */

int32_t compute_job_patterns_count(const struct job *job);
struct span compute_job_pattern(const struct job *job, int32_t index);
/* Returns the topic names to match, and sets [*count]. */
const struct span *compute_job_topic_names(const struct job *job, size_t *count);
/* [matches] has one flag for each of these names. */
void compute_job_set_matches(struct job *job, int32_t index, const bool *matches);
/* Marks a pattern as invalid, and copies the message for the client. */
void compute_job_reject_pattern(struct job *job, int32_t index, struct span message);

#endif
