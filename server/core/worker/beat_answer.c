/* What a beat is told. A shard's owner epoch is the version with which the worker gained it. So the
 * facts alone say what is new since any version, under any leader. */
#include "rpc/errors.h"
#include "server/core/consumer/consumer_seat.h"
#include "server/core/facts/lineage.h"
#include "server/core/worker/beat.h"
#include "server/core/worker/position.h"
#include "server/core/worker/shard_id.h"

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

static void tell_run(const struct beat *beat, const struct held_run *run)
{
    struct arena *arena = beat->call->arena;
    const struct topic *topic = state_topic_by_id(beat->c->state, run->topic);
    for (int32_t p = run->first; p < run->first + run->count; p++) {
        const struct offset_row *row = offsets_find(&beat->group->offsets, run->topic, p);
        struct worker_position position = position_of_row(row);
        if (row == NULL && beat->member->consumer->worker.starts_latest &&
            lineage_shard(topic, p)->end > 0) {
            position.offset = lineage_shard(topic, p)->end;
        }
        position.shard = shard_id_write(arena, (struct shard_id){topic, p});
        position.owner_epoch = (int64_t)run->position;
        position.text = arena_copy(arena, position.text);
        beat->response->shards[beat->response->shards_count++] = position;
    }
}

static void tell_shards(const struct beat *beat, uint64_t version)
{
    struct worker_beat_response *response = beat->response;
    struct held_runs owned = consumer_owned(beat->member);
    uint64_t since = since_of(beat);
    response->has_shards = true;
    response->since = (int64_t)since;
    response->shards = arena_alloc_raw(
        beat->call->arena, (size_t)count_between(owned, since, version) * sizeof *response->shards);
    for (int32_t i = 0; i < owned.count; i++) {
        if (owned.at[i].position > since && owned.at[i].position <= version) {
            tell_run(beat, &owned.at[i]);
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
    reply_send(beat->c, beat->call, response);
}
