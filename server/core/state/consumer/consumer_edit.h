/* Modifies consumer groups; for state/apply/ and state/snapshot/ only. [group] must come from
 * state_edit_group().
 *
 * Current and target assignments are separate allocations, so a reconciliation step copies nothing
 * else. Every function maintains the derived data of struct consumer_group. */
#ifndef SERVER_CORE_STATE_CONSUMER_CONSUMER_EDIT_H
#define SERVER_CORE_STATE_CONSUMER_CONSUMER_EDIT_H

#include "server/core/state/state_edit.h"

/* ---- The group ---- */

/* Converts an empty group to a consumer group, with [epoch] as group and assignment epoch. */
void consumer_begin(struct cow *cow, struct group *group, int32_t epoch);
/* For group_copy(), group_drop_version(). */
struct consumer_group *consumer_copy(const struct consumer_group *consumer);
void consumer_drop_version(struct cow *cow, struct consumer_group *consumer, uint32_t cow_epoch);
/* Drops everything except what consumer_drop_version() and member_drop() do. It leaves what a
 * snapshot view reads of the group unchanged. */
void consumer_drop(struct cow *cow, const struct group *group);
uint64_t consumer_group_hash(const struct group *group);

/* ---- Members ---- */

/* Adds a member without an assignment, and takes ownership of it. */
void consumer_add_member(struct cow *cow, struct group *group, struct member *member);
/* Replaces [old] with a member built from [fields]. It inherits the target assignment and, unless
 * [is_rejoin], the epoch and the current assignment.
 *
 * A rejoining member starts at epoch 0. With the same member id it must revoke all its partitions;
 * with a new one they are released immediately. */
void consumer_replace_member(struct cow *cow,
                             struct group *group,
                             const struct member *old,
                             const struct member_state *fields,
                             bool is_rejoin);
/* Moves the member to CONSUMER_FENCED: it loses its subscription and must revoke everything.
 * [is_replaced]: another worker takes its name. */
void consumer_fence_member(struct state *state,
                           struct group *group,
                           const struct member *old,
                           bool is_replaced,
                           int8_t cause);
/* Removes the members with these ids. Returns how many there were. */
int32_t consumer_remove_members(struct cow *cow,
                                struct group *group,
                                const uint64_t *ids,
                                int32_t count);

/* A reconciliation step: the next state of one member. Both lists are sorted and disjoint, and
 * contain no partition of another member. */
struct consumer_step {
    int32_t epoch;
    int32_t previous_epoch;
    enum consumer_state state;
    bool is_away;
    const struct assigned_range *owned;
    int32_t owned_count;
    const struct assigned_range *revoking;
    int32_t revoking_count;
    uint64_t version; /* these two are for workers */
    int32_t back_ms;
    /* The ranges that the step removes and adds. */
    struct assigned_lists removed;
    struct assigned_lists added;
};
/* Computes [removed] and [added], which are valid until the member changes. Call this before
 * consumer_step_member(), which updates the owner index from this difference only. */
void consumer_step_compare(struct consumer_step *step,
                           const struct member *member,
                           struct arena *arena);
void consumer_step_member(struct cow *cow,
                          struct group *group,
                          const struct member *member,
                          const struct consumer_step *step);

/* ---- Targets ---- */

/* Replaces the member's target and former target by copies of sorted ranges. [epoch] is the
 * assignment epoch for which it was computed. */
void consumer_set_target(struct cow *cow,
                         struct group *group,
                         const struct member *member,
                         int32_t epoch,
                         struct ranges ranges,
                         struct ranges former);
/* O(members). */
void consumer_set_assignment_epoch(struct group *group, int32_t epoch);

/* ---- consumer/consumer_patterns.c ---- */

/* Add or remove a member's reference to a regex. A null [regex] is ignored. */
void consumer_retain_pattern(struct cow *cow, struct group *group, struct span regex);
void consumer_release_pattern(struct cow *cow, struct group *group, struct span regex);
/* Stores the topic ids that match one of the group's regexes. Sorts and deduplicates [topics] in
 * place. */
void consumer_resolve(struct cow *cow,
                      struct group *group,
                      struct span regex,
                      uint64_t topics_version,
                      uint64_t *topics,
                      int32_t count);
uint64_t consumer_pattern_hash(const struct group *group, const struct consumer_pattern *pattern);
void consumer_drop_patterns(struct cow *cow, const struct consumer_group *consumer);

/* ---- For consumer_check() ---- */

uint64_t consumer_step_hash(const struct group *group, const struct member *member);
/* Returns 0 for a NULL [target]. */
uint64_t consumer_member_target_hash(const struct group *group,
                                     const struct member *member,
                                     const struct consumer_target *target);
uint64_t consumer_current_hash(const struct current_assignment *current);
uint64_t consumer_target_hash(const struct consumer_target *target);

#endif
