#include "server/core/facts/runs.h"

#include "server/core/limits.h"
#include "server/core/records/record.h"

/* A held run begins like a run, so these functions can read lists of both kinds. */
_Static_assert(offsetof(struct held_run, topic) == offsetof(struct run, topic) &&
                   offsetof(struct held_run, first) == offsetof(struct run, first) &&
                   offsetof(struct held_run, count) == offsetof(struct run, count),
               "a held run begins as a run does");

/* [size] is the distance in bytes from one run of the list to the next. */
static struct run run_at(const void *runs, size_t size, int32_t i)
{
    return *(const struct run *)(const void *)((const uint8_t *)runs + (size_t)i * size);
}

static bool is_sound(struct run run)
{
    return run.topic != 0 && run.first >= 0 && run.count >= 1 && run.count <= LIMIT_PARTITIONS &&
           run.first <= LIMIT_PARTITIONS - run.count;
}

static bool are_ordered(const void *runs, size_t size, int32_t count)
{
    struct run last = {0};
    for (int32_t i = 0; i < count; i++) {
        struct run run = run_at(runs, size, i);
        bool is_behind = last.topic < run.topic ||
                         (last.topic == run.topic && last.first + last.count <= run.first);
        if (!is_sound(run) || !is_behind) {
            return false;
        }
        last = run;
    }
    return true;
}

/* Returns the index of the run that has the partition; -1: there is none. */
static int32_t find(const void *runs, size_t size, int32_t count, uint64_t topic, int32_t partition)
{
    int32_t low = 0;
    int32_t high = count;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        struct run run = run_at(runs, size, middle);
        if (run.topic < topic || (run.topic == topic && run.first <= partition)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    struct run before = low == 0 ? (struct run){0} : run_at(runs, size, low - 1);
    bool has = before.topic == topic && partition >= before.first &&
               partition - before.first < before.count;
    return has ? low - 1 : -1;
}

static int64_t partitions(const void *runs, size_t size, int32_t count)
{
    int64_t sum = 0;
    for (int32_t i = 0; i < count; i++) {
        sum += run_at(runs, size, i).count;
    }
    return sum;
}

bool runs_are_ordered(const struct run *runs, int32_t count)
{
    return are_ordered(runs, sizeof *runs, count);
}

bool held_runs_are_ordered(const struct held_run *runs, int32_t count)
{
    return are_ordered(runs, sizeof *runs, count);
}

const struct run *runs_find(const struct run *runs,
                            int32_t count,
                            uint64_t topic,
                            int32_t partition)
{
    int32_t at = find(runs, sizeof *runs, count, topic, partition);
    return at < 0 ? NULL : &runs[at];
}

const struct held_run *held_runs_find(const struct held_run *runs,
                                      int32_t count,
                                      uint64_t topic,
                                      int32_t partition)
{
    int32_t at = find(runs, sizeof *runs, count, topic, partition);
    return at < 0 ? NULL : &runs[at];
}

static bool ends_before(struct run run, uint64_t topic, int32_t partition)
{
    return run.topic != topic ? run.topic < topic : run.first + run.count <= partition;
}

/* Counts in steps that double, and then in steps that halve. */
static int32_t passed(const void *runs, size_t size, int32_t count, uint64_t topic, int32_t at)
{
    int32_t n = 0;
    int32_t step = 1;
    while (step <= count - n && ends_before(run_at(runs, size, n + step - 1), topic, at)) {
        n += step;
        step *= 2;
    }
    while ((step /= 2) > 0) {
        if (step <= count - n && ends_before(run_at(runs, size, n + step - 1), topic, at)) {
            n += step;
        }
    }
    return n;
}

int32_t runs_before(struct runs runs, uint64_t topic, int32_t partition)
{
    return passed(runs.at, sizeof *runs.at, runs.count, topic, partition);
}

int32_t held_runs_skip(struct held_runs *runs, uint64_t topic, int32_t partition)
{
    int32_t skipped = passed(runs->at, sizeof *runs->at, runs->count, topic, partition);
    if (skipped > 0) {
        *runs = (struct held_runs){runs->at + skipped, runs->count - skipped};
    }
    return skipped;
}

const struct held_run *held_runs_take(struct held_runs *runs, struct run run)
{
    held_runs_skip(runs, run.topic, run.first);
    if (runs->count == 0 || runs->at->topic != run.topic ||
        runs->at->first >= run.first + run.count) {
        return NULL;
    }
    runs->count--;
    return runs->at++;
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

int64_t runs_partitions(const struct run *runs, int32_t count)
{
    return partitions(runs, sizeof *runs, count);
}

int64_t held_runs_partitions(const struct held_run *runs, int32_t count)
{
    return partitions(runs, sizeof *runs, count);
}

int64_t held_lists_partitions(struct held_lists lists)
{
    return held_runs_partitions(lists.of[0].at, lists.of[0].count) +
           held_runs_partitions(lists.of[1].at, lists.of[1].count);
}

/* ---- As records have them ---- */

struct record_run *runs_write(struct arena *arena, const struct run *runs, int32_t count)
{
    struct record_run *rows = arena_alloc_raw(arena, (size_t)count * sizeof *rows);
    for (int32_t i = 0; i < count; i++) {
        rows[i] = (struct record_run){
            .topic = runs[i].topic,
            .first = (uint64_t)runs[i].first,
            .count = (uint64_t)runs[i].count,
        };
    }
    return rows;
}

int32_t runs_bounded(uint64_t number)
{
    return number > LIMIT_PARTITIONS ? -1 : (int32_t)number;
}

struct run *runs_read(struct arena *arena, const struct record_run *rows, int32_t count)
{
    struct run *runs = arena_alloc_raw(arena, (size_t)count * sizeof *runs);
    for (int32_t i = 0; i < count; i++) {
        runs[i] =
            (struct run){rows[i].topic, runs_bounded(rows[i].first), runs_bounded(rows[i].count)};
    }
    return runs_are_ordered(runs, count) ? runs : NULL;
}
