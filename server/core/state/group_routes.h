/* Decides whether Roster or Kafka coordinates a group name: R32 (moves). The first that applies:
 *
 *   1. The name's route, which a move or a share or streams request has stored.
 *   2. Roster, if it has imported the group, or the group uses only Roster's own topics.
 *   3. Roster if gateway.groups matches the name, and otherwise Kafka.
 *
 * The leader replicates its gateway.groups (kafka_cluster.h), so the result depends on the
 * replicated state alone. */
#ifndef SERVER_CORE_STATE_GROUP_ROUTES_H
#define SERVER_CORE_STATE_GROUP_ROUTES_H

#include "rpc/base/span.h"
#include "server/core/containers/sorted_array.h"
#include "server/core/containers/table.h"

struct cow;
struct group;
struct state;

enum group_route_kind {
    GROUP_ROUTE_NONE,
    GROUP_ROUTE_ROSTER,
    GROUP_ROUTE_MOVING_IN, /* Roster's, but some nodes may not know it yet */
    GROUP_ROUTE_KAFKA,
    GROUP_ROUTE_MARKED, /* Kafka's for as long as it is a share or streams group there */
    /* Still that side's, while a move removes the members (gateway/leaving_group.h). */
    GROUP_ROUTE_LEAVING_KAFKA,
    GROUP_ROUTE_LEAVING_ROSTER,
    GROUP_ROUTE_KINDS
};

static inline bool group_routes_leads_to_kafka(enum group_route_kind kind)
{
    return kind == GROUP_ROUTE_KAFKA || kind == GROUP_ROUTE_MARKED ||
           kind == GROUP_ROUTE_LEAVING_KAFKA;
}

/* Immutable; valid until the next apply. */
struct group_route {
    uint64_t id; /* from the replicated counter; a change takes a new one */
    struct span name;
    enum group_route_kind kind; /* GROUP_ROUTE_NONE only with [was_leaving_kafka] */
    bool was_leaving_kafka;     /* group_routes_was_leaving_kafka(); it does not affect routing */
    uint32_t cow_epoch;
    /* During a move, the offsets for its handover. Only gateway/offsets/move_starts.h reads
     * them. */
    struct span starts;
};

struct group_routes {
    struct sorted_array rows;
    struct table by_name;
    size_t marked;
};

/* False without a known Kafka cluster. Allocates nothing. */
bool group_routes_is_upstream(const struct state *state, struct span name);
bool group_routes_is_leaving(const struct state *state, struct span name);
/* Whether the group has begun to leave Kafka, and is still there: the move is under way or was
 * cancelled. Its members may have revoked partitions that Kafka still assigns to them. */
bool group_routes_was_leaving_kafka(const struct state *state, struct span name);
/* Whether the group is leaving either side, or moving in. */
bool group_routes_is_moving(const struct state *state, struct span name);
/* Empty without a route. Valid until the next apply. */
struct span group_routes_starts(const struct state *state, struct span name);
/* Whether the group has members or offsets, and has used only Roster's own topics. */
bool group_routes_is_native(const struct group *group);
/* Whether gateway.groups matches the name. */
bool group_routes_is_listed(const struct state *state, struct span name);
enum group_route_kind group_routes_kind(const struct state *state, struct span name);
const char *group_routes_kind_name(enum group_route_kind kind);
/* Iterates by id. Start with [*at] = 0; NULL marks the end. */
const struct group_route *group_routes_next(const struct state *state, uint64_t *at);
/* The number of marks or of other routes, whichever is nearer to LIMIT_GROUP_ROUTES. */
size_t group_routes_used(const struct state *state);
/* Whether LIMIT_GROUP_ROUTES allows the name to have this kind of route. */
bool group_routes_has_room(const struct state *state, struct span name, enum group_route_kind kind);

/* ---- For state/ ---- */

/* Replaces the name's route by a copy of [route]. One that has only a name removes it. */
void group_routes_put(struct state *state, struct group_route route);
void group_routes_drop(struct cow *cow, struct group_routes *routes);
/* Adds the rows' accounted size and hash. Aborts if an index is wrong. */
void group_routes_check(const struct state *state, int64_t *size, uint64_t *hash);

#endif
