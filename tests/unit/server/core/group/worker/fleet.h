/* A simulated application on the coordinator of fixture.h. Its processes run the shards that they
 * are assigned, crash as a fault dictates, and restart with a new member id. Time is simulated, so
 * the measurements are exact and repeatable. */
#ifndef TESTS_UNIT_SERVER_CORE_GROUP_WORKER_FLEET_H
#define TESTS_UNIT_SERVER_CORE_GROUP_WORKER_FLEET_H

#include "rpc/kafka/schema.h"
#include "tests/unit/server/core/group/worker/fixture.h"

enum { FLEET_PROCESSES = 8, FLEET_SHARDS = 64, FLEET_STEP_MS = 250, FLEET_RESTART_MS = 2000 };

enum fleet_client {
    FLEET_WORKER,         /* an HTTP worker whose watchdog reports the crash */
    FLEET_SILENT_WORKER,  /* one whose session of 10 s expires */
    FLEET_CONSUMER,       /* a Kafka consumer: heartbeats every 5 s, and a session of 45 s */
    FLEET_RANGE_CONSUMER, /* the same, with the `range` assignor */
    FLEET_CLIENTS,
};

/* What crashes a process, and when. */
enum fleet_fault {
    FLEET_HEALTHY,
    FLEET_BAD_WORKERS, /* a faulty process, crash_ms after its start, whatever it owns */
    FLEET_BROKEN_HOST, /* a faulty process, when it has run any shard for crash_ms */
    FLEET_OUTAGE,      /* the same for all processes */
    FLEET_POISON,      /* any process, when it has run shard 0 for crash_ms */
};

struct fleet_options {
    enum fleet_client client;
    int32_t processes, shards;
    int32_t faulty;     /* the number of faulty processes */
    int32_t old;        /* the last [old] processes start ten minutes before the others */
    int32_t max_shards; /* the group's setting; 0: no limit */
    bool prefers_range; /* group.consumer.assignors lists `range` first, so that workers use it */
    int64_t crash_ms;
    int64_t healthy_ms; /* how long fleet_start() runs the whole fleet */
};

struct fleet_result {
    int32_t crashes;
    /* The longest time for which a shard did not run. It starts anew while the shard is assigned to
     * a process whose crash the coordinator has not noticed. A poison shard is left out. */
    int64_t longest_wait_ms;
    double running;      /* the average share of those shards that ran */
    int32_t most_shards; /* that one process ran at a time */
};

/* Replaces the fixture's coordinator, and starts the processes. */
void fleet_start(struct fleet_options options);
struct fleet_result fleet_run(enum fleet_fault fault, int64_t ms);
/* Runs without a fault until all shards run. Returns how long that took after the coordinator had
 * noticed the last crash. */
int64_t fleet_recover(void);
/* The number of shards that a process runs. The faulty ones come first. */
int32_t fleet_shards_of(int32_t process);

#endif
