#include "server/core/facts/held_runs.h"

#include <string.h>

_Static_assert(offsetof(struct held_run, topic) == offsetof(struct run, topic) &&
                   offsetof(struct held_run, first) == offsetof(struct run, first) &&
                   offsetof(struct held_run, count) == offsetof(struct run, count),
               "a held run begins as a run does");

struct held_runs held_runs_from(struct held_runs runs, int32_t count)
{
    int32_t left = runs.count - count;
    while (runs.beyond > 0 && runs.beyond >= left) {
        int32_t stride = 1;
        while (2 * stride < runs.page->pages_behind && runs.page[2 * stride].runs_behind >= left) {
            stride *= 2;
        }
        runs = held_runs_of_page(runs.page + stride);
    }
    if (runs.count > left) {
        held_runs_step(&runs, runs.count - left);
    }
    return runs;
}

/* Whether a search passes the page that lies so far behind [page]. It never passes the last. */
static bool is_passed(const struct held_page *page, int32_t far, uint64_t topic, int32_t at)
{
    return far < page->pages_behind && runs_ends_before(page[far].last, topic, at);
}

void held_runs_skip(struct held_runs *runs, uint64_t topic, int32_t partition)
{
    const struct held_page *page = runs->page;
    if (runs->count == 0 || !runs_ends_before(held_run_plain(runs->at), topic, partition)) {
        return;
    }
    if (runs->beyond > 0 && is_passed(page, 0, topic, partition)) {
        int32_t stride = 1;
        for (; is_passed(page, stride, topic, partition); stride *= 2) {
            page += stride;
        }
        while ((stride /= 2) > 0) {
            page += is_passed(page, stride, topic, partition) ? stride : 0;
        }
        *runs = held_runs_of_page(page + 1);
    }
    int32_t passed =
        runs_before_in(runs->at, sizeof *runs->at, runs->count - runs->beyond, topic, partition);
    if (passed > 0) {
        held_runs_step(runs, passed);
    }
}

void held_runs_next_topic(struct held_runs *runs)
{
    uint64_t topic = runs->at->topic;
    held_runs_next(runs);
    if (runs->count > 0 && runs->at->topic == topic) {
        held_runs_skip(runs, topic, INT32_MAX);
    }
}

const struct held_run *held_runs_take(struct held_runs *runs, struct run run)
{
    held_runs_skip(runs, run.topic, run.first);
    const struct held_run *next = runs->at;
    if (runs->count == 0 || next->topic != run.topic || next->first >= run.first + run.count) {
        return NULL;
    }
    held_runs_next(runs);
    return next;
}

bool held_runs_are_ordered(struct held_runs runs)
{
    for (struct run last = {0}; runs.count > 0; held_runs_next(&runs)) {
        if (!runs_may_follow(last, held_run_plain(runs.at))) {
            return false;
        }
        last = held_run_plain(runs.at);
    }
    return true;
}

const struct held_run *held_runs_find(struct held_runs runs, uint64_t topic, int32_t partition)
{
    held_runs_skip(&runs, topic, partition);
    bool has = runs.count > 0 && runs.at->topic == topic && runs.at->first <= partition;
    return has ? runs.at : NULL;
}

bool held_runs_cover(struct held_runs held, struct runs runs)
{
    for (int32_t i = 0; i < runs.count; i++) {
        for (int32_t at = runs.at[i].first; at < runs.at[i].first + runs.at[i].count;) {
            const struct held_run *run = held_runs_pass(&held, runs.at[i].topic, at);
            if (run == NULL) {
                return false;
            }
            at = run->first + run->count;
        }
    }
    return true;
}

/* Each list in turn leaps to the next run of the other. */
bool held_runs_are_apart(struct held_runs held, struct runs runs)
{
    for (int32_t at = 0; held.count > 0 && at < runs.count;) {
        at += runs_before((struct runs){runs.at + at, runs.count - at}, held.at->topic,
                          held.at->first);
        if (at < runs.count && held_runs_take(&held, runs.at[at]) != NULL) {
            return false;
        }
    }
    return true;
}

int64_t held_runs_partitions(struct held_runs runs)
{
    int64_t sum = 0;
    while (runs.count > 0) {
        const struct held_page *page = held_runs_page(&runs);
        sum += page != NULL ? page->partitions : runs.at->count;
        held_runs_step(&runs, page != NULL ? page->count : 1);
    }
    return sum;
}

int64_t held_lists_partitions(struct held_lists lists)
{
    return held_runs_partitions(lists.of[0]) + held_runs_partitions(lists.of[1]);
}

int32_t held_runs_epoch(struct held_runs runs)
{
    int32_t highest = 0;
    while (runs.count > 0) {
        const struct held_page *page = held_runs_page(&runs);
        int32_t epoch = page != NULL ? page->epoch : runs.at->epoch;
        highest = epoch > highest ? epoch : highest;
        held_runs_step(&runs, page != NULL ? page->count : 1);
    }
    return highest;
}

void held_runs_copy(struct held_runs *runs, int32_t count, struct held_run *to)
{
    for (int32_t some; count > 0; count -= some, to += some) {
        some = runs->count - runs->beyond < count ? runs->count - runs->beyond : count;
        memcpy(to, runs->at, (size_t)some * sizeof *to);
        held_runs_step(runs, some);
    }
}

struct held_runs held_runs_flat(struct held_runs runs, struct arena *arena)
{
    struct held_runs flat = {.at = runs.at, .count = runs.count};
    if (runs.beyond > 0) {
        struct held_run *copy = arena_alloc_raw(arena, (size_t)runs.count * sizeof *copy);
        held_runs_copy(&runs, runs.count, copy);
        flat.at = copy;
    }
    return flat;
}
