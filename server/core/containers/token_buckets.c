#include "server/core/containers/token_buckets.h"

#include "rpc/base/memory.h"

struct bucket {
    uint64_t key;
    int64_t debt_end_us; /* the time at which the debt reaches 0 */
};

void token_buckets_close(struct token_buckets *buckets)
{
    free(buckets->slots);
    buckets->slots = NULL;
}

/* Returns the bucket with this key, or else the one to evict. */
static struct bucket *slot_of(const struct token_buckets *buckets, uint64_t key)
{
    size_t set = key % (TOKEN_BUCKETS_SLOTS / TOKEN_BUCKETS_WAYS);
    struct bucket *first = &buckets->slots[set * TOKEN_BUCKETS_WAYS];
    struct bucket *smallest = first;
    for (struct bucket *bucket = first; bucket < first + TOKEN_BUCKETS_WAYS; bucket++) {
        if (bucket->key == key) {
            return bucket;
        }
        if (bucket->debt_end_us < smallest->debt_end_us) {
            smallest = bucket;
        }
    }
    return smallest;
}

int64_t token_buckets_debt_us(const struct token_buckets *buckets, uint64_t key, int64_t now_ms)
{
    if (buckets->slots == NULL) {
        return 0;
    }
    const struct bucket *bucket = slot_of(buckets, key);
    if (bucket->key != key || bucket->debt_end_us <= now_ms * 1000) {
        return 0;
    }
    return bucket->debt_end_us - now_ms * 1000;
}

void token_buckets_charge(struct token_buckets *buckets,
                          uint64_t key,
                          int64_t now_ms,
                          double cost_us,
                          int64_t debt_max_ms)
{
    if (buckets->slots == NULL) {
        buckets->slots = memory_new(TOKEN_BUCKETS_SLOTS * sizeof *buckets->slots);
    }
    double debt_us = (double)token_buckets_debt_us(buckets, key, now_ms) + cost_us;
    int64_t max_us = debt_max_ms * 1000;
    /* Compared as doubles, because the debt may not fit an integer. */
    int64_t capped_us = debt_us < (double)max_us ? (int64_t)debt_us : max_us;
    *slot_of(buckets, key) = (struct bucket){.key = key, .debt_end_us = now_ms * 1000 + capped_us};
}

int64_t token_buckets_take(struct token_buckets *buckets,
                           uint64_t key,
                           int64_t now_ms,
                           double rate,
                           int64_t burst_ms)
{
    int64_t cost_us = (int64_t)(1e6 / rate);
    int64_t over_us = token_buckets_debt_us(buckets, key, now_ms) + cost_us - burst_ms * 1000;
    if (over_us > 0) {
        return (over_us + 999) / 1000;
    }
    token_buckets_charge(buckets, key, now_ms, (double)cost_us, burst_ms);
    return 0;
}
