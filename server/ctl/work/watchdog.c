#include "server/ctl/work/watchdog.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/work/last_good.h"
#include "server/ctl/work/transport.h"
#include "server/system/clock.h"
#include "server/system/log/log.h"
#include "server/system/worker_id.h"

enum {
    RESTART_MS = 1000,
    TIMEOUT_MS = 300,
};

enum { ARGUMENT_NODES = 1, ARGUMENT_SESSION_MS, ARGUMENT_LOG_FORMAT, ARGUMENTS };

/* The watchdog's descriptors: the standard streams, and then those of last_good.h. */
enum { FIRST_ITEM_FD = STDERR_FILENO + 1, DESCRIPTORS = FIRST_ITEM_FD + LAST_GOOD_ITEMS };

/* ---- In the worker ---- */

void watchdog_init(struct watchdog *watchdog)
{
    int ends[2];
    ensure(pipe2(ends, O_CLOEXEC) == 0);
    *watchdog = (struct watchdog){.read_end = ends[0], .write_end = ends[1]};
}

static void on_closed(uv_handle_t *handle)
{
    free(handle);
}

static void on_end(uv_process_t *process, int64_t status, int signal)
{
    struct watchdog *watchdog = process->data;
    bool was_stopped = watchdog->start_at_ms == 0;
    if (!was_stopped) {
        log_event(LOG_LEVEL_WARN, "watchdog_lost status=%lld signal=%d effect=\"%s\"",
                  (long long)status, signal, "restarting it");
    }
    watchdog->process = NULL;
    uv_close((uv_handle_t *)process, on_closed);
}

/* The caller frees the array and its first entry. */
static char **environment_with(const char *member)
{
    size_t count = 0;
    while (environ[count] != NULL) {
        count++;
    }
    char **env = memory_new_array(count + 2, sizeof *env);
    ensure(asprintf(&env[0], WATCHDOG_PATH_VARIABLE "=%s", member) > 0);
    memcpy(env + 1, environ, count * sizeof *env);
    return env;
}

int64_t watchdog_tick(struct watchdog *watchdog,
                      uv_loop_t *loop,
                      const struct options *options,
                      const char *member,
                      int64_t now_ms)
{
    if (watchdog->process != NULL) {
        return INT64_MAX;
    }
    if (now_ms < watchdog->start_at_ms) {
        return watchdog->start_at_ms;
    }

    char session_timeout_ms[24];
    snprintf(session_timeout_ms, sizeof session_timeout_ms, "%lld",
             (long long)options->session_timeout_ms);
    const char *argv[ARGUMENTS + 1] = {WATCHDOG_NAME, options->bootstrap, session_timeout_ms,
                                       options->logs_json ? "json" : "text"};
    uv_stdio_container_t stdio[DESCRIPTORS] = {
        {.flags = UV_INHERIT_FD, .data.fd = watchdog->read_end},
        {.flags = UV_IGNORE},
        {.flags = UV_INHERIT_FD, .data.fd = STDERR_FILENO},
    };
    for (enum last_good_item item = 0; item < LAST_GOOD_ITEMS; item++) {
        stdio[FIRST_ITEM_FD + item].flags = UV_INHERIT_FD;
        stdio[FIRST_ITEM_FD + item].data.fd = last_good_fd(item);
    }
    uv_process_options_t how = {
        .exit_cb = on_end,
        .file = "/proc/self/exe",
        .args = (char **)(uintptr_t)argv,
        .env = environment_with(member),
        .flags = UV_PROCESS_DETACHED,
        .stdio_count = DESCRIPTORS,
        .stdio = stdio,
    };
    watchdog->start_at_ms = now_ms + RESTART_MS;
    watchdog->process = memory_alloc(sizeof *watchdog->process);
    watchdog->process->data = watchdog;
    int error = uv_spawn(loop, watchdog->process, &how);
    free(how.env[0]);
    free(how.env);
    if (error != 0) {
        /* libuv calls no exit callback then, but the handle must still be closed. */
        on_end(watchdog->process, error, 0);
    }
    return watchdog->start_at_ms;
}

void watchdog_stop(struct watchdog *watchdog)
{
    watchdog->start_at_ms = 0;
    if (watchdog->process != NULL) {
        uv_process_kill(watchdog->process, SIGKILL);
    }
}

/* ---- In the watchdog process ---- */

static void on_response(void *ctx, const struct transport_response *response)
{
    bool *has_left = ctx;
    *has_left = response->status / 100 == 2;
    if (!*has_left) {
        uv_sleep(response->status == 0 ? (unsigned)response->pause_ms : TIMEOUT_MS);
    }
    uv_stop(uv_default_loop());
}

/* Retries until the member's session would have expired anyway. */
static bool leave(const struct nodes *nodes, const char *member, int64_t session_timeout_ms)
{
    bool has_left = false;
    char *path;
    ensure(asprintf(&path, "%s?cause=crash", member) > 0);
    struct work_transport *transport = transport_new(uv_default_loop(), nodes, TIMEOUT_MS);
    const struct transport_request request = {.method = "DELETE",
                                              .path = path,
                                              .is_valid = transport_is_no_content,
                                              .done = on_response,
                                              .ctx = &has_left};
    int64_t until_ms = clock_boottime_ms() + session_timeout_ms;
    while (!has_left && clock_boottime_ms() < until_ms) {
        transport_send(transport, &request);
        uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    }
    free(path);
    return has_left;
}

static bool read_arguments(int argc,
                           char **argv,
                           const char *member,
                           char id[WORKER_ID_LEN + 1],
                           struct nodes *nodes)
{
    if (argc != ARGUMENTS || member == NULL) {
        return false;
    }
    const char *secret = basename(member);
    if (!worker_id_derive(span_from_cstr(secret), id)) {
        return false;
    }
    return nodes_parse(nodes, argv[ARGUMENT_NODES], OPTIONS_PORT) == NULL;
}

/* Returns true when all holders of the pipe have ended, or false after a read error. */
static bool wait_for_eof(void)
{
    char ignored[256];
    ssize_t count;
    do {
        count = read(STDIN_FILENO, ignored, sizeof ignored);
    } while (count > 0);
    return count == 0;
}

int watchdog_run(int argc, char **argv)
{
    struct nodes nodes;
    sigset_t all;
    char id[WORKER_ID_LEN + 1];
    const char *member = getenv(WATCHDOG_PATH_VARIABLE);
    if (!read_arguments(argc, argv, member, id, &nodes)) {
        terminal_print_to(stderr, WATCHDOG_NAME ": only rosterctl work can start this program\n");
        return EXIT_FAILURE;
    }
    log_set_json(strcmp(argv[ARGUMENT_LOG_FORMAT], "json") == 0);

    /* systemd sends SIGTERM to what is left of a service whose main process has died. */
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    closefrom(DESCRIPTORS); /* libcurl's sockets, and what the worker has inherited */
    prctl(PR_SET_NAME, WATCHDOG_NAME);

    /* After a read error the commands may still run, so the shards must not be freed. */
    bool has_left = false;
    if (wait_for_eof()) {
        last_good_inherit(FIRST_ITEM_FD);
        has_left = leave(&nodes, member, strtoll(argv[ARGUMENT_SESSION_MS], NULL, 10));
    }
    log_event(LOG_LEVEL_WARN, "worker_died member=%s effect=\"its shards are free %s\"", id,
              has_left ? "now" : "when its session expires");
    _exit(has_left ? EXIT_SUCCESS : EXIT_FAILURE);
}
