/* The feature level of a cluster says what its nodes may write to the log, to snapshots and to
 * their disks. It is a fact (state_totals.feature_level), and never falls. docs/UPGRADING.md is for
 * operators, and docs/HACKING.md says how to add a level. */
#ifndef SERVER_CORE_RECORDS_FEATURE_LEVEL_H
#define SERVER_CORE_RECORDS_FEATURE_LEVEL_H

enum feature_level {
    FEATURE_LEVEL_FIRST = 0,
    FEATURE_LEVEL_ERAS = 1,    /* the set of nodes may change */
    FEATURE_LEVEL_WORKERS = 2, /* workers over HTTP, and named shards */
    FEATURE_LEVEL_ACCESS = 3,  /* users, ACLs and quotas */
    FEATURE_LEVEL_GATEWAY = 4, /* the facts of a Kafka cluster behind Roster */
    FEATURE_LEVEL_SLICES = 5,  /* large changes go to the log in further kinds of chunks */
    FEATURE_LEVEL_HIGHEST = FEATURE_LEVEL_SLICES, /* that this build supports */
};

#endif
