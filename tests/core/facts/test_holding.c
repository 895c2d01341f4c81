/* A holding in pages, compared with a plain array while it grows, shrinks and is revoked. */
#include <criterion/criterion.h>

#include "rpc/ensure.h"
#include "server/core/facts/consumer_edit.h"
#include "server/core/facts/holding.h"
#include "server/core/store/hash.h"

enum { WIDTH = 700, ALL = 4 * WIDTH, NONE = 0 }; /* places for runs: in a topic, and in all */

static struct editions editions;
static const struct consumer_holding *holding;
static int places[ALL]; /* NONE, or 1 + the list */
static uint64_t draws;

static int below(int n)
{
    return (int)(hash_of_id(++draws) % (uint64_t)n);
}

static struct held_run run_at(int at)
{
    return (struct held_run){
        1 + (uint64_t)at / WIDTH, at % WIDTH * 3, 1 + at % 3, 1 + at % 499, false, (uint64_t)at};
}

static bool is_at(struct held_runs runs, int at)
{
    return at == ALL ? runs.count == 0 : runs.count > 0 && runs.at->position == (uint64_t)at;
}

static int next_in(int list, int at)
{
    while (at < ALL && places[at] != 1 + list) {
        at++;
    }
    return at;
}

static void compare(int list)
{
    struct held_runs all = holding_lists(holding).of[list], rest = all, leaping = all;
    int32_t epoch = 0;
    for (int at = 0, passed = 0; at < ALL; at++) {
        struct held_run run = run_at(at);
        bool is_held = places[at] == 1 + list;
        if (below(50) == 0) {
            struct held_runs skipped = all;
            struct run plain = held_run_plain(&run);
            held_runs_skip(&skipped, run.topic, run.first);
            cr_assert(is_at(skipped, next_in(list, at)) && skipped.count == rest.count);
            cr_assert(is_at(held_runs_from(all, passed), next_in(list, at)));
            cr_assert((held_runs_find(all, run.topic, run.first) != NULL) == is_held);
            cr_assert((held_runs_pass(&leaping, run.topic, run.first) != NULL) == is_held);
            cr_assert(held_runs_are_apart(all, (struct runs){&plain, 1}) != is_held);
        }
        if (is_held) {
            ensure(is_at(rest, at));
            held_runs_next(&rest);
            epoch = run.epoch > epoch ? run.epoch : epoch;
            passed++;
        }
    }
    cr_assert(rest.count == 0 && held_runs_epoch(all) == epoch);
}

/* Some runs of a stretch come, go, or change their list. */
static void patch(void)
{
    static struct held_run runs[2][2][ALL];
    struct held_lists sides[2] = {{{{.at = runs[0][0]}, {.at = runs[0][1]}}},
                                  {{{.at = runs[1][0]}, {.at = runs[1][1]}}}};
    int from = below(3) == 0 ? 0 : below(ALL), width = 1 << below(14), apart = 1 << below(3) * 3;
    int to = below(4);
    for (int at = from; at < ALL && at < from + width; at += 1 + below(apart)) {
        int both[2] = {places[at], to == 3 ? below(3) : to};
        for (int side = 0; side < 2; side++) {
            if (both[side] != NONE) {
                runs[side][both[side] - 1][sides[side].of[both[side] - 1].count++] = run_at(at);
            }
        }
        places[at] = both[1];
    }
    holding = holding == NULL ? holding_new(&editions, sides[1], below(2) == 0)
                              : holding_patch(&editions, holding, sides[0], sides[1]);
}

static void revoke_all(void)
{
    holding = holding_revoked(&editions, holding);
    for (int at = 0; at < ALL; at++) {
        places[at] = places[at] == NONE ? NONE : 2;
    }
}

Test(holding, follows_its_changes_and_leaves_a_snapshot_alone)
{
    const struct consumer_holding *frozen = NULL;
    for (int round = 0; round < 1000; round++) {
        if (round % 20 == 0) {
            editions_freeze(&editions);
            frozen = holding;
        }
        (below(20) == 0 ? revoke_all : patch)();
        holding_check(holding);
        compare(0);
        compare(1);
        if (round % 20 == 5) {
            holding_check(frozen);
            editions_release(&editions, SIZE_MAX);
        }
    }
    holding_drop(&editions, holding);
    editions_close(&editions);
}
