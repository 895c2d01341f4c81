/* The status of a cron job. It is the text that `rosterctl work --cron` commits
 * (ctl/work/cron_job.h), so it outlasts both the workers and the leader:
 *
 *     TIME RESULT next=TIME [previous=RESULT] schedule=SCHEDULE
 *
 * Any worker may have written it, so parts can be missing. They stay empty, or -1. */
#ifndef SERVER_ADMIN_CRON_STATUS_H
#define SERVER_ADMIN_CRON_STATUS_H

#include "server/core/state/offsets/offsets.h"

/* A job's time may be off by this much, as after a takeover or with clock skew. */
enum { CRON_STATUS_TOLERANCE_MS = 60000 };

/* What RESULT says. */
enum cron_outcome {
    CRON_OUTCOME_NEW,         /* it has never run, and TIME is when it was first assigned */
    CRON_OUTCOME_BEGUN,       /* it runs, unless it has lost its owner */
    CRON_OUTCOME_FAILED,      /* with a status other than 0, or a timeout */
    CRON_OUTCOME_INTERRUPTED, /* and its owner has decided not to repeat it */
    CRON_OUTCOME_OTHER,       /* it has succeeded or was missed, or the text is unknown */
};

struct cron_status {
    int64_t last_ms; /* Unix times, by the clock of the worker */
    int64_t next_ms;
    enum cron_outcome outcome;
    char result[24];
    char previous[24];
    struct span schedule; /* borrows from the row */
};

/* [row] may be NULL. */
bool cron_status_is_job(const struct offset_row *row);
/* [row] must be that of a job. */
struct cron_status cron_status_of(const struct offset_row *row);
/* Whether the next run should have begun by now. */
bool cron_status_is_overdue(const struct cron_status *status, int64_t wall_ms);

#endif
