/* A group's recent rebalances, for operators. No decision depends on them.
 *
 * The history is replicated: apply derives it from the records of each rebalance. It does not count
 * toward the state size, so it never displaces offsets, and has the limits below instead. They
 * affect apply, so changing one requires a new feature level. */
#ifndef SERVER_CORE_STATE_GROUP_REBALANCE_HISTORY_H
#define SERVER_CORE_STATE_GROUP_REBALANCE_HISTORY_H

#include "server/core/state/state.h"

/* clang-format off */
#define BODY(name_) struct name_ {
/* clang-format on */
#define SCHEMA_ROWS "server/core/state/records/rebalances.def"
#include "rpc/kafka/schema_structs.h"
#undef BODY

/* [replicated] */
enum {
    REBALANCE_HISTORY_ENTRIES = 256,      /* per group; a deploy takes up to three per member */
    REBALANCE_HISTORY_BYTES = 16 << 20,   /* over all groups, in fair shares */
    REBALANCE_HISTORY_ROW_BYTES = 128,    /* accounted overhead per entry */
    REBALANCE_HISTORY_MOVES = 32,         /* listed per entry; the rest are only counted */
    REBALANCE_HISTORY_TEXT_BYTES = 80,    /* longer names are shortened in the middle */
    REBALANCE_HISTORY_REASON_BYTES = 255, /* the leader cuts off a longer one */
    /* A classic group's assignments are compared only if they and the member names fit in this. */
    REBALANCE_HISTORY_ASSIGNMENTS_BYTES = 32 << 10,
};

enum rebalance_progress {
    PROGRESS_BEGUN,
    PROGRESS_PLANNED, /* it has its generation or its target */
    PROGRESS_DONE,
    PROGRESS_OVERTAKEN, /* the next one began before it was done */
    PROGRESSES          /* number of values */
};

/* The member's instance id, or else its process, or else its member id. */
struct span rebalance_history_name(const struct member *member);
/* The same, but a fenced member keeps its former name. Another member may have that by now, so it
 * does not suit a command. */
struct span rebalance_history_recorded_name(const struct member *member);

int32_t rebalance_history_count(const struct group *group);
/* Copies encoded entry [at] into [arena]; 0 is the oldest. */
struct span rebalance_history_encoded(const struct group *group, int32_t at, struct arena *arena);
/* The progress of the newest rebalance; PROGRESS_DONE if there is none. */
enum rebalance_progress rebalance_history_progress(const struct group *group);
/* The result borrows from [bytes]; its arrays are in [arena]. Returns false if malformed. */
bool rebalance_history_decode(struct span bytes, struct arena *arena, struct rebalance *rebalance);

/* ---- For state/apply/ and state/snapshot/; [group] is the result of state_edit_group() ---- */

/* Appends an entry, or replaces the newest one if it has the same id. Returns false if the id is
 * lower. */
bool rebalance_history_put(struct state *state,
                           struct group *group,
                           const struct rebalance *rebalance);
/* Charges the history to the group's account. Call it when that has changed. */
void rebalance_history_charge(struct state *state, const struct group *group);
/* Evicts the oldest entries of the largest account until all fit in REBALANCE_HISTORY_BYTES. */
void rebalance_history_trim(struct state *state);
/* Drops the history of a group that is about to be dropped. */
struct cow;
void rebalance_history_drop(struct state *state, struct cow *cow, const struct group *group);
/* Returns the sum of the hashes of all rebalances. Aborts if derived data is wrong. */
uint64_t rebalance_history_check(const struct state *state);

#endif
