#include "server/service/throwaway.h"

#include <errno.h>
#include <ftw.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/http/json/json_writer.h"

enum { STARTING_POLL_MS = 1, POLL_MS = 20, MEMORY_BYTES_MIN = 512 << 20 };

/* No delays, rate limits or per-address quotas. */
static const char settings[] =
    "log.level=error\n"
    "disk.free.min.bytes=0\n"
    "max.connections=500\n"
    "coordinator.max.percent.per.ip=100\n"
    "raft.election.timeout.ms=50\n"
    "raft.heartbeat.interval.ms=25\n"
    "workers.min.session.timeout.ms=200\n"
    "group.min.session.timeout.ms=200\n"
    "group.max.rebalances.per.minute=0\n"
    "group.initial.rebalance.delay.ms=0\n"
    "group.consumer.assignment.interval.ms=0\n";

/* ---- The directory ---- */

/* Prefers tmpfs, where fsync is free, unless it is small, as it often is in containers. */
static const char *temp_dir(void)
{
    const char *chosen = getenv("TMPDIR");
    struct statvfs memory;
    if (chosen != NULL && chosen[0] != '\0') {
        return chosen;
    }
    if (access("/dev/shm", W_OK) != 0 || statvfs("/dev/shm", &memory) != 0) {
        return "/tmp";
    }
    bool has_room = memory.f_bavail * memory.f_frsize >= MEMORY_BYTES_MIN;
    return has_room ? "/dev/shm" : "/tmp";
}

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *at)
{
    (void)status;
    (void)kind;
    (void)at;
    remove(path);
    return 0;
}

/* Nothing is written to the pipe, so the read returns when the node closes its end, or dies. */
[[noreturn]] static void run_cleaner(int pipe_fd, const char *dir)
{
    enum { OPEN_DIRS_MAX = 8 };
    char nothing;
    ssize_t n;
    do {
        n = read(pipe_fd, &nothing, 1);
    } while (n < 0 && errno == EINTR);

    int rv = nftw(dir, remove_entry, OPEN_DIRS_MAX, FTW_DEPTH | FTW_PHYS);
    _exit(rv == 0 ? EXIT_SUCCESS : EXIT_FAILURE);
}

/* The cleaner has its own process group, so it survives when the test's group is killed. */
static bool start_cleaner(struct throwaway *throwaway, const char *dir)
{
    int ends[2];
    pid_t pid = -1;
    if (pipe(ends) == 0) {
        pid = fork();
    }
    if (pid < 0) {
        rmdir(dir);
        return false;
    }
    if (pid == 0) {
        close(ends[1]);
        run_cleaner(ends[0], dir);
    }
    setpgid(pid, pid);
    close(ends[0]);
    throwaway->cleaner = pid;
    throwaway->cleaner_pipe = ends[1];
    return true;
}

/* Sets errno if it fails. */
static bool make_dir(struct throwaway *throwaway, char dir[PATH_MAX])
{
    snprintf(dir, PATH_MAX, "%s/roster-throwaway-XXXXXX", temp_dir());
    if (mkdtemp(dir) == NULL) {
        return false;
    }
    return start_cleaner(throwaway, dir);
}

void throwaway_close(struct throwaway *throwaway)
{
    if (throwaway->cleaner != 0) {
        close(throwaway->cleaner_pipe);
        waitpid(throwaway->cleaner, NULL, 0);
    }
}

/* ---- The configuration ---- */

/* The socket stays bound but never listens. The kernel then does not reuse the port as an ephemeral
 * one, but the node can listen on it. */
static bool bind_free_port(struct sockaddr_in *at)
{
    socklen_t len = sizeof *at;
    int on = 1;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return false;
    }
    if (bind(fd, (struct sockaddr *)at, len) != 0) {
        return false;
    }
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0) {
        return false;
    }
    return getsockname(fd, (struct sockaddr *)at, &len) == 0;
}

static void reserve_port(struct config *config,
                         const char *key,
                         const char *prefix,
                         struct buf *errors)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    if (!bind_free_port(&at)) {
        config_error(errors, "--throwaway: 127.0.0.1 has no free port for %s: %s", key,
                     strerror(errno));
        return;
    }
    char value[64];
    snprintf(value, sizeof value, "%s127.0.0.1:%u", prefix, ntohs(at.sin_port));
    config_set(config, span_from_cstr(key), span_from_cstr(value), "--throwaway", errors);
}

void throwaway_configure(struct throwaway *throwaway, struct config *config, struct buf *errors)
{
    char dir[PATH_MAX];
    if (!make_dir(throwaway, dir)) {
        config_error(errors,
                     "--throwaway: cannot create %s: %s; set TMPDIR to a writable directory", dir,
                     strerror(errno));
        return;
    }
    config_load_text(config, span_from_cstr(settings), "--throwaway", errors);
    reserve_port(config, "workers.listen", "", errors);
    reserve_port(config, "admin.listen", "", errors);
    reserve_port(config, "listeners", "PLAINTEXT://", errors);
    config_set(config, SPAN_LITERAL("data.dir"), span_from_cstr(dir), "--throwaway", errors);

    /* Flags come last, so that a test can override the settings above. */
    config_load_flags(config, errors);
    if (strcmp(config->data_dir, dir) != 0 || config->cluster_nodes[0] != '\0') {
        config_error(errors,
                     "--throwaway: runs a single temporary node; omit data.dir and cluster.nodes");
    }
}

/* ---- While the node runs ---- */

static void put_address(struct buf *line, const char *name, const struct endpoint *at)
{
    char text[ENDPOINT_HOST_BYTES + 16];
    bool is_ipv6 = strchr(at->host, ':') != NULL;
    snprintf(text, sizeof text, is_ipv6 ? "[%s]:%u" : "%s:%u", at->host, at->port);
    json_writer_set_text(line, name, at->port == 0 ? SPAN_NULL : span_from_cstr(text));
}

static void announce(const struct config *config)
{
    struct buf line = BUF_EMPTY;
    json_writer_begin_object(&line);
    put_address(&line, "workers", &config->workers_redirect);
    put_address(&line, "admin", &config->admin_redirect);
    put_address(&line, "kafka", &config->advertised[0].at);
    json_writer_set_number(&line, "pid", getpid());
    json_writer_set_text(&line, "data_dir", span_from_cstr(config->data_dir));
    json_writer_end_object(&line);
    printf("%.*s\n", (int)line.len, (const char *)line.data);
    fflush(stdout);
    buf_close(&line);
}

/* The loop cannot watch every kind of file, and would change the mode of a terminal. */
static bool has_input_ended(void)
{
    char dropped[4096];
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    if (poll(&input, 1, 0) != 1) {
        return false;
    }
    return read(STDIN_FILENO, dropped, sizeof dropped) <= 0;
}

static void on_alarm(void *ctx)
{
    struct throwaway *throwaway = ctx;
    struct server *server = throwaway->server;
    const struct driver *driver = &server->driver;
    if (server->stop_phase != STOP_RUNNING) {
        return;
    }
    if (has_input_ended()) {
        log_event(
            throwaway->is_announced ? LOG_LEVEL_INFO : LOG_LEVEL_ERROR,
            "input_ended effect=\"a throwaway node runs only while its standard input is open\"");
        signals_block(); /* a SIGTERM would count as the second one */
        shutdown_begin(server);
        return;
    }
    if (!throwaway->is_announced && driver_is_leading(driver)) {
        throwaway->is_announced = true;
        announce(server->config);
    }
    int64_t period_ms = throwaway->is_announced ? POLL_MS : STARTING_POLL_MS;
    alarm_schedule(&throwaway->alarm, driver_now_ms(driver) + period_ms);
}

static void end(void *ctx)
{
    struct throwaway *throwaway = ctx;
    alarm_close(&throwaway->alarm);
}

void throwaway_open(struct throwaway *throwaway, struct server *server)
{
    throwaway->server = server;
    server->service = (struct server_service){.close = end, .ctx = throwaway};
    alarm_init(&throwaway->alarm, &server->loop, on_alarm, throwaway);
    alarm_schedule(&throwaway->alarm, 0);
}
