/* Catches the worker's signals. There is one such handler in a process.
 *
 * SIGTERM and SIGINT stop the worker. SIGUSR1 and SIGUSR2 are forwarded to the commands. SIGHUP
 * stops the worker, unless it is forwarded, or the caller ignores it as nohup does.
 *
 * Unlike uv_signal_t, it also counts the signals that the loop has yet to handle.
 * The loop may first read what a command has printed because of that very signal. */
#ifndef SERVER_CTL_WORK_SIGNALS_H
#define SERVER_CTL_WORK_SIGNALS_H

#include <uv.h>

/* Runs on the loop, once for all signals with this number that have arrived since its last run. */
typedef void signals_fn(void *ctx, int number);

struct signals_spec {
    bool forwards_sighup;
    void *ctx;
    signals_fn *stop;
    signals_fn *forward;
};

/* Defers the signals that may be meant for the commands until signals_open(). Their default action
 * would end the process. Call it first. */
void signals_block_early(void);

void signals_open(uv_loop_t *loop, const struct signals_spec *spec);
/* From now on, a signal to stop ends the process at once. The others are ignored. */
void signals_close(void);

/* The name of a signal that a callback has got, such as "SIGTERM". */
const char *signals_name(int number);

/* How many signals to stop have arrived, handled or not. */
int signals_stop_count(void);

#endif
