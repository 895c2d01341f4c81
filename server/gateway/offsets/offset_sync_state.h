/* The state and operations of offset sync. Private to this folder. */
#ifndef SERVER_GATEWAY_OFFSETS_OFFSET_SYNC_STATE_H
#define SERVER_GATEWAY_OFFSETS_OFFSET_SYNC_STATE_H

#include "server/core/gateway/import_queue.h"
#include "server/core/state/group_routes.h"
#include "server/core/state/state.h"
#include "server/gateway/offsets/activity.h"
#include "server/gateway/offsets/foreign_changes.h"
#include "server/gateway/offsets/group_sync.h"
#include "server/gateway/offsets/limits.h"
#include "server/gateway/offsets/offset_sync.h"
#include "server/gateway/offsets/sync_task.h"

struct offset_query;

struct offset_sync {
    struct server *server;
    struct kafka_client *kafka;
    struct sync_tasks tasks;
    struct group_syncs groups;
    struct sorted_array kafka_copies; /* of foreign_changes.c, by group.id */
    struct offset_sync_counters counters;
    struct activity activity;
    struct log_hints hints;
    struct log_hints denial_hints; /* apart, so that their consequences do not suppress them */
    struct deadline tick;

    uint64_t term;       /* the term in which this node leads; 0: not leading */
    uint64_t term_index; /* no entry of an earlier term is above this */
    bool is_loaded;
    int64_t writes_settle_ms; /* until then an outstanding mirror write may still reach Kafka */
    int64_t next_ms[IMPORT_QUEUES]; /* earliest start of each queue's next import */
    int32_t imports[IMPORT_QUEUES], rounds, stalled; /* running tasks by kind */
    struct fair_share commits;                       /* the same for transactional commits */
};

static inline const struct state *offset_sync_state(const struct offset_sync *sync)
{
    return driver_state(&sync->server->driver);
}

/* Whether the row has an offset that no open transaction may replace. A transaction writes to Kafka
 * before Roster learns its outcome: R30 (transactions). */
static inline bool offset_sync_is_settled(const struct offset_row *row)
{
    return offset_row_authority(row) != AUTHORITY_PENDING && row->offset >= 0;
}

/* The task's group, or NULL. Valid until the task yields. */
static inline const struct group *sync_task_group(const struct sync_task *task)
{
    const struct group_slot *slot =
        state_group(offset_sync_state(task->sync), task->group_sync->name);
    return slot == NULL ? NULL : slot->committed;
}

/* Like sync_task_group(), but NULL unless Roster has imported the group. */
static inline const struct group *sync_task_owned_group(const struct sync_task *task)
{
    const struct group *group = sync_task_group(task);
    bool is_owned = group != NULL && group_cutover_of(group)->stage == CUTOVER_TAKEN;
    return is_owned ? group : NULL;
}

/* Whether the group's clients are sent to Kafka's coordinator. */
static inline bool sync_task_is_upstream(const struct sync_task *task)
{
    return group_routes_is_upstream(offset_sync_state(task->sync), task->group_sync->name);
}

/* Whether the group still has the offsets of a backup. */
static inline bool sync_task_is_restored(const struct sync_task *task)
{
    const struct group *group = sync_task_group(task);
    return group != NULL &&
           group_cutover_is_restored(group_cutover_of(group),
                                     state_totals(offset_sync_state(task->sync))->index);
}

/* Whether the group has yet to adopt what was committed to Kafka during an outage of Roster. */
static inline bool sync_task_is_stale(const struct sync_task *task)
{
    const struct group *group = sync_task_group(task);
    return group != NULL &&
           group_cutover_is_stale(group, state_totals(offset_sync_state(task->sync)));
}

/* The operations below require the group's lock, and return false on failure. */

/* Replaces the group's offsets for Kafka topics with Kafka's, and makes the group Roster's. */
bool import_group(struct sync_task *task);
/* Only replaces the offsets. Merely looking at them must not move the group away from Kafka. */
bool import_copy(struct sync_task *task);
/* A dry run of an import, which counts the members in Kafka but accepts them. */
bool import_is_possible(struct sync_task *task);
/* Deletes the group in Kafka, and leaves it CUTOVER_COPIED if either side had it. */
bool import_for_deletion(struct sync_task *task);
/* Adds to a group that was imported the offsets that only Kafka has, and after a restore those
 * that are newer there. */
bool import_merge(struct sync_task *task);
/* Gives a stale group Kafka's higher offsets. A failure sets task->warning only if Kafka has
 * responded, and clients must wait. */
bool import_adopt(struct sync_task *task);
/* Whether an import will see the group's offsets in all of import_spec.topics. */
bool import_covers(struct sync_task *task, struct span topics);
/* Whether Kafka has no open transaction with an offset that an import needs. The keys of [topics]
 * are the ids of the topics to check; NULL: all. */
bool import_is_stable(struct sync_task *task, const struct sorted_array *topics);

/* Commits the log start or end in those of import_spec.topics that the group has yet to start.
 * An interrupted start is completed as it was begun, whatever is [requested]. */
bool start_offsets_store(struct sync_task *task, struct span topics, enum group_start requested);
/* Runs a query whose partitions, times and timeout are set. It fails only if the task is cancelled;
 * free the query then before yielding. */
bool start_offsets_query(struct sync_task *task, struct offset_query *query);

enum mirror_scope {
    MIRROR_DIRTY,
    MIRROR_ALL,   /* also rewrites unchanged offsets */
    MIRROR_FORCED /* dirty offsets, even over higher ones in Kafka */
};
bool mirror_write(struct sync_task *task, enum mirror_scope scope);

enum conflict_check_mode {
    CONFLICT_CHECK_ONLY,
    CONFLICT_CHECK_AND_REPAIR, /* without a conflict, also rewrites all offsets in Kafka */
};
/* Releases the group if its clients have moved back to Kafka. */
bool conflict_check_run(struct sync_task *task, enum conflict_check_mode mode);
enum kafka_comparison {
    COMPARISON_FAILED,
    COMPARISON_AHEAD,      /* the group is empty, and Kafka has a higher offset */
    COMPARISON_INCOMPLETE, /* Kafka has omitted an offset that was mirrored */
    COMPARISON_COMPLETE,
};
/* Reads Kafka's offsets. Unless they are ahead, reports their foreign changes. */
enum kafka_comparison conflict_check_compare(struct sync_task *task);
enum release_mode { RELEASE_AND_KEEP, RELEASE_AND_DELETE }; /* Roster's copy of the group */
/* Releases the group to Kafka, unless it is in use or has changed after [index]. */
bool conflict_check_release(struct sync_task *task, int64_t index, enum release_mode mode);

enum txn_outcome_scope {
    TXN_OUTCOME_PENDING, /* offsets whose transactions were open when last seen */
    TXN_OUTCOME_ALL      /* also those that earlier transactions have committed */
};
bool txn_outcome_resolve(struct sync_task *task, enum txn_outcome_scope scope);

/* Implements offset_sync_commit(). sync->term must be current. */
void txn_commit_begin(struct offset_sync *sync, struct request *req, offset_sync_done *done);

/* Tasks that run for the whole term. The first resumes an earlier leader's work, then schedules
 * periodic audits. The second finds groups with members in Kafka. The third updates
 * counters.lag_ms. */
void group_scan_local(struct sync_task *task);
void group_scan_kafka(struct sync_task *task);
void group_scan_lag(struct sync_task *task);

#endif
