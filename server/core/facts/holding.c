#include "server/core/facts/holding.h"

#include "rpc/ensure.h"
#include "server/core/facts/consumer_edit.h"

static size_t size_of(int32_t runs)
{
    return sizeof(struct consumer_holding) + (size_t)runs * sizeof(struct held_run);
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

static void take_out(struct consumer_holding *holding, struct held_lists out)
{
    struct held_run *runs = holding->runs;
    int32_t at = 0;
    int32_t kept = 0;
    for (int list = 0; list < 2; list++) {
        int32_t end = holding->owned_count + (list == 1 ? holding->revoking_count : 0);
        int32_t taken = 0;
        for (; at < end; at++) {
            if (taken < out.of[list].count &&
                !held_run_is_before(&runs[at], &out.of[list].at[taken])) {
                taken++;
            } else {
                runs[kept++] = runs[at];
            }
        }
        ensure(taken == out.of[list].count);
    }
    holding->owned_count -= out.of[0].count;
    holding->revoking_count -= out.of[1].count;
}

/* [holding] has room for [in]. */
static const struct consumer_holding *finish(const struct editions *editions,
                                             struct consumer_holding *holding,
                                             struct held_lists in)
{
    merge_in(holding, in);
    holding->made = editions->current;
    holding->partitions += (uint32_t)held_lists_partitions(in);
    holding->hash = consumer_holding_hash(holding);
    return holding;
}

const struct consumer_holding *holding_new(const struct editions *editions, struct held_lists lists)
{
    if (held_lists_count(lists) == 0) {
        return NULL;
    }
    struct consumer_holding *holding = memory_resize(NULL, size_of(held_lists_count(lists)));
    *holding = (struct consumer_holding){0};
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
    *holding = (struct consumer_holding){
        .partitions = (uint32_t)held_runs_partitions(lists.of[1].at, lists.of[1].count)};
    merge_in(holding, (struct held_lists){.of[1] = lists.of[1]});
    return finish(editions, holding, (struct held_lists){.of[1] = lists.of[0]});
}

const struct consumer_holding *holding_patch(struct editions *editions,
                                             const struct consumer_holding *old,
                                             struct held_lists out,
                                             struct held_lists in)
{
    int32_t count = held_lists_count(consumer_holding_lists(old));
    int32_t kept = count - held_lists_count(out);
    if (kept == 0) {
        holding_drop(editions, old);
        return holding_new(editions, in);
    }
    if (kept == count && held_lists_count(in) == 0) {
        return old;
    }
    struct consumer_holding *holding = (struct consumer_holding *)(uintptr_t)old;
    if (editions_holds(editions, old->made)) {
        holding = memory_resize(NULL, size_of(count + held_lists_count(in)));
        memcpy(holding, old, size_of(count));
        holding_drop(editions, old);
    }
    if (kept < count) {
        take_out(holding, out);
        holding->partitions -= (uint32_t)held_lists_partitions(out);
    }
    return finish(editions, memory_resize(holding, size_of(kept + held_lists_count(in))), in);
}

void holding_drop(struct editions *editions, const struct consumer_holding *holding)
{
    if (holding != NULL) {
        editions_drop(editions, (void *)(uintptr_t)holding, holding->made);
    }
}
