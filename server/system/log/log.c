#include "server/system/log/log.h"

#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <syslog.h>
#include <termios.h>
#include <unistd.h>

#include "rpc/base/minmax.h"
#include "rpc/base/utf8.h"
#include "server/system/clock.h"
#include "server/system/log/log_json.h"

enum { LINE_BYTES = 8192 };
/* A line of a batch has at most so many bytes before and behind its text. */
enum { HEAD_BYTES = 48, TAIL_BYTES = 64 };

/* Atomic, because the thread pool may log a fatal error. */
static _Atomic enum log_level min_level = LOG_LEVEL_INFO;
static _Atomic uint32_t lost;   /* lines that were lost since the last one that was written */
static _Atomic bool is_cut_off; /* only the beginning of the last line was written */
static int output_fd = STDERR_FILENO;
static bool is_journal;
static int pipe_bytes; /* the size of the output, if that is a pipe */
static _Atomic bool is_json;
static log_observer_fn *_Atomic warning_observer;

static const char *const level_names[] = {"debug", "info", "warn", "error"};
static const char *const level_marks[] = {"DEBUG", "INFO", "WARN", "ERROR"};
static const int level_priorities[] = {LOG_DEBUG, LOG_INFO, LOG_WARNING, LOG_ERR};

/* The variable alone does not tell: a parent may have redirected stderr since. */
void log_detect_journal(void)
{
    const char *journal = getenv("JOURNAL_STREAM");
    struct stat status;
    if (journal != NULL && fstat(STDERR_FILENO, &status) == 0) {
        char ours[48];
        snprintf(ours, sizeof ours, "%llu:%llu", (unsigned long long)status.st_dev,
                 (unsigned long long)status.st_ino);
        is_journal = strcmp(journal, ours) == 0;
    }
}

void log_detect_pipe(void)
{
    pipe_bytes = fcntl(STDERR_FILENO, F_GETPIPE_SZ);
}

bool log_is_backed_up(void)
{
    int unread = 0;
    return pipe_bytes > 0 && ioctl(output_fd, FIONREAD, &unread) == 0 && unread > pipe_bytes / 4;
}

/* O_NONBLOCK on standard error itself would also apply to the shell that shares it. */
void log_reopen_terminal(void)
{
    if (!isatty(STDERR_FILENO)) {
        return;
    }

    int flags = O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC;
    int fd = open("/proc/self/fd/2", flags);
    /* That fails if the terminal belongs to another user. The controlling one has a second name. */
    if (fd < 0 && tcgetsid(STDERR_FILENO) == getsid(0)) {
        fd = open("/dev/tty", flags);
    }
    if (fd >= 0) {
        output_fd = fd;
    }
}

void log_set_level(enum log_level level)
{
    min_level = level;
}

void log_set_json(bool is_on)
{
    is_json = is_on;
}

bool log_has_level(enum log_level level)
{
    return level >= min_level;
}

bool log_parse_level(const char *name, enum log_level *level)
{
    for (size_t i = 0; i < sizeof level_names / sizeof level_names[0]; i++) {
        if (strcmp(name, level_names[i]) == 0) {
            *level = (enum log_level)i;
            return true;
        }
    }
    return false;
}

void log_observe_warnings(log_observer_fn *observer)
{
    warning_observer = observer;
}

static void observe(enum log_level level, struct span line, uint32_t suppressed)
{
    log_observer_fn *observer = warning_observer;
    if (level >= LOG_LEVEL_WARN && observer != NULL) {
        observer(line, 1 + suppressed, clock_monotonic_ms());
    }
}

static size_t put_head(char *line, size_t size, enum log_level level)
{
    if (is_journal && !is_json) {
        return (size_t)snprintf(line, size, "<%d>%s ", level_priorities[level], level_marks[level]);
    }
    int64_t now_ms = clock_wall_ms();
    time_t seconds = (time_t)(now_ms / 1000);
    struct tm utc;
    gmtime_r(&seconds, &utc);
    if (is_json) {
        size_t len = 0;
        if (is_journal) {
            len = (size_t)snprintf(line, size, "<%d>", level_priorities[level]);
        }
        len += strftime(line + len, size - len, "{\"time\":\"%Y-%m-%dT%H:%M:%S", &utc);
        return len + (size_t)snprintf(line + len, size - len, ".%03dZ\",\"level\":\"%s\"",
                                      (int)(now_ms % 1000), level_names[level]);
    }
    size_t len = strftime(line, size, "%Y-%m-%dT%H:%M:%S", &utc);
    int more =
        snprintf(line + len, size - len, ".%03dZ %s ", (int)(now_ms % 1000), level_marks[level]);
    return len + (size_t)more;
}

static bool is_writable(void)
{
    struct pollfd output = {.fd = output_fd, .events = POLLOUT};
    return poll(&output, 1, 0) == 1 && (output.revents & POLLOUT) != 0;
}

/* Returns false if not all bytes could be written. A pipe that poll() reports as writable takes one
 * piece without blocking. */
static bool put_bytes(const char *bytes, size_t len)
{
    size_t at = 0;
    while (at < len && is_writable()) {
        size_t piece = min(len - at, LOG_PIECE_BYTES);
        ssize_t written = write(output_fd, bytes + at, piece);
        if (written <= 0) {
            break;
        }
        at += (size_t)written;
    }
    if (at > 0) {
        is_cut_off = at < len;
    }
    return at == len;
}

/* Ends a line, and returns how many of TAIL_BYTES that takes. */
static size_t put_tail(char *at, uint32_t suppressed, uint32_t lost_before)
{
    size_t len = 0;
    if (suppressed > 0) {
        len += (size_t)snprintf(at, TAIL_BYTES,
                                is_json ? ",\"suppressed\":\"%u\"" : " suppressed=%u", suppressed);
    }
    if (lost_before > 0) {
        len += (size_t)snprintf(at + len, TAIL_BYTES - len,
                                is_json ? ",\"lost\":\"%u\"" : " lost=%u", lost_before);
    }
    if (is_json) {
        at[len++] = '}';
    }
    at[len] = '\n';
    return len + 1;
}

static void put_lines(const char *bytes, size_t len, uint32_t count)
{
    /* A partial line is ended first, or it would also spoil the next one. */
    if (is_cut_off) {
        if (!put_bytes("\n", 1)) {
            lost += count;
            return;
        }
    }
    if (put_bytes(bytes, len)) {
        lost = 0; /* these lines have reported the earlier losses */
    } else {
        lost += count;
    }
}

static void write_line(enum log_level level,
                       uint32_t suppressed,
                       const char *format,
                       va_list arguments) __attribute__((format(printf, 3, 0)));

static void write_line(enum log_level level,
                       uint32_t suppressed,
                       const char *format,
                       va_list arguments)
{
    char line[LINE_BYTES];
    size_t room = sizeof line - TAIL_BYTES - sizeof "...";
    size_t head = put_head(line, room, level);
    char text[LINE_BYTES];
    vsnprintf(text, sizeof text, format, arguments);
    /* Also a value that has not passed log_text() must not break the line or control a terminal. */
    size_t len = head + utf8_escape(line + head, sizeof line - head, span_from_cstr(text));
    if (len >= room) {
        len = room - 1;
        memcpy(line + len, "...", sizeof "...");
        len += strlen("...");
    }
    observe(level, span_of(line + head, len - head), suppressed);

    if (is_json) {
        memcpy(text, line + head, len - head);
        text[len - head] = '\0';
        len = head + log_json_members(line + head, room - head, text);
    }
    len += put_tail(line + len, suppressed, lost);
    put_lines(line, len, 1);
}

void log_event(enum log_level level, const char *format, ...)
{
    if (level < min_level) {
        return;
    }
    va_list arguments;
    va_start(arguments, format);
    write_line(level, 0, format, arguments);
    va_end(arguments);
}

static void write_plain(enum log_level level, uint32_t suppressed, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static void write_plain(enum log_level level, uint32_t suppressed, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    write_line(level, suppressed, format, arguments);
    va_end(arguments);
}

void log_batch_add(struct log_batch *batch,
                   enum log_level level,
                   uint32_t suppressed,
                   const char *line)
{
    size_t len = strlen(line);
    size_t max_bytes = HEAD_BYTES + len + TAIL_BYTES;
    if (batch->len + max_bytes > sizeof batch->bytes) {
        log_batch_write(batch);
    }
    if (is_json || max_bytes > sizeof batch->bytes) {
        write_plain(level, suppressed, "%s", line);
        return;
    }
    observe(level, span_of(line, len), suppressed);
    char *at = batch->bytes + batch->len;
    at += put_head(at, HEAD_BYTES, level);
    at = mempcpy(at, line, len);
    uint32_t lost_before = batch->lines == 0 ? lost : 0; /* one line of the batch reports them */
    at += put_tail(at, suppressed, lost_before);
    batch->lines++;
    batch->len = (size_t)(at - batch->bytes);
}

void log_batch_write(struct log_batch *batch)
{
    if (batch->lines > 0) {
        put_lines(batch->bytes, batch->len, batch->lines);
        batch->lines = 0;
        batch->len = 0;
    }
}

bool log_rate_pass(struct log_rate *rate, uint32_t lines_max, int64_t now_ms, uint32_t *suppressed)
{
    *suppressed = 0;
    if (rate->lines == 0 || now_ms - rate->window_ms >= LOG_RATE_WINDOW_MS) {
        rate->window_ms = now_ms;
        rate->lines = 0;
    }
    if (rate->lines >= lines_max) {
        rate->suppressed++;
        return false;
    }
    rate->lines++;
    *suppressed = rate->suppressed;
    rate->suppressed = 0;
    return true;
}

void log_limited(struct log_rate *rate, enum log_level level, const char *format, ...)
{
    if (level < min_level) {
        return;
    }
    uint32_t suppressed;
    if (!log_rate_pass(rate, LOG_RATE_LINES, clock_monotonic_ms(), &suppressed)) {
        return;
    }
    va_list arguments;
    va_start(arguments, format);
    write_line(level, suppressed, format, arguments);
    va_end(arguments);
}

/* Escapes bytes below [first], non-ASCII bytes, quotes and backslashes, and truncates after
 * [max_bytes]. [size] must be at least 4 * [max_bytes] + 4. */
static const char *escape(char *to, size_t size, size_t max_bytes, struct span from, uint8_t first)
{
    size_t at = 0;
    size_t len = min(from.len, max_bytes);
    for (size_t i = 0; i < len; i++) {
        uint8_t byte = from.data[i];
        bool is_printable = byte >= first && byte <= '~';
        if (is_printable && byte != '"' && byte != '\\') {
            to[at++] = (char)byte;
        } else {
            at += (size_t)snprintf(to + at, size - at, "\\x%02x", byte);
        }
    }
    const char *ending = from.len > len ? "..." : "";
    memcpy(to + at, ending, strlen(ending) + 1);
    return to;
}

const char *log_text(struct log_text *text, struct span from)
{
    return escape(text->bytes, sizeof text->bytes, LOG_TEXT_BYTES_MAX, from, '!');
}

const char *log_sentence(struct log_sentence *sentence, struct span from)
{
    return escape(sentence->bytes, sizeof sentence->bytes, LOG_SENTENCE_BYTES_MAX, from, ' ');
}

const char *log_command(struct log_sentence *sentence, struct span command)
{
    const char *logged = log_sentence(sentence, command);
    bool is_intact = span_equal(span_from_cstr(logged), command);
    return is_intact ? logged : "";
}
