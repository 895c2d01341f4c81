/* Creates copy-on-write views of the state: R17 (frozen snapshots). */

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/state/snapshot/snapshot.h"
#include "server/core/state/state_edit.h"

static void *new_array(size_t count)
{
    return memory_new((count + 1) * sizeof(void *));
}

static void list_nodes(const struct state *state, struct snapshot_view *view)
{
    view->nodes = new_array(state->nodes.count);
    uint64_t at = 0;
    const struct node *node;
    while ((node = state_next_node(state, &at)) != NULL) {
        view->nodes[view->nodes_count++] = node;
    }
}

static void list_users(const struct state *state, struct snapshot_view *view)
{
    view->users = new_array(state->users.count);
    uint64_t at = 0;
    const struct user *user;
    while ((user = user_next(state, &at)) != NULL) {
        view->users[view->users_count++] = user;
    }
}

/* This and the next two read the entries directly, which saves the iterator's search for each. */
static void list_topics(const struct sorted_array *topics, struct snapshot_view *view)
{
    view->topics = new_array(topics->count);
    for (size_t i = 0; i < topics->used; i++) {
        if (topics->entries[i].item != NULL) {
            view->topics[view->topics_count++] = topics->entries[i].item;
        }
    }
}

static void list_quotas(const struct sorted_array *quotas, struct snapshot_view *view)
{
    view->quotas = new_array(quotas->count);
    for (size_t i = 0; i < quotas->used; i++) {
        if (quotas->entries[i].item != NULL) {
            view->quotas[view->quotas_count++] = quotas->entries[i].item;
        }
    }
}

static void list_routes(const struct sorted_array *routes, struct snapshot_view *view)
{
    view->routes = new_array(routes->count);
    for (size_t i = 0; i < routes->used; i++) {
        if (routes->entries[i].item != NULL) {
            view->routes[view->routes_count++] = routes->entries[i].item;
        }
    }
}

static void list_staged(const struct state *state, struct snapshot_view *view)
{
    size_t count = 0;
    for (const struct staged *staged = state->staged; staged != NULL; staged = staged->next) {
        count++;
    }
    view->staged = new_array(count);
    for (const struct staged *staged = state->staged; staged != NULL; staged = staged->next) {
        view->staged[view->staged_count++] = staged;
    }
}

void *state_freeze(struct state *state)
{
    struct snapshot_view *view = memory_new(sizeof *view);
    view->totals = state->totals;
    view->next_id = state->next_id;
    view->kafka = state->kafka;

    /* Copy on write protects the rows, but not the containers that list them. So the view gets its
     * own arrays of pointers. Groups are too many for that, and have a copy-on-write array. */
    list_nodes(state, view);
    list_users(state, view);
    list_topics(&state->topics, view);
    view->groups = cow_array_view(&state->group_rows);
    list_staged(state, view);
    view->acls_count = state->acls.count;
    view->acls = acls_copy_rows(&state->acls);
    list_quotas(&state->quotas.rows, view);
    list_routes(&state->routes.rows, view);

    cow_freeze(&state->cow);
    return view;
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
