#include "server/core/live/spread.h"

#include "server/core/limits.h"

int32_t spread_losses(struct held_lists lists, const struct run_set *set)
{
    const struct held_page *last[2] = {NULL, NULL};
    int32_t pages = 0;
    for (int32_t i = 0; i < set->count; i++) {
        for (int k = 0; k < 2; k++) {
            struct held_runs *rest = &lists.of[k];
            if (held_runs_pass(rest, set->runs[i].topic, set->runs[i].first) != NULL) {
                pages += rest->page != last[k];
                last[k] = rest->page;
            }
        }
        if (pages > LIMIT_STEP_PAGES) {
            return i;
        }
    }
    return set->count;
}

int32_t spread_gains(struct held_lists lists, const struct run_set *set)
{
    if (set->count == 0 || spread_is_tangled(lists)) {
        return 0;
    }
    struct held_runs revoking = lists.of[1];
    const struct held_page *last = NULL;
    for (int32_t i = 0, pages = 0; i < set->count && revoking.beyond > 0; i++) {
        held_runs_skip(&revoking, set->runs[i].topic, set->runs[i].first);
        pages += revoking.page != last;
        last = revoking.page;
        if (pages > LIMIT_STEP_PAGES) {
            return i;
        }
    }
    return set->count;
}

/* Counts the pages of [list] into which runs of [other] fall, and stops above [most]. */
static int32_t count_met(struct held_runs list, struct held_runs other, int32_t most)
{
    int32_t pages = 0;
    for (; pages <= most && list.count > 0 && other.count > 0; pages++) {
        held_runs_skip(&list, other.at->topic, other.at->first);
        if (list.count == 0) {
            break;
        }
        held_runs_skip(&other, list.page->last.topic, list.page->last.first);
        held_runs_step(&list, list.count - list.beyond);
    }
    return pages;
}

bool spread_is_tangled(struct held_lists lists)
{
    if (lists.of[0].page == NULL || lists.of[1].page == NULL) {
        return false;
    }
    int32_t left = LIMIT_STEP_PAGES;
    left -= count_met(lists.of[0], lists.of[1], left);
    return count_met(lists.of[1], lists.of[0], left) > left;
}
