/* Copies what the shards of a JOB_TARGET require. */
#include "server/core/group/consumer/subscription/job_subscriptions.h"
#include "server/core/group/consumer/target/job.h"
#include "server/core/state/state.h"

/* The cost of copying a topic's labels, in partitions. */
constexpr int32_t LABELS_WORK = 200;

static struct job_requirements *copy_topic(struct job *job,
                                           const struct topic *topic,
                                           int32_t partitions_count)
{
    struct job_requirements *copy =
        arena_alloc_raw(&job->arena, sizeof *copy + (size_t)partitions_count * sizeof *copy->masks);
    copy->labels = topic->requirements->labels;
    for (int32_t p = 0; p < partitions_count; p++) {
        copy->masks[p] = requirements_of(topic, p);
    }
    return copy;
}

bool job_add_requirements(struct job *job, const struct state *state)
{
    if (!job->subscriptions->assignable.has_requirements) {
        return true;
    }
    int32_t count = job->input.topic_count;
    if (job->requirements == nullptr) {
        job->requirements =
            arena_alloc(&job->arena, (size_t)count * sizeof(struct job_requirements *));
    }

    for (int32_t work = 0; job->requirements_count < count && work < LIMIT_SCAN_BATCH; work++) {
        int32_t at = job->requirements_count++;
        const struct topic *topic = state_topic_by_id(state, job->topics[at]);
        if (topic != nullptr && topic->requirements != nullptr) {
            int32_t partitions_count = job->input.topics[at].partition_count;
            job->requirements[at] = copy_topic(job, topic, partitions_count);
            work += LABELS_WORK + partitions_count;
        }
    }
    return job->requirements_count == count;
}
