#include "server/core/state/group_routes.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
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
    return state->routes.rows.count == 0
               ? NULL
               : table_find(&state->routes.by_name, key_hash(name), has_name, &name);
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
        "default",          "moved-in",      "moving-in",     "moved-out",
        "share-or-streams", "leaving-kafka", "leaving-roster"};
    return names[kind];
}

const struct group_route *group_routes_next(const struct state *state, uint64_t *at)
{
    return sorted_array_next(&state->routes.rows, at);
}

bool group_routes_is_listed(const struct state *state, struct span name)
{
    struct span list = state->kafka == NULL ? SPAN_NULL : state->kafka->record.groups;
    for (size_t at = 0, len; at < list.len; at += len + 1) {
        const uint8_t *item = list.data + at, *comma = memchr(item, ',', list.len - at);
        len = comma == NULL ? list.len - at : (size_t)(comma - item);
        bool is_prefix = len > 0 && item[len - 1] == '*';
        size_t compared = len - is_prefix;
        if ((is_prefix ? name.len >= compared : name.len == compared) &&
            (compared == 0 || memcmp(item, name.data, compared) == 0)) {
            return true;
        }
    }
    return span_is_null(list);
}

bool group_routes_is_native(const struct group *group)
{
    return group_cutover_of(group)->stage == CUTOVER_NONE &&
           (group->members_count > 0 || group->offsets.count > 0);
}

bool group_routes_is_upstream(const struct state *state, struct span name)
{
    if (ledger_is_name(name)) {
        return false; /* no client may reach a ledger through an endpoint */
    }
    enum group_route_kind kind = group_routes_kind(state, name);
    if (kind != GROUP_ROUTE_NONE || group_routes_is_listed(state, name)) {
        return group_routes_leads_to_kafka(kind);
    }
    const struct group_slot *slot = state_group(state, name);
    return slot == NULL ||
           (group_cutover_of(slot->committed)->stage != CUTOVER_TAKEN &&
            slot->committed->members_count == 0 && !group_routes_is_native(slot->committed));
}

/* Marks are counted apart, so that clients cannot use up the operator's routes. */
bool group_routes_has_room(const struct state *state, struct span name, enum group_route_kind kind)
{
    const struct group_routes *routes = &state->routes;
    const struct group_route *old = find(state, name);
    bool is_mark = kind == GROUP_ROUTE_MARKED;
    return kind == GROUP_ROUTE_NONE ||
           (old != NULL && is_mark == (old->kind == GROUP_ROUTE_MARKED)) ||
           (is_mark ? routes->marked : routes->rows.count - routes->marked) < LIMIT_GROUP_ROUTES;
}

static uint64_t hash_of(const struct group_route *route)
{
    uint64_t hash = hash_begin(ROW_HASH_GROUP_ROUTE);
    hash = hash_word(hash, route->id);
    hash = hash_word(hash, route->kind);
    hash = hash_span(hash, route->name);
    hash = hash_span(hash, route->starts);
    return hash_end(hash);
}

static void account(struct state *state, const struct group_route *route, int sign)
{
    state->rows_hash += (uint64_t)sign * hash_of(route);
    state->totals.stored_size += sign * state_size_of_text(route->name.len + route->starts.len);
    state->routes.marked += route->kind == GROUP_ROUTE_MARKED ? (size_t)sign : 0;
}

static struct span copy_to(uint8_t *to, struct span from)
{
    if (from.len > 0) {
        memcpy(to, from.data, from.len);
    }
    return span_of(to, from.len);
}

void group_routes_put(struct state *state,
                      uint64_t id,
                      struct span name,
                      enum group_route_kind kind,
                      struct span starts)
{
    struct group_routes *routes = &state->routes;
    struct group_route *route = find(state, name);
    if (route != NULL) {
        account(state, route, -1);
        sorted_array_remove(&routes->rows, route->id);
        table_remove(&routes->by_name, key_hash(name), route);
        cow_drop(&state->cow, route, route->cow_epoch);
    }
    if (kind != GROUP_ROUTE_NONE) {
        route = memory_new(sizeof *route + name.len + starts.len);
        uint8_t *bytes = (uint8_t *)(route + 1);
        *route = (struct group_route){.id = id,
                                      .name = copy_to(bytes, name),
                                      .kind = kind,
                                      .cow_epoch = state->cow.current,
                                      .starts = copy_to(bytes + name.len, starts)};
        account(state, route, 1);
        sorted_array_put(&routes->rows, id, route);
        table_put(&routes->by_name, key_hash(name), route);
    }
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
