/* The state of one simulation run: nodes, clients and faults, all determined by one seed.
 *
 * Two simulations use it: tests/simulation/core runs coordinators on an in-memory log, and
 * tests/simulation/cluster runs whole nodes on simulated machines. Both use clients/ and oracle/.
 * Each implements its own nodes, channels (clients/channel.h) and nemesis (the fault injector, as
 * in Jepsen). */
#ifndef TESTS_SIMULATION_CLUSTER_RUNNER_SIM_H
#define TESTS_SIMULATION_CLUSTER_RUNNER_SIM_H

#include <stddef.h>
#include <stdint.h>

#include "server/core/coordinator.h"
#include "tests/simulation/cluster/runner/rng.h"

enum {
    MACHINES_MAX = 5,
    GROUPS_MAX = 4,
    CLASSIC_CLIENTS_MAX = 24,
    ZOMBIES_MAX = 8, /* removed members that keep sending requests */
    STANDALONES_MAX = 10,
    SUBSCRIBERS_MAX = 10,
    TOPICS = 3,
    PATTERNS = 5, /* number of regular expressions that subscribers know; 0: none */
    TEXT = 96     /* ids, names */
};

/* The subscriptions in a consumer group (clients/subscriber.h). */
struct server_group {
    bool is_homogeneous; /* all the same */
    int names, pattern, assignor;
};

/* How the clients of this seed behave. */
struct options {
    struct coordinator_limits limits;
    int groups, classic_clients, simples, admins, rogues;
    int subscribers; /* 0: classic groups alone */
    struct server_group server_groups[GROUPS_MAX];
    int server_groups_count;
    int classics;      /* this many of 1000 subscribers speak the classic protocol */
    bool has_shards;   /* partitions are split, merged and sealed */
    bool has_starts;   /* operators give groups the setting start=latest, and take it back */
    bool has_policies; /* operators change settings, pauses, pins and drains, and seek */
    bool has_quirks;   /* some subscribers have quirks of real clients (clients/quirks.h) */
    int32_t session_ms, rebalance_ms;
    int32_t heartbeat_ms;
    bool has_small_limits;
    bool has_mixed_protocols;
    bool has_large_metadata;
    bool churns; /* members come, leave, change and die */
    int64_t chaos_ms;
};

struct sim;
struct event;
struct faults;  /* defined by each simulation */
struct cluster; /* the same */
struct wire;    /* the same */
struct machine;
struct message;
struct oracle;
struct classic_client;
struct subscriber;
struct standalone;

typedef void event_fn(struct sim *sim, void *who, uint64_t what);

struct events {
    struct event *heap;
    size_t count, cap;
    uint64_t next_order;
};

enum stage {
    STAGE_CHAOS,    /* faults */
    STAGE_RECOVERY, /* no more faults; everything must settle */
    STAGE_FAILOVER, /* only the leader changes, which no client may notice */
    STAGE_END       /* members leave and die, and all must disappear from their groups */
};

struct sim {
    uint64_t seed;
    struct rng rng;
    struct options options;
    struct faults *faults;
    enum stage stage;
    int64_t now_ms;
    int64_t wall_ms_max; /* the latest time that any wall clock has shown */
    struct events events;

    struct machine *machines;
    int machines_count;
    uint64_t term;                 /* the newest term that any node has won */
    struct coordinator *reference; /* the coordinator that applies committed proposals at once */
    uint64_t position;             /* number of proposals that the reference has applied */

    struct cluster *cluster;
    struct wire *wire;
    struct message *started; /* requests pending in a coordinator */
    struct oracle *oracle;
    struct classic_client *classic_clients; /* CLASSIC_CLIENTS_MAX, then the zombies */
    struct subscriber *subscribers;         /* options.subscribers of them */
    struct standalone *standalones;
    struct worker_set *worker_set; /* if set, the only clients (workers/worker_set.h) */
    struct stream *stream;         /* the same (streams/stream.h) */
    bool is_traced;
    bool is_over;             /* the run is over, and the checks have ended */
    int64_t limited_until_ms; /* end of the latest logged delay by the rebalance limiter */
    int64_t rejected_ms;      /* when a member last exited because its rejoin was rejected */
    int64_t hung_ms;          /* when a revocation last began to hang, with an excuse */
    bool is_state_full;       /* a leader has logged that assignments do not fit into the state */
    int64_t settled_ms;       /* how long everything took to settle */
    uint64_t requests, injected, inputs;
};

/* The checks of oracle/oracle.h are made for these. Other workloads have their own. */
static inline bool sim_has_kafka_clients(const struct sim *sim)
{
    return sim->worker_set == NULL && sim->stream == NULL;
}

/* Reports a failed check and exits. Implemented by each simulation. */
[[noreturn]] void sim_fail(struct sim *sim, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void sim_trace(struct sim *sim, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* ---- events.c: the event queue ---- */

void events_add(struct sim *sim, int64_t at_ms, event_fn *fn, void *who, uint64_t what);
/* INT64_MAX: none. */
int64_t events_next_ms(const struct events *events);
void events_run_one(struct sim *sim);
void events_close(struct events *events);

/* ---- liveness.c: checks after the faults have ended ---- */

/* The time when the last sleeping client wakes. */
int64_t liveness_last_resume_ms(const struct sim *sim);
/* Returns why some group has not settled; NULL: all have. */
const char *liveness_unmet(const struct sim *sim);
/* When a wait for Kafka clients must end that began at [began_ms], and ordinarily takes at most
 * [limit_ms]. Every check of such a wait calls this, because only this knows the accepted gaps. A
 * gap moves the deadline, so call it again after time has passed. */
int64_t liveness_deadline_ms(const struct sim *sim, int64_t began_ms, int64_t limit_ms);
/* Whether settling, which began at [began_ms], takes too long by now. */
bool liveness_is_overdue(const struct sim *sim, int64_t began_ms);
/* The generations and epochs of the settled groups, saved to check that failovers keep them. */
struct liveness_epochs {
    int32_t generations[GROUPS_MAX];
    int32_t epochs[GROUPS_MAX];
};
void liveness_save_epochs(const struct sim *sim, struct liveness_epochs *numbers);
void liveness_check_epochs(struct sim *sim, const struct liveness_epochs *numbers);
/* Ends all members: some leave, others die. */
void liveness_end_members(struct sim *sim);
/* After this time they must have disappeared from their groups. */
void liveness_check_ended(struct sim *sim, int64_t after_ms);

/* ---- liveness_subscribers.c: the same for consumer groups ---- */

const char *liveness_subscribers_unmet(const struct sim *sim);
void liveness_subscribers_save(const struct sim *sim, int32_t epochs[GROUPS_MAX]);
void liveness_subscribers_check(struct sim *sim, const int32_t epochs[GROUPS_MAX]);
void liveness_subscribers_end(struct sim *sim);
void liveness_subscribers_check_ended(struct sim *sim, int64_t after_ms);

#endif
