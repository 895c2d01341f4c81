#include "server/core/consumer/difference.h"

#include "server/core/facts/target_marks.h"
#include "server/core/live/spread.h"

enum { RUNS_PER_STEP = 8 }; /* so many runs count as one step of a pace */

struct difference_basis difference_basis_of(const struct group *group, const struct member *member)
{
    const struct consumer_holding *holding = member->consumer->holding;
    return (struct difference_basis){
        .group = group->id,
        .member = member->id,
        .facts = member_hash(member),
        .holding = holding == NULL ? 0 : holding->hash,
        .target = consumer_target_hash_of(group, member),
        .assignment_epoch = group->consumer->assignment_epoch,
    };
}

bool difference_basis_holds(const struct difference_basis *basis,
                            const struct group *group,
                            const struct member *member)
{
    struct difference_basis now = difference_basis_of(group, member);
    return now.facts == basis->facts && now.holding == basis->holding &&
           now.target == basis->target && now.assignment_epoch == basis->assignment_epoch;
}

int32_t difference_count_runs(const struct group *group, const struct member *member)
{
    struct held_runs owned = consumer_owned(member);
    if (owned.count == 0) {
        return 0;
    }
    const struct held_run *last = held_runs_from(owned, owned.count - 1).at;
    return owned.count +
           runs_before(consumer_target_of(group, member), last->topic, last->first + last->count);
}

/* ---- The walk ---- */

/* A walk through what the member owns. */
struct walk {
    struct held_runs rest;
    int32_t passed; /* partitions of its first run */
    int32_t unlike; /* walk_page() where it last differed from the target; INT32_MAX: nowhere */
};

/* The number of the present page. It counts down to 1; 0: the list has no pages. */
static inline int32_t walk_page(const struct walk *walk)
{
    return walk->rest.page == NULL ? 0 : walk->rest.page->pages_behind + 1;
}

static inline struct run walk_peek(const struct walk *walk)
{
    const struct held_run *run = walk->rest.at;
    return walk->rest.count == 0
               ? (struct run){UINT64_MAX, 0, 0}
               : (struct run){run->topic, run->first + walk->passed, run->count - walk->passed};
}

static inline void walk_on(struct walk *walk, int32_t partitions)
{
    walk->passed += partitions;
    if (walk->passed == walk->rest.at->count) {
        held_runs_next(&walk->rest);
        walk->passed = 0;
    }
}

static inline int32_t least(int32_t a, int32_t b)
{
    return a < b ? a : b;
}

/* The walk is at the beginning of [wanted]. Passes as much of that as the member owns without a
 * gap in the present page, and returns how many partitions those are. */
static inline int32_t walk_along(struct walk *walk, struct run wanted)
{
    const struct held_page *solid = held_runs_solid_page(&walk->rest);
    if (solid != NULL && walk->passed == 0 && solid->partitions <= wanted.count) {
        held_runs_step(&walk->rest, solid->count);
        return solid->partitions;
    }
    const struct held_run *run = walk->rest.at;
    const struct held_run *last = run + (walk->rest.count - walk->rest.beyond - 1);
    uintptr_t ahead = held_runs_ahead(&walk->rest);
    int32_t end = wanted.first + wanted.count;
    for (;; run++) {
        runs_expect(run, ahead);
        if (run == last || run[1].first != run->first + run->count || run[1].first >= end ||
            run[1].topic != wanted.topic) {
            break;
        }
    }
    held_runs_step(&walk->rest, (int32_t)(run - walk->rest.at));
    end = least(end, run->first + run->count);
    walk->passed = 0;
    walk_on(walk, end - run->first);
    return end - wanted.first;
}

/* Passes the runs of the target from [at] on that the member owns as they are, as far as they are
 * of the same topic as the one before, and end before [end]. Returns the place of the next one. */
static inline int32_t pass_same(struct walk *walk, struct runs target, int32_t at, int32_t end)
{
    const struct held_run *owned = walk->rest.at;
    int32_t in_page = walk->rest.count - walk->rest.beyond;
    int32_t most = walk->passed > 0 ? 0 : least(in_page, target.count - at);
    uintptr_t ahead = held_runs_ahead(&walk->rest);
    int32_t same = 0;
    while (same < most && target.at[at + same].topic == target.at[at - 1].topic &&
           memcmp(&target.at[at + same], &owned[same], sizeof *target.at) == 0 &&
           owned[same].first + owned[same].count <= end) {
        runs_expect(&target.at[at + same], RUNS_AHEAD);
        runs_expect(&owned[same], ahead);
        same++;
    }
    if (same > 0) {
        held_runs_step(&walk->rest, same);
    }
    at += same;
    /* Behind a page that differs, the marks would mostly tell that the next one does, too. */
    if (walk->rest.beyond > 0 && walk->passed == 0 && at < target.count &&
        walk->unlike - walk_page(walk) > 1 && target.at[at].topic == target.at[at - 1].topic) {
        at = target_marks_pass(target, at, end, &walk->rest);
    }
    return at;
}

/* ---- The two sides ---- */

struct side {
    struct run_set set;
    int32_t page; /* walk_page() of the last run */
    int32_t pages;
    int32_t splits;
    bool has_more;
};

/* Whether the side has room for a run at the place of the walk. */
static inline bool side_takes(struct side *side, struct walk *walk)
{
    side->pages += side->page != walk_page(walk);
    side->page = walk->unlike = walk_page(walk);
    side->has_more = side->has_more || side->set.count == side->set.cap ||
                     side->pages > LIMIT_STEP_PAGES || side->splits > LIMIT_STEP_RUNS;
    return !side->has_more;
}

/* Passes so many partitions. They do not become one with the last run, so that the set shows how
 * many of the member's runs a step changes. */
static inline void add_surplus(struct side *side, struct walk *walk, int32_t count)
{
    struct run run = walk_peek(walk);
    side->splits += count < walk->rest.at->count;
    if (side_takes(side, walk)) {
        side->set.runs[side->set.count++] = (struct run){run.topic, run.first, count};
        walk_on(walk, count);
    }
}

/* ---- The whole ---- */

struct comparison {
    struct topic_view view;
    struct runs target;
    struct walk walk;
    struct side surplus, lacking;
};

/* The run at [at] of the target, as far as it counts. [*end] stays from one run to the next. */
static inline struct run wanted_at(struct topic_view *view,
                                   struct runs target,
                                   int32_t at,
                                   int32_t *end)
{
    struct run run = target.at[at];
    if (at == 0 || target.at[at - 1].topic != run.topic) {
        *end = topic_view_partitions(view, run.topic);
    }
    run.count = run.first + run.count > *end ? *end - run.first : run.count;
    return run;
}

/* The place of the first run behind the topic of the one at [at]. */
static int32_t pass_topic(struct runs target, int32_t at)
{
    struct runs rest = {target.at + at, target.count - at};
    return at + runs_before(rest, rest.at->topic, INT32_MAX);
}

/* Walks to the end of a run of the target. That needs no pause, since LIMIT_PARTITIONS bounds a
 * topic. A side never grows, since it takes only what fits. */
static inline void compare_run(struct comparison *all, struct run wanted)
{
    struct walk *walk = &all->walk;
    while (wanted.count > 0 && !all->surplus.has_more) {
        struct run owned = walk_peek(walk);
        int32_t gap = owned.topic == wanted.topic  ? owned.first - wanted.first
                      : owned.topic < wanted.topic ? -INT32_MAX
                                                   : INT32_MAX;
        if (gap < 0) {
            add_surplus(&all->surplus, walk, least(owned.count, -gap));
            continue;
        }
        int32_t count = gap == 0 ? walk_along(walk, wanted) : least(wanted.count, gap);
        if (gap > 0 && side_takes(&all->lacking, walk)) {
            run_set_push(&all->lacking.set, NULL, (struct run){wanted.topic, wanted.first, count});
        }
        wanted.first += count;
        wanted.count -= count;
    }
}

/* Finds the facts again after a pause. False: the basis has changed. */
static bool resume(struct comparison *all, const struct difference_basis *basis)
{
    const struct group_slot *slot = state_group_by_id(all->view.state, basis->group);
    const struct member *member = slot == NULL || slot->facts->consumer == NULL
                                      ? NULL
                                      : group_member_by_id(slot->facts, basis->member);
    if (member == NULL || !difference_basis_holds(basis, slot->facts, member)) {
        return false;
    }
    struct held_runs owned = consumer_owned(member);
    all->view = topic_view_of(all->view.state, slot->facts, member, all->view.named);
    all->target = consumer_target_of(slot->facts, member);
    all->walk.rest = held_runs_from(owned, owned.count - all->walk.rest.count);
    return true;
}

/* A large member mostly has its target, so this passes most of its pages unread, and copies no run
 * that it keeps. Only pages that mix topics, or that differ, are read. */
bool difference_find_paced(struct topic_view view,
                           struct reconcile_difference *found,
                           struct pace *pace)
{
    struct difference_basis basis = difference_basis_of(view.group, view.member);
    struct comparison all = {
        .view = view,
        .target = consumer_target_of(view.group, view.member),
        .walk = {.rest = consumer_owned(view.member), .unlike = INT32_MAX},
        .surplus.set = {found->surplus.runs, 0, found->surplus.cap},
        .lacking.set = {found->lacking.runs, 0, found->lacking.cap},
    };
    struct walk *walk = &all.walk;
    for (int32_t i = 0, end = 0; i < all.target.count && !all.surplus.has_more &&
                                 (walk->rest.count > 0 || !all.lacking.has_more);) {
        int32_t before = walk->rest.count;
        runs_expect(&all.target.at[i], RUNS_AHEAD);
        compare_run(&all, wanted_at(&all.view, all.target, i, &end));
        i = end < 0 ? pass_topic(all.target, i) : pass_same(walk, all.target, i + 1, end);
        if (pace_steps(pace, 1 + (before - walk->rest.count) / RUNS_PER_STEP) &&
            !resume(&all, &basis)) {
            return false;
        }
    }
    while (walk->rest.count > 0 && !all.surplus.has_more) {
        add_surplus(&all.surplus, walk, walk_peek(walk).count);
    }
    int32_t gains = spread_gains(consumer_lists(all.view.member), &all.lacking.set);
    *found = (struct reconcile_difference){all.surplus.set, all.lacking.set, all.surplus.has_more,
                                           all.lacking.has_more || gains < all.lacking.set.count};
    found->lacking.count = gains;
    return true;
}

struct reconcile_difference difference_find(struct topic_view view,
                                            struct difference_room room,
                                            struct arena *arena)
{
    int32_t pieces = /* neither set can have more */
        consumer_owned(view.member).count + consumer_target_of(view.group, view.member).count;
    struct reconcile_difference found = {
        .surplus = run_set_new(arena, least(pieces, room.surplus)),
        .lacking = run_set_new(arena, least(pieces, room.lacking))};
    difference_find_paced(view, &found, NULL);
    return found;
}
