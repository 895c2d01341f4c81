/* A sealed shard is retired when all groups have read it to its end, and its parents are retired:
 * R21 (lineage).
 *
 * The leader makes a pass every offsets.retention.check.interval.ms. It collects sealed shards,
 * goes through all groups, and drops the shards that a group still needs. It proposes to retire the
 * others. Apply does so unless a group has gone back to a shard in the meantime: R5 (conditional
 * decisions). A pass consists of turns of bounded work, one per tick. A group that subscribes to
 * the topic later does not read the retired shards. */
#include "server/core/topics/retirement.h"

#include <stdlib.h>

#include "rpc/ensure.h"
#include "server/core/call/internal.h"
#include "server/core/facts/lineage.h"
#include "server/core/records/record.h"

enum {
    WORK_PER_TURN = 20000, /* how many partitions, or rows of groups, a turn looks at */
    MEMBERS_PER_ROW = 8    /* to read so many subscriptions costs as much as to look at a row */
};

struct candidate {
    uint64_t topic;
    uint64_t version;
    int32_t partition;
};

struct retirement {
    struct deadline due;
    enum { IDLE, COLLECTING, ASKING } stage;
    int64_t began_ms;
    uint64_t at_topic; /* for state_next_topic(). The next pass goes on from here, if one pass
                        * cannot take all shards */
    uint64_t topic;    /* the topic in whose partitions the last turn stopped; 0: none */
    int32_t partition; /* where in its partitions */
    uint64_t at_group; /* for state_next_group() */
    int64_t work;      /* how much this turn may still look at */
    struct candidate shards[LIMIT_RETIRING_SHARDS];
    int32_t count;
};

static void end_pass(struct coordinator *c)
{
    struct retirement *r = c->retirement;
    r->stage = IDLE;
    deadline_set(&c->deadlines, &r->due, r->began_ms + c->limits.offsets_check_interval_ms);
}

/* ---- The sealed shards ---- */

/* Returns false if the pass has no room for another shard. */
static bool collect_topic(struct retirement *r, const struct topic *topic)
{
    for (; r->partition < topic->partitions_count; r->partition++) {
        const struct shard *shard = lineage_shard(topic, r->partition);
        if (!lineage_can_retire(topic, r->partition)) {
            continue;
        }
        if (r->count == LIMIT_RETIRING_SHARDS) {
            return false;
        }
        r->shards[r->count++] = (struct candidate){topic->id, shard->version, r->partition};
    }
    r->work -= topic->partitions_count;
    r->topic = 0;
    r->partition = 0;
    return true;
}

static const struct topic *next_topic(struct coordinator *c)
{
    struct retirement *r = c->retirement;
    if (r->topic != 0) {
        const struct topic *topic = state_topic_by_id(c->state, r->topic);
        if (topic != NULL) {
            return topic;
        }
    }
    const struct topic *topic = state_next_topic(c->state, &r->at_topic);
    r->topic = topic == NULL ? 0 : topic->id;
    r->partition = 0;
    return topic;
}

static void collect(struct coordinator *c)
{
    struct retirement *r = c->retirement;
    while (r->work > 0) {
        const struct topic *topic = next_topic(c);
        r->work--;
        if (topic == NULL) {
            r->at_topic = 0;
            r->stage = ASKING;
            return;
        }
        if (topic->lineage == NULL || topic->lineage->sealed_count == 0) {
            r->topic = 0;
        } else if (!collect_topic(r, topic)) {
            r->stage = ASKING;
            return;
        }
    }
}

/* ---- The groups that still need a shard ---- */

/* Whether the group still needs the shard. [*subscribes] remembers whether the group subscribes to
 * the topic, because it takes long to find out; -1: not known yet. */
static bool is_held(struct retirement *r,
                    const struct group *group,
                    const struct topic *topic,
                    int32_t partition,
                    int *subscribes)
{
    enum lineage_hold hold = lineage_hold_of(group, topic, partition);
    if (hold != LINEAGE_HELD_IF_SUBSCRIBED) {
        return hold == LINEAGE_HELD;
    }
    if (*subscribes < 0) {
        *subscribes = group_subscribes(group, topic);
        r->work -= group->members_count / MEMBERS_PER_ROW;
    }
    return *subscribes != 0;
}

/* Drops the candidates that this group still needs. */
static void ask_group(struct coordinator *c, const struct group *group)
{
    struct retirement *r = c->retirement;
    const struct topic *topic = NULL;
    int subscribes = -1;
    int32_t kept = 0;
    for (int32_t i = 0; i < r->count; i++) {
        const struct candidate *shard = &r->shards[i];
        if (topic == NULL || topic->id != shard->topic) {
            topic = state_topic_by_id(c->state, shard->topic);
            subscribes = -1;
        }
        if (topic != NULL && !is_held(r, group, topic, shard->partition, &subscribes)) {
            r->shards[kept++] = *shard;
        }
    }
    r->work -= r->count;
    r->count = kept;
}

/* Returns whether all groups have been asked. */
static bool ask(struct coordinator *c)
{
    struct retirement *r = c->retirement;
    while (r->work > 0) {
        const struct group_slot *slot = state_next_group(c->state, &r->at_group);
        if (slot == NULL || r->count == 0) {
            return true;
        }
        r->work--;
        ask_group(c, slot->facts);
    }
    return false;
}

/* ---- The decision ---- */

static void retire_done(struct coordinator *c,
                        struct proposal *proposal,
                        const struct verdict *verdicts,
                        int count)
{
    struct retirement *r = c->retirement;
    (void)proposal;
    (void)verdicts;
    (void)count;
    for (int32_t i = 0; i < r->count; i++) {
        const struct topic *topic = state_topic_by_id(c->state, r->shards[i].topic);
        const struct shard *shard =
            topic == NULL ? NULL : lineage_shard(topic, r->shards[i].partition);
        if (shard != NULL && shard->state == SHARD_RETIRED) {
            c->counters.shards_retired++;
            effects_log(&c->effects, EFFECT_INFO, "shard_retired topic=%s partition=%d end=%lld",
                        effect_text(&c->effects, topic->name), r->shards[i].partition,
                        (long long)shard->end);
        }
    }
    end_pass(c);
}

/* If the proposal is not void, the log may still apply it: then retire_done() ends the pass. */
static void give_up(struct coordinator *c, struct proposal *proposal, int16_t error, bool is_void)
{
    (void)proposal;
    (void)error;
    if (is_void) {
        end_pass(c);
    }
}

static void propose(struct coordinator *c)
{
    struct retirement *r = c->retirement;
    struct record_shard_seen *seen =
        arena_alloc(&c->effects.arena, (size_t)r->count * sizeof *seen);
    struct buf records = BUF_EMPTY;
    for (int32_t i = 0; i < r->count;) {
        struct record_shards_retired record = {.topic = r->shards[i].topic, .shards = &seen[i]};
        for (; i < r->count && r->shards[i].topic == record.topic; i++) {
            seen[i] = (struct record_shard_seen){.partition = (uint64_t)r->shards[i].partition,
                                                 .version = r->shards[i].version};
            record.shards_count++;
        }
        record_append(&records, RECORD_SHARDS_RETIRED, &record);
    }
    proposal_make(c, NULL, &records, retire_done)->give_up = give_up;
}

/* A restore has removed the members whose subscriptions kept shards. They get time to come back. */
static bool is_after_restore(const struct coordinator *c)
{
    return c->limits.offsets_kept_until_ms > 0 && c->wall_ms < c->limits.offsets_kept_until_ms;
}

static void take_turn(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct retirement *r = c->retirement;
    (void)deadline;
    if (r->stage == IDLE) {
        r->stage = COLLECTING;
        r->began_ms = c->now_ms;
        r->count = 0;
        r->at_group = 0;
    }
    r->work = WORK_PER_TURN;
    if (r->stage == COLLECTING) {
        collect(c);
    }
    bool is_over = r->stage == ASKING && ask(c);
    if (!is_over) {
        deadline_set(&c->deadlines, &r->due, c->now_ms + 1); /* one turn per tick */
    } else if (r->count > 0 && !is_after_restore(c)) {
        propose(c);
    } else {
        end_pass(c);
    }
}

/* ---- Life ---- */

void retirement_init(struct coordinator *c)
{
    c->retirement = calloc(1, sizeof *c->retirement);
    ensure(c->retirement != NULL);
    deadline_init(&c->retirement->due, take_turn);
}

void retirement_close(struct coordinator *c)
{
    free(c->retirement);
    c->retirement = NULL;
}

void retirement_start(struct coordinator *c)
{
    c->retirement->stage = IDLE;
    c->retirement->began_ms = c->now_ms;
    end_pass(c);
}

void retirement_stop(struct coordinator *c)
{
    deadline_clear(&c->deadlines, &c->retirement->due);
}
