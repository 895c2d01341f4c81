#include "server/core/assignor/tournament.h"
#include "rpc/base/minmax.h"

#include <string.h>

static int32_t winner_of(const struct tournament *tournament, int32_t a, int32_t b)
{
    if (a < 0 || b < 0) {
        return a < 0 ? b : a;
    }
    const int64_t *keys = tournament->keys;
    if (keys[a] == keys[b]) {
        return min(a, b);
    }
    return keys[a] < keys[b] ? a : b;
}

void tournament_init(struct tournament *tournament, int32_t count, struct arena *arena)
{
    size_t bytes = (2 * (size_t)count + 1) * sizeof(int32_t);
    tournament->count = count;
    tournament->keys = arena_alloc(arena, (size_t)count * sizeof(int64_t));
    tournament->winners = arena_alloc_raw(arena, bytes);
    memset(tournament->winners, -1, bytes);
}

void tournament_set(struct tournament *tournament, int32_t index, int64_t key)
{
    int32_t *winners = tournament->winners;
    int32_t at = tournament->count + index;
    tournament->keys[index] = key;
    winners[at] = key == TOURNAMENT_OUT ? -1 : index;
    for (; at > 1; at /= 2) {
        int32_t sibling = at ^ 1;
        winners[at / 2] = winner_of(tournament, winners[at], winners[sibling]);
    }
}

int32_t tournament_winner(const struct tournament *tournament,
                          int32_t from,
                          int32_t to,
                          int32_t candidate)
{
    /* Climb from the leaves. A node at either end of the range competes by itself if its sibling is
     * outside. All other nodes are represented by their parents. */
    from += tournament->count;
    to += tournament->count;
    while (from < to) {
        if (from % 2 == 1) {
            candidate = winner_of(tournament, candidate, tournament->winners[from]);
            from++;
        }
        if (to % 2 == 1) {
            to--;
            candidate = winner_of(tournament, candidate, tournament->winners[to]);
        }
        from /= 2;
        to /= 2;
    }
    return candidate;
}
