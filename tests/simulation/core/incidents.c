/* Incidents: sequences of controls and crashes that random faults would hardly produce, and whose
 * outcome is only known if nothing else happens. One runs on the settled group c0, with whatever
 * members, shards and policy the faults have left. */
#include <inttypes.h>

#include "rpc/kafka/errors.h"
#include "server/core/gateway/kafka_requests.h"
#include "server/core/gateway/offset_sync_requests.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/state/group/group_seek.h"
#include "server/core/state/group_routes.h"
#include "server/core/topics/shard_requests.h"
#include "tests/simulation/cluster/clients/classic_leader.h"
#include "tests/simulation/cluster/clients/policy_admin.h"
#include "tests/simulation/cluster/clients/standalone.h"
#include "tests/simulation/cluster/oracle/oracle_policy.h"
#include "tests/simulation/core/cluster.h"

#define GROUP SPAN_LITERAL("c0")

enum { STEP_MS = 100, ELECTION_MS = 1000, SEEK_MS = 2000, CRASHES = 4, RETURN_MS = 15000 };
enum { MOVE_MS = 20000 };

/* ---- Steps ---- */

static const struct group *group_of(const struct sim *sim)
{
    const struct group_slot *slot = state_group(coordinator_state(sim->reference), GROUP);
    return slot == NULL ? NULL : slot->committed;
}

static void run_for(struct sim *sim, int64_t ms)
{
    stages_run_until(sim, sim->now_ms + ms);
}

static void maybe_fail_over(struct sim *sim)
{
    if (rng_per_mille(&sim->rng, 500)) {
        int machine = (int)rng_below(&sim->rng, MACHINES);
        cluster_fail_over(sim, machine, rng_per_mille(&sim->rng, 500), 0, 0);
        run_for(sim, ELECTION_MS);
    }
}

/* Connects to the leader as the first operator, which has been idle since the faults ended. */
static struct channel *connect_operator(struct sim *sim)
{
    struct channel *channel = &sim->standalones[sim->options.simples].channel;
    channel_break(sim, channel);
    channel_open(sim, channel, sim->cluster->leader);
    return channel;
}

static void on_response(struct sim *sim, struct message *message, const void *body)
{
    const struct group_policy_response *policy = body;
    if (message->req.api_key == SHARD_REQUEST_GroupPolicy &&
        (policy == NULL || policy->error_code != KAFKA_NONE)) {
        sim_fail(sim, "a control of a settled group got %d", body ? policy->error_code : -1);
    }
}

static void call(struct sim *sim, int16_t key, const void *request)
{
    struct channel *channel = connect_operator(sim);
    message_send(sim, message_new(sim, channel, key, 0, "operator"), request, on_response, NULL, 0);
    while (channel_is_busy(channel)) {
        run_for(sim, STEP_MS);
    }
}

static void control(struct sim *sim, struct group_policy_request request)
{
    request.group_id = GROUP;
    request.force = true;
    request.wall_ms = cluster_wall_ms(sim);
    call(sim, SHARD_REQUEST_GroupPolicy, &request);
}

static void set(struct sim *sim, enum group_setting key, int32_t value)
{
    struct group_policy_request_setting setting = {(int32_t)key, value};
    control(sim, (struct group_policy_request){
                     .kind = POLICY_SETTING, .settings = &setting, .settings_count = 1});
    stages_settle(sim);
}

static bool is_running(const struct subscriber *subscriber)
{
    return subscriber->group == 0 && subscriber->state != SUBSCRIBER_OFF;
}

/* Stops the group's subscribers, and waits until it is empty. Returns them as a bit set. */
static unsigned stop_all(struct sim *sim, bool crashes)
{
    unsigned stopped = 0;
    for (int i = 0; i < sim->options.subscribers; i++) {
        if (!is_running(&sim->subscribers[i])) {
            continue;
        }
        stopped |= 1U << i;
        if (crashes) {
            subscriber_die(&sim->subscribers[i]);
        } else {
            subscriber_leave(&sim->subscribers[i], false);
        }
    }
    stages_settle(sim);
    return stopped;
}

static void restart(struct sim *sim, unsigned stopped)
{
    for (int i = 0; i < sim->options.subscribers; i++) {
        if ((stopped >> i & 1) != 0) {
            subscriber_restart(&sim->subscribers[i]);
        }
    }
}

/* A random shard that has an owner; without a topic if there is none. */
static struct shard_id running_shard(struct sim *sim)
{
    struct shard_id id = {0};
    int seen = 0;
    for (int t = 0; t < TOPICS; t++) {
        const struct topic *topic = classic_leader_topic(sim, t);
        for (int32_t p = 0; topic != NULL && p < topic->partitions_count; p++) {
            if (consumer_owner(group_of(sim), topic->id, p) != NULL &&
                rng_below(&sim->rng, ++seen) == 0) {
                id = (struct shard_id){topic, p};
            }
        }
    }
    return id;
}

/* ---- Incidents ---- */

/* A shard that ran before its pause runs after it, even if others wait for room. */
static void pause_shard(struct sim *sim)
{
    set(sim, GROUP_SETTING_MAX_SHARDS, (int32_t)rng_between(&sim->rng, 1, 4));
    struct shard_id id = running_shard(sim);
    if (id.topic == NULL) {
        return;
    }
    uint64_t topic = id.topic->id;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    struct span name = shard_id_write(&arena, id);
    struct group_policy_request pause = {.kind = POLICY_PAUSE, .shards = &name, .shards_count = 1};
    control(sim, pause);
    stages_settle(sim);
    maybe_fail_over(sim);
    pause.removes = true;
    control(sim, pause);
    stages_settle(sim);
    if (consumer_owner(group_of(sim), topic, id.partition) == NULL) {
        sim_fail(sim, "%.*s ran before its pause, and has no owner after it", (int)name.len,
                 (const char *)name.data);
    }
    arena_close(&arena);
}

/* A seek ends without its caller, even if the owners hang or the leader changes. */
static void seek_shard(struct sim *sim)
{
    set(sim, GROUP_SETTING_MAX_SHARDS, (int32_t)rng_between(&sim->rng, 1, 4));
    struct shard_id id = running_shard(sim);
    if (id.topic == NULL) {
        return;
    }
    uint64_t topic = id.topic->id;
    bool hangs = rng_per_mille(&sim->rng, 500);
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    struct group_seek_request seek = policy_admin_seek(sim, GROUP, id, 1, &arena);
    seek.timeout_ms = hangs ? SEEK_MS : 0;
    for (int i = 0; hangs && i < sim->options.subscribers; i++) {
        if (is_running(&sim->subscribers[i])) {
            subscriber_pause(&sim->subscribers[i], 3 * SEEK_MS, true);
        }
    }
    call(sim, SHARD_REQUEST_GroupSeek, &seek);
    maybe_fail_over(sim);
    run_for(sim, SEEK_MS + STEP_MS);
    if (hangs && group_seek_is_waiting(group_of(sim))) {
        sim_fail(sim, "a seek waits beyond its deadline");
    }
    stages_settle(sim);
    if (!hangs && oracle_op(sim, seek.offsets->offset)->position == 0) {
        sim_fail(sim, "the seek of a healthy group took no effect");
    }
    if (!hangs && consumer_owner(group_of(sim), topic, id.partition) == NULL) {
        sim_fail(sim, "a shard ran before its seek, and has no owner after it");
    }
    arena_close(&arena);
}

/* One member is drained while the static ones restart. oracle_policy.h checks who gets its shards.
 */
static void drain_during_restart(struct sim *sim)
{
    const struct subscriber *drained = NULL;
    unsigned away = 0;
    for (int i = 0; i < sim->options.subscribers; i++) {
        struct subscriber *subscriber = &sim->subscribers[i];
        if (is_running(subscriber) && drained == NULL) {
            drained = subscriber;
        } else if (is_running(subscriber) && subscriber->is_static) {
            subscriber_leave(subscriber, true);
            away |= 1U << i;
        }
    }
    run_for(sim, 1000);
    control(sim, (struct group_policy_request){.kind = POLICY_DRAIN,
                                               .member = span_from_cstr(drained->member_id)});
    maybe_fail_over(sim);
    run_for(sim, rng_below(&sim->rng, sim->options.session_ms));
    restart(sim, away);
}

/* All members crash repeatedly. The back-off must not keep shards idle after their return. */
static void crash_all(struct sim *sim)
{
    set(sim, GROUP_SETTING_CRASH_BACKOFF, true);
    for (int i = 1; i <= CRASHES; i++) {
        restart(sim, stop_all(sim, true));
        int64_t began_ms = liveness_last_resume_ms(sim);
        stages_settle(sim);
        bool is_late = began_ms + sim->settled_ms > liveness_deadline_ms(sim, began_ms, RETURN_MS);
        /* Reading sealed shards to their ends takes its own time. */
        if (is_late && !sim->options.has_shards) {
            sim_fail(sim, "after crash %d of all members, the group took %" PRId64 " ms to settle",
                     i, sim->settled_ms);
        }
    }
}

/* Members stop briefly, long after their last commits. oracle_log.c checks what expires. */
static void stop_when_quiet(struct sim *sim)
{
    sim->cluster->wall_ahead_ms += sim->options.limits.offsets_retention_ms;
    unsigned stopped = stop_all(sim, false);
    maybe_fail_over(sim);
    run_for(sim, sim->options.limits.offsets_check_interval_ms);
    restart(sim, stopped);
}

/* A new group takes the name. oracle_owners.h checks its owner epochs. */
static void delete_group(struct sim *sim)
{
    struct span name = GROUP;
    unsigned stopped = stop_all(sim, false);
    call(sim, API_DeleteGroups,
         &(struct delete_groups_request){.groups_names = &name, .groups_names_count = 1});
    maybe_fail_over(sim);
    restart(sim, stopped);
}

static void on_gateway_response(struct request *req, const void *response)
{
    (void)response;
    req->body = NULL;
}

/* Calls the leader without a connection, as its gateway does. */
static void call_as_gateway(struct sim *sim, int16_t key, const void *body)
{
    struct machine *leader = &sim->machines[sim->cluster->leader];
    struct message *message = message_alloc(sim, key, 0, "gateway");
    message->req.body = body;
    message->req.responded = on_gateway_response;
    cluster_begin_input(sim, leader);
    coordinator_request(leader->core, &message->req, sim->now_ms);
    cluster_end_input(sim, leader);
    while (message->req.body != NULL) {
        run_for(sim, 1);
    }
    message_unref(message);
}

/* A move to Kafka empties the group, or is cancelled earlier. Forgetting Kafka cancels it. */
static void begin_move(struct sim *sim)
{
    struct record_kafka_cluster kafka = {.cluster_id = SPAN_LITERAL("kafka")};
    struct offset_sync_request route = {.group_id = GROUP, .route = GROUP_ROUTE_LEAVING_ROSTER};
    call_as_gateway(sim, REQUEST_KAFKA_UPDATE, &(struct kafka_update_request){.cluster = &kafka});
    /* Only an imported group moves out. The heartbeats of another would wait for its import. */
    struct offset_sync_request import = {.group_id = GROUP, .takes = true};
    call_as_gateway(sim, REQUEST_OFFSET_SYNC_COPY, &import);
    int64_t began_ms = sim->now_ms;
    call_as_gateway(sim, REQUEST_OFFSET_SYNC_ROUTE, &route);
    run_for(sim, rng_below(&sim->rng, sim->options.session_ms / 2));
    maybe_fail_over(sim);
    int64_t limit_ms = sim->now_ms - began_ms + MOVE_MS;
    bool waits = rng_per_mille(&sim->rng, 500);
    while (waits && group_of(sim) != NULL && group_of(sim)->members_count > 0) {
        if (sim->now_ms > liveness_deadline_ms(sim, began_ms, limit_ms)) {
            sim_fail(sim, "a group that is leaving keeps its members");
        }
        run_for(sim, STEP_MS);
    }
    call_as_gateway(sim, REQUEST_KAFKA_FORGET, &(struct kafka_forget_request){kafka.cluster_id});
}

void incidents_run(struct sim *sim)
{
    static void (*const incidents[])(struct sim *) = {
        pause_shard,  seek_shard, drain_during_restart, crash_all, stop_when_quiet,
        delete_group, begin_move};
    /* At a limit, controls and joins may be rejected. */
    if (group_of(sim) != NULL && group_of(sim)->members_count > 0 &&
        !sim->options.has_small_limits) {
        int64_t at = rng_below(&sim->rng, sizeof incidents / sizeof *incidents);
        sim_trace(sim, "---- incident %d", (int)at);
        incidents[at](sim);
        stages_settle(sim);
    }
}
