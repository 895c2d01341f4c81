#include "server/core/facts/amendments.h"

#include <stdlib.h>

#include "server/core/store/editions.h"

void amendments_close(struct amendments *all)
{
    free(all->at);
    *all = (struct amendments){0};
}

/* Members take turns in the table, so a branch could not be predicted here. */
struct amendment *amendments_find(const struct amendments *all, uint64_t member)
{
    struct amendment *low = all->at;
    for (int32_t left = all->count; left > 1; left -= left / 2) {
        low += (low[left / 2].member <= member) * (left / 2);
    }
    return all->count > 0 && low->member == member ? low : NULL;
}

static void put(struct amendments *all, struct amendment amendment)
{
    struct amendment *place = amendments_find(all, amendment.member);
    if (place == NULL) {
        all->at = memory_grow(all->at, all->count, sizeof *all->at);
        place = &all->at[all->count++];
        for (; place > all->at && place[-1].member > amendment.member; place--) {
            *place = place[-1];
        }
    }
    *place = amendment;
}

void amendments_put(struct amendments *all,
                    uint64_t member,
                    uint64_t heir,
                    struct held_lists holds,
                    int32_t passes)
{
    if (heir != member) {
        for (int32_t i = 0; i < all->count; i++) {
            all->at[i].heir = all->at[i].heir == member ? heir : all->at[i].heir;
        }
        put(all, (struct amendment){.member = member, .heir = heir, .passes = passes});
    }
    put(all, (struct amendment){.member = heir, .heir = heir, .holds = holds, .passes = passes});
}

void amendments_end_pass(struct amendments *all)
{
    int32_t kept = 0;
    for (int32_t i = 0; i < all->count; i++) {
        if (--all->at[i].passes > 0) {
            all->at[kept++] = all->at[i];
        }
    }
    all->count = kept;
    if (kept == 0) {
        amendments_close(all);
    }
}

uint64_t amendments_heir(const struct amendments *all, uint64_t member)
{
    const struct amendment *amendment = amendments_find(all, member);
    return amendment == NULL ? member : amendment->heir;
}

static inline bool is_before(struct held_runs runs, int32_t at, struct run run)
{
    const struct held_run *held = &runs.at[at];
    return held->topic < run.topic || (held->topic == run.topic && held->first < run.first);
}

/* Whether the list has this very run. Searches mostly ascend, so they begin at [*found]. */
static inline bool has(struct held_runs runs, int32_t *found, struct run run)
{
    int32_t low = *found < runs.count ? *found : runs.count;
    int32_t high = low;
    if (low > 0 && !is_before(runs, low - 1, run)) {
        low = 0;
    }
    for (int32_t stride = 1; high < runs.count && is_before(runs, high, run); stride *= 2) {
        low = high + 1;
        high = stride < runs.count - high ? high + stride : runs.count;
    }
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        if (is_before(runs, middle, run)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    *found = low;
    return low < runs.count && runs.at[low].topic == run.topic && runs.at[low].first == run.first &&
           runs.at[low].count == run.count;
}

uint64_t amendments_holder(const struct amendments *all, uint64_t member, struct run run)
{
    struct amendment *amendment = amendments_find(all, member);
    if (amendment != NULL && amendment->heir != member) {
        member = amendment->heir;
        amendment = amendments_find(all, member);
    }
    bool holds = amendment == NULL || has(amendment->holds.of[0], &amendment->found[0], run) ||
                 has(amendment->holds.of[1], &amendment->found[1], run);
    return holds ? member : 0;
}
