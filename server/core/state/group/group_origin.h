/* Keeps a running worker from continuing at the offsets of an unrelated cluster, as when staging
 * gets the address of production: R36 (origin).
 *
 * A joining worker names the cluster on which it had offsets. If that is another one, the group's
 * offsets must have come from there. The group learns its origin from a restore, and from such a
 * worker that it admits while the origin is undecided.
 * Below FEATURE_LEVEL_ORIGIN it admits all. */
#ifndef SERVER_CORE_STATE_GROUP_GROUP_ORIGIN_H
#define SERVER_CORE_STATE_GROUP_GROUP_ORIGIN_H

#include <stdint.h>

#include "rpc/base/span.h"

struct group;
struct state;

/* [replicated] */
enum { ORIGIN_NONE = 0 };

/* Part of the group's group_shards. */
struct group_origin {
    /* Both are from group_origin_of_cluster(). */
    uint64_t cluster;       /* of the last worker that came from another one */
    uint64_t restored_from; /* whose backup had the group */
    bool is_imported;       /* an operator has imported offsets */
    /* The time and the index of the batch in which work began on offsets from an import, a backup
     * or Kafka. 0: it has not. */
    int64_t began_ms;
    uint64_t began_index;
};

/* Whether the feature level allows records to carry an origin. */
bool group_origin_is_recorded(const struct state *state);

/* What is stored for the cluster with this identity. ORIGIN_NONE if [identity] is empty, or the
 * feature level is too low. */
uint64_t group_origin_of_cluster(const struct state *state, struct span identity);

bool group_origin_is_empty(const struct group_origin *origin);

/* Whether a worker that had offsets on the other cluster [identity] may join. */
bool group_origin_admits(const struct state *state,
                         const struct group *group,
                         struct span identity,
                         int64_t wall_ms);

/* Whether an operator has said where the group continues after the loss of its cluster. */
bool group_origin_is_replaced(const struct state *state, const struct group *group);

/* ---- For apply: [group] comes from state_edit_group(), and the caller updates its hash ---- */

/* A worker joins. [cluster] is ORIGIN_NONE unless it comes from another one. */
void group_origin_note_join(struct state *state, struct group *group, uint64_t cluster);
void group_origin_note_import(struct state *state, struct group *group);
void group_origin_note_restore(struct state *state, struct group *group, uint64_t cluster);

/* The origin's contribution to the group's hash; 0 if it is empty. */
uint64_t group_origin_hash(uint64_t group, const struct group_origin *origin);

#endif
