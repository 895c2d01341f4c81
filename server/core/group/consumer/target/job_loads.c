/* Computes the partition weights of a JOB_TARGET from reported loads and configured weights. */
#include "rpc/base/minmax.h"
#include "server/core/group/consumer/target/balance.h"
#include "server/core/group/consumer/target/job.h"
#include "server/core/state/topic/shard_names.h"

/* Fixed cost of a topic, in partitions. */
enum { TOPIC_WORK = 20 };

static struct assignor_topic *topic_at(struct job *job, int32_t at)
{
    return (struct assignor_topic *)(uintptr_t)&job->input.topics[at];
}

static bool is_withheld(const struct assignor_topic *topic, int32_t partition)
{
    if (topic->withheld == NULL) {
        return false;
    }
    uint64_t bit = UINT64_C(1) << (partition % 64);
    return (topic->withheld[partition / 64] & bit) != 0;
}

/* ---- In the event loop ---- */

/* All zero if nothing is known of the shard. [known] may be NULL. */
static struct shard_load load_of(const struct topic_loads *known, int32_t partition)
{
    if (known == NULL) {
        return (struct shard_load){0};
    }
    const struct shard_load *found = sparse_find(&known->shards, sizeof *found, partition);
    return found == NULL ? (struct shard_load){0} : *found;
}

/* Copies the loads of the next topic, with -1 for an unknown one. Returns their number. */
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
        struct shard_load shard = load_of(known, i);
        if (shard.pinned_until > balance->round) {
            pinned[i / 64] |= UINT64_C(1) << (i % 64);
        }

        /* An operator's weight overrides the reported load. */
        int32_t weight = has_weights ? shard_names_label(topic, i).weight : 0;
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
    int32_t work = 0;
    while (job->loads_count < count && work < LIMIT_SCAN_BATCH) {
        int32_t partitions = copy_topic(job, state, balance, now_ms);
        work += TOPIC_WORK + partitions;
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
            if (is_withheld(topic, p)) {
                *load = 0;
                continue;
            }
            if (*load < 0) {
                *load = fallback;
            }
            sums.count++;
            sums.load += (double)*load;
            sums.highest = max((double)*load, sums.highest);
        }
    }
    return sums;
}

void job_weigh(struct job *job)
{
    struct sums sums = complete(job);
    double idle_load = sums.count == 0 ? 0 : sums.load / (double)sums.count / LOADS_IDLE_PART;
    /* A power of two keeps the ratios of whole numbers exact. Loads have three decimals. */
    double scale = 1 << 20;
    while (sums.highest * scale > (double)ASSIGNOR_WEIGHT) {
        scale /= 2;
    }

    for (int32_t t = 0; t < job->input.topic_count; t++) {
        struct assignor_topic *topic = topic_at(job, t);
        int32_t *weights =
            arena_alloc_raw(&job->arena, (size_t)topic->partition_count * sizeof *weights);
        for (int32_t p = 0; p < topic->partition_count; p++) {
            double load = (double)job->loads[t][p];
            double weight = max(load, idle_load) * scale;
            weights[p] = weight < 1 ? 1 : (int32_t)weight;
        }
        topic->weights = weights;
    }
    job->input.moves_max = (int32_t)limits_percent(sums.count, job->moves_percent);
}
