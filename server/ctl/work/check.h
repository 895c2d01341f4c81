/* The health check of --check. It watches one run of the user's command: that of --single, or the
 * process of --all-shards.
 *
 *     OFF --check_begin()--> STARTING --a pass--> PASSING
 *                               '---three failures---'--> FAILED
 *
 * STARTING fails only after --check-start-timeout. The last three go back to OFF when the command
 * has ended, and no check runs while it is being stopped. */
#ifndef SERVER_CTL_WORK_CHECK_H
#define SERVER_CTL_WORK_CHECK_H

#include <stdint.h>

#include "server/ctl/work/command.h"
#include "server/ctl/work/failures.h"

struct worker;

enum check_state { CHECK_OFF, CHECK_STARTING, CHECK_PASSING, CHECK_FAILED };

/* Initialize with zeros. */
struct check {
    enum check_state state;
    struct work_command *command; /* null: no check runs */
    bool is_cancelled;            /* the result of [command] says nothing about the present run */
    int64_t kill_at_ms;           /* of [command] */
    int64_t next_at_ms;
    int64_t starting_until_ms;
    struct failures failures; /* the consecutive ones of the present run */
    bool has_stopped_work;    /* it has been FAILED, and has not passed since */
    bool has_ever_passed;
};

/* The user's command has just been started. Does nothing without --check. */
void check_begin(struct worker *worker, int64_t now_ms);

/* Whether the run may count as a success: there is no check, or it has passed in this run. */
bool check_allows_success(const struct worker *worker);

/* Starts and kills checks. Returns when to call it again. */
int64_t check_tick(struct worker *worker, int64_t now_ms);

#endif
