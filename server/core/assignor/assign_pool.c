#include "server/core/assignor/assign_pool.h"

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"

enum { BITS = 64 };

/* A word in which the lowest [count] bits are set, for a count from 1 to BITS. */
static uint64_t low_bits(int32_t count)
{
    return ~(uint64_t)0 >> (BITS - count);
}

static int32_t words_of(int32_t partitions)
{
    return (partitions + BITS - 1) / BITS;
}

static int32_t withheld_count(const struct assignor_topic *topic)
{
    if (topic->withheld == NULL) {
        return 0;
    }
    int32_t n = 0;
    for (int32_t w = 0; w < words_of(topic->partition_count); w++) {
        int32_t bits = topic->partition_count - w * BITS;
        uint64_t mask = low_bits(min(bits, BITS));
        n += __builtin_popcountll(topic->withheld[w] & mask);
    }
    return n;
}

void assign_pool_init(struct assign_pool *pool,
                      const struct assignor_input *input,
                      struct arena *arena)
{
    size_t n = (size_t)input->topic_count;
    pool->topics = input->topics;
    pool->word_of = arena_alloc(arena, n * sizeof *pool->word_of);
    pool->is_whole = arena_alloc(arena, n * sizeof *pool->is_whole);
    pool->assignable = arena_alloc(arena, n * sizeof *pool->assignable);
    int32_t words = 0;
    int64_t partitions = 0;
    for (int32_t t = 0; t < input->topic_count; t++) {
        const struct assignor_topic *topic = &input->topics[t];
        partitions += topic->partition_count;
        ensure(topic->partition_count >= 0 && partitions <= ASSIGNOR_PARTITIONS);
        pool->word_of[t] = words;
        words += words_of(topic->partition_count);
        int32_t withheld = withheld_count(topic);
        pool->assignable[t] = topic->partition_count - withheld;
        pool->is_whole[t] = withheld == 0;
    }

    pool->words = arena_alloc(arena, (size_t)words * sizeof *pool->words);
    for (int32_t t = 0; t < input->topic_count; t++) {
        if (pool->is_whole[t]) {
            continue; /* open_topic() initializes its bitmap */
        }
        const uint64_t *withheld = input->topics[t].withheld;
        for (int32_t w = 0; w < words_of(input->topics[t].partition_count); w++) {
            pool->words[pool->word_of[t] + w] = ~withheld[w];
        }
    }
}

/* Returns a topic's bitmap, initializing it if the topic was whole. Bits past the last partition
 * are never read. */
static uint64_t *open_topic(struct assign_pool *pool, int32_t topic)
{
    uint64_t *words = pool->words + pool->word_of[topic];
    if (pool->is_whole[topic]) {
        pool->is_whole[topic] = false;
        size_t n = (size_t)words_of(pool->topics[topic].partition_count);
        memset(words, 0xff, n * sizeof *words);
    }
    return words;
}

/* Returns the first bit in [from, end) that differs from [unlike] (all zeros or all ones), or [end]
 * if there is none. */
static int32_t seek(const uint64_t *words, int32_t from, int32_t end, uint64_t unlike)
{
    if (from >= end) {
        return end;
    }
    int32_t w = from / BITS;
    uint64_t from_on = ~(uint64_t)0 << (from % BITS);
    uint64_t word = (words[w] ^ unlike) & from_on;
    while (word == 0) {
        w++;
        if (w >= words_of(end)) {
            return end;
        }
        word = words[w] ^ unlike;
    }
    int32_t at = w * BITS + __builtin_ctzll(word);
    return min(at, end);
}

static int32_t seek_free(const uint64_t *words, int32_t from, int32_t end)
{
    return seek(words, from, end, 0);
}

static int32_t seek_taken(const uint64_t *words, int32_t from, int32_t end)
{
    return seek(words, from, end, ~(uint64_t)0);
}

/* Flips the bits [first, first + count), which are all equal. */
static void flip(uint64_t *words, int32_t first, int32_t count)
{
    int32_t end = first + count;
    for (int32_t at = first; at < end;) {
        int32_t bit = at % BITS;
        int32_t n = min(end - at, BITS - bit);
        uint64_t mask = low_bits(n) << bit;
        words[at / BITS] ^= mask;
        at += n;
    }
}

/* Fast path: claims a range that is entirely free and within one word. */
static bool claim_in_word(uint64_t *words, struct assignor_range range)
{
    int32_t bit = range.first % BITS;
    if (range.count <= 0 || range.count > BITS - bit) {
        return false;
    }
    uint64_t mask = low_bits(range.count) << bit;
    uint64_t *word = &words[range.first / BITS];
    if ((*word & mask) != mask) {
        return false;
    }
    *word ^= mask;
    return true;
}

int32_t assign_pool_claim(struct assign_pool *pool,
                          struct assignor_range range,
                          struct assign_ranges *taken)
{
    uint64_t *words = open_topic(pool, range.topic);
    if (claim_in_word(words, range)) {
        assign_ranges_push(taken, range);
        return range.count;
    }

    int32_t end = range.first + range.count;
    int32_t claimed = 0;
    int32_t first = seek_free(words, range.first, end);
    while (first < end) {
        int32_t stop = seek_taken(words, first, end);
        flip(words, first, stop - first);
        assign_ranges_push(taken, (struct assignor_range){range.topic, first, stop - first});
        claimed += stop - first;
        first = seek_free(words, stop, end);
    }
    return claimed;
}

void assign_pool_free(struct assign_pool *pool, struct assignor_range range)
{
    flip(pool->words + pool->word_of[range.topic], range.first, range.count);
}

bool assign_pool_seek(const struct assign_pool *pool,
                      struct assign_cursor *cursor,
                      int32_t max,
                      struct assignor_range *range)
{
    while (cursor->at < cursor->topic_count) {
        int32_t topic = cursor->topics[cursor->at];
        int32_t end = pool->topics[topic].partition_count;
        int32_t first = cursor->partition;
        const uint64_t *words = pool->words + pool->word_of[topic];
        bool is_whole = pool->is_whole[topic];
        if (!is_whole) {
            first = seek_free(words, first, end);
        }
        if (first >= end) {
            cursor->at++;
            cursor->partition = 0;
            continue;
        }

        int32_t stop = first + min(end - first, max);
        if (!is_whole) {
            stop = seek_taken(words, first, stop);
        }
        cursor->partition = stop;
        *range = (struct assignor_range){topic, first, stop - first};
        return true;
    }
    return false;
}
