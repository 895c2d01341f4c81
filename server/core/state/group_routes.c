#include "server/core/state/group_routes.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/core/containers/key_hash.h"
#include "server/core/limits.h"
#include "server/core/state/kafka_cluster.h"
#include "server/core/state/ledger_prefix.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/state_edit.h"
#include "server/core/state/state_size.h"

static bool has_name(const void *route, const void *name)
{
    return span_equal(((const struct group_route *)route)->name, *(const struct span *)name);
}

static struct group_route *find(const struct state *state, struct span name)
{
    if (state->routes.rows.count == 0) {
        return NULL; /* the usual case, which need not hash the name */
    }
    return table_find(&state->routes.by_name, key_hash(name), has_name, &name);
}

enum group_route_kind group_routes_kind(const struct state *state, struct span name)
{
    const struct group_route *route = find(state, name);
    return route == NULL ? GROUP_ROUTE_NONE : route->kind;
}

bool group_routes_is_leaving(const struct state *state, struct span name)
{
    enum group_route_kind kind = group_routes_kind(state, name);
    return kind == GROUP_ROUTE_LEAVING_KAFKA || kind == GROUP_ROUTE_LEAVING_ROSTER;
}

bool group_routes_was_leaving_kafka(const struct state *state, struct span name)
{
    const struct group_route *route = find(state, name);
    return route != NULL && route->was_leaving_kafka;
}

bool group_routes_is_moving(const struct state *state, struct span name)
{
    return group_routes_is_leaving(state, name) ||
           group_routes_kind(state, name) == GROUP_ROUTE_MOVING_IN;
}

struct span group_routes_starts(const struct state *state, struct span name)
{
    const struct group_route *route = find(state, name);
    return route == NULL ? SPAN_EMPTY : route->starts;
}

const char *group_routes_kind_name(enum group_route_kind kind)
{
    static const char *const names[GROUP_ROUTE_KINDS] = {
        [GROUP_ROUTE_NONE] = "default",
        [GROUP_ROUTE_ROSTER] = "moved_in",
        [GROUP_ROUTE_MOVING_IN] = "moving_in",
        [GROUP_ROUTE_KAFKA] = "moved_out",
        [GROUP_ROUTE_MARKED] = "share_or_streams",
        [GROUP_ROUTE_LEAVING_KAFKA] = "leaving_kafka",
        [GROUP_ROUTE_LEAVING_ROSTER] = "leaving_roster",
    };
    return names[kind];
}

const struct group_route *group_routes_next(const struct state *state, uint64_t *at)
{
    return sorted_array_next(&state->routes.rows, at);
}

static bool starts_with(struct span name, struct span prefix)
{
    if (name.len < prefix.len) {
        return false;
    }
    return prefix.len == 0 || memcmp(prefix.data, name.data, prefix.len) == 0;
}

/* An item of gateway.groups is a name, or a prefix followed by "*". */
static bool matches(struct span item, struct span name)
{
    bool is_prefix = item.len > 0 && item.data[item.len - 1] == '*';
    if (is_prefix) {
        return starts_with(name, span_of(item.data, item.len - 1));
    }
    return name.len == item.len && starts_with(name, item);
}

bool group_routes_is_listed(const struct state *state, struct span name)
{
    struct span list = state->kafka == NULL ? SPAN_NULL : state->kafka->record.groups;
    if (span_is_null(list)) {
        return true; /* without a list, all groups are Roster's */
    }

    size_t at = 0;
    while (at < list.len) {
        struct span item = span_of(list.data + at, list.len - at);
        const uint8_t *comma = memchr(item.data, ',', item.len);
        if (comma != NULL) {
            item.len = (size_t)(comma - item.data);
        }
        if (matches(item, name)) {
            return true;
        }
        at += item.len + 1;
    }
    return false;
}

bool group_routes_is_native(const struct group *group)
{
    bool is_used = group->members_count > 0 || group->offsets.count > 0;
    return is_used && group_cutover_of(group)->stage == CUTOVER_NONE;
}

bool group_routes_is_upstream(const struct state *state, struct span name)
{
    if (ledger_is_name(name)) {
        return false; /* no client may reach a ledger through an endpoint */
    }
    enum group_route_kind kind = group_routes_kind(state, name);
    if (kind != GROUP_ROUTE_NONE) {
        return group_routes_leads_to_kafka(kind);
    }
    if (group_routes_is_listed(state, name)) {
        return false;
    }

    /* gateway.groups does not take away a group that Roster already coordinates. */
    const struct group_slot *slot = state_group(state, name);
    if (slot == NULL) {
        return true;
    }
    const struct group *group = slot->committed;
    bool is_imported = group_cutover_of(group)->stage == CUTOVER_TAKEN;
    bool is_coordinated_here =
        is_imported || group->members_count > 0 || group_routes_is_native(group);
    return !is_coordinated_here;
}

size_t group_routes_used(const struct state *state)
{
    return max(state->routes.marked, state->routes.rows.count - state->routes.marked);
}

/* Marks are counted apart, so that clients cannot use up the operator's routes. */
bool group_routes_has_room(const struct state *state, struct span name, enum group_route_kind kind)
{
    if (kind == GROUP_ROUTE_NONE) {
        return true;
    }
    bool is_mark = kind == GROUP_ROUTE_MARKED;
    const struct group_route *old = find(state, name);
    if (old != NULL) {
        bool was_mark = old->kind == GROUP_ROUTE_MARKED;
        if (was_mark == is_mark) {
            return true; /* it takes the old route's place */
        }
    }

    const struct group_routes *routes = &state->routes;
    size_t count = is_mark ? routes->marked : routes->rows.count - routes->marked;
    return count < LIMIT_GROUP_ROUTES;
}

static uint64_t hash_of(const struct group_route *route)
{
    uint64_t hash = hash_begin(ROW_HASH_GROUP_ROUTE);
    hash = hash_word(hash, route->id);
    hash = hash_word(hash, route->kind);
    hash = hash_word(hash, route->was_leaving_kafka);
    hash = hash_span(hash, route->name);
    hash = hash_span(hash, route->starts);
    return hash_end(hash);
}

/* Adds the route to the state's hash and counts, or subtracts it ([sign] -1). */
static void account(struct state *state, const struct group_route *route, int sign)
{
    state->rows_hash += (uint64_t)sign * hash_of(route);
    state->totals.stored_size += sign * state_size_of_text(route->name.len + route->starts.len);
    if (route->kind == GROUP_ROUTE_MARKED) {
        state->routes.marked += (size_t)sign;
    }
}

static struct span copy_to(uint8_t *to, struct span from)
{
    if (from.len > 0) {
        memcpy(to, from.data, from.len);
    }
    return span_of(to, from.len);
}

void group_routes_put(struct state *state, struct group_route route)
{
    struct group_routes *routes = &state->routes;
    struct group_route *old = find(state, route.name);
    if (old != NULL) {
        account(state, old, -1);
        sorted_array_remove(&routes->rows, old->id);
        table_remove(&routes->by_name, key_hash(route.name), old);
        cow_drop(&state->cow, old, old->cow_epoch);
    }
    if (route.kind == GROUP_ROUTE_NONE && !route.was_leaving_kafka) {
        return;
    }

    struct group_route *row = memory_new(sizeof *row + route.name.len + route.starts.len);
    uint8_t *bytes = (uint8_t *)(row + 1);
    *row = route;
    row->name = copy_to(bytes, route.name);
    row->starts = copy_to(bytes + route.name.len, route.starts);
    row->cow_epoch = state->cow.current;
    account(state, row, 1);
    sorted_array_put(&routes->rows, row->id, row);
    table_put(&routes->by_name, key_hash(row->name), row);
}

void group_routes_drop(struct cow *cow, struct group_routes *routes)
{
    uint64_t at = 0;
    struct group_route *route;
    while ((route = sorted_array_next(&routes->rows, &at)) != NULL) {
        cow_drop(cow, route, route->cow_epoch);
    }
    sorted_array_close(&routes->rows);
    table_close(&routes->by_name);
}

void group_routes_check(const struct state *state, int64_t *size, uint64_t *hash)
{
    uint64_t at = 0;
    const struct group_route *route;
    while ((route = group_routes_next(state, &at)) != NULL) {
        ensure(route->id < state->next_id && find(state, route->name) == route);
        *size += state_size_of_text(route->name.len + route->starts.len);
        *hash += hash_of(route);
    }
}
