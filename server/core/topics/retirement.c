/* A sealed shard is retired when all groups have read it to its end and its parents are retired:
 * R21 (lineage). Groups that subscribe later do not read it.
 *
 * Every offsets.retention.check.interval.ms the leader scans all groups, one bounded step per tick,
 * and proposes to retire the sealed shards that none of them needs. Apply skips a shard if a group
 * has rewound into it in the meantime: R5 (conditional decisions). */
#include "server/core/topics/retirement.h"

#include "rpc/base/memory.h"
#include "server/core/group/runtime/member_principal.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/state/records/record.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/topics/shard_scan.h"

struct retirement {
    struct deadline due;
    int64_t began_ms;
    struct shard_scan scan;
};

static void end_scan(struct coordinator *c)
{
    struct retirement *r = c->retirement;
    deadline_set(&c->deadlines, &r->due, r->began_ms + c->limits.offsets_check_interval_ms);
}

/* ---- The sealed shards ---- */

static bool has_sealed(const struct topic *topic)
{
    return topic->lineage != NULL && topic->lineage->sealed_count > 0;
}

/* ---- The groups that still need a shard ---- */

enum search { NOT_FOUND, FOUND, UNFINISHED };

/* Searches backwards, because between steps members can only move to a lower index. */
static enum search find_subscriber(struct coordinator *c,
                                   const struct group_slot *slot,
                                   const struct topic *topic)
{
    struct shard_scan *scan = &c->retirement->scan;
    const struct group *group = slot->committed;
    if (scan->members_left == 0 || scan->members_left > group->members_count) {
        scan->members_left = group->members_count;
    }
    for (; scan->members_left > 0; scan->members_left--) {
        if (scan->work <= 0) {
            return UNFINISHED;
        }
        int64_t steps = 0;
        bool is_subscriber = member_principal_subscribes(
            c, slot, group->members[scan->members_left - 1], topic, &steps);
        scan->work -= steps;
        if (is_subscriber) {
            return FOUND;
        }
    }
    return NOT_FOUND;
}

static int32_t filter(struct coordinator *c,
                      const struct group_slot *slot,
                      const struct topic *topic,
                      struct shard_candidate *shards,
                      int32_t count)
{
    uint8_t holds[LIMIT_RETIRING_SHARDS];
    int64_t steps = 0;
    for (int32_t i = 0; i < count; i++) {
        holds[i] = (uint8_t)member_principal_hold_of(c, slot, topic, shards[i].partition, &steps);
    }
    bool matters = memchr(holds, LINEAGE_HELD_IF_SUBSCRIBED, (size_t)count) != NULL;
    enum search subscriber = matters ? find_subscriber(c, slot, topic) : NOT_FOUND;
    c->retirement->scan.work -= steps; /* charged last, so that each step makes progress */
    if (subscriber == UNFINISHED) {
        return SHARD_SCAN_AGAIN;
    }
    int32_t kept = 0;
    for (int32_t i = 0; i < count; i++) {
        if (holds[i] == LINEAGE_PAST || (holds[i] != LINEAGE_HELD && subscriber == NOT_FOUND)) {
            shards[kept++] = shards[i];
        }
    }
    return kept;
}

/* ---- The proposal ---- */

static void retire_done(struct coordinator *c,
                        struct proposal *proposal,
                        const struct apply_result *apply_results,
                        int count)
{
    struct retirement *r = c->retirement;
    (void)proposal;
    (void)apply_results;
    (void)count;
    for (int32_t i = 0; i < r->scan.count; i++) {
        const struct topic *topic = state_topic_by_id(c->state, r->scan.shards[i].topic);
        const struct shard *shard =
            topic == NULL ? NULL : lineage_shard(topic, r->scan.shards[i].partition);
        if (shard != NULL && shard->state == SHARD_RETIRED) {
            c->counters.shards_retired++;
            effects_log(&c->effects, EFFECT_INFO, "shard_retired topic=%s partition=%d end=%lld",
                        effect_text(&c->effects, topic->name), r->scan.shards[i].partition,
                        (long long)shard->end);
        }
    }
    end_scan(c);
}

/* Unless Raft rejected the proposal, it may still be applied, and retire_done() ends the scan. */
static void give_up(struct coordinator *c,
                    struct proposal *proposal,
                    int16_t error,
                    bool is_rejected)
{
    (void)proposal;
    (void)error;
    if (is_rejected) {
        end_scan(c);
    }
}

static void propose(struct coordinator *c)
{
    struct retirement *r = c->retirement;
    struct record_shard_seen *seen =
        arena_alloc(&c->effects.arena, (size_t)r->scan.count * sizeof *seen);
    struct buf records = BUF_EMPTY;
    for (int32_t i = 0; i < r->scan.count;) {
        struct record_shards_retired record = {.topic = r->scan.shards[i].topic,
                                               .shards = &seen[i]};
        for (; i < r->scan.count && r->scan.shards[i].topic == record.topic; i++) {
            seen[i] = (struct record_shard_seen){.partition = (uint64_t)r->scan.shards[i].partition,
                                                 .version = r->scan.shards[i].version};
            record.shards_count++;
        }
        record_append(&records, RECORD_SHARDS_RETIRED, &record);
    }
    proposal_submit(c, NULL, &records, retire_done)->failed = give_up;
}

/* A restore removes the members whose subscriptions blocked retirement. Give them time to
 * rejoin. */
static bool is_after_restore(const struct coordinator *c)
{
    return c->limits.offsets_kept_until_ms > 0 && c->wall_ms < c->limits.offsets_kept_until_ms;
}

static void run_batch(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct retirement *r = c->retirement;
    (void)deadline;
    if (r->scan.stage == SHARD_SCAN_IDLE) {
        r->began_ms = c->now_ms;
    }
    if (!shard_scan_step(c, &r->scan)) {
        deadline_set(&c->deadlines, &r->due, c->now_ms + 1); /* one step per tick */
    } else if (r->scan.count > 0 && !is_after_restore(c)) {
        propose(c);
    } else {
        end_scan(c);
    }
}

/* ---- Lifecycle ---- */

void retirement_init(struct coordinator *c)
{
    static const struct shard_scan_ops ops = {has_sealed, lineage_can_retire, filter};
    c->retirement = memory_new(sizeof *c->retirement);
    c->retirement->scan.ops = &ops;
    deadline_init(&c->retirement->due, run_batch);
}

void retirement_close(struct coordinator *c)
{
    free(c->retirement);
    c->retirement = NULL;
}

void retirement_start(struct coordinator *c)
{
    c->retirement->scan.stage = SHARD_SCAN_IDLE;
    c->retirement->began_ms = c->now_ms;
    end_scan(c);
}

void retirement_stop(struct coordinator *c)
{
    deadline_clear(&c->deadlines, &c->retirement->due);
}
