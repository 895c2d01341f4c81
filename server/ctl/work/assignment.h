/* The member's assignment. Creates and revokes tasks according to heartbeat responses, and adds the
 * tasks' offsets, releases and loads to the next heartbeat. */
#ifndef SERVER_CTL_WORK_ASSIGNMENT_H
#define SERVER_CTL_WORK_ASSIGNMENT_H

#include <jansson.h>

struct work_task;
struct worker;

/* Limits of one heartbeat. The remaining shards go into the next one. */
enum { ASSIGNMENT_HEARTBEAT_SHARDS = 5000, ASSIGNMENT_HEARTBEAT_BYTES = 256 * 1024 };
/* Stalls are limited separately, since omitting one clears it. The leader keeps no more. */
enum { ASSIGNMENT_HEARTBEAT_STALLS = 1000 };

/* How urgent the unsent reports of the tasks are. */
enum assignment_urgency {
    ASSIGNMENT_UNCHANGED,
    ASSIGNMENT_NEW_OFFSETS, /* it can wait for --commit-interval */
    ASSIGNMENT_URGENT,      /* a handover, the shutdown or a cron run waits for it */
};

enum assignment_urgency assignment_urgency(const struct worker *worker);

/* Adds the tasks' reports and releases to [heartbeat], including unacknowledged ones. */
void assignment_report(struct worker *worker, json_t *heartbeat);

/* Applies the successful response to the heartbeat of the last assignment_report(). The tasks that
 * it covers get the member's lease, which must already be that of this response. */
void assignment_apply(struct worker *worker, json_t *response);

/* Whether the task's shard is assigned under the task's owner epoch. */
bool assignment_has(const struct work_task *task);

/* Acknowledges a heartbeat of a fenced member: its offsets are stored despite the 410. Returns
 * false if offsets remain for which it had no room. */
bool assignment_ack_final(struct worker *worker);

/* Revokes all tasks, which stops their commands. */
void assignment_revoke(struct worker *worker);

/* Frees the tasks after the member has left. No work or load may be running. Only a discard that is
 * not over remains. */
void assignment_clear(struct worker *worker);

#endif
