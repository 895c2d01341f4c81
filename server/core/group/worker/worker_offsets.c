/* Validates and proposes the offsets in a worker heartbeat, and the shards that it finishes. */
#include <string.h>

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/batch.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/wait.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/group/worker/worker_heartbeat.h"
#include "server/core/request/authorize.h"
#include "server/core/request/state_quota.h"
#include "server/core/state/group/position.h"
#include "server/core/state/state_size.h"
#include "server/core/state/topic/lineage.h"

/* How far the time of a cron job's run may be ahead of the cluster's clock. */
enum { CRON_AHEAD_MS_MAX = 5 * 60 * 1000 };

struct collector {
    struct worker_heartbeat *hb;
    struct record_worker_heartbeat *record;
    int64_t new_rows;
    /* The held shards for which the heartbeat has an offset, by its outcome. */
    struct range_set accepted;
    struct range_set rejected;
};

/* Why an entry of the heartbeat is rejected. */
struct reason {
    enum commit_fault fault;
    const char *text;
};

static const struct reason too_large = {COMMIT_FAULT_TOO_LARGE,
                                        "Time and text are longer than offset.metadata.max.bytes."};
static const struct reason too_many_offsets = {COMMIT_FAULT_QUOTA,
                                               "The cluster has reached coordinator.max.offsets."};
static const struct reason over_quota = {
    COMMIT_FAULT_QUOTA,
    "The state quota of the cluster or of this client is exceeded. The "
    "leader's log names the limit."};
static const struct reason lower_offset = {COMMIT_FAULT_LOWER_OFFSET,
                                           "The offset is below the stored one."};
static const struct reason clock_ahead = {
    COMMIT_FAULT_CLOCK_AHEAD,
    "The worker's clock is more than five minutes ahead of the cluster's."};
static const struct reason not_held = {
    COMMIT_FAULT_NOT_OWNER, "The member does not hold the shard under this owner epoch."};
static const struct reason not_found = {COMMIT_FAULT_UNKNOWN_SHARD, "Shard not found."};

/* Reserves what the offset adds to the state's size. Returns false if that exceeds a quota. */
static bool reserve_growth(struct worker_heartbeat *hb,
                           const struct offset_row *row,
                           struct span metadata)
{
    int64_t growth = state_size_of_offset(metadata);
    if (row != NULL) {
        growth -= state_size_of_row(row);
    }
    if (growth <= 0) {
        return true;
    }

    enum state_quota_use use = row == NULL ? STATE_QUOTA_NEW : STATE_QUOTA_METADATA;
    if (!hb->is_full[use]) {
        struct request_error failure =
            state_quota_reserve_offset(hb->c, hb->req, use, hb->group->name, growth);
        hb->is_full[use] = failure.error != KAFKA_NONE;
    }
    return !hb->is_full[use];
}

/* [row] is the stored offset, or NULL. Returns the reason for a rejection, or NULL. */
static const struct reason *reserve_quota(struct collector *collector,
                                          const struct offset_row *row,
                                          struct span metadata)
{
    struct coordinator *c = collector->hb->c;
    if (metadata.len > (size_t)c->limits.offset_metadata_bytes_max) {
        c->counters.limit_offset_metadata++;
        return &too_large;
    }
    if (row == NULL &&
        (int64_t)state_totals(c->state)->offsets + collector->new_rows >= c->limits.offsets_max) {
        c->counters.limit_offsets++;
        return &too_many_offsets;
    }
    if (!reserve_growth(collector->hb, row, metadata)) {
        return &over_quota;
    }

    if (row == NULL) {
        collector->new_rows++;
    }
    return NULL;
}

/* A heartbeat can name any shard, so errors must not reveal names in unauthorized topics. */
static bool is_visible(const struct worker_heartbeat *hb, const struct topic *topic)
{
    return topic != NULL && authorize_allows(hb->c, hb->req, ACL_DESCRIBE, ACL_TOPIC, topic->name);
}

/* Whether an earlier record of the worker may still change some of its stored offsets. */
static bool has_record_in_flight(const struct worker_heartbeat *hb)
{
    return batch_has_session(hb->runtime, hb->session) ||
           hb->session->consumer->worker->offsets_proposal > hb->c->applied;
}

/* The offset's bit in worker_session.written. */
static size_t bit_of(const struct worker_session *worker, const struct record_worker_offset *offset)
{
    enum { TOPIC_STRIDE = 257 }; /* keeps the first shards of several topics apart */
    return (offset->topic * TOPIC_STRIDE + offset->partition) % (8 * sizeof worker->written);
}

/* Whether an earlier record of the worker may still change the stored offset of this shard. The
 * answer for all shards would make a busy worker rewrite every text that it repeats. */
static bool may_be_in_flight(const struct worker_heartbeat *hb,
                             const struct record_worker_offset *offset)
{
    const struct worker_session *worker = hb->session->consumer->worker;
    size_t bit = bit_of(worker, offset);
    return has_record_in_flight(hb) && (worker->written[bit / 8] & (1U << bit % 8)) != 0;
}

static void note_written(const struct worker_heartbeat *hb,
                         const struct record_worker_heartbeat *record)
{
    struct worker_session *worker = hb->session->consumer->worker;
    if (!has_record_in_flight(hb)) {
        memset(worker->written, 0, sizeof worker->written);
    }
    for (int32_t i = 0; i < record->offsets_count; i++) {
        size_t bit = bit_of(worker, &record->offsets[i]);
        worker->written[bit / 8] |= (uint8_t)(1U << bit % 8);
    }
}

/* The offset that a worker gets for [row], which may be NULL. */
static int64_t stored_offset(const struct offset_row *row)
{
    return row == NULL ? 0 : max(row->offset, 0);
}

/* The position to store for [entry]. A worker that only repeats its offset has not moved, so the
 * shard keeps its metadata, such as a cursor or a start time. */
static struct position reported_position(const struct worker_heartbeat *hb,
                                         struct shard_id id,
                                         const struct offset_row *row,
                                         const struct worker_offset *entry)
{
    struct span metadata = offset_metadata_encode(hb->scratch, entry->time_ms, entry->text);
    if (metadata.len == 0 && entry->offset == stored_offset(row)) {
        return position_of(hb->group, id.topic, id.partition, hb->scratch);
    }

    struct position position = {.offset = entry->offset, .metadata = metadata};
    if (entry->text.len > 0) {
        position.kind = entry->is_cron_status ? POSITION_CRON : POSITION_CURSOR;
    }
    return position;
}

/* Whether writing the offset would change nothing. [row] may be NULL. */
static bool is_stored(const struct worker_heartbeat *hb,
                      const struct topic *topic,
                      const struct offset_row *row,
                      const struct record_worker_offset *progress)
{
    if (row == NULL || row->offset != progress->offset || may_be_in_flight(hb, progress)) {
        return false;
    }
    return span_compare(offset_row_metadata(row), progress->metadata) == 0 &&
           offset_row_kind(row) == position_kind_after_save(hb->group, topic, progress);
}

/* The offset of a cron job is the Unix time of its last run, in milliseconds. If a time in the
 * future were stored, no worker would run the job until then. */
static bool is_run_in_future(const struct coordinator *c,
                             const struct offset_row *row,
                             const struct worker_offset *entry)
{
    if (!entry->is_cron_status) {
        return false;
    }
    /* One node's clock is as likely to be wrong as the worker's, and must not stop all jobs. */
    bool do_nodes_agree = !c->is_alone && c->wall_ms >= 0;
    /* A run that is stored already may still end, or be repeated. */
    bool is_new_run = entry->offset / 1000 > stored_offset(row) / 1000;
    /* The clock for expiry never follows a jump ahead, and the system's may have jumped back. */
    int64_t now_ms = max(c->wall_ms, entry->clock_ms);
    return do_nodes_agree && is_new_run && entry->offset > now_ms + CRON_AHEAD_MS_MAX;
}

/* Returns the start of an entry for the shard, which the worker holds. */
static struct record_worker_offset entry_for(struct shard_id id, int64_t owner_epoch)
{
    return (struct record_worker_offset){.topic = id.topic->id,
                                         .partition = (uint64_t)id.partition,
                                         .owner_epoch = (uint64_t)owner_epoch,
                                         .metadata = SPAN_NULL};
}

/* Adds an offset to the record, unless it is already stored. Returns the reason for a rejection, or
 * NULL. */
static const struct reason *add_offset(struct collector *collector,
                                       struct shard_id id,
                                       const struct worker_offset *entry)
{
    struct worker_heartbeat *hb = collector->hb;
    const struct offset_row *row = offsets_find(&hb->group->offsets, id.topic->id, id.partition);

    /* A delayed heartbeat must not rewind the shard: R25 (unordered heartbeats). Finishing may have
     * raised the offset to the shard's end, and a retry of that heartbeat must not seem to fail. */
    if (entry->offset < stored_offset(row)) {
        return offset_row_is_finished(row) ? NULL : &lower_offset;
    }
    if (is_run_in_future(hb->c, row, entry)) {
        return &clock_ahead;
    }

    struct position position = reported_position(hb, id, row, entry);
    struct record_worker_offset progress = entry_for(id, entry->owner_epoch);
    progress.offset = entry->offset;
    progress.metadata = position.metadata;
    progress.text_kind = (int8_t)position.kind;
    /* Workers repeat their offsets, and an idle one should cost no log entry. */
    if (is_stored(hb, id.topic, row, &progress)) {
        return NULL;
    }

    const struct reason *why = reserve_quota(collector, row, progress.metadata);
    if (why != NULL) {
        return why;
    }
    collector->record->offsets[collector->record->offsets_count++] = progress;
    if (row == NULL || row->offset != progress.offset) {
        loads_confirm_lag(&hb->runtime->consumer->balance.loads, id.topic, id.partition,
                          hb->c->now_ms);
    }
    return NULL;
}

static bool contains(const struct range_set *set, struct shard_id id)
{
    return ranges_find(set->ranges, set->count, id.topic->id, id.partition) != NULL;
}

/* Adds the finished mark to the record, unless it is already stored. Returns the reason for a
 * rejection, or NULL. */
static const char *add_mark(struct collector *collector, struct shard_id id, int64_t owner_epoch)
{
    if (id.topic->is_upstream) {
        return "The topic is Kafka's, so its partitions cannot be finished.";
    }
    const struct offset_row *row =
        offsets_find(&collector->hb->group->offsets, id.topic->id, id.partition);
    if (offset_row_is_finished(row)) {
        return NULL;
    }
    if (row == NULL && !contains(&collector->accepted, id)) {
        const struct reason *why = reserve_quota(collector, NULL, SPAN_EMPTY);
        if (why != NULL) {
            return why->text;
        }
    }

    /* The stored offset stays if it is higher. */
    struct record_worker_offset mark = entry_for(id, owner_epoch);
    mark.is_finished = true;
    const struct shard *shard = lineage_shard(id.topic, id.partition);
    if (shard->state != SHARD_ACTIVE) {
        mark.offset = max(shard->end, 0);
    }
    collector->record->offsets[collector->record->offsets_count++] = mark;
    return NULL;
}

/* Returns the new item of the response. */
static struct worker_rejected_offset *reject_entry(struct worker_heartbeat *hb,
                                                   struct span shard,
                                                   const char *why)
{
    struct worker_heartbeat_response *response = hb->response;
    if (response->rejected == NULL) {
        int32_t count = hb->request->offsets_count + hb->request->finished_count;
        response->rejected =
            arena_alloc_raw(hb->req->arena, (size_t)count * sizeof *response->rejected);
    }
    struct worker_rejected_offset *item = &response->rejected[response->rejected_count++];
    *item = (struct worker_rejected_offset){.shard = arena_copy(hb->req->arena, shard),
                                            .reason = span_from_cstr(why)};
    return item;
}

/* Resolves a shard that the worker holds under that owner epoch. Returns the reason for the
 * rejection of any other, or NULL. */
static const struct reason *resolve(struct worker_heartbeat *hb,
                                    struct worker_shard shard,
                                    struct shard_id *id)
{
    *id = shard_id_read(hb->c->state, shard.shard);
    if (shard_id_held(*id, hb->member, shard.owner_epoch) != NULL) {
        hb->writable_count++; /* on_applied() counts again, to detect a release in between */
        return NULL;
    }
    return is_visible(hb, id->topic) ? &not_held : &not_found;
}

static void reject_offset(struct worker_heartbeat *hb,
                          const struct worker_offset *entry,
                          struct shard_id id,
                          const struct reason *why)
{
    struct worker_rejected_offset *item = reject_entry(hb, entry->shard, why->text);
    item->is_clock_ahead = why->fault == COMMIT_FAULT_CLOCK_AHEAD;

    struct rejected_commit rejected = {
        .fault = why->fault, .is_from_worker = true, .member = hb->member->id};
    if (why != &not_found) {
        rejected.topic = id.topic->id;
        rejected.partition = id.partition;
        rejected.offset = entry->offset;
        rejected.stored_offset =
            stored_offset(offsets_find(&hb->group->offsets, id.topic->id, id.partition));
    }
    rejected_commits_put(&hb->c->rejected_commits, hb->group->id, &rejected, hb->req->client_id,
                         hb->req->client_host, hb->c->now_ms);
}

void worker_offsets_note_late(const struct worker_heartbeat *hb, const struct group_slot *slot)
{
    if (slot == NULL || hb->request->offsets_count == 0) {
        return;
    }
    /* The worker has left during this heartbeat's long poll, which followed its save. */
    if (hb->is_reported) {
        return;
    }

    struct rejected_commit rejected = {.fault = COMMIT_FAULT_LATE, .is_from_worker = true};
    rejected_commits_put(&hb->c->rejected_commits, slot->committed->id, &rejected,
                         hb->req->client_id, hb->req->client_host, hb->c->now_ms);
}

/* Indexes the request's offsets, followed by its finished shards. */
static struct worker_shard shard_at(const struct worker_heartbeat_request *request, int32_t i)
{
    if (i < request->offsets_count) {
        return (struct worker_shard){request->offsets[i].shard, request->offsets[i].owner_epoch};
    }
    return request->finished[i - request->offsets_count];
}

static void collect_offsets(struct collector *collector)
{
    struct worker_heartbeat *hb = collector->hb;
    size_t size = (size_t)hb->request->offsets_count * sizeof(struct range);
    struct range *accepted = arena_alloc_raw(hb->scratch, size);
    struct range *rejected = arena_alloc_raw(hb->scratch, size);
    int32_t accepted_count = 0;
    int32_t rejected_count = 0;
    for (int32_t i = 0; i < hb->request->offsets_count; i++) {
        const struct worker_offset *entry = &hb->request->offsets[i];
        struct shard_id id;
        const struct reason *why = resolve(hb, shard_at(hb->request, i), &id);
        if (why != NULL) {
            reject_offset(hb, entry, id, why);
            continue;
        }
        struct range range = {id.topic->id, id.partition, 1};
        why = add_offset(collector, id, entry);
        if (why == NULL) {
            accepted[accepted_count++] = range;
        } else {
            rejected[rejected_count++] = range;
            reject_offset(hb, entry, id, why);
        }
    }

    /* Only collect_marks() needs the sets, so a routine heartbeat sorts nothing. */
    if (hb->request->finished_count > 0) {
        collector->accepted = range_set_of_unsorted(hb->scratch, accepted, accepted_count);
        collector->rejected = range_set_of_unsorted(hb->scratch, rejected, rejected_count);
    }
}

static void collect_marks(struct collector *collector)
{
    struct worker_heartbeat *hb = collector->hb;
    for (int32_t i = 0; i < hb->request->finished_count; i++) {
        struct worker_shard shard = hb->request->finished[i];
        struct shard_id id;
        const struct reason *unresolved = resolve(hb, shard, &id);
        if (unresolved != NULL) {
            reject_entry(hb, shard.shard, unresolved->text);
            continue;
        }
        /* A shard is not finished without its last offset. The response already has the reason. */
        if (contains(&collector->rejected, id)) {
            continue;
        }
        const char *why = add_mark(collector, id, shard.owner_epoch);
        if (why != NULL) {
            reject_entry(hb, shard.shard, why);
        }
    }
}

void worker_offsets_collect(struct worker_heartbeat *hb, struct record_worker_heartbeat *record)
{
    struct collector collector = {.hb = hb, .record = record};
    int32_t count = hb->request->offsets_count + hb->request->finished_count;
    record->offsets = arena_alloc_raw(hb->scratch, (size_t)count * sizeof *record->offsets);
    hb->response->rejected_count = 0;
    hb->writable_count = 0;
    collect_offsets(&collector);
    collect_marks(&collector);
    note_written(hb, record);
}

/* How many of the heartbeat's offsets are for shards to which [member] may commit now. */
static int32_t count_writable(const struct worker_heartbeat *hb, const struct member *member)
{
    int32_t count = 0;
    for (int32_t i = 0; i < hb->request->offsets_count + hb->request->finished_count; i++) {
        struct worker_shard shard = shard_at(hb->request, i);
        const struct assigned_range *range =
            shard_id_held(shard_id_read(hb->c->state, shard.shard), member, shard.owner_epoch);
        if (range != NULL) {
            count++;
        }
    }
    return count;
}

/* Whether the worker still holds all shards whose offsets were collected. */
static bool holds_same_shards(const struct worker_heartbeat *hb)
{
    const struct group_slot *slot = state_group(hb->c->state, hb->request->group_id);
    if (slot == NULL) {
        return false;
    }
    const struct member *member = group_find_member(slot->committed, hb->request->member_id);
    if (member == NULL || !consumer_is_worker(member)) {
        return false;
    }
    return count_writable(hb, member) == hb->writable_count;
}

/* Apply skips an offset if a release was ahead of it in the log. The offsets are then
 * collected again, so that the response rejects it. */
static void on_applied(struct coordinator *c,
                       struct proposal *proposal,
                       const struct apply_result *apply_results,
                       int count)
{
    (void)apply_results;
    (void)count;
    if (proposal->req == NULL) {
        return;
    }
    struct worker_heartbeat *hb = proposal->data;
    hb->is_reported = holds_same_shards(hb);
    ready_decide_again(c, proposal->req);
}

/* Whether the offsets may wait in the log's queue, to share an entry with other writes. */
static bool may_linger(const struct worker_heartbeat *hb,
                       const struct record_worker_heartbeat *record)
{
    /* A heartbeat that waits for its offsets takes no step. It may have one already, or the group's
     * pending write may bring one. */
    if (record->is_step || hb->runtime->pending_writes != 0) {
        return false;
    }
    /* A finished shard's children wait for its offset, and a fenced worker does not long-poll. */
    return hb->request->finished_count == 0 && !consumer_is_fenced(hb->member);
}

bool worker_offsets_propose(struct worker_heartbeat *hb,
                            const struct record_worker_heartbeat *record)
{
    if (!wait_is_allowed(hb->c, hb->req, LIMIT_PROPOSAL_TIMEOUT_MS)) {
        respond_timed_out(hb->c, hb->req);
        return true;
    }

    struct record_worker_heartbeat offsets = {.group = record->group,
                                              .member = record->member,
                                              .offsets = record->offsets,
                                              .offsets_count = record->offsets_count};
    struct buf records = BUF_EMPTY;
    record_append(&records, RECORD_WORKER_HEARTBEAT, &offsets);
    if (records.len > LIMIT_PART_BYTES) {
        buf_close(&records);
        return false;
    }

    hb->has_written = true;
    int32_t linger_ms = may_linger(hb, record) ? worker_poll_linger_ms(hb) : 0;
    struct proposal *proposal =
        proposal_submit_lingering(hb->c, hb->req, buf_span(&records), linger_ms, on_applied);
    buf_close(&records);
    proposal->data = hb;
    hb->session->consumer->worker->offsets_proposal = proposal->number;
    hb->c->counters.commits += (uint64_t)record->offsets_count;
    return true;
}
