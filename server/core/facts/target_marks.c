#include "server/core/facts/target_marks.h"

#include <string.h>

#include "rpc/ensure.h"
#include "server/core/store/hash.h"
#include "server/core/store/key.h"

enum { MARK_RUNS = 32 };

static uint64_t print_of(int32_t partition)
{
    return hash_end(key_hash_pair((uint32_t)partition, 0));
}

uint64_t target_marks_print(struct run run)
{
    return print_of(run.first + run.count) - print_of(run.first);
}

size_t target_marks_size(int32_t runs)
{
    return (size_t)runs * sizeof(struct run) + (size_t)(runs / MARK_RUNS) * sizeof(uint64_t);
}

static const uint64_t *marks_of(struct runs target)
{
    return (const void *)(target.at + target.count);
}

/* The sum over the first [count] runs. It begins with the mark of the first [marked] ones. */
static uint64_t sum_from(struct runs target, int32_t marked, int32_t count)
{
    uint64_t sum = marked == 0 ? 0 : marks_of(target)[marked / MARK_RUNS - 1];
    for (int32_t i = marked; i < count; i++) {
        sum += target_marks_print(target.at[i]);
    }
    return sum;
}

static uint64_t sum_of(struct runs target, int32_t count)
{
    return sum_from(target, count - count % MARK_RUNS, count);
}

void target_marks_append(struct run *runs, int32_t count, struct runs more)
{
    if (more.count == 0) {
        return;
    }
    struct runs target = {runs, count + more.count};
    uint64_t *marks = (void *)(runs + target.count);
    memmove(marks, runs + count, (size_t)(count / MARK_RUNS) * sizeof *marks);
    memcpy(runs + count, more.at, (size_t)more.count * sizeof *runs);
    for (int32_t i = count / MARK_RUNS; i < target.count / MARK_RUNS; i++) {
        marks[i] = sum_from(target, i * MARK_RUNS, (i + 1) * MARK_RUNS);
    }
}

/* How many runs of the target from [at] on have the partitions of so many pages; 0: none do. */
static int32_t count_same(struct runs target, int32_t at, const struct held_page *pages, int32_t n)
{
    struct run last = pages[n - 1].last;
    struct runs rest = {target.at + at, target.count - at};
    int32_t count = runs_before(rest, last.topic, last.first + last.count);
    uint64_t sum = sum_of(target, at + count) - sum_of(target, at);
    for (int32_t i = 0; i < n; i++) {
        sum -= pages[i].print;
    }
    return sum == 0 ? count : 0;
}

int32_t target_marks_pass(struct runs target, int32_t at, int32_t end, struct held_runs *held)
{
    const struct held_page *page = held_runs_page(held);
    if (page == NULL || at == target.count || page->topic != target.at[at].topic) {
        return at;
    }
    uint64_t topic = page->topic;
    bool has_failed = false;
    for (int32_t n = 1; n > 0; n = has_failed ? n / 2 : 2 * n) {
        const struct held_page *last = n <= page->pages_behind ? &page[n - 1] : NULL;
        bool fits = last != NULL && runs_ends_before(last->last, topic, end);
        int32_t same = fits ? count_same(target, at, page, n) : 0;
        has_failed = has_failed || same == 0;
        page += same == 0 ? 0 : n;
        at += same;
    }
    *held = held_runs_of_page(page);
    return at;
}

void target_marks_check(struct runs target)
{
    for (int32_t i = 0; i < target.count / MARK_RUNS; i++) {
        ensure(marks_of(target)[i] == sum_from(target, i * MARK_RUNS, (i + 1) * MARK_RUNS));
    }
}
