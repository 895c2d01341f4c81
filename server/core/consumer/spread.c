#include "server/core/consumer/spread.h"

#include "server/core/limits.h"

int32_t spread_portion(struct held_lists lists, const struct run_set *set)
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

bool spread_is_tangled(struct held_lists lists)
{
    if (lists.of[0].page == NULL || lists.of[1].page == NULL) {
        return false;
    }
    for (int32_t pages = 0; lists.of[0].count > 0 && lists.of[1].count > 0; pages++) {
        if (pages == 2 * LIMIT_STEP_PAGES) {
            return true;
        }
        int first = held_run_is_before(lists.of[1].at, lists.of[0].at);
        struct held_runs *early = &lists.of[first];
        struct held_runs *late = &lists.of[!first];
        held_runs_skip(early, late->at->topic, late->at->first);
        if (early->count > 0) { /* A merge copies this page, whichever other runs go into it. */
            held_runs_skip(late, early->page->last.topic, early->page->last.first);
            held_runs_step(early, early->count - early->beyond);
        }
    }
    return false;
}
