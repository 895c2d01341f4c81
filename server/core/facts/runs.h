/* Lists of partitions as runs: a run is the partitions [first, first + count) of a topic. A list is
 * in order if it ascends by topic and first, no runs overlap, none is empty, and none reaches below
 * 0 or beyond LIMIT_PARTITIONS. */
#ifndef SERVER_CORE_FACTS_RUNS_H
#define SERVER_CORE_FACTS_RUNS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "rpc/arena.h"

struct record_run;

struct run {
    uint64_t topic; /* topic.id */
    int32_t first;
    int32_t count;
};

/* A run that a member holds. */
struct held_run {
    uint64_t topic;
    int32_t first;
    int32_t count;
    int32_t epoch;  /* the member epoch with which the member got it (KIP-1251) */
    bool is_sought; /* an operator has set its offsets, so the progress of its worker is refused */
    /* The ownership epoch, R15 (ownership epochs): it rises with each new owner of the partition,
     * and a failover does not change it. */
    uint64_t position;
};

struct runs {
    const struct run *at; /* in order; NULL without any */
    int32_t count;
};

struct held_runs {
    const struct held_run *at; /* in order; NULL without any */
    int32_t count;
};

/* What a member owns, and what it must give up. */
struct held_lists {
    struct held_runs of[2];
};

/* A pass over a long list waits for memory less if it asks for the runs so far ahead. */
static inline void runs_expect(const void *run)
{
    __builtin_prefetch((const void *)((uintptr_t)run + 4096));
}

static inline bool held_run_is_before(const struct held_run *a, const struct held_run *b)
{
    return a->topic != b->topic ? a->topic < b->topic : a->first < b->first;
}

static inline int32_t held_lists_count(struct held_lists lists)
{
    return lists.of[0].count + lists.of[1].count;
}

bool runs_are_ordered(const struct run *runs, int32_t count);
bool held_runs_are_ordered(const struct held_run *runs, int32_t count);

/* Finds the run that has the partition; NULL: there is none. O(log count). */
const struct run *runs_find(const struct run *runs,
                            int32_t count,
                            uint64_t topic,
                            int32_t partition);
const struct held_run *held_runs_find(const struct held_run *runs,
                                      int32_t count,
                                      uint64_t topic,
                                      int32_t partition);
/* The number n of runs that end before the partition. The second function drops them. O(log n). */
int32_t runs_before(struct runs runs, uint64_t topic, int32_t partition);
int32_t held_runs_skip(struct held_runs *runs, uint64_t topic, int32_t partition);
/* Takes the next run that has a partition of [run], and drops those before it; NULL: none has. */
const struct held_run *held_runs_take(struct held_runs *runs, struct run run);
/* held_runs_find() for a loop over ascending partitions. It drops the runs before this one. */
static inline const struct held_run *held_runs_pass(struct held_runs *runs,
                                                    uint64_t topic,
                                                    int32_t partition)
{
    for (; runs->count > 0 && runs->at->topic <= topic; runs->at++, runs->count--) {
        if (runs->at->topic == topic && partition < runs->at->first + runs->at->count) {
            return runs->at->first <= partition ? runs->at : NULL;
        }
    }
    return NULL;
}

/* Whether each partition of [runs] is in [held]. */
bool held_runs_cover(struct held_runs held, struct runs runs);

int64_t runs_partitions(const struct run *runs, int32_t count);
int64_t held_runs_partitions(const struct held_run *runs, int32_t count);
int64_t held_lists_partitions(struct held_lists lists);

/* Turns runs into those of a record, in the arena. */
struct record_run *runs_write(struct arena *arena, const struct run *runs, int32_t count);
/* Reads the runs of a record into the arena; NULL: they are not in order. */
struct run *runs_read(struct arena *arena, const struct record_run *rows, int32_t count);
/* Reads a number of a record's run. If it is above LIMIT_PARTITIONS the result is -1, and no run
 * with that is in order. */
int32_t runs_bounded(uint64_t number);

#endif
