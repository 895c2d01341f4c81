/* Checks what the workers do against the committed state (worker_set.h).
 *
 * It checks that:
 *
 * - no shard has two workers or is freed while in use, and owner epochs never decrease;
 * - a worker without a release timeout is not fenced for a slow release, until 60 s after it has
 *   sent leaving;
 * - work that is made to hang during the recovery ends once its worker leaves;
 * - accepted offsets are stored, only a seek lowers them, and the next owner resumes from them;
 * - no list deletes a shard, and an unlisted shard gets no owner and keeps its offset until it
 *   expires;
 * - in even seeds, the owners follow random settings, pauses, pins and drains (oracle_policy.h);
 * - in even seeds, a seek of running shards sets all of its offsets while they have no owner,
 *   and its pauses end with it;
 * - in most even seeds, targets meet changing requirements, and after recovery each shard has one
 *   copy, which a failover does not reload (worker_standby.c);
 * - after recovery, seeks, back-offs and delays end without an operator;
 * - after recovery, a crashed worker's shards are reassigned within two session timeouts, and a
 *   failover moves no shard. */
#include <inttypes.h>

#include "server/core/state/consumer/consumer_group.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/group_seek.h"
#include "server/core/state/records/record.h"
#include "server/core/state/state.h"
#include "server/core/state/topic/shard_names.h"
#include "tests/simulation/cluster/oracle/dict.h"
#include "tests/simulation/cluster/oracle/oracle.h"
#include "tests/simulation/cluster/workers/worker_set.h"

static const char *key_of(char key[TEXT], const char *what, int shard, int64_t epoch)
{
    snprintf(key, TEXT, "%s/%d/%" PRId64, what, shard, epoch);
    return key;
}

/* Reads the shard from the committed state. */
static struct shard_model look_up(const struct sim *sim, int shard)
{
    const struct state *state = coordinator_state(sim->reference);
    const struct group_slot *slot = state_group(state, WORKER_SET_GROUP);
    const struct topic *topic = state_topic(state, worker_set_topic(shard));
    struct shard_model now = sim->worker_set->shard_models[shard];
    now.partition = topic == NULL ? -1 : shard_names_find(topic, worker_set_name(shard));
    now.phase = now.partition < 0 ? SHARD_VACANT : shard_names_phase(topic, now.partition);
    now.topic = 0;
    now.epoch = now.offset = 0;
    if (now.partition < 0 || slot == NULL || slot->committed->consumer == NULL) {
        return now;
    }
    const struct assigned_range *range =
        consumer_assigned_range(slot->committed, topic->id, now.partition);
    const struct offset_row *row =
        offsets_find(&slot->committed->offsets, topic->id, now.partition);
    now.topic = range != NULL || shard_names_exists(topic, now.partition) ? topic->id : 0;
    now.epoch = range == NULL ? 0 : (int64_t)range->owner_epoch;
    now.offset = row == NULL ? 0 : row->offset;
    return now;
}

static const struct worker *find_owner(struct sim *sim, int shard)
{
    const struct worker *owner = NULL;
    for (const struct worker *worker = sim->worker_set->workers;
         worker < sim->worker_set->workers + WORKER_SET_SIZE; worker++) {
        if (owner != NULL && worker_is_processing(sim, worker, shard)) {
            sim_fail(sim, "h%" PRIu64 " and h%" PRIu64 " both work on %.3s", owner->number,
                     worker->number, worker_set_shard(shard).data);
        }
        owner = worker_is_processing(sim, worker, shard) ? worker : owner;
    }
    return owner;
}

/* Returns the GroupSeek that the last proposal has completed, or NULL. */
static const struct seek_state *completed_seek(struct sim *sim)
{
    const struct group_slot *slot =
        state_group(coordinator_state(sim->reference), WORKER_SET_GROUP);
    const struct seek_state *seek = slot == NULL ? NULL : group_seek_of(slot->committed);
    char *done = sim->worker_set->done_seek;
    if (seek == NULL || seek->status == SEEK_WAITING) {
        done[0] = '\0';
        return NULL;
    }
    struct policy_rules pauses = group_policy_rules(slot->committed, POLICY_PAUSE);
    for (int32_t i = 0; i < pauses.count; i++) {
        if (pauses.at[i].is_for_seek) {
            sim_fail(sim, "a pause has outlasted its seek");
        }
    }
    if (seek->status != SEEK_DONE || span_equal(seek->id, span_from_cstr(done))) {
        return NULL;
    }
    oracle_text(done, seek->id);
    return seek;
}

/* Returns whether [seek], which may be NULL, names the shard. */
static bool check_sought(struct sim *sim, const struct seek_state *seek, int shard)
{
    const struct shard_model *now = &sim->worker_set->shard_models[shard];
    for (int32_t i = 0; seek != NULL && now->topic != 0 && i < seek->shards_count; i++) {
        if (seek->shards[i].topic != now->topic || seek->shards[i].partition != now->partition) {
            continue;
        }
        if (now->offset != seek->shards[i].offset || now->epoch != 0) {
            sim_fail(sim, "a seek leaves %.3s at offset %" PRId64 " and owner epoch %" PRId64,
                     worker_set_shard(shard).data, now->offset, now->epoch);
        }
        int64_t required = seek->shards[i].if_offset;
        if (required >= 0 && required != seek->shards[i].previous) {
            sim_fail(sim, "a seek of %.3s requires offset %" PRId64 ", but has replaced %" PRId64,
                     worker_set_shard(shard).data, required, seek->shards[i].previous);
        }
        return true;
    }
    return false;
}

/* Checks the shard's change of phase, by a proposal that begins with a record of this [type]. */
static void check_phase(struct sim *sim, int shard, const struct shard_model *was, int type)
{
    const struct shard_model *now = &sim->worker_set->shard_models[shard];
    bool was_unlisted = was->phase == SHARD_UNLISTED;
    bool existed = was_unlisted || was->phase == SHARD_LIVE;
    bool exists = now->phase == SHARD_UNLISTED || now->phase == SHARD_LIVE;
    bool has_expired = was_unlisted && type == RECORD_UNLISTED_EXPIRED;
    bool is_deletion = type == RECORD_SHARDS_DELETED || type == RECORD_TOPIC_DELETED;
    if (existed && !exists && !has_expired && !is_deletion) {
        sim_fail(sim, "a record of type %d deletes %.3s", type, worker_set_shard(shard).data);
    }
    if (was_unlisted && now->phase == SHARD_UNLISTED && now->epoch > was->epoch) {
        sim_fail(sim, "%.3s gets an owner while it is unlisted", worker_set_shard(shard).data);
    }
    sim->worker_set->resumptions += was_unlisted && now->phase == SHARD_LIVE;
    sim->worker_set->expiries += has_expired && !exists;
}

void worker_oracle_applied(struct sim *sim, struct span records)
{
    char key[TEXT];
    struct dict *dict = sim->oracle->dict;
    int type = records.len == 0 ? 0 : records.data[0];
    bool is_commit = type == RECORD_OFFSETS || type == RECORD_GROUP_CREATED;
    const struct seek_state *seek = completed_seek(sim);
    sim->worker_set->seeks += type == RECORD_OFFSETS || seek != NULL;
    sim->worker_set->fencings += type == RECORD_CONSUMER_FENCED;
    for (int s = 0; s < WORKER_SET_SHARDS; s++) {
        struct shard_model was = sim->worker_set->shard_models[s];
        struct shard_model now = sim->worker_set->shard_models[s] = look_up(sim, s);
        check_phase(sim, s, &was, type);
        bool is_seek = check_sought(sim, seek, s) || is_commit;
        bool is_same = now.topic != 0 && now.topic == was.topic && now.partition == was.partition;
        bool was_deleted =
            was.epoch != 0 && dict_number(dict, key_of(key, "saved", s, was.epoch), 0) == INT64_MAX;
        if (is_same && (!is_seek || was.epoch != 0) &&
            (now.offset < was.offset || (was_deleted && now.offset != was.offset))) {
            sim_fail(sim, "the offset of %.3s goes from %" PRId64 " to %" PRId64,
                     worker_set_shard(s).data, was.offset, now.offset);
        }
        if (is_same && was.epoch != 0 && now.epoch != was.epoch && find_owner(sim, s) != NULL) {
            sim_fail(sim, "%.3s is freed while h%" PRIu64 " works on it", worker_set_shard(s).data,
                     find_owner(sim, s)->number);
        }
        /* A deletion overrides all offsets saved in the epoch. */
        if (was.epoch != 0 && !was_deleted) {
            dict_set_number(dict, key_of(key, "saved", s, was.epoch),
                            is_same ? now.offset : INT64_MAX);
        }
        if (now.epoch != was.epoch) {
            dict_set_number(dict, key_of(key, "begun", s, now.epoch), now.offset);
            dict_set_number(dict, key_of(key, "saved", s, now.epoch), now.offset);
        }
    }
}

void worker_oracle_check_start(struct sim *sim, int shard, const struct owned_shard *owned_shard)
{
    char key[TEXT];
    int64_t offset =
        dict_number(sim->oracle->dict, key_of(key, "begun", shard, owned_shard->epoch), -1);
    if (owned_shard->offset != offset) {
        sim_fail(sim, "epoch %" PRId64 " of %.3s begins at %" PRId64 ", not at %" PRId64,
                 owned_shard->epoch, worker_set_shard(shard).data, owned_shard->offset, offset);
    }
}

void worker_oracle_check_saved(struct sim *sim, int shard, const struct owned_shard *owned_shard)
{
    char key[TEXT];
    sim->worker_set->saves++;
    if (dict_number(sim->oracle->dict, key_of(key, "saved", shard, owned_shard->epoch), -1) <
        owned_shard->offset) {
        sim_fail(sim, "offset %" PRId64 " of %.3s was accepted and not stored", owned_shard->offset,
                 worker_set_shard(shard).data);
    }
}

void worker_oracle_check_owners(struct sim *sim)
{
    for (int s = 0; s < WORKER_SET_SHARDS; s++) {
        struct shard_model *shard_model = &sim->worker_set->shard_models[s];
        const struct worker *owner = find_owner(sim, s);
        int64_t epoch = owner == NULL ? shard_model->worked_epoch : owner->owned_shards[s].epoch;
        if (epoch < shard_model->worked_epoch) {
            sim_fail(sim, "%.3s is worked on under epoch %" PRId64 " after %" PRId64,
                     worker_set_shard(s).data, epoch, shard_model->worked_epoch);
        }
        sim->worker_set->handovers += epoch > shard_model->worked_epoch;
        shard_model->worked_epoch = epoch;
    }
}

void worker_oracle_check_idle(struct sim *sim, int64_t since_ms)
{
    struct worker_set *worker_set = sim->worker_set;
    for (int s = 0; s < WORKER_SET_SHARDS; s++) {
        struct shard_model *shard_model = &worker_set->shard_models[s];
        shard_model->worked_ms = find_owner(sim, s) != NULL ? sim->now_ms : shard_model->worked_ms;
        int64_t idle_ms =
            sim->now_ms - (shard_model->worked_ms > since_ms ? shard_model->worked_ms : since_ms);
        worker_set->idle_ms_max =
            idle_ms > worker_set->idle_ms_max ? idle_ms : worker_set->idle_ms_max;
        if (idle_ms > 2 * sim->options.session_ms) {
            sim_fail(sim, "nobody has worked on %.3s for %" PRId64 " ms", worker_set_shard(s).data,
                     idle_ms);
        }
    }
}
