/* A decoded, writable copy of the newest entry of a group's rebalance history. Open it with
 * rebalance_edit_resume() or rebalance_edit_begin(), and write it back with
 * rebalance_edit_save(). */
#ifndef SERVER_CORE_STATE_APPLY_REBALANCE_EDIT_H
#define SERVER_CORE_STATE_APPLY_REBALANCE_EDIT_H

#include "server/core/state/group/rebalance_history.h"
#include "server/core/state/state_edit.h"

struct rebalance_edit {
    struct state *state;
    struct group *group;
    struct arena arena;
    struct rebalance rebalance;
    struct rebalance_move moves[REBALANCE_HISTORY_MOVES];
};

/* Opens the newest rebalance, which must exist and may have ended. */
void rebalance_edit_open(struct rebalance_edit *edit, struct state *state, struct group *group);
/* Opens the rebalance in progress. Returns false if there is none; do not save in that case. */
bool rebalance_edit_resume(struct rebalance_edit *edit, struct state *state, struct group *group);
/* Starts a rebalance, which inherits the previous one's open moves, and returns true. If the one in
 * progress has no generation or target yet, opens that instead and returns false. */
bool rebalance_edit_begin(struct rebalance_edit *edit,
                          struct state *state,
                          struct group *group,
                          int8_t cause);
/* Records the member that triggered the rebalance. */
void rebalance_edit_set_trigger(struct rebalance_edit *edit, const struct member_state *member);
/* Records that the rebalance waited for [member] to release the first of [shards], or to rejoin if
 * these are all zero. */
void rebalance_edit_set_awaited(struct rebalance_edit *edit,
                                const struct member *member,
                                struct range shards);
/* Sets the phase and its timestamp. */
void rebalance_edit_advance(struct rebalance_edit *edit, enum rebalance_progress progress);
/* Stores the rebalance and frees the edit's memory. */
void rebalance_edit_save(struct rebalance_edit *edit);

/* Returns an edit that the state owns, or NULL if no rebalance is in progress. A proposal may have
 * hundreds of reconciliation steps, and decoding and storing costs as much as ten of them. */
struct rebalance_edit *rebalance_edit_cached(struct state *state, struct group *group);
/* Saves the cached edit, if any. Call at the end of a proposal; opening an edit also calls it. */
void rebalance_edit_flush(struct state *state);

/* Copy a string, or a member's name, into the edit's arena, truncated to the history's limit. */
struct span rebalance_edit_text(struct rebalance_edit *edit, struct span text);
struct span rebalance_edit_name(struct rebalance_edit *edit, const struct member *member);

/* Appends a move unless the list is full. A null [from] or [to] means no owner. */
void rebalance_edit_move(struct rebalance_edit *edit,
                         struct range range,
                         struct span from,
                         struct span to);
/* Records that [set] was assigned to member [to], which completes the matching open moves. */
void rebalance_edit_assign(struct rebalance_edit *edit, struct range_set set, struct span to);

static inline bool rebalance_edit_is_policy(int8_t cause)
{
    return (cause >= CAUSE_SETTINGS && cause <= CAUSE_UNDRAIN) || cause == CAUSE_SEEK;
}

#endif
