#include "server/core/facts/amendments.h"

#include <stdlib.h>

#include "server/core/store/editions.h"

void amendments_close(struct amendments *all)
{
    free(all->at);
    *all = (struct amendments){0};
}

/* Members take turns in the table, so a branch could not be predicted here. */
static struct amendment *find(const struct amendments *all, uint64_t member)
{
    struct amendment *low = all->at;
    for (int32_t left = all->count; left > 1; left -= left / 2) {
        low += (low[left / 2].member <= member) * (left / 2);
    }
    return all->count > 0 && low->member == member ? low : NULL;
}

static void put(struct amendments *all, struct amendment amendment)
{
    struct amendment *place = find(all, amendment.member);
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

void amendments_follow(struct amendments *all, uint64_t member, struct held_lists holds)
{
    struct amendment *amendment = find(all, member);
    if (amendment != NULL) {
        amendment->holds = holds;
        amendment->sought = (struct run){0};
    }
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
    const struct amendment *amendment = find(all, member);
    return amendment == NULL ? member : amendment->heir;
}

/* Whether the member holds this very run. Searches mostly ascend, so each goes on from the last. */
static bool has(struct amendment *amendment, struct run run)
{
    if (amendment->sought.topic == 0 ||
        !runs_ends_before(amendment->sought, run.topic, run.first)) {
        amendment->rest = amendment->holds;
    }
    amendment->sought = (struct run){run.topic, run.first, 0};
    for (struct held_runs *rest = amendment->rest.of; rest < amendment->rest.of + 2; rest++) {
        held_runs_skip(rest, run.topic, run.first);
        if (rest->count > 0 && rest->at->topic == run.topic && rest->at->first == run.first &&
            rest->at->count == run.count) {
            return true;
        }
    }
    return false;
}

uint64_t amendments_holder(const struct amendments *all, uint64_t member, struct run run)
{
    struct amendment *amendment = find(all, member);
    if (amendment != NULL && amendment->heir != member) {
        member = amendment->heir;
        amendment = find(all, member);
    }
    return amendment == NULL || has(amendment, run) ? member : 0;
}
