#include "server/core/consumer/consumer_advance.h"

#include "rpc/schema.h"
#include "server/core/consumer/batch.h"
#include "server/core/consumer/consumer_live.h"
#include "server/core/consumer/consumer_reply.h"
#include "server/core/consumer/consumer_report.h"
#include "server/core/consumer/consumer_seat.h"
#include "server/core/consumer/lost_topic.h"
#include "server/core/consumer/reconcile.h"
#include "server/core/consumer/step_record.h"
#include "server/core/consumer/study.h"
#include "server/core/facts/consumer_owners.h"
#include "server/core/facts/shard_names.h"
#include "server/core/facts/target_marks.h"
#include "server/core/live/gate.h"
#include "server/core/live/live.h"
#include "server/core/live/spread.h"
#include "server/core/store/ids.h"

/* ---- The step ---- */

/* The member is asked about topics in ascending order, and the places say where that has got to. */
struct view {
    const struct coordinator *c;
    const struct group *group;
    const struct member *member;
    const struct consumer_pattern *pattern; /* NULL: the member has none */
    const struct study_topics *named;       /* NULL: its names have not been looked up */
    uint64_t lost_topic;
    size_t place; /* state_topic_in_order() */
    int32_t pattern_place;
    int32_t named_place;
    struct consumer_owners_place owners_place;
    int32_t deleted_met; /* shards of the target; each counts like a run of another member */
};

static struct view view_of(const struct coordinator *c,
                           const struct group *group,
                           const struct member *member)
{
    struct span regex = member->consumer->subscription->regex;
    return (struct view){
        .c = c,
        .group = group,
        .member = member,
        .pattern = span_is_null(regex) ? NULL : consumer_pattern(group, regex),
    };
}

static bool is_free(void *ctx, uint64_t id, int32_t partition, int32_t *end)
{
    struct view *view = ctx;
    if (view->owners_place.met + view->deleted_met >= LIMIT_STEP_OWNERS) {
        return false;
    }
    struct consumer_owners_stretch owner =
        consumer_owners_from(view->group->consumer->owners, id, partition, &view->owners_place);
    *end = owner.end < *end ? owner.end : *end;
    if (owner.member != 0 ? owner.member != view->member->id : id > view->lost_topic) {
        return false;
    }
    if (state_outline(view->c->state, id, &view->place).is_plain) {
        return true;
    }
    /* The target may be older than a shard's deletion. */
    const struct topic *topic = state_topic_in_order(view->c->state, id, &view->place);
    int32_t live_end = shard_names_live_end(topic, partition, *end);
    bool is_live = live_end > partition;
    view->deleted_met += !is_live;
    *end = is_live ? live_end : partition + 1;
    return is_live;
}

/* How many partitions the topic has; -1: it does not exist, or the member does not subscribe to it.
 */
static inline __attribute__((always_inline)) int32_t subscribed(struct view *view, uint64_t id)
{
    const struct state *state = view->c->state;
    struct topic_outline topic = state_outline(state, id, &view->place);
    const struct consumer_pattern *pattern = view->pattern;
    const struct study_topics *named = view->named;
    if (!topic.exists) {
        return -1;
    }
    if (pattern != NULL &&
        ids_pass(pattern->topics, pattern->topics_count, &view->pattern_place, id)) {
        return topic.partitions_count;
    }
    if (view->member->consumer->subscription->topics_count == 0) {
        return -1;
    }
    bool is_named =
        named != NULL && id < named->unborn
            ? ids_pass(named->ids, named->count, &view->named_place, id)
            : consumer_names(view->member, state_topic_in_order(state, id, &view->place)->name);
    return is_named ? topic.partitions_count : -1;
}

/* The run at [at] of the target, as far as it counts. [*end] stays from one run to the next. */
static inline struct run wanted_at(struct view *view, struct runs target, int32_t at, int32_t *end)
{
    struct run run = target.at[at];
    if (at == 0 || target.at[at - 1].topic != run.topic) {
        *end = subscribed(view, run.topic);
    }
    run.count = run.first + run.count > *end ? *end - run.first : run.count;
    return run;
}

/* A walk through what the member owns. */
struct walk {
    struct held_runs rest;
    int32_t passed;                 /* partitions of its first run */
    const struct held_page *unlike; /* the last page in which it differed from the target */
};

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
        (walk->unlike == NULL || walk->rest.page - walk->unlike > 1) &&
        target.at[at].topic == target.at[at - 1].topic) {
        at = target_marks_pass(target, at, end, &walk->rest);
    }
    return at;
}

/* One side of a difference. */
struct side {
    struct run_set set;
    const struct held_page *page; /* in which the last run lies */
    int32_t pages;
    int32_t splits;
    bool has_more;
};

/* Whether the side has room for a run at the place of the walk. */
static inline bool side_takes(struct side *side, struct walk *walk)
{
    side->pages += side->page != walk->rest.page;
    side->page = walk->unlike = walk->rest.page;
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

/* A large member mostly has its target, so this passes most of its pages unread, and copies no run
 * that it keeps. */
static struct reconcile_difference compare(struct view *view,
                                           int32_t surplus_max,
                                           int32_t lacking_max,
                                           struct arena *arena)
{
    struct runs target = consumer_target_of(view->group, view->member);
    struct walk walk = {.rest = consumer_owned(view->member)};
    int32_t pieces = walk.rest.count + target.count; /* neither set can have more */
    struct side surplus = {.set = run_set_new(arena, least(pieces, surplus_max))};
    struct side lacking = {.set = run_set_new(arena, least(pieces, lacking_max))};
    for (int32_t i = 0, end = 0;
         i < target.count && !surplus.has_more && (walk.rest.count > 0 || !lacking.has_more);
         i = pass_same(&walk, target, i + 1, end)) {
        runs_expect(&target.at[i], RUNS_AHEAD);
        for (struct run wanted = wanted_at(view, target, i, &end);
             wanted.count > 0 && !surplus.has_more;) {
            struct run owned = walk_peek(&walk);
            int32_t gap = owned.topic == wanted.topic  ? owned.first - wanted.first
                          : owned.topic < wanted.topic ? -INT32_MAX
                                                       : INT32_MAX;
            if (gap < 0) {
                add_surplus(&surplus, &walk, least(owned.count, -gap));
                continue;
            }
            int32_t count = gap == 0 ? walk_along(&walk, wanted) : least(wanted.count, gap);
            if (gap > 0 && side_takes(&lacking, &walk)) {
                run_set_push(&lacking.set, arena, (struct run){wanted.topic, wanted.first, count});
            }
            wanted.first += count;
            wanted.count -= count;
        }
    }
    while (walk.rest.count > 0 && !surplus.has_more) {
        add_surplus(&surplus, &walk, walk_peek(&walk).count);
    }
    int32_t gains = spread_gains(consumer_lists(view->member), &lacking.set);
    lacking.has_more = lacking.has_more || gains < lacking.set.count;
    lacking.set.count = gains;
    return (struct reconcile_difference){surplus.set, lacking.set, surplus.has_more,
                                         lacking.has_more};
}

struct reconcile_difference consumer_advance_compare(const struct coordinator *c,
                                                     const struct group *group,
                                                     const struct member *member,
                                                     int32_t surplus_max,
                                                     int32_t lacking_max,
                                                     struct arena *arena)
{
    struct view view = view_of(c, group, member);
    return compare(&view, surplus_max, lacking_max, arena);
}

/* One step needs no more than LIMIT_STEP_RUNS of them. */
static struct run_set forgotten_of(struct view *view,
                                   const struct run_set *surplus,
                                   struct arena *arena)
{
    struct run_set set = {0};
    bool is_subscribed = false;
    for (int32_t i = 0; i < surplus->count && set.count < LIMIT_STEP_RUNS; i++) {
        const struct run *run = &surplus->runs[i];
        if (i == 0 || run[-1].topic != run->topic) {
            is_subscribed = subscribed(view, run->topic) >= 0;
        }
        if (!is_subscribed) {
            run_set_push(&set, arena, *run);
        }
    }
    return set;
}

/* Whether all that the member revokes was held by its last incarnation. The new one said when it
 * joined that it has nothing, and has answered from its first epoch now. */
static bool is_let_go(const struct member *member, struct held_runs revoking, int32_t epoch)
{
    return member->consumer->previous_epoch == 0 && epoch == member->consumer->epoch &&
           held_runs_epoch(revoking) < epoch;
}

/* Whether the client knows that the revoked partitions are not its own: it has named the epoch with
 * which it was told. */
static bool has_heard(struct seat *seat,
                      const struct member *member,
                      const struct reconcile_input *input)
{
    if (seat->share->doubted_epoch != member->consumer->epoch) {
        return false;
    }
    struct runs reported = {input->reported.runs, input->reported.count};
    if (input->is_reported && !held_runs_are_apart(input->revoking, reported)) {
        seat->share->doubted_epoch = 0; /* it has them after all, and gives them up later */
        return false;
    }
    return true;
}

struct reconcile_outcome consumer_advance_look(struct coordinator *c,
                                               const struct group *group,
                                               struct seat *seat,
                                               const struct member *member,
                                               const struct consumer_report *report)
{
    struct arena *arena = &c->effects.arena;
    struct view view = view_of(c, group, member);
    view.named = report->named;
    view.lost_topic = lost_topic_of_group(c->state, state_group_by_id(c->state, group->id)->live);
    struct held_runs revoking = consumer_revoking(member);
    struct reconcile_input input = {
        .epoch = member->consumer->epoch,
        .state = member->consumer->state,
        .revoking = revoking,
        .target_epoch = group->consumer->assignment_epoch,
        .difference = compare(&view, LIMIT_LOST_RUNS, LIMIT_STEP_RUNS, arena),
        .is_reported = report->is_given,
        .reported = report->partitions,
        .is_let_go = is_let_go(member, revoking, report->epoch),
        .certain = revoking,
        .is_tangled = spread_is_tangled(consumer_lists(member)),
        .is_free = is_free,
        .ctx = &view,
    };
    const struct run_set *surplus = &input.difference.surplus;
    if (input.revoking.count > 0) { /* otherwise its target says all */
        input.forgotten = forgotten_of(&view, surplus, arena);
    }
    if (seat != NULL && surplus->count + input.revoking.count > 0) {
        input.unacknowledged =
            consumer_report_unacknowledged(c->state, &seat->share->notes, member, surplus, arena);
        input.is_let_go = input.is_let_go || has_heard(seat, member, &input);
    }
    if (seat != NULL && input.revoking.count > 0 && input.epoch > 0 && !input.is_let_go) {
        input.certain = consumer_report_certain(c->state, &seat->share->notes, input.revoking,
                                                LIMIT_LOST_RUNS + 1, arena);
    }
    return reconcile(&input, arena);
}

/* ---- The answer ---- */

/* Whether the answer says which partitions the member owns. It does if the client asks for them, if
 * they have changed, and if the client may not know of them (R13, lost replies): not every client
 * asks again after a heartbeat that was not answered in time. */
static bool shows_assignment(struct coordinator *c,
                             struct client_notes *notes,
                             const struct member *member,
                             struct call *call)
{
    const struct consumer_group_heartbeat_request *request = call->request;
    bool names_topics = request->subscribed_topic_names_count >= 0 ||
                        !span_is_null(request->subscribed_topic_regex);
    bool is_full =
        request->rebalance_timeout_ms != -1 && names_topics && request->topic_partitions_count >= 0;
    return request->member_epoch == 0 || is_full || (call->done & STEP_ASSIGNED) != 0 ||
           member->consumer->state == CONSUMER_UNREVOKED ||
           consumer_report_is_told_again(c, notes, member);
}

/* The client has waited for this answer, so its session starts anew. */
static void answer(struct coordinator *c,
                   struct seat *seat,
                   const struct member *member,
                   struct call *call)
{
    consumer_seat_touch(c, seat, member);
    consumer_reply(c, call, member, shows_assignment(c, &seat->share->notes, member, call));
}

void consumer_advance_settled(struct coordinator *c,
                              struct client_notes *notes,
                              const struct member *member,
                              struct call *call)
{
    consumer_report_hear(c, notes, member, call);
    consumer_reply(c, call, member, shows_assignment(c, notes, member, call));
}

void consumer_advance(struct coordinator *c,
                      struct live_group *live,
                      struct seat *seat,
                      const struct member *member,
                      struct call *call)
{
    const struct group *group = live->slot->facts;
    bool has_advanced = (call->done & STEP_ADVANCED) != 0 && member->consumer->epoch != 0;
    bool is_settled = consumer_is_settled(group, member) && (call->done & STEP_CHANGED) == 0;
    consumer_report_hear(c, &seat->share->notes, member, call);
    if (has_advanced || is_settled) {
        answer(c, seat, member, call);
        return;
    }
    if (study_looks_up_names(c, call, group, member)) {
        return;
    }
    const struct consumer_group_heartbeat_request *request = call->request;
    struct consumer_report report = {
        .named = study_topics_of(call, member),
        .epoch = request->member_epoch,
        .is_given = request->topic_partitions_count >= 0,
    };
    if (report.is_given) {
        report.partitions = consumer_report_of(c, call);
    }
    struct reconcile_outcome outcome = consumer_advance_look(c, group, seat, member, &report);
    if (!outcome.is_changed) {
        answer(c, seat, member, call);
        return;
    }
    bool goes_on = outcome.state != CONSUMER_UNREVOKED || outcome.epoch > member->consumer->epoch ||
                   outcome.is_next_portion || outcome.is_interim;
    if (goes_on) {
        consumer_seat_expect_record(c, seat, member);
    }
    if (!batch_is_open(live) || batch_has_seat(live, seat)) {
        gate_wait(c, live, call);
        return;
    }
    if (step_record_add(c, live, call, seat, member, &outcome, false) && !outcome.is_interim) {
        seat->share->doubted_epoch = outcome.has_doubts ? outcome.epoch : 0;
        call->done |=
            STEP_ADVANCED | (outcome.gained.count + outcome.lost.count > 0 ? STEP_ASSIGNED : 0);
    }
}
