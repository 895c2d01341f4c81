/* The groups and members of a run, and what they share. Members behave like consumers (member.h),
 * and the watch records what happens to them (watch.h). */
#ifndef TESTS_BENCHMARKS_LOADGEN_POPULATION_H
#define TESTS_BENCHMARKS_LOADGEN_POPULATION_H

#include <stdint.h>
#include <uv.h>

#include "rpc/base/span.h"
#include "tests/benchmarks/loadgen/directory.h"
#include "tests/benchmarks/loadgen/run_metrics.h"

enum { GROUP_NAME_BYTES = 16, TOPIC_NAME_BYTES = 12 };

/* Partitions of the topic to which all members subscribe. */
extern const char population_topic[TOPIC_NAME_BYTES + 1];

struct population_options {
    int run; /* a part of the groups' names */
    int groups;
    int members;     /* in all, spread evenly over the groups */
    int churning;    /* this many groups have members that come and go */
    int partitions;  /* of the topic */
    int forming_max; /* this many groups form at the same time */
    unsigned session_ms;
    unsigned rebalance_ms;
    unsigned heartbeat_ms;
    unsigned request_ms; /* after this time a member tries another node */
    unsigned backoff_min_ms;
    unsigned backoff_max_ms;
    unsigned sync_delay_ms; /* leaders of churning groups take up to this long to assign */
    unsigned churn_ms;      /* average time between two changes of a churning group */
};

/* A partition of one group. Offsets rise with each attempt. So the offset that is committed in the
 * end must not be below the last acknowledged one. */
struct population_offset {
    int64_t attempted; /* 0: none */
    int64_t acked;
};

struct population_group {
    struct population *population;
    char name[GROUP_NAME_BYTES + 1];
    int number;
    struct load_member *members;
    int members_count;
    bool churns;
    bool is_formed;       /* all its members have been stable at the same time */
    int32_t generation;   /* the highest generation that a member received */
    uint64_t leader_hash; /* the member id of that generation's leader */
    int32_t settled_at;   /* the generation that a stable group must keep; -1: not settled */
    int stable;           /* members that are */
    struct population_offset *offsets;
    uv_timer_t churn_timer;
};

struct population {
    uv_loop_t *loop;
    struct population_options options;
    struct directory directory;
    struct run_metrics watch;
    struct population_group *groups;
    uint64_t chance; /* state of the generator of random numbers */
    int formed;      /* groups whose members have all been stable once */
    int begun;       /* groups whose members have been started */
    int stable;      /* members that are */
    bool is_calm;    /* members that are away come back, and nobody leaves */
    bool is_held;    /* neither */
    bool parks;      /* members stop when their group has formed; see population_form() */
    void (*on_formed)(void *ctx);
    void *ctx;
};

/* [bootstrap] as for directory_init(). Returns false if it cannot be read. */
bool population_init(struct population *population,
                     uv_loop_t *loop,
                     const struct population_options *options,
                     const char *bootstrap);

/* Forms all groups, some at a time. With [parks], each member gives its link back when its group
 * has formed, and sends nothing any more; otherwise it continues. [on_formed] is called once, when
 * all groups have formed. */
void population_form(struct population *population,
                     bool parks,
                     void (*on_formed)(void *ctx),
                     void *ctx);

/* From now on stable groups must keep their present generations, and members of churning groups
 * come and go. */
void population_settle(struct population *population);
/* From now on no member comes or goes by itself. */
void population_calm(struct population *population);
/* Whether every member is stable. */
bool population_is_stable(const struct population *population);

/* 0 .. n - 1. */
unsigned population_chance(struct population *population, unsigned n);
struct load_member *population_any_member(struct population *population);

/* A member calls this when it becomes stable, or is not stable any more. */
void population_member_stable(struct load_member *member, bool is_stable);

#endif
