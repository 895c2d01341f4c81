/* The state of `rosterctl work`: one member of one group, and a task for each shard that it
 * owns. loop.c runs it. */
#ifndef CTL_WORK_WORKER_H
#define CTL_WORK_WORKER_H

#include <stdint.h>
#include <sys/resource.h>
#include <uv.h>

#include "server/ctl/work/check.h"
#include "server/ctl/work/copies.h"
#include "server/ctl/work/lease.h"
#include "server/ctl/work/member.h"
#include "server/ctl/work/options.h"
#include "server/ctl/work/output.h"
#include "server/ctl/work/probe_port.h"
#include "server/ctl/work/runner.h"
#include "server/ctl/work/shared_process.h"
#include "server/ctl/work/shutdown.h"
#include "server/ctl/work/standby.h"
#include "server/ctl/work/stats.h"
#include "server/ctl/work/task.h"
#include "server/ctl/work/transport.h"
#include "server/ctl/work/watchdog.h"

enum { WORKER_STDOUT, WORKER_STDERR, WORKER_OUTPUTS };

/* What is known to have woken the loop. A tick visits every task, so with thousands of shards in
 * one process it cannot follow each line. */
enum worker_news {
    WORKER_NEWS_UNKNOWN,
    WORKER_NEWS_ROUTINE, /* output or reports, for which the tick may wait a little */
    WORKER_NEWS_URGENT,
};

struct worker {
    uv_loop_t loop;
    uv_prepare_t prepare;
    uv_timer_t timer;
    enum worker_news news;
    int64_t routine_tick_at_ms;
    struct options options;
    const struct runner *runner;
    struct shared_process process; /* with --all-shards */
    struct check check;
    struct work_transport *transport;
    struct probe_port *probe_port; /* NULL without --metrics-address */
    struct work_stats stats;
    struct lease lease; /* of the last accepted heartbeat; each task has its own */
    struct work_member member;
    struct watchdog watchdog;
    int shim_fd; /* the program roster-shim; open until this process ends */
    int null_fd; /* /dev/null; likewise */
    struct output outputs[WORKER_OUTPUTS]; /* our standard output and standard error */
    struct rlimit files;                   /* the limit on open files that the commands get */
    json_t *assignment;                    /* "shards" of the last response */
    json_t *former_cluster;                /* the last "cluster" that had offsets; NULL: none */
    struct work_task *tasks;
    struct copies copies;
    struct standby standby;
    struct shutdown shutdown;
    bool has_ever_joined;       /* a heartbeat was accepted */
    bool has_lost_offset;       /* a last report could not be saved */
    bool has_checked_offsets;   /* a command has reported an offset, or a warning was logged */
    bool has_hinted_prefix;     /* prefix_missing was logged */
    bool is_disconnected;       /* the lease has expired without an error response */
    bool is_output_blocked;     /* the commands' output is not being read */
    int64_t stall_threshold_ms; /* the group's threshold; 0: disabled */
    int64_t text_max_bytes;     /* the cluster's limit for an offset's metadata */
};

static inline void worker_note_news(struct worker *worker, enum worker_news news)
{
    if (news > worker->news) {
        worker->news = news;
    }
}

/* Whether the member leaves as soon as its work has ended and its offsets are committed. */
static inline bool worker_is_leaving(const struct worker *worker)
{
    return shutdown_has_begun(&worker->shutdown) || worker->member.has_crashed;
}

/* What all commands have in common. The caller adds its callbacks. */
struct command_spec worker_command_spec(const struct worker *worker, char **argv, char **env);

/* Passes on a line of a command's output ([fd] 1) or errors (2). [shard] may be NULL. */
void worker_forward(struct worker *worker, int fd, const char *shard, struct span line);

/* Renews the member's lease after the leader has accepted a heartbeat sent at [sent_ms].
 * assignment_apply() passes it on to the tasks that it covers. */
void worker_renew(struct worker *worker, int64_t sent_ms, int64_t valid_ms);

/* Whether no task runs or will start. */
bool worker_is_idle(const struct worker *worker);
/* Whether a shutdown has ended all tasks, and discarded all copies. */
bool worker_is_done(const struct worker *worker);

/* Exit statuses, beside 0. They are those of all rosterctl commands. */
enum { WORK_REJECTED = 1, WORK_USAGE = 2, WORK_UNFINISHED = 4 };

#endif
