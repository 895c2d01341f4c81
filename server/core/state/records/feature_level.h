/* A cluster's feature level says what its nodes may write to the log, to snapshots and to their
 * disks, like Kafka's metadata.version (KIP-778). It is replicated (state_totals.feature_level) and
 * never decreases. nodes.md is for operators; contributing.md says how to add a level. */
#ifndef SERVER_CORE_STATE_RECORDS_FEATURE_LEVEL_H
#define SERVER_CORE_STATE_RECORDS_FEATURE_LEVEL_H

#include <stdint.h>

/* [replicated] */
enum feature_level {
    FEATURE_LEVEL_FIRST = 1,
    /* A group records from which other cluster its offsets came: state/group/group_origin.h. */
    FEATURE_LEVEL_ORIGIN = 2,
    /* A classic member keeps its epoch while its assignment stays: consumer_is_reconciled().
     * A group records the owners of its shards: state/group/owner_history.h.
     * Shards require labels, and workers have them: state/topic/requirements.h.
     * A group has the settings from GROUP_SETTING_STANDBYS on. */
    FEATURE_LEVEL_PLACEMENT = 3,
};

/* The highest level that this build supports. */
extern const int32_t feature_level_highest;

#endif
