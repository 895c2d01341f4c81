/* State of the workloads "workers" and "serving": five clients of the worker protocol in one group,
 * which processes the named shards a/0 to a/5 and b/0 to b/5. */
#ifndef TESTS_SIMULATION_CLUSTER_WORKERS_WORKER_SET_H
#define TESTS_SIMULATION_CLUSTER_WORKERS_WORKER_SET_H

#include "server/core/group/worker/worker_requests.h"
#include "server/core/state/topic/shard_names.h"
#include "tests/simulation/cluster/runner/sim.h"
#include "tests/simulation/cluster/world/workload.h"

enum {
    WORKER_SET_SIZE = 5,
    WORKER_SET_RESTART_MS = 2000, /* the longest time until a crashed worker runs again */
    WORKER_SET_TOPICS = 2,
    WORKER_SET_NAMES = 6,
    WORKER_SET_SHARDS = WORKER_SET_TOPICS * WORKER_SET_NAMES
};
#define WORKER_SET_GROUP SPAN_LITERAL("crew")
#define WORKER_SET_LABEL SPAN_LITERAL("gpu")

/* A worker's view of one shard. */
struct owned_shard {
    int64_t epoch;    /* owner epoch; 0: not assigned */
    int64_t offset;   /* -1: never processed */
    int64_t stop_ms;  /* when processing stops; INT64_MAX: no release was requested */
    int32_t failures; /* in a row, as last reported */
    bool is_released; /* as reported in the latest heartbeat */
};

struct worker {
    uint64_t number; /* stands for its member id; 0: it is dead */
    int64_t version;
    int64_t end_ms; /* lease expiry; the worker uses all of the lease */
    bool has_name, has_release_timeout, reports_delta, is_leaving, is_draining;
    bool is_slow;       /* its work takes long to stop, or hangs */
    bool is_stuck;      /* all its work hangs when it is asked to stop */
    unsigned preparing; /* a bit for each shard that it was last asked to prepare */
    bool has_label;
    bool is_failing;       /* its work fails three times at once, and then with each heartbeat */
    bool fails_to_prepare; /* no warm-up and no copy becomes ready */
    int64_t standby_version;
    unsigned listed, loaded; /* a bit for each shard of its standby list, and for each copy */
    int machine;
    int64_t pinned_ms;  /* until then it reaches no other machine */
    uint64_t heartbeat; /* sequence number, to ignore stale responses and timers */
    int64_t sent_ms;
    struct owned_shard owned_shards[WORKER_SET_SHARDS];
};

/* What the oracle knows of one shard. */
struct shard_model {
    uint64_t topic; /* 0: the shard does not exist */
    int32_t partition;
    enum shard_phase phase; /* vacant if no shard has its name */
    int64_t epoch, offset;  /* in the committed state */
    int64_t worked_epoch;   /* highest owner epoch at which it was processed */
    int64_t worked_ms;      /* when it was last processed */
    bool must_start_warm;   /* its next owner must have a copy */
};

struct worker_set {
    struct worker workers[WORKER_SET_SIZE];
    struct shard_model shard_models[WORKER_SET_SHARDS];
    bool reports_load;
    bool is_stateful;  /* shards require a label, and have standbys */
    bool is_uniform;   /* every worker prepares, and none has a name under which it returns */
    uint64_t loads;    /* of copies */
    uint64_t failures; /* that were reported */
    int32_t backoff_max_ms;
    char done_seek[TEXT]; /* the id of the latest GroupSeek, if it is done */
    uint64_t members, handovers, saves, fencings, seeks, resumptions, expiries;
    int64_t idle_ms_max;
};

static inline struct span worker_set_shard(int shard)
{
    return span_of(&"a/0a/1a/2a/3a/4a/5b/0b/1b/2b/3b/4b/5"[3 * shard], 3);
}

static inline struct span worker_set_topic(int shard)
{
    return span_of(worker_set_shard(shard).data, 1);
}

static inline struct span worker_set_name(int shard)
{
    return span_of(worker_set_shard(shard).data + 2, 1);
}

static inline int worker_set_shard_of(struct span id)
{
    return (id.data[0] - 'a') * WORKER_SET_NAMES + id.data[2] - '0';
}

/* ---- worker_standby.c ---- */

/* Adds the standby's fields. [request] needs room for all shards in their lists. */
void worker_standby_send(struct sim *sim,
                         const struct worker *worker,
                         struct worker_heartbeat_request *request);
/* Call after the response's assignment is applied. */
void worker_standby_receive(struct sim *sim,
                            struct worker *worker,
                            const struct worker_heartbeat_response *response);
/* Call when the worker is assigned the shard. */
void worker_standby_check_start(struct sim *sim, const struct worker *worker, int shard);
/* Checks that each shard has exactly one copy, if a worker could have it. */
void worker_standby_check(struct sim *sim);

/* ---- worker.c ---- */

/* Stops all processing, and restarts the worker shortly after. With [has_watchdog], a DELETE
 * reports the crash. */
void worker_crash(struct sim *sim, struct worker *worker, bool has_watchdog);
/* The same with a watchdog, but it stays off until the next worker_crash(). */
void worker_switch_off(struct sim *sim, struct worker *worker);
bool worker_is_processing(const struct sim *sim, const struct worker *worker, int shard);
/* Whether some of its work runs, and will never stop by itself. */
bool worker_hangs(const struct sim *sim, const struct worker *worker);
bool worker_prepares(const struct sim *sim, const struct worker *worker);
bool worker_has_nothing(const struct worker *worker);
struct span worker_member_id(const struct worker *worker, char text[TEXT]);

/* ---- worker_oracle.c ---- */

/* Checks an applied proposal: it frees no shard that is being processed, only a seek lowers an
 * offset, and no list deletes a shard. */
void worker_oracle_applied(struct sim *sim, struct span records);
/* Checks that a new owner gets the offset at which its owner epoch began. */
void worker_oracle_check_start(struct sim *sim, int shard, const struct owned_shard *owned_shard);
/* Checks that an accepted offset was stored. */
void worker_oracle_check_saved(struct sim *sim, int shard, const struct owned_shard *owned_shard);
/* Checks that each shard has at most one worker, and that owner epochs never decrease. */
void worker_oracle_check_owners(struct sim *sim);
/* Checks that no shard is idle for more than two session timeouts after [since_ms]. */
void worker_oracle_check_idle(struct sim *sim, int64_t since_ms);

/* ---- worker_nemesis.c ---- */

/* During the chaos stage, crashes workers and sends admin requests for the group and its shards. */
void worker_nemesis_start(struct sim *sim);
/* Creates the missing shards. After the chaos stage, it also resumes the unlisted ones. */
void worker_nemesis_make_shards(struct sim *sim);
/* Removes all pauses, drains, requirements and max_shards, so that each shard must get an owner.
 * That also clears strikes and ejections. */
void worker_nemesis_lift_policy(struct sim *sim);

extern const struct workload workload_workers;
extern const struct workload workload_serving;

#endif
