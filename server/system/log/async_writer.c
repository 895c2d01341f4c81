#include "server/system/log/async_writer.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include "rpc/base/buf.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/system/clock.h"

/* Double buffering: each buffer retains at most this capacity. */
enum { KEPT_BYTES = 2 << 20 };

struct async_writer {
    const char *path;
    pthread_t thread;
    int fd;          /* only the thread uses these two */
    bool is_cut_off; /* the file ends within a line */

    pthread_mutex_t lock; /* of all that follows */
    pthread_cond_t has_work;
    struct buf waiting;
    bool must_reopen;
    bool is_closing;
    struct async_writer_errors errors;
};

/* Without O_NONBLOCK, a named pipe that has no reader would block the start. */
static int open_path(const char *path)
{
    if (strcmp(path, "stdout") == 0) {
        return fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
    }
    return open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK, 0600);
}

/* Returns how many bytes were written. If that is not all, errno says why. */
static size_t write_all(int fd, struct span bytes)
{
    size_t at = 0;
    while (at < bytes.len) {
        ssize_t written = write(fd, bytes.data + at, bytes.len - at);
        if (written > 0) {
            at += (size_t)written;
        } else if (written < 0 && errno == EAGAIN) {
            poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, -1);
        } else {
            break;
        }
    }
    return at;
}

static void write_lines(struct async_writer *writer,
                        struct span lines,
                        struct async_writer_errors *errors)
{
    /* A partial line is ended first, or it would also spoil the next one. */
    if (writer->is_cut_off) {
        size_t written = write_all(writer->fd, SPAN_LITERAL("\n"));
        writer->is_cut_off = written == 0;
    }
    size_t at = 0;
    if (!writer->is_cut_off) {
        at = write_all(writer->fd, lines);
        writer->is_cut_off = at > 0 && lines.data[at - 1] != '\n';
    }

    if (at < lines.len) {
        errors->error = errno;
    }
    for (; at < lines.len; at++) {
        if (lines.data[at] == '\n') {
            errors->lost++;
        }
    }
}

static void reopen(struct async_writer *writer, struct async_writer_errors *errors)
{
    int fd = open_path(writer->path);
    if (fd < 0) {
        errors->error = errno;
        return;
    }
    close(writer->fd);
    writer->fd = fd;
}

static void *run(void *ctx)
{
    struct async_writer *writer = ctx;
    struct buf lines = BUF_EMPTY;
    pthread_mutex_lock(&writer->lock);
    while (!writer->is_closing || writer->waiting.len > 0) {
        if (writer->waiting.len == 0 && !writer->must_reopen) {
            pthread_cond_wait(&writer->has_work, &writer->lock);
            continue;
        }

        /* The buffers are swapped, so that the lock is not held during I/O. */
        struct buf spare = lines;
        lines = writer->waiting;
        writer->waiting = spare;
        bool must_reopen = writer->must_reopen;
        writer->must_reopen = false;
        pthread_mutex_unlock(&writer->lock);

        struct async_writer_errors errors = {0};
        if (must_reopen) {
            reopen(writer, &errors);
        }
        if (lines.len > 0) {
            write_lines(writer, buf_span(&lines), &errors);
        }
        lines.len = 0;
        if (lines.cap > KEPT_BYTES) {
            buf_close(&lines);
        }

        pthread_mutex_lock(&writer->lock);
        writer->errors.lost += errors.lost;
        if (errors.error != 0) {
            writer->errors.error = errors.error;
        }
    }
    pthread_mutex_unlock(&writer->lock);
    buf_close(&lines);
    return NULL;
}

bool async_writer_can_open(const char *path)
{
    if (strcmp(path, "stdout") == 0 || access(path, W_OK) == 0) {
        return true;
    }
    if (errno != ENOENT) {
        return false;
    }
    char *copy = memory_strdup(path);
    bool can_create = access(dirname(copy), W_OK | X_OK) == 0;
    free(copy); /* this keeps errno */
    return can_create;
}

struct async_writer *async_writer_new(const char *path)
{
    int fd = open_path(path);
    if (fd < 0) {
        return NULL;
    }
    struct async_writer *writer = memory_alloc(sizeof *writer);
    *writer = (struct async_writer){.path = path,
                                    .fd = fd,
                                    .lock = PTHREAD_MUTEX_INITIALIZER,
                                    .has_work = PTHREAD_COND_INITIALIZER};
    /* Block all signals in the thread, so that SIGPIPE and SIGXFSZ become write errors. */
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    ensure(pthread_create(&writer->thread, NULL, run, writer) == 0);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return writer;
}

static void set_flag(struct async_writer *writer, bool *flag)
{
    pthread_mutex_lock(&writer->lock);
    *flag = true;
    pthread_cond_signal(&writer->has_work);
    pthread_mutex_unlock(&writer->lock);
}

bool async_writer_free(struct async_writer *writer)
{
    int64_t due_ms = clock_wall_ms() + ASYNC_WRITER_CLOSE_MS;
    struct timespec due = {.tv_sec = due_ms / 1000, .tv_nsec = due_ms % 1000 * 1000000};
    set_flag(writer, &writer->is_closing);
    if (pthread_timedjoin_np(writer->thread, NULL, &due) != 0) {
        return false;
    }
    close(writer->fd);
    buf_close(&writer->waiting);
    free(writer);
    return true;
}

bool async_writer_put(struct async_writer *writer, struct span line, size_t waiting_bytes_max)
{
    pthread_mutex_lock(&writer->lock);
    bool fits = writer->waiting.len + line.len <= waiting_bytes_max;
    if (fits) {
        buf_append(&writer->waiting, line.data, line.len);
    }
    pthread_mutex_unlock(&writer->lock);
    return fits;
}

void async_writer_flush(struct async_writer *writer)
{
    pthread_cond_signal(&writer->has_work);
}

void async_writer_reopen(struct async_writer *writer)
{
    set_flag(writer, &writer->must_reopen);
}

struct async_writer_errors async_writer_take_errors(struct async_writer *writer)
{
    pthread_mutex_lock(&writer->lock);
    struct async_writer_errors errors = writer->errors;
    writer->errors = (struct async_writer_errors){0};
    pthread_mutex_unlock(&writer->lock);
    return errors;
}
