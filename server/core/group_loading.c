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
static void check_size(struct coordinator *c,
                       struct group_runtime *runtime,
                       struct group_slot *slot)
{
    const struct group *group = slot->committed;
    bool is_too_large = group->consumer == NULL && group->members_count > c->limits.group_size_max;
    if (is_too_large && !pending_write_blocks(slot, NULL)) {
        rebalance_begin(c, runtime, CAUSE_SIZE, SPAN_EMPTY, SPAN_EMPTY);
    }
}

static bool has_timers(const struct group *group)
{
    return group->members_count > 0 || group->pending_count > 0 || group_seek_is_waiting(group);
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
        if (has_timers(slot->committed)) {
            sessions += GROUP_LOADING_COST + slot->committed->members_count;
            struct group_runtime *runtime = runtime_of(c, slot);
            runtime_mark_dirty(c, runtime);
            check_size(c, runtime, slot);
        }
    }
}
