#include "server/core/consumer/consumer_shards.h"

#include <stdlib.h>

#include "rpc/ensure.h"
#include "rpc/errors.h"
#include "server/core/consumer/batch.h"
#include "server/core/consumer/consumer_live.h"
#include "server/core/consumer/job_subscriptions.h"
#include "server/core/facts/group_shards.h"
#include "server/core/facts/lineage.h"
#include "server/core/live/gate.h"
#include "server/core/live/live.h"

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

/* Remembers the parents of a child that are consumed and still held: the child waits for their
 * release alone. */
static void note_waiting(struct look *look, const struct topic *topic, const struct shard *child)
{
    struct consumer_live *own = look->own;
    for (int32_t i = 0; i < SHARD_PARENTS && child->parents[i] >= 0; i++) {
        int32_t parent = child->parents[i];
        if (!lineage_is_consumed(look->group, topic, parent) ||
            consumer_owner(look->group, topic->id, parent) == NULL) {
            continue;
        }
        if (own->released_count == own->released_cap) {
            own->released_cap = own->released_cap == 0 ? 8 : 2 * own->released_cap;
            own->released =
                realloc(own->released, (size_t)own->released_cap * sizeof *own->released);
            ensure(own->released != NULL);
        }
        own->released[own->released_count++] = (struct run){topic->id, parent, 1};
    }
}

static void hand_out(struct look *look, const struct topic *topic, int32_t epoch)
{
    struct arena *arena = &look->c->effects.arena;
    struct record_shards_handed_out record = {
        .group = look->group->id, .epoch = epoch, .topic = topic->id};
    int32_t count;
    const uint64_t *ready = lineage_ready(look->group, topic, arena, &count);
    record.partitions = arena_alloc(arena, (size_t)count * sizeof *record.partitions);
    look->c->live.looked += topic->partitions_count;
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        if (ready != NULL && (ready[i / 64] >> i % 64 & 1) != 0) {
            record.partitions[record.partitions_count++] = (uint64_t)i;
        } else if (lineage_at(topic->lineage, i)->parents[0] >= 0 &&
                   !group_shards_was_handed_out(look->group, topic->id, i)) {
            note_waiting(look, topic, lineage_at(topic->lineage, i));
        }
    }
    if (record.partitions_count > 0) {
        record_append(&look->records, RECORD_SHARDS_HANDED_OUT, &record);
        add(look, topic->id, record.partitions_count);
    }
}

static void look_at(struct look *look, const struct job_subscriptions *subscriptions)
{
    const struct group *group = look->group;
    struct coordinator *c = look->c;
    for (int32_t i = 0; i < subscriptions->topics_count && look->handing->count < LIMIT_CHANGES;
         i++) {
        note_first(look, subscriptions->topics[i]);
    }
    if (look->records.len > 0) {
        return; /* shards that are passed over count as consumed, but only when that is a fact */
    }
    size_t place = 0;
    /* If no target is due, the group epoch has to rise, so that the shards get into one. */
    bool is_due = group->consumer->assignment_epoch < group->generation;
    int32_t epoch = is_due ? group->generation : batch_next_epoch(look->own->live);
    for (int32_t i = 0; i < subscriptions->topics_count && look->records.len < LIMIT_CHUNK_BYTES;
         i++) {
        if (state_outline(c->state, subscriptions->topics[i], &place).is_plain) {
            continue;
        }
        const struct topic *topic = state_topic_by_id(c->state, subscriptions->topics[i]);
        if (topic->lineage != NULL && topic->lineage->ended_count > 0) {
            hand_out(look, topic, epoch);
        }
    }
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
        if (consumer_owner(live->slot->facts, parent->topic, parent->first) == NULL) {
            return true;
        }
    }
    return false;
}
