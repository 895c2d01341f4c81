#include "server/core/state/group/rebalance_history.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/kafka/codec.h"
#include "server/core/containers/hash.h"
#include "server/core/limits.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/state_edit.h"

#define BODY(name_) HEAD(name_, 0, 0, 0)
#define SCHEMA_ROWS "server/core/state/records/rebalances.def"
#include "rpc/kafka/schema_tables.h"
#undef BODY

/* One encoded rebalance. Immutable. */
struct row {
    uint64_t id;
    uint64_t hash;
    uint32_t cow_epoch; /* see containers/cow.h */
    uint32_t len;       /* of its encoding */
    int8_t progress;
    uint8_t bytes[];
};

struct rebalance_history {
    struct fair_share_holder share; /* of state.histories, in bytes */
    uint64_t group;
    uint32_t cow_epoch;
    int32_t count; /* at least 1 */
    struct row *rows[];
};

struct span rebalance_history_name(const struct member *member)
{
    struct span name = member->instance_id;
    if (name.len == 0 && consumer_is_worker(member)) {
        name = member->consumer->worker->process;
    }
    return name.len > 0 ? name : member->member_id;
}

struct span rebalance_history_recorded_name(const struct member *member)
{
    if (member->consumer != NULL && member->consumer->former_name.len > 0) {
        return member->consumer->former_name;
    }
    return rebalance_history_name(member);
}

int32_t rebalance_history_count(const struct group *group)
{
    return group_ext(group)->history == NULL ? 0 : group_ext(group)->history->count;
}

struct span rebalance_history_encoded(const struct group *group, int32_t at, struct arena *arena)
{
    const struct row *row = group_ext(group)->history->rows[at];
    return arena_copy(arena, span_of(row->bytes, row->len));
}

enum rebalance_progress rebalance_history_progress(const struct group *group)
{
    int32_t count = rebalance_history_count(group);
    if (count == 0) {
        return PROGRESS_DONE;
    }
    return (enum rebalance_progress)group_ext(group)->history->rows[count - 1]->progress;
}

bool rebalance_history_decode(struct span bytes, struct arena *arena, struct rebalance *rebalance)
{
    struct reader reader = reader_of(bytes);
    if (codec_decode_trusted(rebalance_schema(), 0, &reader, arena, rebalance) != CODEC_OK) {
        return false;
    }
    for (int32_t i = 0; i < rebalance->moves_count; i++) {
        const struct rebalance_move *move = &rebalance->moves[i];
        if (move->first < 0 || move->count < 1) {
            return false;
        }
        if (move->count > LIMIT_PARTITIONS - move->first) {
            return false;
        }
    }
    bool has_known_enums =
        (uint8_t)rebalance->cause < CAUSES && (uint8_t)rebalance->progress < PROGRESSES;
    return has_known_enums && rebalance->moves_count <= REBALANCE_HISTORY_MOVES;
}

/* ---- Rows ---- */

static uint64_t hash_of(uint64_t group, struct span bytes)
{
    uint64_t hash = hash_begin(ROW_HASH_REBALANCE);
    hash = hash_word(hash, group);
    hash = hash_span(hash, bytes);
    return hash_end(hash);
}

static struct row *add_row(struct state *state, uint64_t group, const struct rebalance *rebalance)
{
    struct buf bytes = BUF_EMPTY;
    codec_encode(rebalance_schema(), 0, rebalance, &bytes);
    struct row *row = memory_new(offsetof(struct row, bytes) + bytes.len);
    row->id = rebalance->id;
    row->hash = hash_of(group, buf_span(&bytes));
    row->cow_epoch = state->cow.current;
    row->len = (uint32_t)bytes.len;
    row->progress = rebalance->progress;
    memcpy(row->bytes, bytes.data, bytes.len);
    buf_close(&bytes);

    state->rows_hash += row->hash;
    state->totals.rebalance_history_bytes += REBALANCE_HISTORY_ROW_BYTES + row->len;
    return row;
}

/* ---- Versions ---- */

/* Drops a version, and its rows outside of [first, end). */
static void drop(struct state *state,
                 struct cow *cow,
                 struct rebalance_history *history,
                 int32_t first,
                 int32_t end)
{
    if (history == NULL) {
        return;
    }
    for (int32_t i = 0; i < history->count; i++) {
        struct row *row = history->rows[i];
        if (i < first || i >= end) {
            state->rows_hash -= row->hash;
            state->totals.rebalance_history_bytes -= REBALANCE_HISTORY_ROW_BYTES + row->len;
            cow_drop(cow, row, row->cow_epoch);
        }
    }
    fair_share_remove(&state->histories, &history->share);
    cow_drop(cow, history, history->cow_epoch);
}

void rebalance_history_charge(struct state *state, const struct group *group)
{
    struct rebalance_history *history = group_ext(group)->history;
    if (history == NULL) {
        return;
    }
    int32_t bytes = 0;
    for (int32_t i = 0; i < history->count; i++) {
        bytes += REBALANCE_HISTORY_ROW_BYTES + (int32_t)history->rows[i]->len;
    }
    /* Ids ascend and are unique, so all nodes evict the same rebalance: the account's oldest. */
    uint64_t order = UINT64_MAX - history->rows[0]->id;
    fair_share_set(&state->histories, &history->share, group->account, bytes, order);
}

/* Replaces the group's history with its rows [first, end), followed by [more] if not NULL. */
static void renew(struct state *state,
                  struct group *group,
                  int32_t first,
                  int32_t end,
                  struct row *more)
{
    int32_t kept = end - first;
    int32_t count = more == NULL ? kept : kept + 1;
    struct rebalance_history *next = NULL;
    if (count > 0) {
        next = memory_new(sizeof *next + (size_t)count * sizeof(struct row *));
        next->group = group->id;
        next->cow_epoch = state->cow.current;
        next->count = count;
        for (int32_t i = 0; i < kept; i++) {
            next->rows[i] = group_ext(group)->history->rows[first + i];
        }
        if (more != NULL) {
            next->rows[kept] = more;
        }
    }
    drop(state, &state->cow, group_ext(group)->history, first, end);
    group_edit_ext(group)->history = next;
    rebalance_history_charge(state, group);
}

bool rebalance_history_put(struct state *state,
                           struct group *group,
                           const struct rebalance *rebalance)
{
    int32_t end = rebalance_history_count(group);
    if (end > 0 && rebalance->id < group_ext(group)->history->rows[end - 1]->id) {
        return false;
    }
    if (end > 0 && rebalance->id == group_ext(group)->history->rows[end - 1]->id) {
        end--;
    }

    bool is_full = end == REBALANCE_HISTORY_ENTRIES;
    int32_t first = is_full ? 1 : 0;
    struct row *row = add_row(state, group->id, rebalance);
    renew(state, group, first, end, row);
    return true;
}

void rebalance_history_trim(struct state *state)
{
    while (state->totals.rebalance_history_bytes > REBALANCE_HISTORY_BYTES) {
        const struct rebalance_history *history =
            container_of(fair_share_victim(&state->histories), struct rebalance_history, share);
        struct group *group = state_edit_group(state, state_group_by_id(state, history->group));
        renew(state, group, 1, history->count, NULL);
    }
}

void rebalance_history_drop(struct state *state, struct cow *cow, const struct group *group)
{
    drop(state, cow, group_ext(group)->history, 0, 0);
}

uint64_t rebalance_history_check(const struct state *state)
{
    uint64_t hash = 0;
    size_t bytes = 0;
    uint64_t at = 0;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    const struct group_slot *slot;
    while ((slot = state_next_group(state, &at)) != NULL) {
        const struct group *group = slot->committed;
        for (int32_t i = 0; i < rebalance_history_count(group); i++) {
            hash += hash_of(group->id, rebalance_history_encoded(group, i, &arena));
            bytes += REBALANCE_HISTORY_ROW_BYTES + group_ext(group)->history->rows[i]->len;
        }
    }
    arena_close(&arena);
    ensure(bytes == (size_t)state->histories.used &&
           bytes == state->totals.rebalance_history_bytes);
    return hash;
}
