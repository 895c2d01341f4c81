#include "server/core/facts/holding.h"

#include "rpc/ensure.h"
#include "server/core/facts/consumer_edit.h"

static size_t size_of(int32_t runs)
{
    return sizeof(struct consumer_holding) + (size_t)runs * sizeof(struct held_run);
}

/* realloc() could copy a long list into fresh pages, so that gets room for all that it will need.
 * Pages cost nothing until they are used. */
static size_t room_for(int32_t runs, int32_t most)
{
    enum { LONG_RUNS = 8192 };
    return size_of(runs > LONG_RUNS && runs < most ? most : runs);
}

/* Puts [in] among the runs that the holding has. It has room for them. */
static void merge_in(struct consumer_holding *holding, struct held_lists in)
{
    struct held_run *runs = holding->runs;
    int32_t unread = holding->owned_count + holding->revoking_count;
    int32_t unwritten = unread + held_lists_count(in);
    for (int list = 1; list >= 0; list--) {
        int32_t first = list == 1 ? holding->owned_count : 0;
        for (int32_t left = in.of[list].count;
             left > 0 || (first < unread && unread < unwritten);) {
            bool is_new =
                left > 0 && (unread == first ||
                             held_run_is_before(&runs[unread - 1], &in.of[list].at[left - 1]));
            runs[--unwritten] = is_new ? in.of[list].at[--left] : runs[--unread];
        }
    }
    holding->owned_count += in.of[0].count;
    holding->revoking_count += in.of[1].count;
}

/* Moves so many runs to [*to], which moves on. */
static void keep(struct held_run **to, const struct held_run *from, int32_t count)
{
    if (*to != from && count > 0) {
        memmove(*to, from, (size_t)count * sizeof *from);
    }
    *to += count;
}

static void take_out(struct consumer_holding *holding, struct held_lists out)
{
    struct held_lists lists = consumer_holding_lists(holding);
    struct held_run *to = holding->runs;
    for (int list = 0; list < 2; list++) {
        struct held_runs rest = lists.of[list];
        for (int32_t i = 0; i < out.of[list].count; i++) {
            const struct held_run *from = rest.at, *run = &out.of[list].at[i];
            keep(&to, from, held_runs_skip(&rest, run->topic, run->first));
            ensure(rest.count > 0 && !held_run_is_before(run, rest.at));
            rest = (struct held_runs){rest.at + 1, rest.count - 1};
        }
        keep(&to, rest.at, rest.count);
    }
    holding->owned_count -= out.of[0].count;
    holding->revoking_count -= out.of[1].count;
    holding->partitions = (holding->partitions - (uint32_t)held_lists_partitions(out)) & INT32_MAX;
    holding->hash -= consumer_lists_sum(out);
}

/* [holding] has room for [in]. */
static const struct consumer_holding *finish(const struct editions *editions,
                                             struct consumer_holding *holding,
                                             struct held_lists in)
{
    merge_in(holding, in);
    holding->made = editions->current;
    holding->partitions = (holding->partitions + (uint32_t)held_lists_partitions(in)) & INT32_MAX;
    holding->hash = holding->is_summed ? holding->hash + consumer_lists_sum(in)
                                       : consumer_holding_hash(holding);
    return holding;
}

const struct consumer_holding *holding_new(const struct editions *editions,
                                           struct held_lists lists,
                                           bool is_summed)
{
    if (held_lists_count(lists) == 0) {
        return NULL;
    }
    struct consumer_holding *holding = memory_resize(NULL, size_of(held_lists_count(lists)));
    *holding = (struct consumer_holding){.is_summed = is_summed};
    return finish(editions, holding, lists);
}

const struct consumer_holding *holding_revoked(const struct editions *editions,
                                               const struct consumer_holding *old)
{
    if (old == NULL) {
        return NULL;
    }
    struct held_lists lists = consumer_holding_lists(old);
    struct consumer_holding *holding = memory_resize(NULL, size_of(held_lists_count(lists)));
    int64_t revoking = held_runs_partitions(lists.of[1].at, lists.of[1].count);
    *holding = (struct consumer_holding){.partitions = (uint32_t)revoking & INT32_MAX};
    merge_in(holding, (struct held_lists){.of[1] = lists.of[1]});
    return finish(editions, holding, (struct held_lists){.of[1] = lists.of[0]});
}

const struct consumer_holding *holding_patch(struct editions *editions,
                                             const struct consumer_holding *old,
                                             struct held_lists out,
                                             struct held_lists in,
                                             int32_t most)
{
    int32_t count = held_lists_count(consumer_holding_lists(old));
    int32_t kept = count - held_lists_count(out);
    if (kept == 0) {
        holding_drop(editions, old);
        return holding_new(editions, in, true);
    }
    if (kept == count && held_lists_count(in) == 0) {
        return old;
    }
    struct consumer_holding *holding = (struct consumer_holding *)(uintptr_t)old;
    if (editions_holds(editions, old->made)) {
        holding = memory_resize(NULL, room_for(count + held_lists_count(in), most));
        memcpy(holding, old, size_of(count));
        holding_drop(editions, old);
    }
    if (!holding->is_summed) {
        holding->is_summed = true;
        holding->hash = consumer_holding_hash(holding);
    }
    take_out(holding, out);
    holding = memory_resize(holding, room_for(kept + held_lists_count(in), most));
    return finish(editions, holding, in);
}

void holding_drop(struct editions *editions, const struct consumer_holding *holding)
{
    if (holding != NULL) {
        editions_drop(editions, (void *)(uintptr_t)holding, holding->made);
    }
}
