/* The consecutive failures of one shard's command, for the "failures" field of heartbeats. The
 * leader shows them to operators, and moves a shard that keeps failing to another member. */
#ifndef SERVER_CTL_WORK_FAILURES_H
#define SERVER_CTL_WORK_FAILURES_H

#include <jansson.h>
#include <stdint.h>

#include "rpc/base/span.h"

enum { FAILURES_LINE_BYTES = 400, FAILURES_HOW_BYTES = 128 };

/* The count with which the leader moves a shard. */
constexpr int64_t FAILURES_TO_MOVE = 3;

/* Initialize with zeros. */
struct failures {
    int64_t count;
    int64_t failed_loads; /* of the work's copy; they count only if the work fails too */
    int64_t sent;         /* the count in the last heartbeat */
    bool is_known;        /* the leader may hold a count above 0 */
    char last_line[FAILURES_LINE_BYTES + 1]; /* of the running command's standard error */
    char error[FAILURES_HOW_BYTES + sizeof ": " + FAILURES_LINE_BYTES];
};

/* Keeps the beginning of a line of standard error, unless it is empty. */
void failures_note_line(struct failures *failures, struct span line);

/* Counts a failure. Its text is [how], such as "status=1", and the last line. */
void failures_add(struct failures *failures, const char *how);

/* Replaces the text of the last failure. */
void failures_set_error(struct failures *failures, const char *error);

/* The work has succeeded. */
void failures_end_series(struct failures *failures);

/* Returns a new entry for a heartbeat, or NULL if there is nothing to report. */
json_t *failures_report(struct failures *failures, int64_t owner_epoch);

/* The leader has accepted the last report. */
void failures_ack(struct failures *failures);

#endif
