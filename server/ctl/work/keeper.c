#include "server/ctl/work/keeper.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "rpc/ensure.h"
#include "server/ctl/work/link.h"
#include "server/system/clock.h"
#include "server/system/log.h"

enum {
    PIPE_FD_MIN = 20, /* shell scripts use the low descriptors for their own purposes */
    RESTART_MS = 1000,
    PATIENCE_MS = 300,
};

enum { ARGUMENT_NODES = 1, ARGUMENT_MEMBER, ARGUMENT_SESSION_MS, ARGUMENTS };

/* ---- In the worker ---- */

void keeper_init(struct keeper *keeper)
{
    int ends[2];
    ensure(pipe2(ends, O_CLOEXEC) == 0 && fcntl(ends[1], F_DUPFD, PIPE_FD_MIN) >= 0);
    close(ends[1]);
    *keeper = (struct keeper){.pipe = ends[0]};
}

static void on_closed(uv_handle_t *handle)
{
    free(handle);
}

static void on_end(uv_process_t *process, int64_t status, int signal)
{
    struct keeper *keeper = process->data;
    if (keeper->start_at_ms != 0) {
        log_event(LOG_LEVEL_WARN, "keeper_lost status=%lld signal=%d effect=\"%s\"",
                  (long long)status, signal, "another one is started");
    }
    keeper->process = NULL;
    uv_close((uv_handle_t *)process, on_closed);
}

int64_t keeper_turn(struct keeper *keeper,
                    uv_loop_t *loop,
                    const struct options *options,
                    const char *member,
                    int64_t now_ms)
{
    if (keeper->process != NULL || now_ms < keeper->start_at_ms) {
        return keeper->process != NULL ? INT64_MAX : keeper->start_at_ms;
    }
    char session_ms[24];
    snprintf(session_ms, sizeof session_ms, "%lld", (long long)options->session_ms);
    const char *argv[ARGUMENTS + 1] = {KEEPER_NAME, options->bootstrap, member, session_ms};
    uv_stdio_container_t stdio[] = {
        {.flags = UV_INHERIT_FD, .data.fd = keeper->pipe},
        {.flags = UV_IGNORE},
        {.flags = UV_INHERIT_FD, .data.fd = STDERR_FILENO},
    };
    uv_process_options_t how = {
        .exit_cb = on_end,
        .file = "/proc/self/exe",
        .args = (char **)(uintptr_t)argv,
        .flags = UV_PROCESS_DETACHED,
        .stdio_count = sizeof stdio / sizeof stdio[0],
        .stdio = stdio,
    };
    keeper->start_at_ms = now_ms + RESTART_MS;
    keeper->process = malloc(sizeof *keeper->process);
    ensure(keeper->process != NULL);
    keeper->process->data = keeper;
    int error = uv_spawn(loop, keeper->process, &how);
    if (error != 0) {
        on_end(keeper->process, error, 0);
    }
    return keeper->start_at_ms;
}

void keeper_dismiss(struct keeper *keeper)
{
    keeper->start_at_ms = 0;
    if (keeper->process != NULL) {
        uv_process_kill(keeper->process, SIGKILL);
    }
}

/* ---- The process ---- */

static void on_answer(void *ctx, const struct link_answer *answer)
{
    bool *has_left = ctx;
    *has_left = answer->status / 100 == 2;
    if (!*has_left) {
        uv_sleep(answer->status == 0 ? (unsigned)answer->pause_ms : PATIENCE_MS);
    }
    uv_stop(uv_default_loop());
}

/* Tries until the session has ended the member anyway. */
static bool leave(const struct nodes *nodes, const char *member, int64_t session_ms)
{
    bool has_left = false;
    struct link *link = link_new(uv_default_loop(), nodes, PATIENCE_MS);
    const struct link_request request = {
        .method = "DELETE", .path = member, .done = on_answer, .ctx = &has_left};
    int64_t until_ms = clock_boottime_ms() + session_ms;
    while (!has_left && clock_boottime_ms() < until_ms) {
        link_send(link, &request);
        uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    }
    return has_left;
}

int keeper_run(int argc, char **argv)
{
    struct nodes nodes;
    sigset_t all;
    char ignored[256];
    ssize_t count;
    if (argc != ARGUMENTS || nodes_parse(&nodes, argv[ARGUMENT_NODES], OPTIONS_PORT) != NULL) {
        dprintf(STDERR_FILENO, KEEPER_NAME ": only rosterctl work can start this program\n");
        return EXIT_FAILURE;
    }
    /* systemd sends SIGTERM to what is left of a service whose main process has died. */
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    closefrom(STDERR_FILENO + 1); /* the keeper has inherited the pipe's other end, too */
    prctl(PR_SET_NAME, KEEPER_NAME);
    while ((count = read(STDIN_FILENO, ignored, sizeof ignored)) > 0) {
    }
    const char *member = argv[ARGUMENT_MEMBER];
    bool has_left =
        count == 0 && leave(&nodes, member, strtoll(argv[ARGUMENT_SESSION_MS], NULL, 10));
    log_event(LOG_LEVEL_WARN, "worker_died member=%s effect=\"its shards are free %s\"",
              basename(member), has_left ? "now" : "when its session has ended");
    _exit(has_left ? EXIT_SUCCESS : EXIT_FAILURE);
}
