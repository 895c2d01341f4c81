/* Finds the program roster-shim (shim.h), which is installed in the folder of rosterctl.
 *
 * The worker opens it once, and executes that descriptor for each command. So an upgrade of the
 * installed files does not change the shims of a running worker. */
#ifndef SERVER_CTL_WORK_SHIM_PROGRAM_H
#define SERVER_CTL_WORK_SHIM_PROGRAM_H

#include <uv.h>

/* A child gets the descriptor as SHIM_PROGRAM_FD, and executes SHIM_PROGRAM_PATH. Unlike one that
 * closes on exec, it is then still open for an emulator that binfmt_misc starts. */
enum { SHIM_PROGRAM_FD = 5 };
#define SHIM_PROGRAM_PATH "/proc/self/fd/5"

/* Opens the program, and checks that it runs and has this version, so that a worker that cannot
 * start commands takes no shards. Runs [loop], which must have no other work yet.
 * Returns a descriptor, or -1 after an error, which it has printed. */
int shim_program_open(uv_loop_t *loop);

#endif
