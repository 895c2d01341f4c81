/* runtime_of() creates a group's runtime and starts its timers: sessions, missing SyncGroups and
 * pending member ids. A rebalance starts if the state requires one. A request that arrives before
 * the scan reaches its group creates the runtime itself. */
#include "server/core/group_loading.h"
#include "server/core/group/classic/rebalance.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/state/group/group_seek.h"

void group_loading_start(struct coordinator *c)
{
    c->group_loading_at = 0;
    c->group_loading_pending = true;
}

/* If an operator has lowered group.max.size, a rebalance removes the members that joined last. */
static void check_size(struct coordinator *c, struct group_slot *slot)
{
    if (slot->committed->consumer == NULL &&
        slot->committed->members_count > c->limits.group_size_max &&
        !pending_write_blocks(slot, NULL)) {
        rebalance_begin(c, runtime_of(c, slot), CAUSE_SIZE, SPAN_EMPTY, SPAN_EMPTY);
    }
}

void group_loading_scan(struct coordinator *c)
{
    int32_t groups = 0;
    int64_t sessions = 0;
    while (groups < LIMIT_SCAN_BATCH && sessions < LIMIT_SCAN_BATCH) {
        struct group_slot *slot = state_next_group(c->state, &c->group_loading_at);
        if (slot == NULL) {
            c->group_loading_pending = false;
            return;
        }
        groups++;
        if (slot->committed->members_count > 0 || slot->committed->pending_count > 0 ||
            group_seek_is_waiting(slot->committed)) {
            sessions += GROUP_LOADING_COST + slot->committed->members_count;
            runtime_mark_dirty(c, runtime_of(c, slot));
            check_size(c, slot);
        }
    }
}
