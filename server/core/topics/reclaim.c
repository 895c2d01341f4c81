#include "server/core/topics/reclaim.h"

#include <inttypes.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/core/group/runtime/member_principal.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/group_seek.h"
#include "server/core/state/records/record.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/topics/shard_requests.h"
#include "server/core/topics/shard_scan.h"

enum {
    GROUP_WORK = 4,    /* cost of visiting a group; one row costs 1 */
    REMOVAL_WORK = 20, /* the cost of removing an offset */
    PAUSE_MS = 10      /* delay after a scan, per step that proposed nothing */
};

struct reclaim {
    struct deadline due;
    bool is_proposed; /* the scan resumes when its records are applied */
    int64_t pause_ms;
    struct shard_scan scan;
    struct buf records;                         /* of the current step */
    uint64_t partitions[LIMIT_RETIRING_SHARDS]; /* scratch space for a record */
    struct request_list waiting;
};

/* ---- Delayed requests ---- */

static void complete_waiting(struct coordinator *c, bool is_over)
{
    struct request_list *waiting = &c->reclaim->waiting;
    for (struct request *req = waiting->first, *next; req != NULL; req = next) {
        const struct shard_names_request *request = req->body;
        struct shard_names_response *response = (void *)(uintptr_t)req->deferred.response;
        const struct topic *topic = state_topic(c->state, request->topic);
        next = req->next;
        response->ending = topic != NULL && response->partition < topic->partitions_count &&
                           shard_names_phase(topic, response->partition) == SHARD_ENDING;
        if (response->ending == 0 || is_over || req->gone || req->deadline_ms <= c->now_ms) {
            request_list_remove(waiting, req);
            response_send(c, req, response);
        }
    }
}

void reclaim_await(struct coordinator *c, struct request *req)
{
    const struct shard_names_request *request = req->body;
    int32_t wait_ms = min(request->wait_ms, LIMIT_SHARD_WAIT_MS);
    if (wait_ms <= 0 || c->is_stopping || c->reclaim->waiting.count >= LIMIT_SHARD_WAITS) {
        response_send(c, req, req->deferred.response);
        return;
    }
    req->deadline_ms = req->arrived_ms + wait_ms;
    request_list_push(&c->reclaim->waiting, req);
}

/* ---- Scan callbacks ---- */

static bool has_ending(const struct topic *topic)
{
    return shard_names_counts(topic).ending > 0;
}

static bool is_ending(const struct topic *topic, int32_t partition)
{
    return shard_names_phase(topic, partition) == SHARD_ENDING;
}

/* Fast path for groups that do not use the topic. Scans at most [max_count] offsets. */
static bool is_unrelated(struct reclaim *r,
                         const struct group *group,
                         uint64_t topic,
                         int32_t max_count)
{
    if (group->offsets.count > (uint32_t)max_count ||
        group_policy_of_topic(group, POLICY_PAUSE, topic).count > 0 ||
        group_policy_of_topic(group, POLICY_PIN, topic).count > 0 ||
        (group->consumer != NULL &&
         !consumer_owners_is_unowned(group->consumer->owners,
                                     (struct range){topic, 0, LIMIT_PARTITIONS}))) {
        return false;
    }
    r->scan.work -= group->offsets.count;
    for (uint32_t i = 0; i < group->offsets.count; i++) {
        if (offsets_at(&group->offsets, i)->topic == topic) {
            return false;
        }
    }
    return true;
}

/* An owner that may not read the topic could hold the shard forever. It may still be working on
 * other topics, so it is fenced as if an operator had removed it. */
static void fence_if_barred(struct coordinator *c,
                            const struct group_slot *slot,
                            const struct topic *topic,
                            int32_t partition)
{
    const struct member *owner = consumer_owner(slot->committed, topic->id, partition);
    int64_t steps = 0;
    struct member_session *session = consumer_is_fenced(owner) ? NULL
                                                               : member_principal_find_unauthorized(
                                                                     c, slot, owner, topic, &steps);
    c->reclaim->scan.work -= steps;
    if (session != NULL && session->removal == CAUSE_NONE) {
        effects_log(&c->effects, EFFECT_WARN,
                    "member_unauthorized group=%s member=%s user=%s topic=%s effect=fenced "
                    "reason=\"it holds a deleted shard of a topic that it may not read\"",
                    effect_text(&c->effects, slot->committed->name),
                    effect_text(&c->effects, owner->member_id),
                    effect_text(&c->effects, session->principal->name),
                    effect_text(&c->effects, topic->name));
        session_schedule_removal(c, session, CAUSE_OPERATOR);
    }
}

static int32_t filter(struct coordinator *c,
                      const struct group_slot *slot,
                      const struct topic *topic,
                      struct shard_candidate *shards,
                      int32_t count)
{
    struct reclaim *r = c->reclaim;
    const struct group *group = slot->committed;
    struct record_shards_cleared record = {group->id, topic->id, r->partitions, 0};
    int32_t kept = 0;
    r->scan.work -= GROUP_WORK;
    bool is_in_seek = group_seek_names_deleted(group, topic);
    r->scan.work -= group_seek_of(group) == NULL ? 0 : group_seek_of(group)->shards_count;
    if (!is_in_seek && is_unrelated(r, group, topic->id, count)) {
        return count;
    }
    for (int32_t i = 0; i < count; i++) {
        int32_t partition = shards[i].partition;
        if (group->consumer != NULL && consumer_owner(group, topic->id, partition) != NULL) {
            fence_if_barred(c, slot, topic, partition);
            continue;
        }
        shards[kept++] = shards[i];
        if (is_in_seek || offsets_find(&group->offsets, topic->id, partition) != NULL ||
            group_policy_find(group, POLICY_PAUSE, topic->id, partition) != NULL ||
            group_policy_find(group, POLICY_PIN, topic->id, partition) != NULL) {
            record.partitions[record.partitions_count++] = (uint64_t)partition;
        }
    }
    if (record.partitions_count > 0) {
        record_append(&r->records, RECORD_SHARDS_CLEARED, &record);
        r->scan.work -= REMOVAL_WORK * record.partitions_count;
        r->scan.work -= group_policy_all(group).count;
    }
    r->scan.work -= count;
    return kept;
}

/* ---- Steps ---- */

static void schedule_next(struct coordinator *c)
{
    struct reclaim *r = c->reclaim;
    int64_t pause_ms = 1;
    complete_waiting(c, false);
    if (r->scan.stage == SHARD_SCAN_IDLE) {
        pause_ms += r->pause_ms;
        r->pause_ms = 0;
    }
    if (!c->is_stopping) {
        deadline_set(&c->deadlines, &r->due, c->now_ms + pause_ms);
    }
}

static void applied(struct coordinator *c,
                    struct proposal *proposal,
                    const struct apply_result *apply_results,
                    int count)
{
    const struct shard_scan *scan = &c->reclaim->scan;
    (void)proposal;
    (void)apply_results;
    (void)count;
    for (int32_t at = 0, freed; scan->stage == SHARD_SCAN_IDLE && at < scan->count; at += freed) {
        const struct topic *topic = state_topic_by_id(c->state, scan->shards[at].topic);
        freed = shard_scan_same_topic(scan, at);
        if (topic != NULL) {
            c->counters.shards_freed += (uint64_t)freed;
            effects_log(&c->effects, EFFECT_INFO,
                        "shards_freed topic=%s count=%" PRId32 " still_ending=%" PRId32,
                        effect_text(&c->effects, topic->name), freed,
                        shard_names_counts(topic).ending);
        }
    }
    c->reclaim->is_proposed = false;
    schedule_next(c);
}

static void given_up(struct coordinator *c,
                     struct proposal *proposal,
                     int16_t error,
                     bool is_rejected)
{
    struct reclaim *r = c->reclaim;
    (void)proposal;
    (void)error;
    if (!is_rejected) {
        complete_waiting(c, true); /* the log is stalled: R11 (deadlines) */
        return;
    }
    r->is_proposed = false;
    r->scan.stage = SHARD_SCAN_IDLE; /* the offsets were not removed, so restart */
    r->pause_ms += LIMIT_RETRY_MS;
    schedule_next(c);
}

static void free_candidates(struct reclaim *r)
{
    for (int32_t at = 0; at < r->scan.count;) {
        struct record_shards_freed record = {r->scan.shards[at].topic, r->partitions,
                                             shard_scan_same_topic(&r->scan, at)};
        for (int32_t i = 0; i < record.partitions_count; i++) {
            record.partitions[i] = (uint64_t)r->scan.shards[at++].partition;
        }
        record_append(&r->records, RECORD_SHARDS_FREED, &record);
    }
}

static void run_batch(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct reclaim *r = c->reclaim;
    (void)deadline;
    if (state_totals(c->state)->ending == 0) {
        reclaim_stop(c);
        return;
    }
    if (shard_scan_step(c, &r->scan)) {
        free_candidates(r);
    }
    if (r->records.len > 0) {
        r->is_proposed = true;
        proposal_submit(c, NULL, &r->records, applied)->failed = given_up;
    } else {
        r->pause_ms += PAUSE_MS;
        schedule_next(c);
    }
}

/* ---- Lifecycle ---- */

void reclaim_init(struct coordinator *c)
{
    static const struct shard_scan_ops ops = {has_ending, is_ending, filter};
    c->reclaim = memory_new(sizeof *c->reclaim);
    c->reclaim->scan.ops = &ops;
    deadline_init(&c->reclaim->due, run_batch);
    request_list_init(&c->reclaim->waiting);
}

void reclaim_close(struct coordinator *c)
{
    free(c->reclaim);
}

void reclaim_start(struct coordinator *c)
{
    struct reclaim *r = c->reclaim;
    bool is_running = r->is_proposed || deadline_is_set(&r->due);
    if (!is_running && !c->is_stopping && state_totals(c->state)->ending > 0) {
        r->scan.stage = SHARD_SCAN_IDLE;
        deadline_set(&c->deadlines, &r->due, c->now_ms);
    }
}

void reclaim_stop(struct coordinator *c)
{
    c->reclaim->is_proposed = false;
    deadline_clear(&c->deadlines, &c->reclaim->due);
    complete_waiting(c, true);
}
