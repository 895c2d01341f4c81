/* Group membership: joins, sends heartbeats and leaves (docs/reference/workers.md).
 *
 *     CREATING --> ACTIVE --410--> FENCED --no command runs--> LEAVING --> a new member
 *     (--single)      '-- shutdown or crash, offsets committed -^   '----> exit
 *
 * One request is current at a time. A long-polling heartbeat is superseded when there is something
 * more urgent to report. */
#ifndef CTL_WORK_MEMBER_H
#define CTL_WORK_MEMBER_H

#include <stdint.h>

#include "server/ctl/work/assignment.h"
#include "server/system/worker_id.h"

struct worker;

enum member_state { MEMBER_CREATING, MEMBER_ACTIVE, MEMBER_FENCED, MEMBER_LEAVING, MEMBER_LEFT };

struct work_member {
    char id[WORKER_ID_LEN + 1];
    char *path; /* contains the member's secret, so it is never logged */
    enum member_state state;
    bool has_joined;
    bool has_crashed;    /* see member_crash() */
    bool follows_crash;  /* its predecessor has crashed */
    bool awaits_process; /* it follows a crash, and joins when a new process has connected */
    int64_t version;

    /* The last request. */
    bool is_in_flight; /* no response yet */
    bool has_failed;
    bool is_draining;
    bool is_stopping;                /* it was sent in the shutdown */
    enum assignment_urgency urgency; /* only a more urgent report supersedes it */
    int64_t sent_ms;

    int64_t retry_at_ms;
    int64_t commit_at_ms; /* until then, new offsets alone supersede no heartbeat */
};

/* Makes a member with a new id. */
void member_init(struct worker *worker);
void member_close(struct worker *worker);

/* The process of --all-shards has crashed, and all its descendants have ended. The member starts
 * nothing any more, commits its offsets, and leaves as if the worker had died. It releases no shard
 * of its own accord, since only those that it holds get a strike. */
void member_crash(struct worker *worker);

/* Sends a request if one is due. Returns the time when it must be called again. */
int64_t member_tick(struct worker *worker, int64_t now_ms);

#endif
