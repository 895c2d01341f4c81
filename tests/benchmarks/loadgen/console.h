/* Commands from standard input, one on each line. With these a script tells a run what it does to
 * the cluster, and when. */
#ifndef TESTS_BENCHMARKS_LOADGEN_CONSOLE_H
#define TESTS_BENCHMARKS_LOADGEN_CONSOLE_H

#include <uv.h>

/* Calls [command] with each line, without its end, and once with NULL when the input ends. Standard
 * input must be a pipe; anything else counts as ended at once. */
void console_open(uv_loop_t *loop, void (*command)(void *ctx, const char *line), void *ctx);

#endif
