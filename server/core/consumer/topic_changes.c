#include "server/core/consumer/topic_changes.h"

#include "server/core/consumer/batch.h"
#include "server/core/consumer/job_subscriptions.h"
#include "server/core/consumer/wait.h"
#include "server/core/facts/lineage.h"
#include "server/core/facts/shard_names.h"
#include "server/core/live/gate.h"
#include "server/core/live/live.h"
#include "server/core/store/ids.h"

/* ---- What was found ---- */

static void applied(struct coordinator *c, struct live_group *live, const struct decision *decision)
{
    (void)decision;
    consumer_live_count_epoch(c, live, CAUSE_TOPICS);
    wait_end_all(c, live);
}

static void given_up(struct coordinator *c,
                     struct live_group *live,
                     const struct decision *decision)
{
    if (decision->is_void) {
        live->consumer->topics_version = 0; /* the next turn looks again */
        gate_retry(c, live);
    }
}

struct proposal *topic_changes_propose(struct coordinator *c,
                                       struct live_group *live,
                                       struct record_consumer_patterns *record,
                                       bool is_raised)
{
    struct buf records = BUF_EMPTY;
    record->group = live->slot->facts->id;
    record->seen_epoch = live->slot->facts->generation;
    record->epoch = is_raised ? batch_next_epoch(live) : record->seen_epoch;
    record_append(&records, RECORD_CONSUMER_PATTERNS, record);
    return gate_propose(c, live, &records, applied, given_up);
}

/* ---- The target against the topics ---- */

static bool has_withheld(const struct state *state,
                         const struct group *group,
                         const struct run *run,
                         size_t *place)
{
    if (state_outline(state, run->topic, place).is_plain) {
        return false;
    }
    const struct topic *topic = state_topic_in_order(state, run->topic, place);
    bool may_withhold = lineage_may_withhold(topic);
    for (int32_t i = 0; may_withhold && i < run->count; i++) {
        int32_t partition = run->first + i;
        if (partition < topic->partitions_count && lineage_is_withheld(group, topic, partition)) {
            return true;
        }
    }
    return false;
}

/* How many partitions of each topic the group may be given. */
static int64_t *count_partitions(struct coordinator *c,
                                 struct live_group *live,
                                 struct job_subscriptions *subscriptions)
{
    const struct group *group = live->slot->facts;
    struct arena *arena = &c->effects.arena;
    size_t count = (size_t)subscriptions->topics_count;
    int64_t *missing = arena_alloc_raw(&subscriptions->arena, count * sizeof *missing);
    size_t place = 0;
    for (int32_t i = 0; i < subscriptions->topics_count; i++) {
        struct topic_outline outline = state_outline(c->state, subscriptions->topics[i], &place);
        missing[i] = outline.partitions_count;
        if (outline.is_plain) {
            continue;
        }
        const struct topic *topic = state_topic_by_id(c->state, subscriptions->topics[i]);
        int32_t withheld;
        lineage_withheld(group, topic, arena, &withheld);
        if (shard_names_counts(topic).weighted > 0) {
            balance_watch(c, live); /* another weight is a matter for the next round */
        }
        missing[i] -= withheld;
        c->live.looked += lineage_may_withhold(topic) ? topic->partitions_count : 0;
    }
    return missing;
}

enum fit { FITS, MISFITS, FIT_UNKNOWN };

/* Whether the target has exactly the partitions that the members subscribe to and may be given.
 * For a large group this takes several turns, and the census remembers how far it has come. */
static enum fit compare_target(struct coordinator *c,
                               struct live_group *live,
                               struct census *census)
{
    const struct group *group = live->slot->facts;
    const struct job_subscriptions *subscriptions = census->subscriptions;
    size_t place = 0;
    for (int64_t looks = 0; census->compared < group->members_count; census->compared++) {
        if (looks >= LIMIT_SLICE_LOOKS) {
            return FIT_UNKNOWN;
        }
        consumer_expect_members(group, census->compared);
        struct runs target = consumer_target_of(group, group->members[census->compared]);
        for (int32_t k = 0, at = 0; k < target.count; k++) {
            at = ids_find_next(subscriptions->topics, subscriptions->topics_count, at,
                               target.at[k].topic);
            if (at < 0 || has_withheld(c->state, group, &target.at[k], &place)) {
                return MISFITS;
            }
            census->missing[at] -= target.at[k].count;
        }
        looks += 1 + target.count;
    }
    for (int32_t i = 0; i < subscriptions->topics_count; i++) {
        if (census->missing[i] != 0) {
            return MISFITS;
        }
    }
    return FITS;
}

bool topic_changes_may_look(struct coordinator *c, struct live_group *live)
{
    if (c->live.looked < LIMIT_SLICE_LOOKS) {
        return true;
    }
    if (!deadline_is_set(&live->consumer->slice)) {
        deadline_set(&c->deadlines, &live->consumer->slice, c->now_ms + 1);
    }
    return false;
}

void topic_changes_look(struct coordinator *c, struct live_group *live)
{
    const struct group *group = live->slot->facts;
    uint64_t version = state_totals(c->state)->topics_version;
    bool is_seen = group->consumer->topics_version == version && state_totals(c->state)->ended == 0;
    /* A target that is due anyway will fit. */
    bool fits = is_seen || group->consumer->assignment_epoch < group->generation;
    struct census *census = &live->consumer->census;
    if (fits) {
        live->consumer->topics_version = version;
        return;
    }
    if (census_take(c, live) == NULL) {
        return;
    }
    if (census->missing == NULL) {
        census->missing = count_partitions(c, live, census->subscriptions);
        census->counted_version = version;
    }
    c->live.looked += group->members_count;
    enum fit fit = compare_target(c, live, census);
    if (fit == FIT_UNKNOWN) {
        census_keep(c, live);
        return;
    }
    live->consumer->topics_version = census->counted_version;
    census->missing = NULL;
    census->compared = 0;
    if (fit == MISFITS) {
        struct record_consumer_patterns record = {.topics_version = version};
        topic_changes_propose(c, live, &record, true);
    } else if (census->counted_version != version) { /* what has changed meanwhile is next */
        deadline_set(&c->deadlines, &live->consumer->slice, c->now_ms + 1);
    }
}
