/* A client that keeps committing to one group and follows the leader, and the checks that go with
 * it. It is for workloads that are a sequence of steps (blocking_client.h). */
#ifndef TESTS_SIMULATION_CLUSTER_WORLD_COMMITTER_H
#define TESTS_SIMULATION_CLUSTER_WORLD_COMMITTER_H

#include <stdint.h>

#include "raftlog/raftlog.h"

enum { COMMITTER_INTERVAL_MS = 100 };

/* Creates the topic in a cluster that has been booted, and begins at its leader. */
void committer_start(void);

/* The node that the client takes for the coordinator. */
int committer_node(void);

/* Makes the client ask this node next. */
void committer_turn_to(int node);

/* Asks [node] for the group's offset. Fails the run if that is not the last one that was
 * acknowledged, or a later one. Returns false if the node has responded with an error. */
bool committer_fetch(int node);

/* Commits once in each interval. Returns the longest time without a successful commit, in ms. */
int64_t committer_run(int64_t seconds);

/* Of a node that is on. */
struct raftlog_stats committer_stats_of(int node);

/* Waits for a leader. Its term says how many elections there were. */
int64_t committer_present_term(void);

/* Fails the run if [found] is more than [max]. [what] has the unit. */
void committer_expect_at_most(const char *what, int64_t found, int64_t max);

/* Fails the run unless all nodes that are on have the coordinator's state. */
void committer_expect_equal_states(void);

#endif
