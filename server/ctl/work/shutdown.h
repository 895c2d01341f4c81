/* The end of `rosterctl work`, from the first signal or a fatal error to the exit.
 *
 *     NONE --signal, with --drain-timeout--> DRAINING
 *       |                                       | drained, timeout, fenced, crashed, no lease
 *       | signal or fatal error                 |
 *       +<--------------------------------------'
 *       |
 *       +--> AWAITING_LEADER --250 ms---------------------------+--> STOPPING --> OVER
 *       +--> AWAITING_RUNS --they end, timeout or second signal-+
 *       '--with --cron or --restart-timeout, and no run---------'
 *
 * OVER follows as soon as the member has left and all tasks have ended, also during a wait. Any
 * other second signal, and the last deadline, end the process with WORK_UNFINISHED. */
#ifndef SERVER_CTL_WORK_SHUTDOWN_H
#define SERVER_CTL_WORK_SHUTDOWN_H

#include <stdint.h>

struct worker;

/* Time allowed for the final commit and the release after a command has exited. */
constexpr int64_t SHUTDOWN_RELEASE_MS = 15000;

enum shutdown_state {
    SHUTDOWN_NONE,
    SHUTDOWN_DRAINING,        /* the work goes on while the cluster moves the shards */
    SHUTDOWN_AWAITING_LEADER, /* all work stops, but its shard stays until the leader asks */
    SHUTDOWN_AWAITING_RUNS,   /* cron runs go on, since nobody might repeat them */
    SHUTDOWN_STOPPING,        /* the member leaves as soon as its work has stopped */
    SHUTDOWN_OVER,            /* the loop ends with the process of --all-shards */
};

/* Initialize with zeros. Only shutdown.c writes it. */
struct shutdown {
    enum shutdown_state state;
    int64_t wait_until_ms;    /* the end of DRAINING, AWAITING_LEADER or AWAITING_RUNS */
    int64_t reserve_until_ms; /* in AWAITING_RUNS, when idle jobs move after all */
    int64_t exit_by_ms;       /* the last deadline, once the shutdown has begun */
    int64_t signalled_at_ms;  /* of the last signal that had an effect; 0: there was none */
    bool has_drain;           /* it is or was DRAINING */
    bool reserves_shards;     /* for a restart */
    int status;               /* the exit status, unless an offset is lost */
};

/* Whether all work but a cron run must stop. It learns that at once, since the signal may also have
 * ended what it depends on. A drain comes before that. */
static inline bool shutdown_has_begun(const struct shutdown *shutdown)
{
    return shutdown->state > SHUTDOWN_DRAINING;
}

/* Takes SIGTERM, SIGINT or SIGHUP. It may end the process. */
void shutdown_handle_signal(struct worker *worker, int number);

/* Begins a graceful shutdown that ends with the exit status [status], unless one has begun. */
void shutdown_begin(struct worker *worker, int status, const char *reason);

/* Says that no command is left, so that only the time for the release remains. */
void shutdown_note_no_command(struct shutdown *shutdown, int64_t now_ms);

/* Ends the current wait if it is over. Returns when to call it again. */
int64_t shutdown_tick_wait(struct worker *worker, int64_t now_ms);

/* Goes to OVER, or ends the process at the last deadline. Returns when to call it again. */
int64_t shutdown_tick_exit(struct worker *worker, int64_t now_ms);

#endif
