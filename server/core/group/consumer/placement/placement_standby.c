/* Chooses the standbys of each shard (standbys.h), once its owner is planned. In this order, a
 * standby should be:
 *
 * 1. below its *bound*, which is twice its share of the copies, unless the group has max_shards;
 * 2. not the old owner of a shard that is moving, since that can load no copy until it has moved;
 * 3. in another rack than the owner;
 * 4. the member that would get the least, for its capacity, if the owner were lost;
 * 5. the member with the fewest standbys for its capacity.
 *
 * A move costs a reload. So a standby stays, unless its member is above its bound, is in the wrong
 * rack, or has far more than the mean. Shards count by their weights if the assignor uses those,
 * except towards the bound.
 *
 * Each shard has a *slot* for each standby that it wants. A copy that fills one is KEPT
 * (standby_copies.h). One that loses its slot, because it moves or its member is ejected, is
 * OUTGOING until the slots have ready copies, for at most their members' prepare timeout. */
#include "rpc/base/minmax.h"
#include "server/core/group/consumer/placement/placement_steps.h"
#include "server/core/group/consumer/subscription/assignable_shards.h"

/* Relative to the mean. Racks of different sizes alone make the totals uneven. */
constexpr double FAR_ABOVE_FOR_OWNER = 1.25;
constexpr double FAR_ABOVE_IN_TOTAL = 1.75;
/* Relative to the best other member, if all exceed their bounds. */
constexpr double FAR_ABOVE_BEYOND_BOUND = 1.25;
/* A member's bound, in its shares for each standby. */
constexpr int64_t BOUND_SHARES = 2;
/* In a larger group, each choice is among so many members, which take turns. */
constexpr int32_t CANDIDATES_MAX = 64;

/* The members that may become a standby for one kind of shard. */
struct pool {
    int32_t *members; /* NULL: not listed yet */
    int32_t count;
    int32_t next;
    bool has_full;    /* the last search has met a member without room */
    bool is_one_rack; /* all that are left are in the same rack */
    bool spans_racks; /* they are not, if those without room are included */
};

struct outgoing {
    int32_t member;
    int64_t due_ms;
};

struct chooser {
    const struct placement_run *run;
    int32_t wanted;            /* standbys for each shard */
    int32_t *slots;            /* [wanted] members for each shard, or NO_MEMBER */
    struct outgoing *outgoing; /* up to [wanted] for each shard */
    int32_t *outgoing_count;   /* per shard */
    struct pool *pools;        /* per kind */
    int32_t copies_max;        /* of any member, even if a shard then has no standby */

    /* Per member. */
    int32_t *bound;
    int32_t *kept;     /* how many slots it fills */
    int32_t *leaving;  /* how many outgoing copies it has */
    int64_t *total;    /* the weight of the shards for which it is */
    int64_t *of_owner; /* the part of that which belongs to the owner whose turn it is */

    bool is_uneven; /* that owner's standbys are being evened out */
};

static int32_t *slots_of(const struct chooser *chooser, const struct placed_shard *shard)
{
    return &chooser->slots[(shard - chooser->run->shards) * chooser->wanted];
}

static int32_t copies_of(const struct chooser *chooser, int32_t member)
{
    return chooser->kept[member] + chooser->leaving[member];
}

static bool has_room(const struct chooser *chooser, int32_t member)
{
    return copies_of(chooser, member) < chooser->copies_max;
}

static bool shares_rack(const struct placement_run *run,
                        int32_t member,
                        const struct placed_shard *shard)
{
    const struct placement_labels *labels = run->job->placement->labels;
    return labels[member].rack.len > 0 &&
           span_equal(labels[member].rack, labels[shard->planned].rack);
}

static bool can_stand_by(const struct placement_run *run, int32_t member)
{
    return run->job->plan->standbys[member].is_known &&
           plan_is_active_and_present(&run->members[member]);
}

/* ---- The standbys that stay ---- */

/* A copy from before a pause could be ahead of the offset that a seek sets. A back-off changes no
 * offset. */
static bool may_have_standby(const struct job *job, const struct placed_shard *shard)
{
    if (!shard->is_withheld) {
        return true;
    }
    if (job->without_backoffs == nullptr) {
        return false;
    }
    return assignable_shards_withheld(&job->without_backoffs[shard->topic], shard->partition, 1) ==
           0;
}

static bool may_stay(const struct chooser *chooser,
                     const struct placed_shard *shard,
                     int32_t member)
{
    const struct placement_run *run = chooser->run;
    if (shard->planned == member || !has_room(chooser, member)) {
        return false;
    }
    return may_have_standby(run->job, shard) && placement_may_own(run, member, shard);
}

/* Returns false if the shard has no empty slot. */
static bool keep(const struct chooser *chooser, const struct placed_shard *shard, int32_t member)
{
    int32_t *slots = slots_of(chooser, shard);
    for (int32_t i = 0; i < chooser->wanted; i++) {
        if (slots[i] == NO_MEMBER) {
            slots[i] = member;
            chooser->kept[member]++;
            chooser->total[member] += placement_weight_of(chooser->run, shard);
            return true;
        }
    }
    return false;
}

/* The shortest time after which the copies of an ejected member are looked at again. */
constexpr int32_t EJECTED_REVIEW_MS = 10000;

/* Each outgoing copy stands in for a slot that is empty. One that is ready also stands in for a
 * slot whose copy is not, until it is due. */
static void keep_outgoing(const struct chooser *chooser,
                          const struct placed_shard *shard,
                          int32_t member,
                          const struct standby_copy *copy)
{
    const struct placement_run *run = chooser->run;
    const int32_t *slots = slots_of(chooser, shard);
    int32_t empty = 0;
    int32_t loading = 0;
    int32_t prepare_ms = 0;
    for (int32_t i = 0; i < chooser->wanted; i++) {
        if (slots[i] == NO_MEMBER) {
            empty++;
        } else if (!placement_has_ready_copy(run, slots[i], shard)) {
            loading++;
            prepare_ms = max(prepare_ms, run->members[slots[i]].prepare_ms);
        }
    }

    ptrdiff_t at = shard - run->shards;
    int32_t *count = &chooser->outgoing_count[at];
    int64_t due_ms = PLAN_NEVER;
    if (*count >= empty) {
        int64_t now_ms = run->job->placement->now_ms;
        bool has_deadline = copy->state == COPY_OUTGOING && copy->due_ms != PLAN_NEVER;
        if (run->members[member].is_ejected) {
            /* An ejection ends by itself, so this wait needs no other limit. */
            due_ms = now_ms + max(prepare_ms, EJECTED_REVIEW_MS);
        } else {
            due_ms = has_deadline ? copy->due_ms : now_ms + prepare_ms;
        }
        if (!copy->is_ready || *count >= empty + loading || due_ms <= now_ms) {
            return;
        }
    }
    chooser->outgoing[at * chooser->wanted + *count] = (struct outgoing){member, due_ms};
    (*count)++;
    chooser->leaving[member]++;
}

/* The order in which the copies from before get their shard's slots. After a failover, a shard
 * whose standby was moving has more copies than slots, and none is known to be outgoing. */
enum claim { CLAIM_READY, CLAIM_LOADING, CLAIM_OUTGOING, CLAIM_EJECTED };

static enum claim claim_of(const struct plan_member *member, const struct standby_copy *copy)
{
    if (member->is_ejected) {
        return CLAIM_EJECTED;
    }
    if (copy->state == COPY_OUTGOING) {
        return CLAIM_OUTGOING;
    }
    return copy->is_ready ? CLAIM_READY : CLAIM_LOADING;
}

static void keep_copy(const struct chooser *chooser,
                      int32_t member,
                      const struct standby_copy *copy,
                      enum claim claim)
{
    const struct placed_shard *shard = placement_shard_of_copy(chooser->run, copy);
    if (shard == nullptr || !may_stay(chooser, shard, member)) {
        return;
    }
    bool has_slot = false;
    if (claim != CLAIM_EJECTED) {
        has_slot = keep(chooser, shard, member);
    }
    if (!has_slot && claim >= CLAIM_OUTGOING) {
        keep_outgoing(chooser, shard, member, copy);
    }
}

static void keep_all(const struct chooser *chooser, enum claim claim)
{
    const struct placement_run *run = chooser->run;
    for (int32_t i = 0; i < run->members_count; i++) {
        struct standby_copies before = run->job->plan->standbys[i].before;
        for (int32_t k = 0; k < before.count && can_stand_by(run, i); k++) {
            const struct standby_copy *copy = &before.at[k];
            if (standby_copy_stands_by(copy) && claim_of(&run->members[i], copy) == claim) {
                keep_copy(chooser, i, copy, claim);
            }
        }
    }
}

/* ---- Finding a new standby ---- */

/* What a member's standbys weigh for its capacity. Lower is better, field by field. */
struct rating {
    bool exceeds_bound;
    bool is_old_owner;
    bool shares_rack;
    /* Without the shard in question. If an owner has fewer shards than there are members, the
     * largest ones would otherwise get all of them. */
    double of_owner;
    double total; /* with it */
};

/* Rates the member as the shard's standby, which it [is_now] or would become. */
static struct rating rate(const struct chooser *chooser,
                          const struct placed_shard *shard,
                          int32_t member,
                          bool is_now)
{
    /* Outgoing copies keep new ones out. They displace no others, since they go by themselves. */
    int32_t copies = is_now ? chooser->kept[member] : copies_of(chooser, member) + 1;
    int64_t weight = placement_weight_of(chooser->run, shard);
    int64_t counted = is_now ? weight : 0;
    double capacity = chooser->run->members[member].capacity;
    return (struct rating){copies > chooser->bound[member], member == shard->target,
                           shares_rack(chooser->run, member, shard),
                           (double)(chooser->of_owner[member] - counted) / capacity,
                           (double)(chooser->total[member] - counted + weight) / capacity};
}

static bool is_better(struct rating a, struct rating b)
{
    if (a.exceeds_bound != b.exceeds_bound) {
        return b.exceeds_bound;
    }
    if (a.exceeds_bound) {
        return a.total < b.total; /* memory is short, so nothing else counts */
    }
    if (a.is_old_owner != b.is_old_owner) {
        return b.is_old_owner;
    }
    if (a.shares_rack != b.shares_rack) {
        return b.shares_rack;
    }
    return a.of_owner < b.of_owner || (a.of_owner <= b.of_owner && a.total < b.total);
}

static struct pool *pool_of(const struct chooser *chooser, int32_t kind)
{
    const struct placement_run *run = chooser->run;
    struct pool *pool = &chooser->pools[kind];
    if (pool->members != nullptr) {
        return pool;
    }
    pool->members = placement_ints(run, run->members_count, NO_MEMBER);
    const struct span *rack = nullptr;
    for (int32_t i = 0; i < run->members_count; i++) {
        /* These would take over no shard. */
        bool is_unfit = plan_is_draining(&run->members[i]) || run->members[i].is_ejected;
        if (!can_stand_by(run, i) || is_unfit || !placement_may_own_kind(run, i, kind)) {
            continue;
        }
        if (has_room(chooser, i)) {
            pool->members[pool->count++] = i;
        }
        const struct span *own_rack = &run->job->placement->labels[i].rack;
        pool->spans_racks |= rack != nullptr && !span_equal(*rack, *own_rack);
        rack = own_rack;
    }
    return pool;
}

/* A full member leaves the pool, so that a search does not meet it again and again. */
static void remove_full(const struct chooser *chooser, struct pool *pool)
{
    int32_t kept = 0;
    for (int32_t i = 0; i < pool->count; i++) {
        if (has_room(chooser, pool->members[i])) {
            pool->members[kept++] = pool->members[i];
        }
    }
    pool->count = kept;
    pool->has_full = false;
}

static bool is_standby(const struct chooser *chooser,
                       const struct placed_shard *shard,
                       int32_t member)
{
    const int32_t *slots = slots_of(chooser, shard);
    for (int32_t i = 0; i < chooser->wanted; i++) {
        if (slots[i] == member) {
            return true;
        }
    }
    return false;
}

struct choice {
    int32_t best;         /* neither the shard's owner nor its standby; NO_MEMBER: there is none */
    struct rating rating; /* of that member, with the shard */
    /* Of the members that were compared: [0] outside the owner's rack, and [1] in it. */
    struct sums {
        int64_t capacity, of_owner, total;
    } sums[2];
};

static void compare(const struct chooser *chooser,
                    const struct placed_shard *shard,
                    int32_t member,
                    struct choice *choice)
{
    if (member == shard->planned) {
        return;
    }
    struct rating rating = rate(chooser, shard, member, false);
    struct sums *sums = &choice->sums[rating.shares_rack];
    sums->capacity += chooser->run->members[member].capacity;
    sums->of_owner += chooser->of_owner[member];
    sums->total += chooser->total[member];

    bool is_best = choice->best == NO_MEMBER || is_better(rating, choice->rating);
    if (is_best && !is_standby(chooser, shard, member)) {
        choice->best = member;
        choice->rating = rating;
    }
}

static struct choice choose(const struct chooser *chooser, const struct placed_shard *shard)
{
    struct pool *pool = pool_of(chooser, shard->kind);
    if (pool->has_full) {
        remove_full(chooser, pool);
    }

    struct choice choice = {.best = NO_MEMBER};
    for (int32_t seen = 0; seen < pool->count; seen++) {
        bool has_other_rack = choice.sums[0].capacity > 0;
        bool is_enough = seen >= CANDIDATES_MAX && !choice.rating.exceeds_bound;
        if (is_enough && (has_other_rack || pool->is_one_rack)) {
            return choice;
        }
        pool->next = (pool->next + 1) % pool->count;
        int32_t member = pool->members[pool->next];
        if (has_room(chooser, member)) {
            compare(chooser, shard, member, &choice);
        } else {
            pool->has_full = true;
        }
    }
    if (choice.sums[0].capacity == 0) {
        pool->is_one_rack = true;
    }
    return choice;
}

/* ---- The shards of one owner ---- */

/* Adds the shard to the member's counts, or removes it if [sign] is -1. */
static void count(struct chooser *chooser,
                  const struct placed_shard *shard,
                  int32_t member,
                  int32_t sign)
{
    int64_t weight = sign * placement_weight_of(chooser->run, shard);
    chooser->kept[member] += sign;
    chooser->total[member] += weight;
    chooser->of_owner[member] += weight;
}

static void fill(struct chooser *chooser, const struct placed_shard *shard, int32_t *slot)
{
    if (*slot != NO_MEMBER) {
        return;
    }
    *slot = choose(chooser, shard).best;
    if (*slot != NO_MEMBER) {
        count(chooser, shard, *slot, 1);
    }
}

static void move(struct chooser *chooser,
                 const struct placed_shard *shard,
                 int32_t *slot,
                 int32_t to)
{
    const struct placement_run *run = chooser->run;
    int32_t from = *slot;
    count(chooser, shard, from, -1);
    *slot = to;
    count(chooser, shard, to, 1);

    const struct standby_copy *copy = standby_copies_find(
        run->job->plan->standbys[from].before, run->job->topics[shard->topic], shard->partition);
    if (copy != nullptr && copy->is_ready) {
        keep_outgoing(chooser, shard, from, copy);
    }
}

static void improve(struct chooser *chooser, const struct placed_shard *shard, int32_t *slot)
{
    /* The shard may need its copy before the move is complete, as when a rack fails bit by bit. */
    if (*slot == NO_MEMBER || shard->planned != shard->target) {
        return;
    }
    /* One of its standbys moves at a time. A trial follows the end of that move. */
    if (chooser->outgoing_count[shard - chooser->run->shards] > 0) {
        return;
    }
    struct choice choice = choose(chooser, shard);
    struct rating here = rate(chooser, shard, *slot, true);
    if (choice.best == NO_MEMBER || !is_better(choice.rating, here)) {
        return;
    }

    if (here.exceeds_bound) {
        bool is_much_fuller = here.total > FAR_ABOVE_BEYOND_BOUND * choice.rating.total;
        if (!choice.rating.exceeds_bound || is_much_fuller) {
            move(chooser, shard, slot, choice.best);
        }
        return;
    }

    if (here.shares_rack != choice.rating.shares_rack) {
        move(chooser, shard, slot, choice.best);
        return;
    }

    /* Both leave out this shard, since one more or less is no reason. */
    struct sums sums = choice.sums[here.shares_rack];
    double capacity = (double)sums.capacity;
    double others = (double)(chooser->total[*slot] - placement_weight_of(chooser->run, shard)) /
                    chooser->run->members[*slot].capacity;
    bool is_overfull = others * capacity > FAR_ABOVE_IN_TOTAL * (double)sums.total;
    bool is_uneven = here.of_owner * capacity > FAR_ABOVE_FOR_OWNER * (double)sums.of_owner;
    /* Equal shards are evened out to the mean, so that the next change moves none. With weights,
     * each move would leave a reason for another. */
    if (chooser->run->job->assignor != ASSIGNOR_WEIGHTED) {
        chooser->is_uneven |= is_uneven;
        is_uneven = chooser->is_uneven && here.of_owner * capacity > (double)sums.of_owner;
    }

    /* A move must lessen what is wrong. In a large group, some member is always a little better. */
    bool evens_owner = is_uneven && choice.rating.of_owner < here.of_owner;
    bool evens_total = is_overfull && choice.rating.total < here.total;
    if (evens_owner || evens_total) {
        move(chooser, shard, slot, choice.best);
    }
}

static void begin_turn(struct chooser *chooser, const struct placed_shard *shard, int32_t *slot)
{
    if (*slot != NO_MEMBER) {
        chooser->of_owner[*slot] += placement_weight_of(chooser->run, shard);
    }
}

static void end_turn(struct chooser *chooser, const struct placed_shard *, int32_t *slot)
{
    if (*slot != NO_MEMBER) {
        chooser->of_owner[*slot] = 0;
    }
}

typedef void slot_fn(struct chooser *chooser, const struct placed_shard *shard, int32_t *slot);

static void each_slot(struct chooser *chooser,
                      const struct assignor_assignment *owned,
                      slot_fn *visit)
{
    for (int32_t i = 0; i < owned->range_count; i++) {
        struct assignor_range range = owned->ranges[i];
        for (int32_t p = range.first; p < range.first + range.count; p++) {
            const struct placed_shard *shard = placement_shard(chooser->run, range.topic, p);
            for (int32_t k = 0; k < chooser->wanted; k++) {
                visit(chooser, shard, &slots_of(chooser, shard)[k]);
            }
        }
    }
}

/* Visits all slots, owner by owner. */
static void take_turns(struct chooser *chooser,
                       const struct assignor_assignment *owned,
                       slot_fn *visit)
{
    for (int32_t i = 0; i < chooser->run->members_count; i++) {
        chooser->is_uneven = false;
        each_slot(chooser, &owned[i], begin_turn);
        each_slot(chooser, &owned[i], visit);
        each_slot(chooser, &owned[i], end_turn);
    }
}

/* ---- The step ---- */

/* A member's share is what its capacity is due. If requirements, weights or pins give it more
 * shards than that, it is their number. */
static int32_t *find_bounds(const struct placement_run *run)
{
    const struct placement_input *input = run->job->placement;
    int32_t *bounds = placement_ints(run, run->members_count, INT32_MAX);
    if (input->max_shards != INT32_MAX) {
        return bounds;
    }
    int64_t shards = 0;
    int64_t capacity = 0;
    for (int32_t i = 0; i < run->shards_count; i++) {
        shards += may_have_standby(run->job, &run->shards[i]);
    }
    for (int32_t i = 0; i < run->members_count; i++) {
        capacity += run->members[i].role == PLAN_ACTIVE ? run->members[i].capacity : 0;
    }

    int64_t shares = BOUND_SHARES * input->standbys;
    for (int32_t i = 0; i < run->members_count && capacity > 0; i++) {
        int64_t due = shards * run->members[i].capacity; /* times [capacity] */
        int64_t owned = range_set_partitions(&run->members[i].shards);
        bool has_more = owned > (due + capacity - 1) / capacity;
        int64_t bound = has_more ? shares * owned : (shares * due + capacity - 1) / capacity;
        bounds[i] = (int32_t)min(bound, INT32_MAX);
    }
    return bounds;
}

static struct chooser chooser_new(const struct placement_run *run)
{
    const struct placement_input *input = run->job->placement;
    int32_t slots_count = run->shards_count * input->standbys;
    size_t weights_size = (size_t)run->members_count * sizeof(int64_t);
    return (struct chooser){
        .run = run,
        .wanted = input->standbys,
        .slots = placement_ints(run, slots_count, NO_MEMBER),
        .outgoing = arena_alloc_raw(run->scratch, (size_t)slots_count * sizeof(struct outgoing)),
        .outgoing_count = placement_ints(run, run->shards_count, 0),
        .pools = arena_alloc(run->scratch, (size_t)run->kinds_count * sizeof(struct pool)),
        .copies_max = min(input->max_shards, LIMIT_STANDBY_SHARDS),
        .bound = find_bounds(run),
        .kept = placement_ints(run, run->members_count, 0),
        .leaving = placement_ints(run, run->members_count, 0),
        .total = arena_alloc(run->scratch, weights_size),
        .of_owner = arena_alloc(run->scratch, weights_size),
    };
}

static void write_copies(const struct chooser *chooser, int32_t at)
{
    const struct placement_run *run = chooser->run;
    const struct placed_shard *shard = &run->shards[at];
    struct placement_plan *plan = run->job->plan;
    uint64_t topic = run->job->topics[shard->topic];
    for (int32_t i = 0; i < chooser->wanted; i++) {
        int32_t member = slots_of(chooser, shard)[i];
        if (member == NO_MEMBER) {
            continue;
        }
        bool is_beside_owner = shard->planned != NO_MEMBER && shares_rack(run, member, shard) &&
                               pool_of(chooser, shard->kind)->spans_racks;
        struct standby_copies *after = &plan->standbys[member].after;
        after->at[after->count++] = (struct standby_copy){topic, shard->partition, COPY_KEPT,
                                                          .is_beside_owner = is_beside_owner};
    }
    for (int32_t i = 0; i < chooser->outgoing_count[at]; i++) {
        struct outgoing outgoing = chooser->outgoing[at * chooser->wanted + i];
        struct standby_copies *after = &plan->standbys[outgoing.member].after;
        after->at[after->count++] = (struct standby_copy){topic, shard->partition, COPY_OUTGOING,
                                                          .due_ms = outgoing.due_ms};
        plan->outgoing_due_ms = min(plan->outgoing_due_ms, outgoing.due_ms);
    }
}

void placement_choose_standbys(const struct placement_run *run)
{
    struct placement_plan *plan = run->job->plan;
    if (plan->standbys == nullptr) {
        return;
    }
    struct chooser chooser = chooser_new(run);
    const struct assignor_assignment *owned = placement_collect_planned(run);
    keep_all(&chooser, CLAIM_READY);
    keep_all(&chooser, CLAIM_LOADING);
    keep_all(&chooser, CLAIM_OUTGOING);

    /* A shard that seems to lack a standby may have one that this leader has not heard of. */
    bool knows_all = !run->job->placement->awaits_copies;
    /* New standbys come before moves, which would take their room and may then be needless. */
    if (knows_all) {
        take_turns(&chooser, owned, fill);
    }
    keep_all(&chooser, CLAIM_EJECTED); /* only now is it known which slots stay empty */
    /* This takes the longest, so no takeover waits for it. A trial follows each target. */
    if (knows_all && run->job->is_for_standbys) {
        take_turns(&chooser, owned, improve);
    }

    for (int32_t i = 0; i < run->members_count; i++) {
        size_t size = (size_t)copies_of(&chooser, i) * sizeof(struct standby_copy);
        plan->standbys[i].after.at = arena_alloc_raw(&plan->arena, size);
    }
    for (int32_t i = 0; i < run->shards_count; i++) {
        write_copies(&chooser, i);
    }
}
