#include "tests/unit/server/core/group/worker/fleet.h"

#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/core/containers/hash.h"
#include "server/core/group/runtime/runtime.h"

enum { NOT_RUNNING = -1, RECOVERY_MAX_MS = 10 * MINUTE_MS, HEAD_START_MS = 10 * MINUTE_MS };

struct process {
    struct span member_id;
    int64_t start_ms;
    int64_t heartbeat_ms;  /* when the next one is due */
    const void **response; /* of the heartbeat in flight; NULL: there is none */
    struct worker_heartbeat_request worker;
    struct consumer_group_heartbeat_request consumer;
    int64_t running_since_ms[FLEET_SHARDS]; /* or NOT_RUNNING */
};

static struct {
    struct fleet_options options;
    struct process processes[FLEET_PROCESSES];
    uint64_t starts;
    int64_t waited_ms[FLEET_SHARDS];
} fleet;

static int64_t now_ms(void)
{
    return fixture.harness.now_ms;
}

static bool is_consumer(void)
{
    return fleet.options.client == FLEET_CONSUMER || fleet.options.client == FLEET_RANGE_CONSUMER;
}

/* ---- Clients ---- */

/* Starts the shards that are new to the process, and stops those that it has lost. */
static void set_assignment(struct process *process, const bool *is_assigned)
{
    for (int32_t shard = 0; shard < fleet.options.shards; shard++) {
        if (!is_assigned[shard]) {
            process->running_since_ms[shard] = NOT_RUNNING;
        } else if (process->running_since_ms[shard] == NOT_RUNNING) {
            process->running_since_ms[shard] = now_ms();
        }
    }
}

static void receive_as_worker(struct process *process)
{
    const struct worker_heartbeat_response *response = *process->response;
    if (response->error_code != KAFKA_NONE) {
        ensure(response->error_code == KAFKA_COORDINATOR_NOT_AVAILABLE); /* the rebalance limiter */
        return;
    }
    process->worker.version = response->version;
    process->worker.released = response->release;
    process->worker.released_count = response->release_count;
    if (response->has_shards) {
        bool is_assigned[FLEET_SHARDS] = {0};
        for (int32_t i = 0; i < response->shards_count; i++) {
            is_assigned[fixture_shard_number(response->shards[i].shard)] = true;
        }
        set_assignment(process, is_assigned);
    }
}

static void receive_as_consumer(struct process *process)
{
    const struct consumer_group_heartbeat_response *response = *process->response;
    if (response->error_code != KAFKA_NONE) {
        ensure(response->error_code == KAFKA_COORDINATOR_NOT_AVAILABLE); /* the rebalance limiter */
        return;
    }
    process->consumer.member_epoch = response->member_epoch;
    if (response->assignment == NULL) {
        process->heartbeat_ms = now_ms() + response->heartbeat_interval_ms - FLEET_STEP_MS;
        return;
    }
    /* The next heartbeat follows at once, and acknowledges the assignment. */
    bool is_assigned[FLEET_SHARDS] = {0};
    process->consumer.topic_partitions_count = response->assignment->topic_partitions_count;
    if (response->assignment->topic_partitions_count > 0) {
        const struct consumer_group_heartbeat_response_topic *topic =
            response->assignment->topic_partitions;
        process->consumer.topic_partitions->topic_id = topic->topic_id;
        process->consumer.topic_partitions->partitions = topic->partitions;
        process->consumer.topic_partitions->partitions_count = topic->partitions_count;
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            is_assigned[topic->partitions[i]] = true;
        }
    }
    set_assignment(process, is_assigned);
}

/* The coordinator may delay the request, so it gets a copy that outlives the process. */
static const void **send_copy(int16_t key, int16_t version, const void *request, size_t size)
{
    return fixture_begin(key, version, memcpy(arena_alloc(&fixture.arena, size), request, size));
}

static void exchange_heartbeats(struct process *process)
{
    if (process->response != NULL) {
        if (*process->response == NULL) {
            return;
        }
        if (is_consumer()) {
            receive_as_consumer(process);
        } else {
            receive_as_worker(process);
        }
        process->response = NULL;
    }
    if (now_ms() < process->heartbeat_ms) {
        return;
    }
    if (is_consumer()) {
        process->response =
            send_copy(API_ConsumerGroupHeartbeat, 1, &process->consumer, sizeof process->consumer);
    } else {
        process->response =
            send_copy(WORKER_REQUEST_WorkerHeartbeat, 0, &process->worker, sizeof process->worker);
    }
}

/* ---- Processes ---- */

static void restart(struct process *process)
{
    static struct span topic;
    topic = SPAN_LITERAL("t");
    /* The assignors break ties by member id, which real clients choose at random. */
    char id[16];
    snprintf(id, sizeof id, "m%08x", (unsigned)hash_of_id(++fleet.starts));
    *process = (struct process){.member_id = arena_copy(&fixture.arena, span_from_cstr(id)),
                                .start_ms = now_ms() + FLEET_RESTART_MS,
                                .heartbeat_ms = now_ms() + FLEET_RESTART_MS};
    set_assignment(process, (const bool[FLEET_SHARDS]){0});

    struct worker_heartbeat_request *worker = &process->worker;
    codec_set_defaults(worker_heartbeat_request_schema(), worker);
    worker->group_id = SPAN_LITERAL("g");
    worker->member_id = process->member_id;
    worker->topics = &topic;
    worker->topics_count = 1;

    struct consumer_group_heartbeat_request *consumer = &process->consumer;
    codec_set_defaults(consumer_group_heartbeat_request_schema(), consumer);
    consumer->group_id = SPAN_LITERAL("g");
    consumer->member_id = process->member_id;
    consumer->rebalance_timeout_ms = 5 * MINUTE_MS;
    consumer->subscribed_topic_names = &topic;
    consumer->subscribed_topic_names_count = 1;
    consumer->topic_partitions = arena_alloc(&fixture.arena, sizeof *consumer->topic_partitions);
    consumer->topic_partitions_count = 0;
    if (fleet.options.client == FLEET_RANGE_CONSUMER) {
        consumer->server_assignor = SPAN_LITERAL("range");
    }
}

static void crash(struct process *process)
{
    if (fleet.options.client == FLEET_WORKER) {
        struct worker_leave_request leave = {
            .group_id = SPAN_LITERAL("g"), .member_id = process->member_id, .cause = CAUSE_CRASH};
        send_copy(WORKER_REQUEST_WorkerLeave, 0, &leave, sizeof leave);
    }
    restart(process);
}

/* Whether one of the first [shards] has run for crash_ms, in a fault that began at [began_ms]. */
static bool has_run_too_long(const struct process *process, int32_t shards, int64_t began_ms)
{
    for (int32_t shard = 0; shard < shards; shard++) {
        int64_t since_ms = process->running_since_ms[shard];
        if (since_ms != NOT_RUNNING &&
            now_ms() - max(since_ms, began_ms) >= fleet.options.crash_ms) {
            return true;
        }
    }
    return false;
}

static bool crashes_now(int32_t index, enum fleet_fault fault, int64_t began_ms)
{
    const struct process *process = &fleet.processes[index];
    bool is_faulty = index < fleet.options.faulty;
    /* Bad workers live for different times, so that they crash in every order. */
    int64_t lifetime_ms = fleet.options.crash_ms + fleet.options.crash_ms * index / 3;
    switch (fault) {
        case FLEET_HEALTHY:
            break;
        case FLEET_BAD_WORKERS:
            return is_faulty && now_ms() - max(process->start_ms, began_ms) >= lifetime_ms;
        case FLEET_BROKEN_HOST:
            return is_faulty && has_run_too_long(process, fleet.options.shards, began_ms);
        case FLEET_OUTAGE:
            return has_run_too_long(process, fleet.options.shards, began_ms);
        case FLEET_POISON:
            return has_run_too_long(process, 1, began_ms);
    }
    return false;
}

/* ---- Measurements ---- */

static bool is_running(int32_t shard)
{
    for (int32_t i = 0; i < fleet.options.processes; i++) {
        if (fleet.processes[i].running_since_ms[shard] != NOT_RUNNING) {
            return true;
        }
    }
    return false;
}

static bool has_crashed(const struct member *member)
{
    for (int32_t i = 0; i < fleet.options.processes; i++) {
        if (span_equal(fleet.processes[i].member_id, member->member_id)) {
            return false;
        }
    }
    return true;
}

static void restart_waits(const struct range *ranges, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        for (int32_t shard = ranges[i].first; shard < ranges[i].first + ranges[i].count; shard++) {
            fleet.waited_ms[shard] = 0;
        }
    }
}

/* Restarts the waits of the shards that crashed members hold or are to get. Returns whether the
 * group has such members. */
static bool excuse_unnoticed_crashes(void)
{
    const struct group *group =
        state_group(coordinator_state(fixture.harness.core), SPAN_LITERAL("g"))->committed;
    bool has_any = false;
    for (int32_t i = 0; i < group->members_count; i++) {
        if (has_crashed(group->members[i])) {
            struct range_set held = consumer_held(group->members[i], &fixture.arena);
            struct ranges target = consumer_target_of(group->members[i]);
            restart_waits(held.ranges, held.count);
            restart_waits(target.at, target.count);
            has_any = true;
        }
    }
    return has_any;
}

/* ---- Runs ---- */

struct fleet_result fleet_run(enum fleet_fault fault, int64_t ms)
{
    struct fleet_result result = {0};
    int64_t began_ms = now_ms();
    int32_t first_healthy = fault == FLEET_POISON ? 1 : 0;
    int64_t samples = 0;
    int64_t running = 0;
    while (now_ms() < began_ms + ms) {
        for (int32_t i = 0; i < fleet.options.processes; i++) {
            if (crashes_now(i, fault, began_ms)) {
                crash(&fleet.processes[i]);
                result.crashes++;
            }
            exchange_heartbeats(&fleet.processes[i]);
            result.most_shards = max(result.most_shards, fleet_shards_of(i));
        }
        excuse_unnoticed_crashes();
        for (int32_t shard = first_healthy; shard < fleet.options.shards; shard++) {
            samples++;
            if (is_running(shard)) {
                running++;
                fleet.waited_ms[shard] = 0;
            } else {
                fleet.waited_ms[shard] += FLEET_STEP_MS;
            }
            result.longest_wait_ms = max(result.longest_wait_ms, fleet.waited_ms[shard]);
        }
        fixture_wait(FLEET_STEP_MS);
    }
    result.running = (double)running / (double)samples;
    return result;
}

int64_t fleet_recover(void)
{
    int64_t noticed_ms = now_ms();
    while (fleet_run(FLEET_HEALTHY, FLEET_STEP_MS).running < 1) {
        if (excuse_unnoticed_crashes()) {
            noticed_ms = now_ms();
        }
        ensure(now_ms() - noticed_ms < RECOVERY_MAX_MS);
    }
    return now_ms() - noticed_ms;
}

int32_t fleet_shards_of(int32_t process)
{
    int32_t count = 0;
    for (int32_t shard = 0; shard < fleet.options.shards; shard++) {
        if (fleet.processes[process].running_since_ms[shard] != NOT_RUNNING) {
            count++;
        }
    }
    return count;
}

void fleet_start(struct fleet_options options)
{
    ensure(options.processes <= FLEET_PROCESSES && options.shards <= FLEET_SHARDS);
    fixture_close();
    fixture_init();
    memset(&fleet, 0, sizeof fleet);
    fleet.options = options;
    fixture_create(0, options.shards, 0);
    fixture_set(GROUP_SETTING_MAX_SHARDS, options.max_shards);
    fixture_set(GROUP_SETTING_CRASH_BACKOFF, true);
    if (options.prefers_range) {
        fixture.harness.core->limits.consumer_assignors[0] = "range";
        fixture.harness.core->limits.consumer_assignors[1] = "uniform";
    }
    for (int32_t i = 0; i < options.processes; i++) {
        restart(&fleet.processes[i]);
    }
    if (options.old > 0) {
        for (int32_t i = 0; i < options.processes - options.old; i++) {
            fleet.processes[i].start_ms += HEAD_START_MS;
            fleet.processes[i].heartbeat_ms += HEAD_START_MS;
        }
        fleet_run(FLEET_HEALTHY, HEAD_START_MS);
    }
    fleet_run(FLEET_HEALTHY, options.healthy_ms);
}
