#include "server/ctl/work/shim_program.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/build.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/work/shim.h"

static_assert((int)SHIM_PROGRAM_FD > (int)SHIM_INPUT_FD, "the shim must close this descriptor");

static void on_check_exit(uv_process_t *process, int64_t status, int signal)
{
    (void)signal;
    *(int64_t *)process->data = status;
}

/* Runs the program without a command. Returns NULL or an error. */
static const char *check(uv_loop_t *loop, int program)
{
    char *argv[] = {(char[]){SHIM_NAME}, (char[]){ROSTER_VERSION}, NULL};
    uv_stdio_container_t stdio[] = {
        [STDERR_FILENO] = {.flags = UV_INHERIT_FD, .data.fd = STDERR_FILENO},
        [SHIM_PROGRAM_FD] = {.flags = UV_INHERIT_FD, .data.fd = program},
    };
    uv_process_options_t options = {
        .exit_cb = on_check_exit,
        .file = SHIM_PROGRAM_PATH,
        .args = argv,
        .flags = UV_PROCESS_DETACHED,
        .stdio_count = sizeof stdio / sizeof stdio[0],
        .stdio = stdio,
    };
    int64_t status = EXIT_FAILURE;
    uv_process_t process = {.data = &status};
    int error = uv_spawn(loop, &process, &options);
    uv_run(loop, UV_RUN_DEFAULT);
    uv_close((uv_handle_t *)&process, NULL);
    uv_run(loop, UV_RUN_DEFAULT); /* the loop refers to the handle until then */
    if (error != 0) {
        return strerror(-error);
    }
    return status == SHIM_VERSION_MATCHES ? NULL : "it is damaged, or of another version";
}

int shim_program_open(uv_loop_t *loop)
{
    char self[PATH_MAX];
    size_t size = sizeof self;
    int error = uv_exepath(self, &size);
    if (error != 0) {
        terminal_print_to(stderr, "rosterctl work: cannot read /proc/self/exe: %s. Mount /proc.\n",
                          strerror(-error));
        return -1;
    }
    char *path;
    ensure(asprintf(&path, "%s/" SHIM_NAME, dirname(self)) > 0);

    int program = open(path, O_PATH | O_CLOEXEC); /* it may be executable but not readable */
    const char *problem;
    if (program < 0) {
        problem = strerror(errno);
    } else {
        problem = check(loop, program);
    }
    if (problem != NULL) {
        terminal_print_to(stderr,
                          "rosterctl work: cannot run %s: %s. Install " SHIM_NAME
                          " of version " ROSTER_VERSION " in the same folder as rosterctl.\n",
                          path, problem);
        if (program >= 0) {
            close(program);
        }
        program = -1;
    }
    free(path);
    return program;
}
