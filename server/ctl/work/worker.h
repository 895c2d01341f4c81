/* The state of `rosterctl work`: one member of one group, and a task for each shard that it
 * owns. loop.c runs it. */
#ifndef CTL_WORK_WORKER_H
#define CTL_WORK_WORKER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/resource.h>
#include <uv.h>

#include "server/ctl/work/keeper.h"
#include "server/ctl/work/lease.h"
#include "server/ctl/work/link.h"
#include "server/ctl/work/member.h"
#include "server/ctl/work/options.h"
#include "server/ctl/work/output.h"
#include "server/ctl/work/task.h"

enum { WORKER_SIGNALS = 3, WORKER_OUTPUTS = 2 };

/* How long saving and handing back may take after the end of a command. */
enum { WORKER_SPARE_MS = 15000 };

struct worker {
    uv_loop_t loop;
    uv_prepare_t prepare;
    uv_timer_t timer;
    uv_signal_t signals[WORKER_SIGNALS];
    struct options options;
    struct link *link;
    struct lease lease;
    struct member member;
    struct keeper keeper;
    struct output outputs[WORKER_OUTPUTS]; /* our standard output and standard error */
    struct rlimit files;                   /* the limit on open files that the commands get */
    json_t *share;                         /* the last "shards" that were told */
    struct task *tasks;
    bool has_right_port;     /* a beat was accepted */
    bool is_ending;          /* hands everything back */
    bool is_over;            /* the loop ends */
    bool has_lost_progress;  /* a last report could not be saved */
    bool is_out_of_touch;    /* the lease has run out, though the cluster has not refused us */
    int64_t ending_by_ms;    /* when the loop ends at the latest */
    int64_t signalled_at_ms; /* time of the first signal; 0: there was none */
    int status;              /* the exit status, if nothing fails from now on */
};

/* The leader has accepted a beat that was sent at [sent_ms]. */
void worker_renew(struct worker *worker, int64_t sent_ms, int64_t valid_ms);

/* Begins to hand everything back. [status] is the exit status. */
void worker_end(struct worker *worker, int status, const char *reason);

/* Exit statuses, beside 0. They are those of all rosterctl commands. */
enum { WORK_REFUSED = 1, WORK_USAGE = 2, WORK_UNFINISHED = 4 };

#endif
