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
    struct bucket *first =
        &buckets->slots[key % (TOKEN_BUCKETS_SLOTS / TOKEN_BUCKETS_WAYS) * TOKEN_BUCKETS_WAYS];
    struct bucket *min = first;
    for (struct bucket *bucket = first; bucket < first + TOKEN_BUCKETS_WAYS; bucket++) {
        if (bucket->key == key) {
            return bucket;
        }
        min = bucket->debt_end_us < min->debt_end_us ? bucket : min;
    }
    return min;
}

int64_t token_buckets_debt_us(const struct token_buckets *buckets, uint64_t key, int64_t now_ms)
{
    const struct bucket *bucket = buckets->slots == NULL ? NULL : slot_of(buckets, key);
    bool has_debt = bucket != NULL && bucket->key == key && bucket->debt_end_us > now_ms * 1000;
    return has_debt ? bucket->debt_end_us - now_ms * 1000 : 0;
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
    *slot_of(buckets, key) = (struct bucket){
        key, now_ms * 1000 + (debt_us < (double)max_us ? (int64_t)debt_us : max_us)};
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
