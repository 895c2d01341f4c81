#include "server/core/live/eviction.h"

#include "server/core/call/reply.h"
#include "server/core/live/backlog.h"
#include "server/core/live/brake.h"
#include "server/core/live/kind.h"
#include "server/core/live/leavers.h"
#include "server/core/live/throttle.h"

/* To look at a group takes as long as to look at so many seats of a classic one. */
enum { GROUP_SEATS = 4 };

/* Returns false if calls may be left, because c->evicted has [most]. The facts may not tell the
 * kind of a void group. */
static bool evict(struct coordinator *c, struct live_group *live, size_t most)
{
    if (c->live.is_void) {
        live->gates = 0; /* its proposals are forgotten */
        leavers_evict(c, &live->leavers_proposed);
    }
    brake_release(c, live);
    throttle_release(c, live);
    call_list_move(&c->evicted, &live->waiting);
    leavers_evict(c, &live->leavers);
    return (live->consumer != NULL ? c->kinds->server_assigned : c->kinds->classic)
        .evict(c, live, most);
}

static void go_on_with_pass(struct coordinator *c)
{
    size_t seats = 0;
    while (c->live.evicting != NULL && seats < GROUP_SEATS * LIMIT_SLICE_GROUPS) {
        struct live_group *live = c->live.evicting;
        if (c->evicted.count >= LIMIT_SLICE_EVICTED || !evict(c, live, LIMIT_SLICE_EVICTED)) {
            return;
        }
        seats += GROUP_SEATS + (live->consumer == NULL ? live->by_id.count : 0);
        c->live.evicting = live->next;
    }
}

static bool has_backlog(const struct coordinator *c)
{
    return c->role == ROLE_FOLLOWING && backlog_has_calls(c);
}

bool eviction_is_due(const struct coordinator *c)
{
    return c->evicted.count > 0 || c->proposals.dropped != NULL || c->live.evicting != NULL ||
           has_backlog(c);
}

void eviction_slice(struct coordinator *c)
{
    if (has_backlog(c)) {
        backlog_answer_some(c);
        if (has_backlog(c)) {
            return;
        }
    }
    proposals_forget(c, LIMIT_SLICE_EVICTED);
    go_on_with_pass(c);
    for (int n = 0; n < LIMIT_SLICE_EVICTED && c->evicted.count > 0; n++) {
        reply_deposed(c, call_list_pop(&c->evicted));
    }
}

void eviction_of_group(struct coordinator *c, struct live_group *live)
{
    if (!evict(c, live, LIMIT_SLICE_EVICTED)) {
        live_evict_next(c, live);
    }
}

void eviction_before_free(struct coordinator *c, struct live_group *live)
{
    if (c->live.evicting != NULL) { /* else the pass has emptied all groups */
        evict(c, live, SIZE_MAX);
    }
}
