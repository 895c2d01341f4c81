/* The part of a worker (worker_set.h) that is a standby. A copy is loaded when its position has
 * come. Each heartbeat reports the whole list, so nothing needs to be resent. */
#include "tests/simulation/cluster/workers/worker_set.h"

static bool has(unsigned set, int shard)
{
    return (set >> shard & 1) != 0;
}

static bool needs_copy(const struct worker *worker, int shard)
{
    return has(worker->listed, shard) && worker->owned_shards[shard].epoch == 0;
}

void worker_standby_send(struct sim *sim,
                         const struct worker *worker,
                         struct worker_heartbeat_request *request)
{
    request->standby_version = worker->standby_version;
    for (int s = 0; s < WORKER_SET_SHARDS; s++) {
        struct worker_standby item = {worker_set_shard(s), has(worker->loaded, s)};
        if (has(worker->listed, s)) {
            request->standby_ready[request->standby_ready_count++] = item;
        }
        bool lacks_copy = needs_copy(worker, s) && !item.is_ready;
        if (lacks_copy && !worker->fails_to_prepare && rng_per_mille(&sim->rng, 700)) {
            request->standby_fetch[request->standby_fetch_count++] = item;
        }
    }
}

void worker_standby_receive(struct sim *sim,
                            struct worker *worker,
                            const struct worker_heartbeat_response *response)
{
    if (response->standby_version != 0) {
        worker->standby_version = response->standby_version;
    }
    if (response->has_standby_shards) {
        worker->listed = 0;
    }
    for (int32_t i = 0; i < response->standby_shards_count; i++) {
        worker->listed |= 1U << worker_set_shard_of(response->standby_shards[i].shard);
    }
    for (int32_t i = 0; i < response->standby_positions_count; i++) {
        worker->loaded |= 1U << worker_set_shard_of(response->standby_positions[i].shard);
        sim->worker_set->loads++;
    }
    for (int s = 0; s < WORKER_SET_SHARDS; s++) {
        if (!needs_copy(worker, s)) {
            worker->loaded &= ~(1U << s);
        }
    }
}

void worker_standby_check_start(struct sim *sim, const struct worker *worker, int shard)
{
    struct shard_model *model = &sim->worker_set->shard_models[shard];
    if (model->must_start_warm && !has(worker->loaded, shard)) {
        sim_fail(sim, "%.3s starts without a copy", worker_set_shard(shard).data);
    }
    model->must_start_warm = false;
}

void worker_standby_check(struct sim *sim)
{
    for (int s = 0; s < WORKER_SET_SHARDS; s++) {
        int copies = 0;
        bool could_have_one = false;
        for (int i = 0; i < WORKER_SET_SIZE; i++) {
            const struct worker *worker = &sim->worker_set->workers[i];
            copies += has(worker->loaded, s);
            if (worker_prepares(sim, worker) && worker->owned_shards[s].epoch == 0) {
                could_have_one = true;
            }
        }
        if (copies != (could_have_one ? 1 : 0)) {
            sim_fail(sim, "%.3s has %d copies", worker_set_shard(s).data, copies);
        }
    }
}
