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

/* Whether the target has exactly the partitions that the members subscribe to and may be given. */
static bool target_fits(struct coordinator *c,
                        struct live_group *live,
                        const struct job_subscriptions *subscriptions)
{
    const struct group *group = live->slot->facts;
    struct arena *arena = &c->effects.arena;
    size_t count = (size_t)subscriptions->topics_count;
    int64_t *missing = arena_alloc(arena, count * sizeof *missing);
    c->live.looked += group->members_count;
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
    for (int32_t i = 0; i < group->members_count; i++) {
        struct runs target = consumer_target_of(group, group->members[i]);
        for (int32_t k = 0, at = 0; k < target.count; k++) {
            at = ids_find_next(subscriptions->topics, subscriptions->topics_count, at,
                               target.at[k].topic);
            if (at < 0 || has_withheld(c->state, group, &target.at[k], &place)) {
                return false;
            }
            missing[at] -= target.at[k].count;
        }
    }
    for (int32_t i = 0; i < subscriptions->topics_count; i++) {
        if (missing[i] != 0) {
            return false;
        }
    }
    return true;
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
    const struct job_subscriptions *subscriptions = fits ? NULL : census_take(c, live);
    if (!fits && subscriptions == NULL) {
        return;
    }
    live->consumer->topics_version = version;
    if (fits || target_fits(c, live, subscriptions)) {
        return;
    }
    struct record_consumer_patterns record = {.topics_version = version};
    topic_changes_propose(c, live, &record, true);
}
