#include "server/core/state/apply/rebalance_edit.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/codec.h"
#include "server/core/state/topic/shard_names.h"

static void init(struct rebalance_edit *edit, struct state *state, struct group *group)
{
    rebalance_edit_flush(state);
    edit->state = state;
    edit->group = group;
    arena_init(&edit->arena, SIZE_MAX);
}

void rebalance_edit_open(struct rebalance_edit *edit, struct state *state, struct group *group)
{
    struct rebalance *rebalance = &edit->rebalance;
    init(edit, state, group);
    struct span bytes =
        rebalance_history_encoded(group, rebalance_history_count(group) - 1, &edit->arena);
    bool is_decoded = rebalance_history_decode(bytes, &edit->arena, rebalance);
    ensure(is_decoded);

    /* The decoded array has no room for further moves. */
    for (int32_t i = 0; i < rebalance->moves_count; i++) {
        edit->moves[i] = rebalance->moves[i];
    }
    rebalance->moves = edit->moves;
}

bool rebalance_edit_resume(struct rebalance_edit *edit, struct state *state, struct group *group)
{
    if (rebalance_history_progress(group) >= PROGRESS_DONE) {
        init(edit, state, group);
        return false;
    }
    rebalance_edit_open(edit, state, group);
    return true;
}

/* Whether the partitions have left their old owner, and have no new one yet. */
static bool is_open(const struct rebalance_move *move)
{
    return span_is_null(move->to);
}

/* Ends the current rebalance and carries its unfinished moves over to [next]. */
static void supersede(struct rebalance_edit *edit, struct rebalance *next)
{
    struct rebalance *last = &edit->rebalance;
    struct rebalance_move finished[REBALANCE_HISTORY_MOVES];
    int32_t count = 0;
    for (int32_t i = 0; i < last->moves_count; i++) {
        if (is_open(&edit->moves[i]) && !next->is_classic) {
            edit->moves[next->moves_count++] = edit->moves[i];
        } else {
            finished[count++] = edit->moves[i];
        }
    }
    next->has_more = last->has_more && next->moves_count > 0;

    /* No assignment was made in between, so the next rebalance starts from the same ones. */
    if (last->is_classic && next->is_classic) {
        next->is_opaque = last->is_opaque;
        next->before = last->before;
        next->before_count = last->before_count;
    }

    rebalance_edit_advance(edit, PROGRESS_OVERTAKEN);
    struct rebalance ended = *last;
    ended.moves = finished;
    ended.moves_count = count;
    rebalance_history_put(edit->state, edit->group, &ended);
}

/* Whether a change with [cause] becomes part of the [running] rebalance. */
static bool is_part_of(const struct rebalance *running, int8_t cause, bool is_classic)
{
    /* A change of the policy is not merged into a rebalance with another cause. */
    if (rebalance_edit_is_policy(cause) && cause != running->cause) {
        return false;
    }
    return running->progress == PROGRESS_BEGUN && running->is_classic == is_classic;
}

bool rebalance_edit_begin(struct rebalance_edit *edit,
                          struct state *state,
                          struct group *group,
                          int8_t cause)
{
    struct rebalance next;
    codec_set_defaults(rebalance_schema(), &next);
    next.is_classic = group->consumer == NULL;
    /* Without the members' old assignments, it is unknown what a classic rebalance moves. */
    bool lacks_assignments = group->members_count > 0 && !group->has_assignment;
    next.is_opaque = next.is_classic && lacks_assignments;

    bool is_running = rebalance_edit_resume(edit, state, group);
    if (is_running) {
        if (is_part_of(&edit->rebalance, cause, next.is_classic)) {
            return false;
        }
        supersede(edit, &next);
    }

    next.id = state->next_id++;
    /* This is the expected epoch. rebalance_edit_advance() sets the real one. */
    next.epoch = group->generation < INT32_MAX ? group->generation + 1 : INT32_MAX;
    next.cause = (uint8_t)cause < CAUSES ? cause : CAUSE_NONE;
    next.members_before = group->members_count;
    next.began_ms = state->totals.stamp_ms;
    next.moves = edit->moves;
    edit->rebalance = next;
    return true;
}

void rebalance_edit_set_trigger(struct rebalance_edit *edit, const struct member_state *member)
{
    struct rebalance *rebalance = &edit->rebalance;
    rebalance->member_id = rebalance_edit_text(edit, member->member_id);
    rebalance->instance_id = rebalance_edit_text(edit, member->instance_id);
    rebalance->client_id = rebalance_edit_text(edit, member->client_id);
    rebalance->client_host = rebalance_edit_text(edit, member->client_host);
    rebalance->session_timeout_ms = member->session_timeout_ms;
    if (member->consumer != NULL && member->consumer->former_name.len > 0) {
        rebalance->instance_id = rebalance_edit_text(edit, member->consumer->former_name);
    }
    if (member->consumer != NULL && member->consumer->worker != NULL) {
        rebalance->process = rebalance_edit_text(edit, member->consumer->worker->process);
    }
}

void rebalance_edit_advance(struct rebalance_edit *edit, enum rebalance_progress progress)
{
    struct rebalance *rebalance = &edit->rebalance;
    rebalance->progress = (int8_t)progress;
    if (progress != PROGRESS_OVERTAKEN) {
        rebalance->epoch = edit->group->generation;
    }
    if (progress == PROGRESS_PLANNED) {
        rebalance->planned_ms = edit->state->totals.stamp_ms;
    } else {
        rebalance->ended_ms = edit->state->totals.stamp_ms;
        rebalance->before_count = 0; /* the old assignments are no longer needed */
    }
}

void rebalance_edit_save(struct rebalance_edit *edit)
{
    edit->rebalance.members = edit->group->members_count;
    rebalance_history_put(edit->state, edit->group, &edit->rebalance);
    arena_close(&edit->arena);
}

struct rebalance_edit *rebalance_edit_cached(struct state *state, struct group *group)
{
    if (rebalance_history_progress(group) >= PROGRESS_DONE) {
        return NULL;
    }
    if (state->rebalance_edit == NULL || state->rebalance_edit->group != group) {
        struct rebalance_edit *edit = memory_new(sizeof *edit);
        rebalance_edit_resume(edit, state, group);
        state->rebalance_edit = edit;
    }
    return state->rebalance_edit;
}

void rebalance_edit_flush(struct state *state)
{
    if (state->rebalance_edit != NULL) {
        rebalance_edit_save(state->rebalance_edit);
        free(state->rebalance_edit);
        state->rebalance_edit = NULL;
    }
}

/* ---- Names ---- */

/* Truncates in the middle, because member ids differ in their suffix. */
struct span rebalance_edit_text(struct rebalance_edit *edit, struct span text)
{
    /* [replicated] */
    enum { HALF = REBALANCE_HISTORY_TEXT_BYTES / 2, DOTS = 3 };
    if (text.len <= REBALANCE_HISTORY_TEXT_BYTES) {
        return arena_copy(&edit->arena, text);
    }
    uint8_t *cut = arena_alloc_raw(&edit->arena, REBALANCE_HISTORY_TEXT_BYTES);
    memcpy(cut, text.data, HALF - DOTS);
    memset(cut + HALF - DOTS, '.', DOTS);
    memcpy(cut + HALF, text.data + text.len - HALF, HALF);
    return span_of(cut, REBALANCE_HISTORY_TEXT_BYTES);
}

struct span rebalance_edit_name(struct rebalance_edit *edit, const struct member *member)
{
    return rebalance_edit_text(edit, rebalance_history_recorded_name(member));
}

/* Returns null in a numbered topic. The name is copied, because the partition may be reused. */
static struct span shard_name(struct rebalance_edit *edit, uint64_t id, int32_t partition)
{
    const struct topic *topic = state_topic_by_id(edit->state, id);
    bool is_named = topic != NULL && topic->labels != NULL;
    if (!is_named || partition >= topic->partitions_count) {
        return SPAN_NULL;
    }
    return rebalance_edit_text(edit, shard_names_label(topic, partition).name);
}

void rebalance_edit_set_awaited(struct rebalance_edit *edit,
                                const struct member *member,
                                struct range shards)
{
    edit->rebalance.awaited_member = rebalance_edit_name(edit, member);
    edit->rebalance.awaited_topic = shards.topic;
    edit->rebalance.awaited_partition = shards.first;
    edit->rebalance.awaited_name = shard_name(edit, shards.topic, shards.first);
}

/* ---- Moves ---- */

static bool continues(const struct rebalance_move *last, const struct rebalance_move *move)
{
    if (!span_is_null(move->name)) {
        return false; /* a move has only one shard name */
    }
    bool is_adjacent = last->topic == move->topic && last->first + last->count == move->first;
    if (!is_adjacent) {
        return false;
    }
    return span_equal(last->from, move->from) && span_equal(last->to, move->to);
}

static void add_move(struct rebalance_edit *edit, struct rebalance_move move)
{
    int32_t *count = &edit->rebalance.moves_count;
    if (*count > 0 && continues(&edit->moves[*count - 1], &move)) {
        edit->moves[*count - 1].count += move.count;
    } else if (*count < REBALANCE_HISTORY_MOVES) {
        edit->moves[(*count)++] = move;
    } else {
        edit->rebalance.has_more = true;
    }
}

void rebalance_edit_move(struct rebalance_edit *edit,
                         struct range range,
                         struct span from,
                         struct span to)
{
    while (range.count > 0 && !edit->rebalance.has_more) {
        struct span name = shard_name(edit, range.topic, range.first);
        int32_t count = span_is_null(name) ? range.count : 1;
        add_move(edit, (struct rebalance_move){range.topic, range.first, count, name, from, to});
        range.first += count;
        range.count -= count;
    }
}

/* Returns the open move with the lowest partitions among those that overlap [range], or NULL. */
static struct rebalance_move *find_open(struct rebalance_edit *edit, struct range range)
{
    struct rebalance_move *found = NULL;
    for (int32_t i = 0; i < edit->rebalance.moves_count; i++) {
        struct rebalance_move *move = &edit->moves[i];
        if (!is_open(move) || move->topic != range.topic) {
            continue;
        }
        bool overlaps =
            move->first < ranges_end_of(range) && range.first < move->first + move->count;
        bool is_lowest = found == NULL || move->first < found->first;
        if (overlaps && is_lowest) {
            found = move;
        }
    }
    return found;
}

/* Lists the partitions [first, end) of a move, if there are any. */
static void list_part(struct rebalance_edit *edit,
                      struct rebalance_move move,
                      int32_t first,
                      int32_t end)
{
    move.first = first;
    move.count = end - first;
    if (move.count > 0) {
        add_move(edit, move);
    }
}

static void remove_move(struct rebalance_edit *edit, struct rebalance_move *move)
{
    edit->rebalance.moves_count--;
    size_t following = (size_t)(&edit->moves[edit->rebalance.moves_count] - move);
    memmove(move, move + 1, following * sizeof *move);
}

/* Gives the partitions [first, end) of an open move to member [to]. The others stay open. */
static void complete_part(struct rebalance_edit *edit,
                          struct rebalance_move *move,
                          int32_t first,
                          int32_t end,
                          struct span to)
{
    struct rebalance_move open = *move;
    remove_move(edit, move);

    if (span_equal(open.from, to)) {
        /* They have returned to their previous owner, which is no move. */
        edit->rebalance.moved -= (uint64_t)(end - first);
    } else {
        struct rebalance_move done = open;
        done.to = to;
        list_part(edit, done, first, end);
    }
    list_part(edit, open, open.first, first);
    list_part(edit, open, end, open.first + open.count);
}

/* Completes the open moves within [range] in ascending order. The partitions between them are
 * listed without a previous owner. */
static void assign_range(struct rebalance_edit *edit, struct range range, struct span to)
{
    edit->rebalance.moved += (uint64_t)range.count;

    struct range rest = range;
    while (rest.count > 0) {
        struct rebalance_move *open = find_open(edit, rest);
        if (open == NULL) {
            break;
        }
        int32_t first = max(open->first, rest.first);
        int32_t end = min(open->first + open->count, ranges_end_of(range));
        complete_part(edit, open, first, end, to);

        struct range skipped = {range.topic, rest.first, first - rest.first};
        rebalance_edit_move(edit, skipped, SPAN_NULL, to);
        rest = (struct range){range.topic, end, ranges_end_of(range) - end};
    }
    rebalance_edit_move(edit, rest, SPAN_NULL, to);
}

/* The partitions that are between two owners. */
static struct range_set list_open(struct rebalance_edit *edit)
{
    struct range ranges[REBALANCE_HISTORY_MOVES];
    int32_t count = 0;
    for (int32_t i = 0; i < edit->rebalance.moves_count; i++) {
        const struct rebalance_move *move = &edit->moves[i];
        if (is_open(move)) {
            ranges[count++] =
                (struct range){move->topic, (int32_t)move->first, (int32_t)move->count};
        }
    }
    return range_set_of_unsorted(&edit->state->arena, ranges, count);
}

/* For a full list of moves: ranges that complete no open move are only counted. That saves a search
 * of the list for each of them. */
static void assign_unlisted(struct rebalance_edit *edit, struct ranges ranges, struct span to)
{
    struct range_set open = list_open(edit);
    for (int32_t i = 0; i < ranges.count; i++) {
        bool completes_move = range_set_seek(&open, ranges.at[i]);
        if (completes_move) {
            assign_range(edit, ranges.at[i], to);
        } else {
            edit->rebalance.moved += (uint64_t)ranges.at[i].count;
        }
    }
}

void rebalance_edit_assign(struct rebalance_edit *edit, struct range_set set, struct span to)
{
    for (int32_t i = 0; i < set.count; i++) {
        if (i >= REBALANCE_HISTORY_MOVES && edit->rebalance.has_more) {
            assign_unlisted(edit, (struct ranges){set.ranges + i, set.count - i}, to);
            return;
        }
        assign_range(edit, set.ranges[i], to);
    }
}
