/* Catches the signals that stop a worker: SIGTERM, SIGINT and SIGHUP. There is one such handler in
 * a process.
 *
 * Unlike uv_signal_t, it also counts the signals that the loop has yet to handle.
 * The loop may first read what a command has printed because of that very signal. */
#ifndef SERVER_CTL_WORK_SIGNALS_H
#define SERVER_CTL_WORK_SIGNALS_H

#include <uv.h>

/* Runs on the loop. Of signals that arrive before it has run, it gets only the last. */
typedef void signals_fn(void *ctx, int number);

void signals_open(uv_loop_t *loop, signals_fn *on_signal, void *ctx);
/* Restores the default actions. */
void signals_close(void);

/* How many of these signals have arrived, handled or not. */
int signals_count(void);

#endif
