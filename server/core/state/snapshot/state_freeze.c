/* Creates copy-on-write views of the state: R17 (frozen snapshots). */

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/state/snapshot/snapshot.h"
#include "server/core/state/state_edit.h"

static void *new_array(size_t count)
{
    return memory_new((count + 1) * sizeof(void *));
}

void *state_freeze(struct state *state)
{
    struct snapshot_view *frozen = memory_new(sizeof *frozen);
    frozen->totals = state->totals;
    frozen->next_id = state->next_id;
    frozen->kafka = state->kafka;
    frozen->nodes = new_array(state->nodes.count);
    frozen->users = new_array(state->users.count);
    frozen->topics = new_array(state->topics.count);
    frozen->groups = cow_array_view(&state->group_rows);
    uint64_t at = 0;
    const struct node *node;
    while ((node = sorted_array_next(&state->nodes, &at)) != NULL) {
        frozen->nodes[frozen->nodes_count++] = node;
    }
    at = 0;
    const struct user *user;
    while ((user = user_next(state, &at)) != NULL) {
        frozen->users[frozen->users_count++] = user;
    }
    for (size_t i = 0; i < state->topics.used; i++) {
        if (state->topics.entries[i].item != NULL) {
            frozen->topics[frozen->topics_count++] = state->topics.entries[i].item;
        }
    }
    size_t staged_count = 0;
    for (const struct staged *staged = state->staged; staged != NULL; staged = staged->next) {
        staged_count++;
    }
    frozen->staged = new_array(staged_count);
    for (const struct staged *staged = state->staged; staged != NULL; staged = staged->next) {
        frozen->staged[frozen->staged_count++] = staged;
    }
    frozen->acls_count = state->acls.count;
    frozen->acls = acls_copy_rows(&state->acls);
    frozen->quotas = new_array(state->quotas.rows.count);
    for (size_t i = 0; i < state->quotas.rows.used; i++) {
        if (state->quotas.rows.entries[i].item != NULL) {
            frozen->quotas[frozen->quotas_count++] = state->quotas.rows.entries[i].item;
        }
    }
    frozen->routes = new_array(state->routes.rows.count);
    for (size_t i = 0; i < state->routes.rows.used; i++) {
        if (state->routes.rows.entries[i].item != NULL) {
            frozen->routes[frozen->routes_count++] = state->routes.rows.entries[i].item;
        }
    }
    cow_freeze(&state->cow);
    return frozen;
}

void state_release(struct state *state, void *frozen)
{
    struct snapshot_view *held = frozen;
    ensure(held != NULL);
    cow_release(&state->cow, LIMIT_SCAN_BATCH);
    free(held->nodes);
    free(held->users);
    free(held->topics);
    free(held->groups.pages);
    free(held->staged);
    free(held->acls);
    free(held->quotas);
    free(held->routes);
    free(held);
}

bool state_pin(struct state *state)
{
    if (state->cow.current >= INT32_MAX) {
        return false; /* clients trigger pins, and must not overflow the version counter */
    }
    cow_freeze(&state->cow);
    return true;
}

void state_unpin(struct state *state)
{
    cow_release(&state->cow, LIMIT_SCAN_BATCH);
}
