/* A deterministic simulation of a cluster of libraft nodes under the guard. It has a raft_io in
 * memory, crashes with torn writes, disk errors, lost disks, partitions (also in one direction),
 * messages that are lost, doubled, delayed and reordered, clocks that run at different speeds,
 * pauses and transfers.
 *
 * One process does one run: a seed always gives the same run, so the state is global and nothing is
 * freed. sim_main.c forks a child for each seed. Random numbers are drawn in a fixed order. If you
 * change that order, every seed gives another run, also the seeds in sim_cases.c. */
#ifndef TESTS_SIMULATION_RAFTLOG_SIM_H
#define TESTS_SIMULATION_RAFTLOG_SIM_H

#include <raft.h>
#include <stdint.h>

#include "raftlog/guard/guard.h"

enum { SIM_NODES_MAX = 5, SIM_HEARTBEAT_MS = 100 };
constexpr int SIM_MS = 1000; /* time is in microseconds */
constexpr int SIM_SECOND = 1000 * SIM_MS;

enum sim_fault {
    SIM_CRASH = 1,
    SIM_NET = 2,
    SIM_DISK = 4,
    SIM_TRANSFER = 8,
    SIM_PAUSE = 16,
    SIM_SKEW = 32,
    SIM_WIPE_QUIET = 64,   /* a disk is emptied while everything else works */
    SIM_WIPE = 128,        /* a disk is emptied at any time */
    SIM_WIPE_DOWN = 256,   /* a disk is emptied while another node is down */
    SIM_LEADER_DIED = 512, /* nodes are notified that their leader has died, which may be wrong */
    /* a truncation fails and libraft continues: L7 (failed truncation) */
    SIM_TRUNCATE_LOST = 1024,
    SIM_COMMON = 63
};

enum sim_result {
    SIM_OK,
    SIM_STATE,       /* two nodes applied different commands at one position */
    SIM_ELECTION,    /* two leaders in one term */
    SIM_COPIES,      /* an entry was acknowledged with too few copies on disks */
    SIM_UNAVAILABLE, /* libraft gave up without an I/O error */
    SIM_START,       /* a node does not start */
    SIM_LIVENESS,    /* nothing is committed although all faults have ended */
    SIM_CONVERGE,    /* replicas stay different */
    SIM_VERDICTS
};
extern const char *const sim_result_texts[SIM_VERDICTS];

/* The settings of a run. For [prevote] and [one], 2 means that the seed decides. */
struct sim_setting {
    uint64_t seed;
    unsigned seconds;
    unsigned nodes;
    unsigned rules; /* enum guard_rule; 0: libraft alone */
    unsigned faults;
    unsigned prevote;
    unsigned one;          /* one submission in flight */
    unsigned hostile;      /* 1: often; 2: also slow disks and small logs */
    bool queries_terms;    /* G8 (rejoin) asks the other nodes for their terms */
    unsigned chunk;        /* entries per message, G10 (cut messages); 0: no limit */
    unsigned apply_budget; /* entries per iteration, G13 (apply budget); 0: no limit */
    unsigned entry_us;     /* for which a small entry occupies its link; 0: links have no limit */
    bool trace;
};

struct sim_stats {
    uint64_t crashes, leaders, acks, messages, snapshots, installs, transfers, wipes, rejoins,
        stops;
    uint64_t statuses[SIM_VERDICTS];
    uint64_t guard[GUARD_COUNTS];
};

/* Runs one whole run. A process can call this only once. */
enum sim_result sim_run(const struct sim_setting *setting, struct sim_stats *stats);

#endif
