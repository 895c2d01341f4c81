#include "server/ctl/work/command.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/build.h"
#include "server/ctl/work/shim_program.h"
#include "server/system/clock.h"

enum { STREAMS = 2, READ_BYTES = 64 * 1024, DRAIN_MS = 1000 };

/* A shim that is later than this is killed. LEASE_KILL_MARGIN_MS leaves time for that. */
enum { SHIM_LATE_MS = 100 };

struct stream {
    uv_pipe_t pipe;
    struct work_command *command;
    struct lines lines;
    int fd; /* the command's: 1 or 2 */
    bool is_open;
};

struct work_command {
    struct command_spec spec;
    uv_process_t shim;
    uv_pipe_t control;
    struct stream streams[STREAMS];
    struct shim_report report;
    size_t report_len;     /* bytes of it that have arrived */
    int64_t drained_at_ms; /* deadline for draining the streams; 0: the shim is running */
    int status;
    int closing; /* handles whose close callback has not come yet */
    bool is_reading;
    bool has_shim_handle; /* uv_spawn() was called; the handle must be closed even if it failed */
    bool has_ended;       /* the shim's report is complete */
    bool is_orphaned;
    bool is_over; /* spec.end() has been called */
};

static char read_bytes[READ_BYTES];

static void drain_report(struct work_command *command);

/* ---- Exit ---- */

static bool is_shim_running(const struct work_command *command)
{
    return command->drained_at_ms == 0;
}

static void on_closed(uv_handle_t *handle)
{
    struct work_command *command = handle->data;
    if (--command->closing == 0) {
        free(command);
    }
}

static void close_handle(struct work_command *command, uv_handle_t *handle)
{
    command->closing++;
    handle->data = command;
    uv_close(handle, on_closed);
}

/* The loop calls on_closed() later, and the last of these calls frees the command. */
static void close_handles(struct work_command *command)
{
    if (command->has_shim_handle) {
        close_handle(command, (uv_handle_t *)&command->shim);
    }
    close_handle(command, (uv_handle_t *)&command->control);
    for (int i = 0; i < STREAMS; i++) {
        lines_close(&command->streams[i].lines);
        close_handle(command, (uv_handle_t *)&command->streams[i].pipe);
    }
}

static void emit_line(void *ctx, struct span line, enum line_part part)
{
    struct stream *stream = ctx;
    stream->command->spec.line(stream->command->spec.ctx, stream->fd, line, part);
}

static void close_stream(struct stream *stream)
{
    if (stream->is_open) {
        stream->is_open = false;
        uv_read_stop((uv_stream_t *)&stream->pipe);
        lines_finish(&stream->lines, emit_line, stream);
    }
}

/* Ends the command if the shim and both streams have ended. */
static void finish_if_over(struct work_command *command)
{
    bool may_have_processes = is_shim_running(command) || command->is_orphaned;
    bool may_have_output = command->streams[0].is_open || command->streams[1].is_open;
    if (command->is_over || may_have_processes || may_have_output) {
        return;
    }
    command->is_over = true;
    close_handles(command);
    command->report.status = command->status;
    command->spec.end(command->spec.ctx, command->report);
}

static void on_shim_exit(uv_process_t *process, int64_t exit_status, int signal)
{
    struct work_command *command = process->data;
    (void)exit_status;
    (void)signal;
    drain_report(command);
    command->drained_at_ms = clock_boottime_ms() + DRAIN_MS;
    command->is_orphaned = !command->has_ended;
    finish_if_over(command);
}

void command_tick(struct work_command *command, int64_t now_ms)
{
    bool is_overdue = !is_shim_running(command) && now_ms >= command->drained_at_ms;
    if (is_overdue && !command->is_over) {
        for (int i = 0; i < STREAMS; i++) {
            close_stream(&command->streams[i]);
        }
        finish_if_over(command);
    }
}

bool command_is_orphaned(const struct work_command *command)
{
    return command->is_orphaned;
}

void command_mark_reaped(struct work_command *command)
{
    command->is_orphaned = false;
    finish_if_over(command);
}

/* ---- The command's output and the shim's report ---- */

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    (void)handle;
    (void)suggested;
    *buf = uv_buf_init(read_bytes, sizeof read_bytes);
}

static void on_output(uv_stream_t *pipe, ssize_t count, const uv_buf_t *buf)
{
    struct stream *stream = pipe->data;
    if (count > 0) {
        lines_put(&stream->lines, span_of(buf->base, (size_t)count), emit_line, stream);
    } else if (count < 0) {
        close_stream(stream);
        finish_if_over(stream->command);
    }
}

static void on_report_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct work_command *command = handle->data;
    (void)suggested;
    *buf = uv_buf_init((char *)&command->report + command->report_len,
                       (unsigned)(sizeof command->report - command->report_len));
}

static void receive_report(struct work_command *command, size_t more)
{
    command->report_len += more;
    if (command->report_len == sizeof command->report) {
        command->has_ended = true;
        command->is_orphaned = false;
        command->status = command->report.status;
    }
}

static void on_report(uv_stream_t *pipe, ssize_t count, const uv_buf_t *buf)
{
    struct work_command *command = pipe->data;
    (void)buf;
    if (count < 0) {
        uv_read_stop(pipe);
        return;
    }
    receive_report(command, (size_t)count);
    finish_if_over(command);
}

/* Reads the shim's report, since the loop may see the shim's end before the report. */
static void drain_report(struct work_command *command)
{
    uv_os_fd_t fd;
    if (uv_fileno((uv_handle_t *)&command->control, &fd) == 0) {
        ssize_t n = recv(fd, (char *)&command->report + command->report_len,
                         sizeof command->report - command->report_len, MSG_DONTWAIT);
        receive_report(command, n > 0 ? (size_t)n : 0);
    }
}

/* ---- Spawn ---- */

/* The shim's own argument vector: its name, our version, then the command's. */
static char **shim_argv(char **argv)
{
    size_t count = 0;
    while (argv[count] != NULL) {
        count++;
    }
    char **out = memory_new_array(count + 3, sizeof *out);
    static char name[] = SHIM_NAME;
    static char version[] = ROSTER_VERSION;
    out[0] = name;
    out[1] = version;
    memcpy(out + 2, argv, (count + 1) * sizeof *out);
    return out;
}

static void init_pipe(uv_loop_t *loop, uv_pipe_t *pipe, void *data)
{
    int error = uv_pipe_init(loop, pipe, 0);
    ensure(error == 0);
    pipe->data = data;
}

/* libuv would create a socket, which a command cannot open as /dev/stdout. */
static int open_stream(struct stream *stream, int *write_fd)
{
    uv_file ends[2];
    int error = uv_pipe(ends, UV_NONBLOCK_PIPE, 0);
    if (error == 0) {
        ensure(uv_pipe_open(&stream->pipe, ends[0]) == 0);
        fchmod(ends[1], 0622); /* the command may switch to another user first */
        *write_fd = ends[1];
    }
    return error;
}

static int spawn(uv_loop_t *loop, struct work_command *command, char **argv, const int *write_fds)
{
    uv_stdio_container_t stdio[] = {
        {.flags = UV_CREATE_PIPE | UV_READABLE_PIPE | UV_WRITABLE_PIPE,
         .data.stream = (uv_stream_t *)&command->control},
        [SHIM_WATCHDOG_FD] = {.flags = UV_INHERIT_FD, .data.fd = command->spec.watchdog_fd},
        [SHIM_INPUT_FD] = {.flags = UV_INHERIT_FD, .data.fd = command->spec.input_fd},
        [SHIM_PROGRAM_FD] = {.flags = UV_INHERIT_FD, .data.fd = command->spec.shim_fd},
    };
    for (int i = 0; i < STREAMS; i++) {
        stdio[1 + i].flags = UV_INHERIT_FD;
        stdio[1 + i].data.fd = write_fds[i];
    }

    uv_process_options_t options = {
        .exit_cb = on_shim_exit,
        .file = SHIM_PROGRAM_PATH,
        .args = argv,
        .env = command->spec.env,
        .flags = UV_PROCESS_DETACHED,
        .stdio_count = sizeof stdio / sizeof stdio[0],
        .stdio = stdio,
    };
    command->has_shim_handle = true;
    return uv_spawn(loop, &command->shim, &options);
}

/* Returns 0 or a libuv code. */
static int start_shim(uv_loop_t *loop, struct work_command *command)
{
    int write_fds[STREAMS];
    int opened = 0;
    int error = 0;
    for (; opened < STREAMS; opened++) {
        error = open_stream(&command->streams[opened], &write_fds[opened]);
        if (error != 0) {
            break;
        }
    }
    if (error == 0) {
        char **argv = shim_argv(command->spec.argv);
        error = spawn(loop, command, argv, write_fds);
        free(argv);
    }

    /* The shim has its own copies. Ours would keep the streams from ever ending. */
    for (int i = 0; i < opened; i++) {
        close(write_fds[i]);
    }
    return error;
}

struct work_command *command_start(uv_loop_t *loop,
                                   const struct command_spec *spec,
                                   const struct shim_deadlines *deadlines,
                                   int *error)
{
    struct work_command *command = memory_new(sizeof *command);
    command->spec = *spec;
    command->status = SIGKILL; /* unless the shim lives to report another */
    command->shim.data = command;
    init_pipe(loop, &command->control, command);
    for (int i = 0; i < STREAMS; i++) {
        command->streams[i] = (struct stream){.command = command, .fd = 1 + i, .is_open = true};
        init_pipe(loop, &command->streams[i].pipe, &command->streams[i]);
    }
    *error = start_shim(loop, command);
    if (*error != 0) {
        close_handles(command);
        return NULL;
    }

    /* The command inherits this limit, so set it before the first deadlines start the command. */
    prlimit(command->shim.pid, RLIMIT_NOFILE, spec->files, NULL);
    command_set_deadlines(command, deadlines);
    uv_read_start((uv_stream_t *)&command->control, on_report_alloc, on_report);
    command_set_reading(command, true);
    return command;
}

static bool send_message(struct work_command *command, struct shim_message message)
{
    uv_buf_t buf = uv_buf_init((char *)&message, sizeof message);
    if (!is_shim_running(command)) {
        return false;
    }
    /* A message is never sent in part. A full socket means that the shim is not reading: see
     * command_enforce_kill(). */
    return uv_try_write((uv_stream_t *)&command->control, &buf, 1) > 0;
}

bool command_set_deadlines(struct work_command *command, const struct shim_deadlines *deadlines)
{
    return send_message(command, (struct shim_message){.deadlines = *deadlines});
}

void command_signal(struct work_command *command, int number)
{
    send_message(command, (struct shim_message){.signal = number});
}

void command_set_reading(struct work_command *command, bool reads)
{
    if (command->is_reading == reads) {
        return;
    }
    command->is_reading = reads;
    for (int i = 0; i < STREAMS; i++) {
        struct stream *stream = &command->streams[i];
        if (stream->is_open && reads) {
            uv_read_start((uv_stream_t *)&stream->pipe, on_alloc, on_output);
        } else if (stream->is_open) {
            uv_read_stop((uv_stream_t *)&stream->pipe);
        }
    }
}

int64_t command_enforce_kill(struct work_command *command, int64_t kill_at_ms, int64_t now_ms)
{
    if (now_ms < kill_at_ms) {
        return kill_at_ms;
    }
    if (now_ms >= kill_at_ms + SHIM_LATE_MS && is_shim_running(command)) {
        uv_process_kill(&command->shim, SIGKILL);
    }
    return now_ms + SHIM_LATE_MS;
}

pid_t command_shim_pid(const struct work_command *command)
{
    return is_shim_running(command) ? command->shim.pid : 0;
}

void command_describe_status(int status, char *text, size_t size)
{
    if (WIFSIGNALED(status)) {
        snprintf(text, size, "signal=%d", WTERMSIG(status));
    } else {
        snprintf(text, size, "status=%d", WEXITSTATUS(status));
    }
}
