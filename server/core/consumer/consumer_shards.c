#include "server/core/consumer/consumer_shards.h"

#include <stdlib.h>

#include "rpc/ensure.h"
#include "rpc/errors.h"
#include "server/core/consumer/batch.h"
#include "server/core/consumer/consumer_live.h"
#include "server/core/consumer/job_subscriptions.h"
#include "server/core/facts/group_shards.h"
#include "server/core/live/gate.h"
#include "server/core/live/live.h"
#include "server/core/store/editions.h"

/* ---- After apply ---- */

/* What the records of a proposal hand out, so that it can be logged when they have been applied. */
struct handing {
    int32_t count;
    struct {
        uint64_t topic; /* 0: the record is of another kind */
        int32_t children;
    } of[];
};

static void found_done(struct coordinator *c,
                       struct live_group *live,
                       const struct decision *decision)
{
    const struct handing *handing = decision->data;
    ensure(decision->verdicts_count == handing->count);
    for (int i = 0; i < handing->count; i++) {
        const struct topic *topic = state_topic_by_id(c->state, handing->of[i].topic);
        if (decision->verdicts[i].error == KAFKA_NONE && topic != NULL) {
            c->counters.shards_handed_out += (uint64_t)handing->of[i].children;
            effects_log(&c->effects, EFFECT_INFO,
                        "shards_handed_out group=%s topic=%s count=%d epoch=%d",
                        effect_text(&c->effects, live->slot->facts->name),
                        effect_text(&c->effects, topic->name), handing->of[i].children,
                        live->slot->facts->generation);
        }
    }
    consumer_live_count_epoch(c, live, CAUSE_TOPICS);
    live_mark(c, live); /* there may be more to hand out */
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

/* ---- A look ---- */

struct look {
    struct coordinator *c;
    const struct group *group;
    struct consumer_live *own;
    struct buf records;
    struct handing *handing;
};

static void add(struct look *look, uint64_t topic, int32_t children)
{
    struct handing *handing = look->handing;
    handing->of[handing->count].topic = topic;
    handing->of[handing->count++].children = children;
}

static void note_first(struct look *look, uint64_t topic)
{
    if (group_shards_is_new_to(look->group, topic)) {
        struct record_shards_passed record = {.group = look->group->id, .topic = topic};
        record_append(&look->records, RECORD_SHARDS_PASSED, &record);
        add(look, 0, 0);
    }
}

/* Writes a record for each topic of the children. */
static void hand_out(struct look *look, const struct supply *supply, int32_t epoch)
{
    const struct run *run = supply->ready.runs;
    uint64_t *partitions =
        arena_alloc_raw(&look->c->effects.arena, (size_t)supply->ready_count * sizeof *partitions);
    for (int32_t left = supply->ready.count; left > 0;) {
        struct record_shards_handed_out record = {.group = look->group->id,
                                                  .epoch = epoch,
                                                  .topic = run->topic,
                                                  .partitions = partitions};
        for (; left > 0 && run->topic == record.topic; left--, run++) {
            for (int32_t i = 0; i < run->count; i++) {
                partitions[record.partitions_count++] = (uint64_t)(run->first + i);
            }
        }
        record_append(&look->records, RECORD_SHARDS_HANDED_OUT, &record);
        add(look, record.topic, record.partitions_count);
    }
}

static void await(struct consumer_live *own, struct run_set parents)
{
    free(own->released);
    own->released = memory_copy(parents.runs, (size_t)parents.count * sizeof *parents.runs);
    own->released_count = parents.count;
}

static void look_at(struct look *look, const struct job_subscriptions *subscriptions)
{
    const struct group *group = look->group;
    for (int32_t i = 0; i < subscriptions->topics_count && look->handing->count < LIMIT_CHANGES;
         i++) {
        note_first(look, subscriptions->topics[i]);
    }
    if (look->records.len > 0) {
        return; /* shards that are passed over count as consumed, but only when that is a fact */
    }
    /* If no target is due, the group epoch has to rise, so that the shards get into one. */
    bool is_due = group->consumer->assignment_epoch < group->generation;
    int32_t epoch = is_due ? group->generation : batch_next_epoch(look->own->live);
    hand_out(look, &subscriptions->supply, epoch);
    await(look->own, subscriptions->supply.awaited);
    look->c->live.looked += subscriptions->supply.shards_count;
}

bool consumer_shards_look(struct coordinator *c, struct live_group *live)
{
    const struct group *group = live->slot->facts;
    struct look look = {.c = c, .group = group, .own = live->consumer};
    bool starts_latest = group_shards_starts_latest(group);
    if (state_totals(c->state)->ended == 0 && !starts_latest) {
        look.own->released_count = 0;
        return false;
    }
    const struct job_subscriptions *subscriptions = census_take(c, live);
    if (subscriptions == NULL) {
        return true;
    }
    look.own->released_count = 0;
    c->live.looked += group->members_count;
    look.handing = calloc(
        1, sizeof *look.handing + (size_t)subscriptions->topics_count * sizeof look.handing->of[0]);
    ensure(look.handing != NULL);
    look_at(&look, subscriptions);
    if (look.records.len == 0) {
        free(look.handing);
        return false;
    }
    struct proposal *proposal = gate_propose(c, live, &look.records, found_done, given_up);
    proposal->data = look.handing;
    proposal->drop = free;
    return true;
}

bool consumer_shards_is_due(const struct live_group *live)
{
    const struct consumer_live *own = live->consumer;
    for (int32_t i = 0; i < own->released_count; i++) {
        const struct run *parent = &own->released[i];
        for (int32_t p = parent->first; p < parent->first + parent->count; p++) {
            if (consumer_owner(live->slot->facts, parent->topic, p) == NULL) {
                return true;
            }
        }
    }
    return false;
}
