/* What a beat is told. A shard's owner epoch is the version with which the worker gained it. So the
 * facts alone say what is new since any version, under any leader. */
#include "rpc/errors.h"
#include "rpc/pace.h"
#include "server/core/consumer/consumer_seat.h"
#include "server/core/facts/lineage.h"
#include "server/core/worker/beat.h"
#include "server/core/worker/position.h"
#include "server/core/worker/shard_id.h"

enum { TEXT_BYTES_AT_ONCE = 64 << 10 };

/* The version on which the answer builds; 0: none. A version from before the first one is that of
 * an earlier member with this id, whose shards are not this one's. */
static uint64_t since_of(const struct beat *beat)
{
    const struct consumer_worker *worker = &beat->member->consumer->worker;
    uint64_t known = (uint64_t)beat->request->version;
    return beat->request->delta && known >= worker->first_version && known <= worker->version
               ? known
               : 0;
}

static int64_t count_between(struct held_runs runs, uint64_t since, uint64_t version)
{
    int64_t count = 0;
    for (int32_t i = 0; i < runs.count; i++) {
        count +=
            runs.at[i].position > since && runs.at[i].position <= version ? runs.at[i].count : 0;
    }
    return count;
}

/* No step gains more than one answer takes, so each answer gets further. */
uint64_t beat_answer_version(const struct beat *beat)
{
    const struct consumer_worker *worker = &beat->member->consumer->worker;
    struct held_runs owned = consumer_owned(beat->member);
    uint64_t since = since_of(beat);
    if (worker->version == (uint64_t)beat->request->version ||
        count_between(owned, since, worker->version) <= LIMIT_BEAT_SHARDS) {
        return worker->version;
    }
    uint64_t fits = worker->first_version;
    for (uint64_t too_much = worker->version; fits + 1 < too_much;) {
        uint64_t middle = fits + (too_much - fits) / 2;
        if (count_between(owned, since, middle) <= LIMIT_BEAT_SHARDS) {
            fits = middle;
        } else {
            too_much = middle;
        }
    }
    return fits;
}

/* Tells where the work begins, for the next shard of the response. Returns the bytes of its text.
 */
static size_t tell_position(struct beat *beat, struct shard_id id)
{
    struct worker_position *told = &beat->response->shards[beat->positions++];
    const struct offset_row *row = offsets_find(&beat->group->offsets, id.topic->id, id.partition);
    struct worker_position stored = position_of_row(row);
    int64_t end = lineage_shard(id.topic, id.partition)->end;
    told->offset = row == NULL && beat->member->consumer->worker.starts_latest && end > 0
                       ? end
                       : stored.offset;
    told->time_ms = stored.time_ms;
    told->text = arena_copy(beat->call->arena, stored.text);
    return stored.text.len;
}

/* Texts may take megabytes, so the rest of them is copied in slices. If a shard is gone meanwhile,
 * the answer is out of date, and the client must ask again. */
static const void *tell_more_positions(struct coordinator *c, struct call *call)
{
    struct beat *beat = container_of(call->hold, struct beat, hold);
    while (beat->positions < beat->response->shards_count) {
        const struct worker_position *next = &beat->response->shards[beat->positions];
        const struct group_slot *slot = state_group(c->state, beat->request->group_id);
        struct shard_id id = shard_id_read(c->state, next->shard);
        beat->group = slot == NULL ? NULL : slot->facts;
        beat->member = slot == NULL ? NULL : group_member_by_id(slot->facts, beat->renewed);
        if (beat->member == NULL ||
            shard_id_held(id, beat->group, beat->member, next->owner_epoch) == NULL) {
            return call->kind->error(call, KAFKA_COORDINATOR_NOT_AVAILABLE);
        }
        pace_step(call->pace, tell_position(beat, id));
    }
    return beat->response;
}

static void tell_run(struct beat *beat, const struct held_run *run, size_t *text_bytes)
{
    struct shard_id id = {state_topic_by_id(beat->c->state, run->topic), run->first};
    for (; id.partition < run->first + run->count; id.partition++) {
        struct worker_position *told = &beat->response->shards[beat->response->shards_count++];
        told->shard = shard_id_write(beat->call->arena, id);
        told->owner_epoch = (int64_t)run->position;
        if (*text_bytes < TEXT_BYTES_AT_ONCE) {
            *text_bytes += tell_position(beat, id);
        }
    }
}

static void tell_shards(struct beat *beat, uint64_t version)
{
    struct worker_beat_response *response = beat->response;
    struct held_runs owned = consumer_owned(beat->member);
    uint64_t since = since_of(beat);
    size_t text_bytes = 0;
    response->has_shards = true;
    response->since = (int64_t)since;
    response->shards = arena_alloc_raw(
        beat->call->arena, (size_t)count_between(owned, since, version) * sizeof *response->shards);
    for (int32_t i = 0; i < owned.count; i++) {
        if (owned.at[i].position > since && owned.at[i].position <= version) {
            tell_run(beat, &owned.at[i], &text_bytes);
        }
    }
}

static void tell_release(const struct beat *beat)
{
    struct worker_beat_response *response = beat->response;
    struct arena *arena = beat->call->arena;
    struct held_runs revoking = consumer_revoking(beat->member);
    int64_t count = held_runs_partitions(revoking.at, revoking.count);
    count = count < LIMIT_BEAT_SHARDS ? count : LIMIT_BEAT_SHARDS;
    response->release = arena_alloc_raw(arena, (size_t)count * sizeof *response->release);
    for (const struct held_run *run = revoking.at; response->release_count < count; run++) {
        struct shard_id id = {state_topic_by_id(beat->c->state, run->topic), run->first};
        for (; id.partition < run->first + run->count && response->release_count < count;
             id.partition++) {
            response->release[response->release_count++] =
                (struct worker_shard){shard_id_write(arena, id), (int64_t)run->position};
        }
    }
}

static void log_refused(const struct beat *beat)
{
    struct effects *effects = &beat->c->effects;
    const struct worker_refusal *first = beat->response->refused;
    effects_log(effects, EFFECT_WARN,
                "progress_refused group=%s member=%s host=%s count=%d shard=%s reason=%s",
                effect_text(effects, beat->group->name),
                effect_text(effects, beat->member->member_id),
                effect_text(effects, beat->call->client_host), beat->response->refused_count,
                effect_text(effects, first->shard), effect_text(effects, first->reason));
}

void beat_answer(struct beat *beat, uint64_t version)
{
    struct worker_beat_response *response = beat->response;
    if (!beat->request->delta && version != beat->member->consumer->worker.version) {
        beat_refuse(beat,
                    reply_refusal(
                        beat->call, KAFKA_INVALID_REQUEST,
                        "The member has more than %d shards, so each of its beats must say delta.",
                        LIMIT_BEAT_SHARDS));
        return;
    }
    response->version = (int64_t)version;
    response->valid_ms = consumer_seat_valid_ms(beat->c, beat->member);
    if (response->version != beat->request->version) {
        tell_shards(beat, version);
    }
    tell_release(beat);
    if (response->refused_count > 0) {
        log_refused(beat);
    }
    beat->c->counters.heartbeats++;
    if (beat->positions < response->shards_count) {
        reply_make(beat->c, beat->call, tell_more_positions);
    } else {
        reply_send(beat->c, beat->call, response);
    }
}
