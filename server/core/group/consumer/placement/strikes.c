#include "server/core/group/consumer/placement/strikes.h"

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/core/containers/ids.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/subscription/job_subscriptions.h"
#include "server/core/group/consumer/target/target.h"
#include "server/core/group/runtime/rebalance_limiter.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_names.h"

/* Back-offs that end within SWEEP_MIN_MS share a rebalance. */
enum { SWEEP_MIN_MS = 250, SWEEP_MAX_MS = 5000 };
/* Adjacent shards of a large assignment share a delay, so that it splits into few ranges. */
enum { DELAYS_MAX = 128 };
/* Bounds of a shard's excess. The upper one also applies to its moves. */
enum { LEVEL_MIN = -2, LEVEL_MAX = 16 };

struct topic_strikes {
    uint64_t id;
    int32_t count;
    struct shard_strikes *shards; /* by partition */
};

static void drop(struct coordinator *c, struct strikes *strikes, struct topic_strikes *topic)
{
    sorted_array_remove(&strikes->topics, topic->id);
    c->crash_shards -= topic->count;
    free(topic->shards);
    free(topic);
}

/* Between half and all of 4 s up to level 2, then of 12 s, 48 s and so on. Level 3 is short because
 * a shard can reach it by chance during an outage. */
static int64_t backoff_ms(const struct coordinator *c, int level, uint8_t jitter)
{
    int64_t full_ms =
        min(level <= 2 ? 4000 : INT64_C(12000) << 2 * (level - 3), c->limits.backoff_max_ms);
    return full_ms - full_ms / 2 * jitter / UINT8_MAX;
}

/* ---- The median ---- */

/* The shards that run or have just crashed, by whether they have an excess. */
struct tally {
    int64_t above, total;
};

/* If most shards have an excess, lowers that of all by one and returns true. A majority of one does
 * not suffice, since one of two workers may own that many. */
static bool raise_median(struct coordinator *c, struct group_runtime *runtime, struct tally tally)
{
    if (tally.above == 0 || (2 * tally.above <= tally.total + 1 && tally.above < tally.total)) {
        return false;
    }
    uint64_t at = 0;
    for (struct topic_strikes *topic;
         (topic = sorted_array_next(&runtime->consumer->strikes.topics, &at)) != NULL;) {
        for (int32_t p = 0; p < topic->count; p++) {
            struct shard_strikes *shard = &topic->shards[p];
            if (shard->is_backing_off) {
                shard->until_ms -= backoff_ms(c, shard->excess, shard->jitter) -
                                   backoff_ms(c, shard->excess - 1, shard->jitter);
            }
            if (shard->strikes > 0 && shard->excess > LEVEL_MIN) {
                shard->excess--;
            }
        }
    }
    rebalance_limiter_shorten(c, runtime);
    return true;
}

/* ---- Expiry ---- */

static void end_backoff(struct coordinator *c,
                        struct group_runtime *runtime,
                        struct shard_strikes *shard)
{
    if (shard->is_backing_off) {
        shard->is_backing_off = false;
        runtime->consumer->strikes.withheld_count--;
        target_request(c, runtime, CAUSE_BACKOFF);
    }
}

static void clear(struct coordinator *c, struct group_runtime *runtime, struct shard_strikes *shard)
{
    end_backoff(c, runtime, shard);
    *shard = (struct shard_strikes){0};
}

/* Strikes whose until_ms is at most the result have expired. [owner] may be NULL. */
static int64_t expired_ms(const struct coordinator *c,
                          const struct group_runtime *runtime,
                          const struct member *owner)
{
    /* Only an owner that has kept running shows that the shard is healthy. Without one, the strikes
     * are kept for longer. */
    const struct member_session *session = owner == NULL ? NULL : session_of(runtime, owner);
    if (session != NULL &&
        session->consumer->heard_ms - session->consumer->began_ms >= LIMIT_CRASH_RESET_MS) {
        return session->consumer->heard_ms - LIMIT_CRASH_RESET_MS;
    }
    return c->now_ms - LIMIT_CRASH_MEMORY_MS;
}

/* Returns when the topic needs its next sweep; INT64_MAX: no strike is left. */
static int64_t sweep_topic(struct coordinator *c,
                           struct group_runtime *runtime,
                           struct topic_strikes *topic,
                           struct tally *tally)
{
    const struct group *group = runtime->slot->committed;
    const struct topic *live = state_topic_by_id(c->state, topic->id);
    bool is_off = live == NULL || !group_policy_setting(group, GROUP_SETTING_CRASH_BACKOFF, true);
    struct consumer_owners_cursor cursor = {0};
    struct consumer_owners_interval owner = {0};
    int64_t next_ms = INT64_MAX;
    int64_t limit_ms = 0;
    for (int32_t p = 0; p < topic->count; p++) {
        struct shard_strikes *shard = &topic->shards[p];
        if (shard->strikes == 0 && shard->moves == 0) {
            continue;
        }
        if (p >= owner.end) {
            owner = consumer_owners_from(group->consumer->owners, topic->id, p, &cursor);
            limit_ms = expired_ms(c, runtime, group_member_by_id(group, owner.member));
        }
        if (shard->until_ms < c->now_ms && failures_of(runtime->slot, topic->id, p) != NULL) {
            shard->until_ms = c->now_ms;
        }
        if (is_off || shard->until_ms <= limit_ms || shard_names_live_end(live, p, p + 1) == p) {
            clear(c, runtime, shard);
        } else if (shard->until_ms <= c->now_ms) {
            end_backoff(c, runtime, shard);
            next_ms = min(next_ms, c->now_ms + SWEEP_MAX_MS);
        } else {
            next_ms = min(next_ms, shard->until_ms);
        }
        bool has_crashed = owner.member == 0 && shard->strikes > 0 &&
                           shard->until_ms > c->now_ms - LIMIT_CRASH_RESET_MS;
        if (has_crashed) {
            tally->total++;
        }
        if (shard->excess > 0 && (has_crashed || owner.member != 0)) {
            tally->above++;
        }
    }
    return next_ms;
}

static void sweep(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct consumer_runtime *cg = container_of(deadline, struct consumer_runtime, strikes.sweep);
    struct strikes *strikes = &cg->strikes;
    int64_t wait_ms = SWEEP_MAX_MS;
    struct tally tally = {
        .total = consumer_owners_count(cg->runtime->slot->committed->consumer->owners)};
    uint64_t at = 0;
    for (struct topic_strikes *topic; (topic = sorted_array_next(&strikes->topics, &at)) != NULL;) {
        int64_t next_ms = sweep_topic(c, cg->runtime, topic, &tally);
        wait_ms = min(wait_ms, next_ms - c->now_ms);
        if (next_ms == INT64_MAX) {
            drop(c, strikes, topic);
        }
    }
    if (raise_median(c, cg->runtime, tally)) {
        wait_ms = 0;
    }
    if (cg->runtime->slot->committed->members_count == 0) {
        loads_expire(&cg->balance.loads, INT64_MAX); /* only the strikes outlive the members */
    }
    if (strikes->topics.count == 0) {
        runtime_mark_dirty(c, cg->runtime); /* it may be idle now */
    } else {
        deadline_set(&c->deadlines, deadline, c->now_ms + max(wait_ms, SWEEP_MIN_MS));
    }
}

void strikes_init(struct strikes *strikes)
{
    deadline_init(&strikes->sweep, sweep);
}

void strikes_close(struct coordinator *c, struct strikes *strikes)
{
    uint64_t at = 0;
    for (struct topic_strikes *topic; (topic = sorted_array_next(&strikes->topics, &at)) != NULL;) {
        drop(c, strikes, topic);
    }
    sorted_array_close(&strikes->topics);
    deadline_clear(&c->deadlines, &strikes->sweep);
}

void strikes_reset(struct coordinator *c,
                   struct group_runtime *runtime,
                   uint64_t topic,
                   int32_t partition)
{
    if (runtime == NULL || runtime->consumer == NULL) {
        return;
    }
    const struct sorted_array *topics = &runtime->consumer->strikes.topics;
    uint64_t at = topic;
    for (struct topic_strikes *found;
         (found = sorted_array_next(topics, &at)) != NULL && (topic == 0 || found->id == topic);) {
        int64_t end = partition < 0 ? found->count : min(partition + 1, found->count);
        for (int32_t p = max(partition, 0); p < end; p++) {
            clear(c, runtime, &found->shards[p]);
        }
    }
}

/* ---- Strikes ---- */

static bool is_enabled(const struct coordinator *c, const struct group *group, bool is_worker)
{
    return c->limits.backoff_max_ms > 0 &&
           group_policy_setting(group, GROUP_SETTING_CRASH_BACKOFF, is_worker);
}

/* Schedules a sweep and returns the entries of all shards of the topic; NULL at the limit. */
static struct shard_strikes *track(struct coordinator *c,
                                   struct strikes *strikes,
                                   const struct topic *live)
{
    struct topic_strikes *topic = sorted_array_find(&strikes->topics, live->id);
    int32_t more = live->partitions_count - (topic == NULL ? 0 : topic->count);
    if (c->crash_shards + more > LIMIT_CRASH_SHARDS) {
        c->counters.limit_failures++;
        return NULL;
    }
    if (topic == NULL) {
        topic = memory_new(sizeof *topic);
        topic->id = live->id;
        sorted_array_put(&strikes->topics, live->id, topic);
    }
    if (more > 0) {
        size_t size = sizeof *topic->shards;
        topic->shards = memory_resize(topic->shards, (size_t)live->partitions_count * size);
        memset(topic->shards + topic->count, 0, (size_t)more * size);
        topic->count += more;
        c->crash_shards += more;
    }
    int64_t due_ms = c->now_ms + SWEEP_MIN_MS;
    if (!deadline_is_set(&strikes->sweep) ||
        deadline_at_ms(&c->deadlines, &strikes->sweep) > due_ms) {
        deadline_set(&c->deadlines, &strikes->sweep, due_ms);
    }
    return topic->shards;
}

static void strike(const struct coordinator *c, struct shard_strikes *shard, uint64_t seed)
{
    shard->excess = (int8_t)min(shard->excess + 1, LEVEL_MAX);
    shard->jitter = (uint8_t)hash_of_id(seed);
    shard->until_ms =
        c->now_ms + (++shard->strikes > 1 ? backoff_ms(c, shard->excess, shard->jitter) : 0);
}

void strikes_add_move(struct coordinator *c,
                      struct group_runtime *runtime,
                      const struct topic *topic,
                      int32_t partition)
{
    struct shard_strikes *shards = is_enabled(c, runtime->slot->committed, true)
                                       ? track(c, &runtime->consumer->strikes, topic)
                                       : NULL;
    if (shards != NULL) {
        struct shard_strikes *shard = &shards[partition];
        uint8_t jitter = (uint8_t)hash_of_id((uint64_t)c->now_ms); /* one for the whole move */
        shard->moves = (int8_t)min(shard->moves + 1, LEVEL_MAX);
        shard->until_ms = c->now_ms + (shard->moves > 1 ? backoff_ms(c, shard->moves, jitter) : 0);
    }
}

/* The outcome of one crash, with the shard that has the most strikes. */
struct summary {
    int32_t struck, withheld, strikes;
    const struct topic *topic;
    int32_t partition;
};

static void log_backoff(struct coordinator *c,
                        const struct group *group,
                        const struct member *member,
                        const struct summary *sum)
{
    struct effects *effects = &c->effects;
    struct shard_digits digits;
    effects_log(effects, EFFECT_WARN,
                "shard_backing_off group=%s member=%s count=%d topic=%s shard=%s strikes=%d",
                effect_text(effects, group->name), effect_text(effects, member->member_id),
                sum->withheld, effect_text(effects, sum->topic->name),
                effect_text(effects, shard_names_of(sum->topic, sum->partition, &digits)),
                sum->strikes);
}

void strikes_add_crash(struct coordinator *c,
                       struct group_runtime *runtime,
                       const struct member *member)
{
    const struct group *group = runtime->slot->committed;
    struct strikes *strikes = &runtime->consumer->strikes;
    if (!is_enabled(c, group, consumer_is_worker(member))) {
        return;
    }
    struct range_set held = consumer_held(member, &c->effects.arena);
    int64_t block = range_set_partitions(&held) / DELAYS_MAX + 1;
    uint64_t seed = hash_of_id(member->id + (uint64_t)c->now_ms);
    struct summary sum = {0};
    for (int32_t i = 0; i < held.count; i++) {
        struct range range = held.ranges[i];
        const struct topic *topic = state_topic_by_id(c->state, range.topic);
        struct shard_strikes *shards = topic == NULL ? NULL : track(c, strikes, topic);
        for (int32_t p = range.first; shards != NULL && p < range.first + range.count; p++) {
            /* A shard that was moving reaches its next owner before a new target withholds it.
             * Counting that crash too would single it out during an outage. */
            if (shards[p].is_backing_off) {
                continue;
            }
            strike(c, &shards[p], seed + (uint64_t)(sum.struck++ / block));
            if (shards[p].strikes > 1) {
                strikes->withheld_count++;
                shards[p].is_backing_off = true;
                sum.withheld++;
            }
            if (shards[p].strikes > sum.strikes) {
                sum = (struct summary){sum.struck, sum.withheld, shards[p].strikes, topic, p};
            }
        }
    }
    if (sum.withheld > 0) {
        log_backoff(c, group, member, &sum);
        target_request(c, runtime, CAUSE_BACKOFF);
    }
}

/* ---- Queries ---- */

static void withhold(const struct topic_strikes *topic, struct assignor_topic *out, struct job *job)
{
    size_t size = ((size_t)out->partition_count + 63) / 64 * sizeof(uint64_t);
    uint64_t *bits = NULL;
    for (int32_t p = 0; p < min(topic->count, out->partition_count); p++) {
        if (!topic->shards[p].is_backing_off) {
            continue;
        }
        if (bits == NULL) {
            bits = arena_alloc(&job->arena, size);
            out->withheld = out->withheld == NULL ? bits : memcpy(bits, out->withheld, size);
            job->pending_cause = CAUSE_BACKOFF;
        }
        lineage_mark(bits, p);
    }
}

void strikes_withhold(const struct strikes *strikes, struct job *job)
{
    struct assignable_shards *assignable = &job->subscriptions->assignable;
    size_t size = (size_t)job->input.topic_count * sizeof *assignable->topics;
    /* For `range`, placement must tell these shards from consumed ones. */
    if (strikes->withheld_count > 0 && job->assignor == ASSIGNOR_RANGE &&
        assignable->resumed == NULL && size > 0) {
        assignable->resumed = memcpy(arena_alloc_raw(&job->arena, size), assignable->topics, size);
    }
    uint64_t at = 0;
    for (const struct topic_strikes *topic;
         strikes->withheld_count > 0 &&
         (topic = sorted_array_next(&strikes->topics, &at)) != NULL;) {
        int32_t index = ids_find(job->topics, job->input.topic_count, topic->id);
        if (index >= 0) {
            withhold(topic, &assignable->topics[index], job);
        }
    }
}

static const struct strikes *table_of(const struct group_slot *slot)
{
    static const struct strikes none;
    const struct group_runtime *runtime = slot->runtime;
    return runtime == NULL || runtime->consumer == NULL ? &none : &runtime->consumer->strikes;
}

struct shard_strikes strikes_of(const struct group_slot *slot, uint64_t topic, int32_t partition)
{
    const struct topic_strikes *found = sorted_array_find(&table_of(slot)->topics, topic);
    return found != NULL && partition < found->count ? found->shards[partition]
                                                     : (struct shard_strikes){0};
}

uint64_t strikes_next_topic(const struct group_slot *slot, uint64_t after)
{
    uint64_t at = after + 1;
    const struct topic_strikes *topic = sorted_array_next(&table_of(slot)->topics, &at);
    return topic == NULL ? 0 : topic->id;
}
