/* Chooses the standbys of each shard (standbys.h), once its owner is planned. In this order, a
 * standby should be:
 *
 * 1. in another rack than the owner;
 * 2. the member that would get the least, for its capacity, if the owner were lost;
 * 3. the member with the fewest standbys for its capacity.
 *
 * A move costs a reload. So an owner's standbys stay, unless one is in the wrong rack or a member
 * has far more than the mean. They are then evened out, so that the next change moves none. Shards
 * count by their weights if the assignor uses those.
 *
 * A copy that a member has before this step is afterwards in one of three states. It is *kept* if
 * it fills one of its shard's slots. It is *outgoing* if it has lost its slot, as on an ejected
 * member, but stays until the slots have ready copies. Otherwise it is dropped. */
#include "rpc/base/minmax.h"
#include "server/core/group/consumer/placement/placement_steps.h"
#include "server/core/group/consumer/subscription/assignable_shards.h"

/* Relative to the mean. Racks of different sizes alone make the totals uneven. */
constexpr double FAR_ABOVE_FOR_OWNER = 1.25;
constexpr double FAR_ABOVE_IN_TOTAL = 1.75;
/* In a larger group, each choice is among so many members, which take turns. */
constexpr int32_t CANDIDATES_MAX = 64;

/* The members that may become a standby for one kind of shard. */
struct pool {
    int32_t *members; /* NULL: not listed yet */
    int32_t count;
    int32_t next;
    bool has_full;    /* the last search has met a member without room */
    bool is_one_rack; /* all that are left are in the same rack */
};

struct chooser {
    const struct placement_run *run;
    int32_t wanted;     /* standbys for each shard */
    int32_t *slots;     /* [wanted] members for each shard, or NO_MEMBER */
    int32_t *outgoing;  /* per shard: how many such copies it has */
    struct pool *pools; /* per kind */

    /* Per member. */
    int32_t *room;     /* for how many more shards it may be the standby */
    int64_t *total;    /* the weight of the shards for which it is */
    int64_t *of_owner; /* the part of that which belongs to the owner whose turn it is */

    bool is_uneven; /* that owner's standbys are being evened out */
};

static int32_t *slots_of(const struct chooser *chooser, const struct placed_shard *shard)
{
    return &chooser->slots[(shard - chooser->run->shards) * chooser->wanted];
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
    if (shard->planned == member || chooser->room[member] == 0) {
        return false;
    }
    return may_have_standby(run->job, shard) && placement_may_own(run, member, shard);
}

typedef void copy_fn(const struct chooser *chooser,
                     const struct placed_shard *shard,
                     int32_t member);

/* Visits those of the member's [copies] that may stay, in the order of the shards. */
static void each_copy(const struct chooser *chooser,
                      int32_t member,
                      struct range_set copies,
                      copy_fn *visit)
{
    const struct placement_run *run = chooser->run;
    for (int32_t i = 0; i < copies.count; i++) {
        struct range range = copies.ranges[i];
        int32_t topic = placement_topic_index(run->job, range.topic);
        for (int32_t p = range.first; p < range.first + range.count; p++) {
            const struct placed_shard *shard = placement_shard(run, topic, p);
            if (shard != nullptr && may_stay(chooser, shard, member)) {
                visit(chooser, shard, member);
            }
        }
    }
}

static void keep(const struct chooser *chooser, const struct placed_shard *shard, int32_t member)
{
    int32_t *slots = slots_of(chooser, shard);
    for (int32_t i = 0; i < chooser->wanted; i++) {
        if (slots[i] == NO_MEMBER) {
            slots[i] = member;
            chooser->room[member]--;
            chooser->total[member] += placement_weight_of(chooser->run, shard);
            return;
        }
    }
}

/* A shard has more copies than slots if an ejection has ended early, so the ready ones come first.
 */
static void keep_all(const struct chooser *chooser)
{
    const struct placement_run *run = chooser->run;
    const struct plan_standbys *has = run->job->plan->standbys;
    for (int32_t i = 0; i < run->members_count; i++) {
        if (can_stand_by(run, i) && !run->members[i].is_ejected) {
            each_copy(chooser, i, range_set_and(run->scratch, &has[i].before, &has[i].ready), keep);
        }
    }
    for (int32_t i = 0; i < run->members_count; i++) {
        if (can_stand_by(run, i) && !run->members[i].is_ejected) {
            each_copy(chooser, i, range_set_minus(run->scratch, &has[i].before, &has[i].ready),
                      keep);
        }
    }
}

/* Each outgoing copy stands in for a slot that is empty. One that is ready also stands in for a
 * slot whose copy is not. Call it when the slots are final. */
static void keep_outgoing(const struct chooser *chooser,
                          const struct placed_shard *shard,
                          int32_t member)
{
    const struct placement_run *run = chooser->run;
    struct plan_standbys *standbys = run->job->plan->standbys;
    bool is_ready = placement_set_has(run, &standbys[member].ready, shard);
    const int32_t *slots = slots_of(chooser, shard);
    int32_t lacking = 0;
    for (int32_t i = 0; i < chooser->wanted; i++) {
        if (slots[i] == NO_MEMBER) {
            lacking++;
            continue;
        }
        bool is_loading = !placement_set_has(run, &standbys[slots[i]].ready, shard);
        if (is_ready && is_loading) {
            lacking++;
        }
    }

    int32_t *outgoing = &chooser->outgoing[shard - run->shards];
    if (*outgoing < lacking) {
        (*outgoing)++;
        chooser->room[member]--;
        placement_set_push(run, &standbys[member].after, shard);
        run->job->plan->has_outgoing_copies = true;
    }
}

/* ---- Finding a new standby ---- */

/* What a member's standbys weigh for its capacity. Lower is better, field by field. */
struct rating {
    bool shares_rack;
    double of_owner, total;
};

/* The rating after the member has got [more] weight. */
static struct rating rate(const struct chooser *chooser,
                          const struct placed_shard *shard,
                          int32_t member,
                          int64_t more)
{
    double capacity = chooser->run->members[member].capacity;
    return (struct rating){shares_rack(chooser->run, member, shard),
                           (double)(chooser->of_owner[member] + more) / capacity,
                           (double)(chooser->total[member] + more) / capacity};
}

static bool is_better(struct rating a, struct rating b)
{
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
    for (int32_t i = 0; i < run->members_count; i++) {
        /* These would take over no shard. */
        bool is_unfit = plan_is_draining(&run->members[i]) || run->members[i].is_ejected;
        if (can_stand_by(run, i) && !is_unfit && chooser->room[i] > 0 &&
            placement_may_own_kind(run, i, kind)) {
            pool->members[pool->count++] = i;
        }
    }
    return pool;
}

/* A full member leaves the pool, so that a search does not meet it again and again. */
static void remove_full(const struct chooser *chooser, struct pool *pool)
{
    int32_t kept = 0;
    for (int32_t i = 0; i < pool->count; i++) {
        if (chooser->room[pool->members[i]] > 0) {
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
    struct rating rating = rate(chooser, shard, member, placement_weight_of(chooser->run, shard));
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
        if (seen >= CANDIDATES_MAX && (has_other_rack || pool->is_one_rack)) {
            return choice;
        }
        pool->next = (pool->next + 1) % pool->count;
        int32_t member = pool->members[pool->next];
        if (chooser->room[member] > 0) {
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

/* Whether a rating is far above the mean of the members that were compared. */
static bool is_far_above(struct rating rating, const struct choice *choice)
{
    struct sums sums = choice->sums[rating.shares_rack];
    double capacity = (double)sums.capacity;
    return rating.of_owner * capacity > FAR_ABOVE_FOR_OWNER * (double)sums.of_owner ||
           rating.total * capacity > FAR_ABOVE_IN_TOTAL * (double)sums.total;
}

/* ---- The shards of one owner ---- */

/* Adds the shard to the member's counts, or removes it if [sign] is -1. */
static void count(struct chooser *chooser,
                  const struct placed_shard *shard,
                  int32_t member,
                  int32_t sign)
{
    int64_t weight = sign * placement_weight_of(chooser->run, shard);
    chooser->room[member] -= sign;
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

static void improve(struct chooser *chooser, const struct placed_shard *shard, int32_t *slot)
{
    /* The shard may need its copy before the move is complete, as when a rack fails bit by bit. */
    if (*slot == NO_MEMBER || shard->planned != shard->target) {
        return;
    }
    struct choice choice = choose(chooser, shard);
    struct rating here = rate(chooser, shard, *slot, 0);
    if (choice.best == NO_MEMBER || !is_better(choice.rating, here)) {
        return;
    }

    bool is_wrong_rack = here.shares_rack != choice.rating.shares_rack;
    /* Without this shard, since one more or less is no reason. */
    struct rating without = rate(chooser, shard, *slot, -placement_weight_of(chooser->run, shard));
    if (!is_wrong_rack && is_far_above(without, &choice)) {
        chooser->is_uneven = true;
    }
    if (is_wrong_rack || chooser->is_uneven) {
        count(chooser, shard, *slot, -1);
        *slot = choice.best;
        count(chooser, shard, *slot, 1);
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

static void add_and_move(struct chooser *chooser)
{
    const struct assignor_assignment *owned = placement_collect_planned(chooser->run);
    for (int32_t i = 0; i < chooser->run->members_count; i++) {
        chooser->is_uneven = false;
        each_slot(chooser, &owned[i], begin_turn);
        /* New standbys come first, since they may restore the spread without a move. */
        each_slot(chooser, &owned[i], fill);
        /* This takes the longest, so no takeover waits for it. A trial follows each target. */
        if (chooser->run->job->is_for_standbys) {
            each_slot(chooser, &owned[i], improve);
        }
        each_slot(chooser, &owned[i], end_turn);
    }
}

/* ---- The step ---- */

static struct chooser chooser_new(const struct placement_run *run)
{
    const struct placement_input *input = run->job->placement;
    size_t weights_size = (size_t)run->members_count * sizeof(int64_t);
    return (struct chooser){
        .run = run,
        .wanted = input->standbys,
        .slots = placement_ints(run, run->shards_count * input->standbys, NO_MEMBER),
        .outgoing = placement_ints(run, run->shards_count, 0),
        .pools = arena_alloc(run->scratch, (size_t)run->kinds_count * sizeof(struct pool)),
        .room =
            placement_ints(run, run->members_count, min(input->max_shards, LIMIT_STANDBY_SHARDS)),
        .total = arena_alloc(run->scratch, weights_size),
        .of_owner = arena_alloc(run->scratch, weights_size),
    };
}

void placement_choose_standbys(const struct placement_run *run)
{
    struct plan_standbys *standbys = run->job->plan->standbys;
    if (standbys == nullptr) {
        return;
    }
    struct chooser chooser = chooser_new(run);
    keep_all(&chooser);
    /* A shard that seems to lack a standby may have one that this leader has not heard of. */
    if (!run->job->placement->awaits_copies) {
        add_and_move(&chooser);
    }
    for (int32_t i = 0; i < run->members_count; i++) {
        if (can_stand_by(run, i) && run->members[i].is_ejected) {
            each_copy(&chooser, i, standbys[i].before, keep_outgoing);
        }
    }

    for (int32_t i = 0; i < run->shards_count; i++) {
        const int32_t *slots = slots_of(&chooser, &run->shards[i]);
        for (int32_t k = 0; k < chooser.wanted; k++) {
            if (slots[k] != NO_MEMBER) {
                placement_set_push(run, &standbys[slots[k]].after, &run->shards[i]);
            }
        }
    }
}
