#include "server/core/facts/holding.h"

#include <stdlib.h>

#include "rpc/ensure.h"
#include "server/core/facts/consumer_edit.h"
#include "server/core/facts/held_pages.h"

/* The tail of a holding with more runs than a page takes. That of a shorter one is its runs. */
struct pages {
    uint64_t revoked_hash; /* if the holding is_summed: its hash once all is revoked */
    int32_t owned_count;
    struct held_page at[]; /* of the owned runs, then of the revoking ones */
};

static int32_t count_of(const struct consumer_holding *holding)
{
    return holding->owned_count + holding->revoking_count;
}

/* NULL: it has none. */
static const struct pages *pages_of(const struct consumer_holding *holding)
{
    return count_of(holding) > LIMIT_PAGE_RUNS ? (const void *)holding->tail : NULL;
}

struct held_runs holding_owned(const struct consumer_holding *holding)
{
    if (holding == NULL || holding->owned_count == 0) {
        return (struct held_runs){0};
    }
    const struct pages *pages = pages_of(holding);
    const struct held_run *runs = (const void *)holding->tail;
    return pages != NULL ? held_runs_of_page(pages->at)
                         : (struct held_runs){.at = runs, .count = holding->owned_count};
}

struct held_runs holding_revoking(const struct consumer_holding *holding)
{
    if (holding == NULL || holding->revoking_count == 0) {
        return (struct held_runs){0};
    }
    const struct pages *pages = pages_of(holding);
    const struct held_run *runs = (const void *)holding->tail;
    return pages != NULL ? held_runs_of_page(pages->at + pages->owned_count)
                         : (struct held_runs){.at = runs + holding->owned_count,
                                              .count = holding->revoking_count};
}

struct held_lists holding_lists(const struct consumer_holding *holding)
{
    return (struct held_lists){{holding_owned(holding), holding_revoking(holding)}};
}

/* What these runs add to the hash once all of them are revoked. */
static uint64_t revoked_sum(struct held_lists lists)
{
    return consumer_lists_sum((struct held_lists){.of[1] = lists.of[0]}) +
           consumer_lists_sum((struct held_lists){.of[1] = lists.of[1]});
}

static void compute_hashes(struct consumer_holding *holding)
{
    holding->hash = consumer_holding_hash(holding);
    if (holding->is_summed && pages_of(holding) != NULL) {
        ((struct pages *)(void *)holding->tail)->revoked_hash = revoked_sum(holding_lists(holding));
    }
}

static struct consumer_holding *with_runs(const struct editions *editions, struct held_lists lists)
{
    size_t size = (size_t)held_lists_count(lists) * sizeof(struct held_run);
    struct consumer_holding *holding = memory_resize(NULL, sizeof *holding + size);
    struct held_run *runs = (void *)holding->tail;
    *holding = (struct consumer_holding){.owned_count = lists.of[0].count,
                                         .revoking_count = lists.of[1].count,
                                         .made = editions->current};
    held_runs_copy(&lists.of[0], holding->owned_count, runs);
    held_runs_copy(&lists.of[1], holding->revoking_count, runs + holding->owned_count);
    return holding;
}

/* Each list is made as by held_pages_merge(). The result must have a run, and has no sums yet. */
static struct consumer_holding *merge(struct editions *editions,
                                      struct held_lists a,
                                      struct held_lists out,
                                      struct held_lists b)
{
    int32_t owned = a.of[0].count - out.of[0].count + b.of[0].count;
    int32_t revoking = a.of[1].count - out.of[1].count + b.of[1].count;
    size_t most = (size_t)(held_pages_most(owned) + held_pages_most(revoking));
    struct consumer_holding *holding = memory_resize(
        NULL, sizeof *holding + sizeof(struct pages) + most * sizeof(struct held_page));
    struct pages *pages = (void *)holding->tail;
    *holding = (struct consumer_holding){
        .owned_count = owned, .revoking_count = revoking, .made = editions->current};
    pages->owned_count = held_pages_merge(editions, a.of[0], out.of[0], b.of[0], pages->at);
    struct held_page *second = pages->at + pages->owned_count;
    held_pages_merge(editions, a.of[1], out.of[1], b.of[1], second);
    if (pages_of(holding) != NULL) {
        return holding;
    }
    struct held_runs none = {0};
    struct held_lists lists = {{owned == 0 ? none : held_runs_of_page(pages->at),
                                revoking == 0 ? none : held_runs_of_page(second)}};
    struct consumer_holding *small = with_runs(editions, lists);
    held_pages_drop(editions, lists.of[0]);
    held_pages_drop(editions, lists.of[1]);
    free(holding);
    return small;
}

const struct consumer_holding *holding_new(struct editions *editions,
                                           struct held_lists lists,
                                           bool is_summed)
{
    struct held_lists none = {0};
    if (held_lists_count(lists) == 0) {
        return NULL;
    }
    ensure(lists.of[0].page == NULL && lists.of[1].page == NULL);
    struct consumer_holding *holding = held_lists_count(lists) > LIMIT_PAGE_RUNS
                                           ? merge(editions, lists, none, none)
                                           : with_runs(editions, lists);
    holding->partitions = (uint32_t)held_lists_partitions(lists) & INT32_MAX;
    holding->is_summed = is_summed;
    compute_hashes(holding);
    return holding;
}

const struct consumer_holding *holding_revoked(struct editions *editions,
                                               const struct consumer_holding *old)
{
    if (old == NULL) {
        return NULL;
    }
    struct held_lists lists = holding_lists(old);
    struct consumer_holding *holding =
        merge(editions, (struct held_lists){.of[1] = lists.of[0]}, (struct held_lists){0},
              (struct held_lists){.of[1] = lists.of[1]});
    holding->partitions = old->partitions;
    holding->is_summed = old->is_summed;
    if (old->is_summed && pages_of(old) != NULL) {
        holding->hash = pages_of(old)->revoked_hash;
        ((struct pages *)(void *)holding->tail)->revoked_hash = holding->hash;
    } else {
        compute_hashes(holding);
    }
    editions_drop(editions, (void *)(uintptr_t)old, old->made);
    return holding;
}

const struct consumer_holding *holding_patch(struct editions *editions,
                                             const struct consumer_holding *old,
                                             struct held_lists out,
                                             struct held_lists in)
{
    if (count_of(old) == held_lists_count(out)) {
        holding_drop(editions, old);
        return holding_new(editions, in, true);
    }
    if (held_lists_count(out) + held_lists_count(in) == 0) {
        return old;
    }
    struct consumer_holding *holding = merge(editions, holding_lists(old), out, in);
    int64_t partitions = old->partitions - held_lists_partitions(out) + held_lists_partitions(in);
    holding->partitions = (uint32_t)partitions & INT32_MAX;
    holding->is_summed = true;
    if (old->is_summed && pages_of(old) != NULL && pages_of(holding) != NULL) {
        holding->hash = old->hash - consumer_lists_sum(out) + consumer_lists_sum(in);
        ((struct pages *)(void *)holding->tail)->revoked_hash =
            pages_of(old)->revoked_hash - revoked_sum(out) + revoked_sum(in);
    } else {
        compute_hashes(holding);
    }
    editions_drop(editions, (void *)(uintptr_t)old, old->made);
    return holding;
}

void holding_drop(struct editions *editions, const struct consumer_holding *holding)
{
    if (holding == NULL) {
        return;
    }
    if (pages_of(holding) != NULL) {
        held_pages_drop(editions, holding_owned(holding));
        held_pages_drop(editions, holding_revoking(holding));
    }
    editions_drop(editions, (void *)(uintptr_t)holding, holding->made);
}

void holding_check(const struct consumer_holding *holding)
{
    if (holding == NULL) {
        return;
    }
    struct held_lists lists = holding_lists(holding);
    ensure(count_of(holding) > 0 && count_of(holding) == held_lists_count(lists));
    held_pages_check(lists.of[0]);
    held_pages_check(lists.of[1]);
    ensure(holding->partitions == held_lists_partitions(lists));
    ensure(holding->hash == consumer_holding_hash(holding));
    ensure(!holding->is_summed || pages_of(holding) == NULL ||
           pages_of(holding)->revoked_hash == revoked_sum(lists));
}
