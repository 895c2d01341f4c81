#include "server/core/group/consumer/target/load_estimate.h"

#include "rpc/base/minmax.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/state/topic/shard_names.h"

constexpr int64_t SAMPLES = 4 * LIMIT_SCAN_BATCH; /* and up to one more for each member */

struct sample {
    int32_t member;
    bool is_reported;
    double load; /* -1: unknown */
};

struct samples {
    struct sample *at;
    int32_t count;
    int64_t stride; /* one in so many shards is taken */
};

static struct sample sample_of(const struct load_estimate *estimate,
                               const struct topic *topic,
                               int32_t partition)
{
    bool has_weights = topic != nullptr && shard_names_counts(topic).weighted > 0;
    int32_t weight = has_weights ? shard_names_label(topic, partition).weight : 0;
    if (weight > 0) {
        return (struct sample){.load = weight};
    }

    const struct sorted_array *topics = &estimate->runtime->consumer->balance.loads.topics;
    const struct topic_loads *known =
        topic == nullptr ? nullptr : sorted_array_find(topics, topic->id);
    const struct shard_load *shard = nullptr;
    if (known != nullptr) {
        shard = sparse_find(&known->shards, sizeof *shard, partition);
    }
    if (shard == nullptr || shard->known_until_ms <= estimate->c->now_ms) {
        return (struct sample){.load = -1};
    }
    return (struct sample){.is_reported = true, .load = (double)shard->load};
}

static int64_t size_of(const struct member *member)
{
    return member->consumer->target == nullptr ? 0 : member->consumer->target->partitions;
}

static void take_samples(const struct load_estimate *estimate,
                         int32_t member,
                         struct samples *samples)
{
    struct ranges target = consumer_target_of(estimate->runtime->slot->committed->members[member]);
    int64_t next = 0; /* from the beginning of the range */
    for (int32_t i = 0; i < target.count; i++) {
        struct range range = target.at[i];
        for (; next < range.count; next += samples->stride) {
            const struct topic *topic = state_topic_by_id(estimate->c->state, range.topic);
            struct sample sample = sample_of(estimate, topic, range.first + (int32_t)next);
            sample.member = member;
            samples->at[samples->count++] = sample;
        }
        next -= range.count;
    }
}

static double load_of(const struct load_estimate *estimate, struct sample sample)
{
    return sample.load < 0 ? estimate->unknown : sample.load;
}

static void set_defaults(struct load_estimate *estimate, const struct samples *samples)
{
    double reported = 0;
    int32_t reported_count = 0;
    for (int32_t i = 0; i < samples->count; i++) {
        if (samples->at[i].is_reported) {
            reported += samples->at[i].load;
            reported_count++;
        }
    }
    estimate->unknown = reported_count == 0 ? 1 : reported / reported_count;

    double total = 0;
    for (int32_t i = 0; i < samples->count; i++) {
        total += load_of(estimate, samples->at[i]);
    }
    estimate->idle = total > 0 ? total / samples->count / LOADS_IDLE_PART : 1;
}

struct load_estimate load_estimate_new(struct coordinator *c, const struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    struct arena *arena = &c->effects.arena;
    struct load_estimate estimate = {
        .c = c,
        .runtime = runtime,
        .members = arena_alloc(arena, (size_t)group->members_count * sizeof(double)),
    };
    int64_t shards = 0;
    for (int32_t i = 0; i < group->members_count; i++) {
        shards += size_of(group->members[i]);
    }

    struct samples samples = {.stride = shards / SAMPLES + 1};
    size_t count_max = (size_t)(shards / samples.stride + group->members_count);
    samples.at = arena_alloc_raw(arena, count_max * sizeof *samples.at);
    for (int32_t i = 0; i < group->members_count; i++) {
        take_samples(&estimate, i, &samples);
    }
    set_defaults(&estimate, &samples);

    for (int32_t i = 0; i < samples.count; i++) {
        struct sample sample = samples.at[i];
        int64_t size = size_of(group->members[sample.member]);
        int64_t taken = (size + samples.stride - 1) / samples.stride;
        double weight = max(load_of(&estimate, sample), estimate.idle);
        estimate.members[sample.member] += weight * (double)size / (double)taken;
    }
    return estimate;
}

double load_estimate_shard(const struct load_estimate *estimate,
                           const struct topic *topic,
                           int32_t partition)
{
    return max(load_of(estimate, sample_of(estimate, topic, partition)), estimate->idle);
}
