/* Spreads each topic over its subscribers. The earlier steps have decided how many partitions each
 * member gets, and how many move. This one chooses anew which topics they are from.
 *
 * For example, B joins A, which has 4 + 4 partitions of two topics. The earlier steps give B the
 * whole second topic. Exchanging two of these for two of the first leaves 2 + 2 for each, and still
 * only four partitions move. In a stable group every exchange would add moves, so there is none.
 *
 * Each exchange lowers the sum of the squares of the counts, so the search ends. */
#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/core/assignor/uniform_plan.h"

enum {
    NO_TOPIC = -1,
    STEPS_MAX = 100000000, /* looks at a member or a topic; about half a second */
};

/* One member's partitions of one topic. */
struct share {
    int32_t current; /* how many it has now */
    int32_t wanted;  /* how many it will have */
    bool is_subscribed;
};

struct member_shares {
    struct share *of; /* by topic */
    int32_t total;    /* of [wanted] */
    bool is_changed;  /* [wanted] may differ from [current] in some topic */
};

struct search {
    struct member_shares *members; /* by rank */
    int32_t members_count;
    int32_t topics_count;
    int32_t partner; /* the rank that was tried last */
    int64_t steps_left;
};

/* ---- The search ---- */

/* How the number of moves changes if one partition goes from [giver] to [taker]. */
static int added_moves(struct share giver, struct share taker)
{
    bool was_move = giver.wanted > giver.current;
    bool is_move = taker.wanted >= taker.current;
    return (int)is_move - (int)was_move;
}

/* How many partitions can go from [giver] to [taker] while added_moves() stays the same. */
static int32_t transfer_max(struct share giver, struct share taker)
{
    int32_t count = giver.wanted;
    if (giver.wanted > giver.current) {
        count = giver.wanted - giver.current;
    }
    if (taker.wanted < taker.current) {
        count = min(count, taker.current - taker.wanted);
    }
    return count;
}

static void transfer(struct member_shares *giver,
                     struct member_shares *taker,
                     int32_t topic,
                     int32_t count)
{
    giver->of[topic].wanted -= count;
    giver->total -= count;
    giver->is_changed = true;
    taker->of[topic].wanted += count;
    taker->total += count;
    taker->is_changed = true;
}

/* By how many partitions of the topic [member] is ahead of [other]. */
static int64_t lead_of(const struct member_shares *member,
                       const struct member_shares *other,
                       int32_t topic)
{
    return member->of[topic].wanted - other->of[topic].wanted;
}

/* The topic in which [giver] has the largest lead, of those that add at most [moves_max] moves. */
static int32_t find_topic_to_return(struct search *search,
                                    const struct member_shares *giver,
                                    const struct member_shares *taker,
                                    int moves_max)
{
    int32_t best = NO_TOPIC;
    for (int32_t t = 0; t < search->topics_count; t++) {
        bool is_possible = giver->of[t].wanted > 0 && taker->of[t].is_subscribed;
        if (!is_possible || added_moves(giver->of[t], taker->of[t]) > moves_max) {
            continue;
        }
        if (best == NO_TOPIC || lead_of(giver, taker, t) > lead_of(giver, taker, best)) {
            best = t;
        }
    }
    search->steps_left -= search->topics_count;
    return best;
}

/* Lets [ahead] give partitions of the topic to [behind], if that evens them out without adding
 * moves or unbalancing the totals. Returns whether it has. */
static bool exchange(struct search *search,
                     struct member_shares *ahead,
                     struct member_shares *behind,
                     int32_t topic)
{
    int64_t lead = lead_of(ahead, behind, topic);
    bool is_uneven = lead >= 2 && behind->of[topic].is_subscribed;
    /* If both members keep exactly what they have, any transfer between them adds a move. */
    if (!is_uneven || (!ahead->is_changed && !behind->is_changed)) {
        return false;
    }

    /* One of the two has to have a partition more, and it does not matter which. */
    int moves = added_moves(ahead->of[topic], behind->of[topic]);
    if (ahead->total > behind->total && moves <= 0) {
        transfer(ahead, behind, topic, 1);
        return true;
    }

    int32_t other = find_topic_to_return(search, behind, ahead, -moves);
    if (other == NO_TOPIC) {
        return false;
    }
    /* Each pair of partitions lowers both leads by two, so their sum by four. The sum should end up
     * near zero. From 2 it would only change its sign. */
    int64_t leads = lead + lead_of(behind, ahead, other);
    int32_t count = (int32_t)((leads + 1) / 4);
    count = min(count, transfer_max(ahead->of[topic], behind->of[topic]));
    count = min(count, transfer_max(behind->of[other], ahead->of[other]));
    if (count <= 0) {
        return false;
    }
    transfer(ahead, behind, topic, count);
    transfer(behind, ahead, other, count);
    return true;
}

static int32_t lowest_count(struct search *search, int32_t topic)
{
    int32_t lowest = INT32_MAX;
    for (int32_t i = 0; i < search->members_count; i++) {
        if (search->members[i].of[topic].is_subscribed) {
            lowest = min(lowest, search->members[i].of[topic].wanted);
        }
    }
    search->steps_left -= search->members_count;
    return lowest;
}

/* Makes one exchange with the first member that it can. Returns whether there was any.
 *
 * The partners are tried in a circle. Starting with the first each time would pass over those that
 * are already served, which takes quadratic time in a new group. */
static bool exchange_with_any(struct search *search, struct member_shares *member, int32_t topic)
{
    for (int32_t tried = 0; tried < search->members_count; tried++) {
        search->partner = (search->partner + 1) % search->members_count;
        search->steps_left--;
        if (exchange(search, member, &search->members[search->partner], topic)) {
            return true;
        }
    }
    return false;
}

/* Returns whether it has made an exchange. */
static bool even_out_topic(struct search *search, int32_t topic)
{
    bool has_exchanged = false;
    int32_t lowest = lowest_count(search, topic);
    for (int32_t i = 0; i < search->members_count && search->steps_left > 0; i++) {
        struct member_shares *member = &search->members[i];
        if (member->of[topic].wanted - lowest < 2) {
            continue;
        }
        if (exchange_with_any(search, member, topic)) {
            has_exchanged = true;
        } else {
            /* If it has risen, that spares the remaining members a search in vain. */
            lowest = lowest_count(search, topic);
        }
    }
    return has_exchanged;
}

static void even_out(struct search *search)
{
    bool has_exchanged = true;
    while (has_exchanged) {
        has_exchanged = false;
        for (int32_t t = 0; t < search->topics_count && search->steps_left > 0; t++) {
            if (even_out_topic(search, t)) {
                has_exchanged = true;
            }
        }
    }
}

/* ---- From partitions to counts, and back ---- */

static struct member_shares count_shares(const struct uniform_plan *uniform, int32_t rank)
{
    int32_t topics_count = uniform->plan->input->topic_count;
    const struct assignor_assignment *assignment = uniform_assignment_of(uniform, rank);
    struct member_shares member = {
        .of = arena_alloc(uniform->plan->arena, (size_t)topics_count * sizeof *member.of),
        .total = assignment->partition_count,
    };
    for (int32_t r = 0; r < assignment->range_count; r++) {
        member.of[assignment->ranges[r].topic].wanted += assignment->ranges[r].count;
    }
    const struct uniform_member *slot = &uniform->members[rank];
    for (int32_t r = slot->kept_begin; r < slot->kept_end; r++) {
        member.of[uniform->kept.at[r].topic].current += uniform->kept.at[r].count;
    }
    for (int32_t t = 0; t < topics_count; t++) {
        member.of[t].is_subscribed = uniform_edge_of(uniform, rank, t) >= 0;
        if (member.of[t].wanted != member.of[t].current) {
            member.is_changed = true;
        }
    }
    return member;
}

/* Returns the member's partitions above its shares to the pool, highest first. */
static void release_excess(struct uniform_plan *uniform, int32_t rank, struct share *shares)
{
    const struct uniform_member *slot = &uniform->members[rank];
    for (int32_t r = slot->kept_end - 1; r >= slot->kept_begin; r--) {
        struct assignor_range *range = &uniform->kept.at[r];
        struct share *share = &shares[range->topic];
        int32_t count = min(range->count, share->current - share->wanted);
        if (count > 0) {
            range->count -= count;
            share->current -= count;
            assign_pool_free(
                &uniform->plan->pool,
                (struct assignor_range){range->topic, range->first + range->count, count});
        }
    }
}

/* Fills up the member's shares from the pool. [cursors] has one for each topic. */
static void take_missing(struct uniform_plan *uniform,
                         int32_t rank,
                         const struct member_shares *member,
                         struct assign_cursor *cursors)
{
    struct uniform_member *slot = &uniform->members[rank];
    slot->added_begin = uniform->added.count;
    for (int32_t t = 0; t < uniform->plan->input->topic_count; t++) {
        int32_t missing = member->of[t].wanted - member->of[t].current;
        while (missing > 0) {
            struct assignor_range range = {0, 0, 0};
            bool has_range = assign_pool_next(&uniform->plan->pool, &cursors[t], missing, &range);
            ensure(has_range);
            assign_ranges_push(&uniform->added, range);
            missing -= range.count;
        }
    }
    slot->added_end = uniform->added.count;
    slot->held = member->total;
}

static void pick_partitions(struct uniform_plan *uniform, const struct search *search)
{
    const struct assign_plan *plan = uniform->plan;
    int32_t *topics = assign_plan_ints(plan, search->topics_count);
    struct assign_cursor *cursors =
        arena_alloc(plan->arena, (size_t)search->topics_count * sizeof *cursors);
    for (int32_t t = 0; t < search->topics_count; t++) {
        topics[t] = t;
        cursors[t] = (struct assign_cursor){.topics = &topics[t], .topic_count = 1};
    }

    /* All members release before any takes, so that the pool has enough. */
    for (int32_t i = 0; i < search->members_count; i++) {
        release_excess(uniform, i, search->members[i].of);
    }
    assign_ranges_init(&uniform->added, plan->arena, search->members_count);
    for (int32_t i = 0; i < search->members_count; i++) {
        take_missing(uniform, i, &search->members[i], cursors);
    }
}

void uniform_exchange(struct uniform_plan *uniform)
{
    const struct assign_plan *plan = uniform->plan;
    struct search search = {
        .members = arena_alloc(plan->arena, (size_t)plan->member_count * sizeof *search.members),
        .members_count = plan->member_count,
        .topics_count = plan->input->topic_count,
        .steps_left = STEPS_MAX,
    };
    for (int32_t i = 0; i < plan->member_count; i++) {
        search.members[i] = count_shares(uniform, i);
    }
    even_out(&search);
    pick_partitions(uniform, &search);
}
