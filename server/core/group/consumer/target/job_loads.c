/* Computes the partition weights of a JOB_TARGET from reported loads and configured weights. */
#include "server/core/group/consumer/target/balance.h"
#include "server/core/group/consumer/target/job.h"
#include "server/core/state/topic/shard_names.h"

/* An idle shard weighs 1/IDLE_PART of the mean, so that no member collects all idle shards. */
enum { IDLE_PART = 20 };
/* Fixed cost of a topic, in partitions. */
enum { TOPIC_WORK = 20 };

static struct assignor_topic *topic_at(struct job *job, int32_t at)
{
    return (struct assignor_topic *)(uintptr_t)&job->input.topics[at];
}

static bool is_withheld(const struct assignor_topic *topic, int32_t partition)
{
    return topic->withheld != NULL && (topic->withheld[partition / 64] >> partition % 64 & 1) != 0;
}

/* ---- In the event loop ---- */

/* A load that is not known is -1. Returns the number of partitions. */
static int32_t copy_topic(struct job *job,
                          const struct state *state,
                          const struct balance *balance,
                          int64_t now_ms)
{
    uint64_t id = job->topics[job->loads_count];
    const struct topic *topic = state_topic_by_id(state, id); /* NULL: it has been deleted */
    const struct topic_loads *known = sorted_array_find(&balance->loads.topics, id);
    struct assignor_topic *input = topic_at(job, job->loads_count);
    size_t count = (size_t)input->partition_count; /* the topic may have grown since */
    float *loads = arena_alloc_raw(&job->arena, count * sizeof *loads);
    uint64_t *pinned = arena_alloc(&job->arena, (count + 63) / 64 * sizeof *pinned);
    bool has_weights = topic != NULL && shard_names_counts(topic).weighted > 0;
    for (int32_t i = 0; i < (int32_t)count; i++) {
        const struct shard_load *found =
            known == NULL ? NULL : sparse_find(&known->shards, sizeof *found, i);
        struct shard_load shard = found == NULL ? (struct shard_load){0} : *found;
        int32_t weight = has_weights ? shard_names_label(topic, i).weight : 0;
        pinned[i / 64] |= (uint64_t)(shard.pinned_until > balance->round) << i % 64;
        if (weight > 0) {
            loads[i] = (float)weight;
        } else if (shard.known_until_ms > now_ms && !is_withheld(input, i)) {
            loads[i] = shard.load;
            job->reported_load += (double)shard.load;
            job->reported_count++;
        } else {
            loads[i] = -1;
        }
    }
    input->pinned = pinned;
    job->loads[job->loads_count++] = loads;
    return input->partition_count;
}

bool job_add_loads(struct job *job,
                   const struct state *state,
                   const struct balance *balance,
                   int64_t now_ms)
{
    int32_t count = job->input.topic_count;
    if (job->assignor != ASSIGNOR_WEIGHTED && !job->is_plan) {
        return true;
    }
    if (job->loads == NULL) {
        job->loads = arena_alloc_raw(&job->arena, ((size_t)count + 1) * sizeof *job->loads);
    }
    for (int32_t work = 0; job->loads_count < count && work < LIMIT_SCAN_BATCH;) {
        work += TOPIC_WORK + copy_topic(job, state, balance, now_ms);
    }
    return job->loads_count == count;
}

/* ---- In any thread ---- */

struct sums {
    int64_t count;
    double load;
    double highest;
};

/* An unknown load defaults to the mean of the reported loads, or to 1. */
static struct sums complete(struct job *job)
{
    float fallback =
        job->reported_count == 0 ? 1 : (float)(job->reported_load / job->reported_count);
    struct sums sums = {0};
    for (int32_t t = 0; t < job->input.topic_count; t++) {
        const struct assignor_topic *topic = topic_at(job, t);
        for (int32_t p = 0; p < topic->partition_count; p++) {
            float *load = &job->loads[t][p];
            *load = is_withheld(topic, p) ? 0 : *load < 0 ? fallback : *load;
            if (!is_withheld(topic, p)) {
                sums.count++;
            }
            sums.load += (double)*load;
            sums.highest = (double)*load > sums.highest ? (double)*load : sums.highest;
        }
    }
    return sums;
}

void job_weigh(struct job *job)
{
    struct sums sums = complete(job);
    double min = sums.count == 0 ? 0 : sums.load / (double)sums.count / IDLE_PART;
    /* A power of two keeps the ratios of whole numbers exact. Loads have three decimals. */
    double scale = 1 << 20;
    while (sums.highest * scale > ASSIGNOR_WEIGHT) {
        scale /= 2;
    }
    for (int32_t t = 0; t < job->input.topic_count; t++) {
        struct assignor_topic *topic = topic_at(job, t);
        int32_t *weights =
            arena_alloc_raw(&job->arena, (size_t)topic->partition_count * sizeof *weights);
        for (int32_t p = 0; p < topic->partition_count; p++) {
            double load = (double)job->loads[t][p];
            double weight = (load > min ? load : min) * scale;
            weights[p] = weight < 1 ? 1 : (int32_t)weight;
        }
        topic->weights = weights;
    }
    job->input.moves_max = (int32_t)limits_percent(sums.count, job->moves_percent);
}
