/* Injects worker faults and admin requests, in addition to the node faults (worker_set.h). */
#include <inttypes.h>

#include "server/core/state/group/group_policy.h"
#include "server/core/state/state.h"
#include "server/core/topics/shard_requests.h"
#include "tests/simulation/cluster/clients/policy_admin.h"
#include "tests/simulation/cluster/oracle/tap.h"
#include "tests/simulation/cluster/runner/cluster.h"
#include "tests/simulation/cluster/workers/lossy_rpc.h"
#include "tests/simulation/cluster/workers/worker_set.h"
#include "tests/simulation/cluster/world/network.h"

static void send_request(struct sim *sim, int16_t key, int16_t version, const void *request)
{
    int leader = tap_leader(sim);
    lossy_rpc_send(sim,
                   (struct lossy_rpc_params){
                       .machine = leader < 0 ? 0 : leader, .key = key, .version = version},
                   request);
}

void worker_nemesis_make_shards(struct sim *sim)
{
    for (int s = 0; s < WORKER_SET_SHARDS; s++) {
        struct span name = worker_set_name(s);
        struct shard_names_request request = {
            .topic = worker_set_topic(s), .create = &name, .create_count = 1, .weight = -1};
        const struct shard_model *model = &sim->worker_set->shard_models[s];
        bool resumes = model->phase == SHARD_UNLISTED && sim->stage != STAGE_CHAOS;
        if (model->topic == 0 || resumes) {
            send_request(sim, SHARD_REQUEST_ShardNames, 0, &request);
        }
    }
}

static void require(struct sim *sim, int shard, struct span labels)
{
    struct span name = worker_set_name(shard);
    struct shard_names_request request = {.topic = worker_set_topic(shard),
                                          .create = &name,
                                          .create_count = 1,
                                          .weight = -1,
                                          .requirements = &(struct shard_requirement){labels},
                                          .requirements_count = 1};
    send_request(sim, SHARD_REQUEST_ShardNames, 0, &request);
}

static void set(struct sim *sim, enum group_setting key, int32_t value)
{
    struct group_policy_request request = {
        .group_id = WORKER_SET_GROUP,
        .kind = POLICY_SETTING,
        .settings = &(struct group_policy_request_setting){(int32_t)key, value},
        .settings_count = 1};
    send_request(sim, SHARD_REQUEST_GroupPolicy, 0, &request);
}

static void change_placement(struct sim *sim)
{
    const struct span lists[] = {SPAN_EMPTY, WORKER_SET_LABEL, SPAN_LITERAL("rack=0"),
                                 SPAN_LITERAL("gpu,rack=1")};
    int shard = (int)rng_below(&sim->rng, WORKER_SET_SHARDS);
    require(sim, shard, lists[rng_below(&sim->rng, 4)]);
    if (rng_per_mille(&sim->rng, 200)) {
        set(sim, GROUP_SETTING_STANDBYS, (int32_t)rng_below(&sim->rng, 3));
    }
    if (rng_per_mille(&sim->rng, 100)) {
        set(sim, GROUP_SETTING_IGNORE_REQUIREMENTS, rng_per_mille(&sim->rng, 300));
    }
}

static void delete_shard(struct sim *sim, int shard)
{
    struct span name = worker_set_name(shard);
    struct shard_names_request request = {
        .topic = worker_set_topic(shard), .remove = &name, .remove_count = 1, .weight = -1};
    send_request(sim, SHARD_REQUEST_ShardNames, 0, &request);
}

static void delete_topic(struct sim *sim, int shard)
{
    struct span name = worker_set_topic(shard);
    send_request(sim, API_DeleteTopics, 4,
                 &(struct delete_topics_request){
                     .topic_names = &name, .topic_names_count = 1, .timeout_ms = 5000});
}

static void seek(struct sim *sim, int shard)
{
    struct offset_commit_request_partition partition = {
        .partition_index = sim->worker_set->shard_models[shard].partition,
        .committed_offset = rng_below(&sim->rng, 20)};
    struct offset_commit_request_topic topic = {
        .name = worker_set_topic(shard), .partitions = &partition, .partitions_count = 1};
    send_request(sim, API_OffsetCommit, 9,
                 &(struct offset_commit_request){.group_id = WORKER_SET_GROUP,
                                                 .generation_id_or_member_epoch = -1,
                                                 .topics = &topic,
                                                 .topics_count = 1});
}

/* Begins or cancels a GroupSeek, and never follows it up, like a caller that has died. */
static void seek_running(struct sim *sim)
{
    char id[TEXT];
    struct group_seek_request_offset offsets[3];
    snprintf(id, sizeof id, "%" PRId64, sim->now_ms);
    struct group_seek_request request = {
        .group_id = WORKER_SET_GROUP, .id = span_from_cstr(id), .offsets = offsets, .force = true};
    int first = (int)rng_below(&sim->rng, WORKER_SET_SHARDS);
    request.offsets_count = (int32_t)rng_between(&sim->rng, 1, 3);
    for (int32_t i = 0; i < request.offsets_count; i++) {
        int shard = (first + i) % WORKER_SET_SHARDS;
        offsets[i] = (struct group_seek_request_offset){.topic = worker_set_topic(shard),
                                                        .name = worker_set_name(shard),
                                                        .offset = rng_below(&sim->rng, 20),
                                                        .metadata = SPAN_EMPTY};
        offsets[i].if_offset = sim->worker_set->shard_models[shard].offset;
        offsets[i].is_conditional = offsets[i].if_offset >= 0 && rng_per_mille(&sim->rng, 200);
    }
    request.timeout_ms = (int32_t)rng_between(&sim->rng, 1, 2 * sim->options.session_ms);
    request.remove_owner = rng_per_mille(&sim->rng, 150);
    request.cancels = rng_per_mille(&sim->rng, 150);
    send_request(sim, request.cancels ? SHARD_REQUEST_GroupSeekStatus : SHARD_REQUEST_GroupSeek, 0,
                 &request);
}

static void remove_member(struct sim *sim, const struct worker *worker)
{
    char id[TEXT];
    send_request(sim, API_LeaveGroup, 2,
                 &(struct leave_group_request){.group_id = WORKER_SET_GROUP,
                                               .member_id = worker_member_id(worker, id)});
}

static void end_isolation(struct sim *sim, void *who, uint64_t machine)
{
    if (who == NULL) {
        network_partition(0);
    } else {
        supervisor_continue(sim, (int)machine);
        events_add(sim, sim->now_ms + sim->options.session_ms / 2, end_isolation, NULL, 0);
    }
}

/* Partitions off the leader and one worker. Usually also freezes the machine and its clocks. */
static void isolate_leader(struct sim *sim, struct worker *worker)
{
    int leader = tap_leader(sim);
    if (leader < 0) {
        return;
    }
    int64_t thaw_ms = sim->now_ms + rng_below(&sim->rng, 2 * sim->options.session_ms);
    worker->machine = leader;
    worker->pinned_ms = thaw_ms + sim->options.session_ms;
    sim_trace(sim, "n%d is cut off with h%d", leader + 1, (int)worker->number);
    network_partition(1U << (leader + 1));
    if (rng_per_mille(&sim->rng, 700)) {
        supervisor_stop(sim, leader, true, true);
    }
    events_add(sim, thaw_ms, end_isolation, worker, (uint64_t)leader);
}

static void inject(struct sim *sim, void *who, uint64_t what)
{
    if (sim->stage != STAGE_CHAOS) {
        return;
    }
    struct worker *worker = &sim->worker_set->workers[rng_below(&sim->rng, WORKER_SET_SIZE)];
    int shard = (int)rng_below(&sim->rng, WORKER_SET_SHARDS);
    int64_t percent = rng_below(&sim->rng, 100);
    worker_nemesis_make_shards(sim);
    if (percent < 20) {
        worker_crash(sim, worker, percent < 14);
    } else if (percent < 26 && sim->options.has_policies) {
        worker->is_draining = true;
    } else if (percent < 30) {
        worker->is_leaving = true;
    } else if (percent < 38) {
        remove_member(sim, worker);
    } else if (percent < 41) {
        delete_topic(sim, shard);
    } else if (percent < 50) {
        isolate_leader(sim, worker);
    } else if (percent < 75) {
        delete_shard(sim, shard);
    } else {
        seek(sim, shard);
    }
    events_add(sim, sim->now_ms + rng_below(&sim->rng, sim->options.session_ms), inject, who, what);
}

/* Syncs one topic with a list that is often short. The network makes some stale, and two that are
 * sent in close succession contradict each other. */
static void send_list(struct sim *sim, void *who, uint64_t what)
{
    if (sim->stage != STAGE_CHAOS) {
        return;
    }
    int first = WORKER_SET_NAMES * (int)rng_below(&sim->rng, WORKER_SET_TOPICS);
    struct span names[WORKER_SET_NAMES];
    struct shard_sync_request request = {.topic = worker_set_topic(first), .names = names};
    const struct topic *topic = state_topic(coordinator_state(sim->reference), request.topic);
    request.if_version = (int64_t)topic_shards_version(topic);

    bool is_short = rng_per_mille(&sim->rng, 400);
    for (int shard = first; shard < first + WORKER_SET_NAMES; shard++) {
        if (!is_short || rng_per_mille(&sim->rng, 500)) {
            names[request.names_count++] = worker_set_name(shard);
        }
    }
    send_request(sim, SHARD_REQUEST_ShardSync, 0, &request);

    int64_t pause_ms_max = rng_per_mille(&sim->rng, 300) ? 5 : sim->options.session_ms;
    events_add(sim, sim->now_ms + rng_below(&sim->rng, pause_ms_max), send_list, who, what);
}

static void change_policy(struct sim *sim, void *who, uint64_t what)
{
    if (sim->stage != STAGE_CHAOS) {
        return;
    }
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    struct group_policy_request request = policy_admin_draw(sim, WORKER_SET_GROUP, &arena);
    send_request(sim, SHARD_REQUEST_GroupPolicy, 0, &request);
    arena_close(&arena);
    seek(sim, (int)rng_below(&sim->rng, WORKER_SET_SHARDS));
    if (rng_per_mille(&sim->rng, 300)) {
        seek_running(sim);
    }
    if (sim->worker_set->is_stateful) {
        change_placement(sim);
    }
    events_add(sim, sim->now_ms + rng_below(&sim->rng, 2000), change_policy, who, what);
}

void worker_nemesis_lift_policy(struct sim *sim)
{
    struct group_policy_request_setting unlimited = {GROUP_SETTING_MAX_SHARDS, -1};
    struct group_policy_request requests[] = {
        {.kind = POLICY_SETTING, .settings = &unlimited, .settings_count = 1},
        {.kind = POLICY_PAUSE, .all = true},
        {.kind = POLICY_DRAIN, .host = SPAN_LITERAL("host")},
    };
    for (size_t i = 0; i < sizeof requests / sizeof *requests; i++) {
        requests[i].group_id = WORKER_SET_GROUP;
        requests[i].removes = true;
        send_request(sim, SHARD_REQUEST_GroupPolicy, 0, &requests[i]);
    }
    if (sim->worker_set->is_stateful) {
        set(sim, GROUP_SETTING_STANDBYS, 1);
        for (int shard = 0; shard < WORKER_SET_SHARDS; shard++) {
            require(sim, shard, SPAN_EMPTY);
        }
    }
}

void worker_nemesis_start(struct sim *sim)
{
    events_add(sim, sim->now_ms + 3000, inject, NULL, 0);
    events_add(sim, sim->now_ms + 3000, send_list, NULL, 0);
    if (sim->options.has_policies) {
        events_add(sim, sim->now_ms + 3000, change_policy, NULL, 0);
    }
}
