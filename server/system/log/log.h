/* The log: one line per event on stderr.
 *
 *   2026-11-30T18:15:02.123Z INFO listening name=PLAINTEXT address=0.0.0.0:9092
 *
 * A line has an event name, then key=value pairs. These names stay the same from release to
 * release. A line that cannot be written at once is lost (full disk, closed pipe, a reader that
 * does not read), and the next line says how many were lost. A regular file can make the node
 * wait, because poll() always reports it as writable. So can a terminal that could not be
 * reopened. */
#ifndef SERVER_SYSTEM_LOG_LOG_H
#define SERVER_SYSTEM_LOG_LOG_H

#include <stdint.h>

#include "rpc/base/span.h"

enum log_level { LOG_LEVEL_DEBUG, LOG_LEVEL_INFO, LOG_LEVEL_WARN, LOG_LEVEL_ERROR };

/* Finds out whether stderr is systemd's journal. If so, a line begins with its priority in place of
 * the time, which the journal adds: "<6>INFO listening ...". */
void log_detect_journal(void);

/* Finds out whether stderr is a pipe, as in a container. */
void log_detect_pipe(void);
/* Whether that pipe is a quarter full, so that lines that can wait should do so. */
bool log_is_backed_up(void);

/* If stderr is a terminal, writes to it through a private non-blocking descriptor from now on. A
 * terminal that poll() reports as writable may have no room for a whole line. Changes nothing if
 * the terminal cannot be opened. Call it before any thread starts. */
void log_reopen_terminal(void);

/* Writes each line as a JSON object (log_json.h), so no key may be named time, level or event.
 * Such lines are not batched. */
void log_set_json(bool is_on);

/* Sets the lowest level that is written. At the start it is LOG_LEVEL_INFO. */
void log_set_level(enum log_level level);
bool log_has_level(enum log_level level);
/* Reads "debug", "info", "warn" or "error". Returns false for any other name. */
bool log_parse_level(const char *name, enum log_level *level);

/* Gets each warning and error that is written, on the thread that writes it, as plain text from its
 * event on. [count] is 1 plus the lines that were suppressed before it. [now_ms] is monotonic. */
typedef void log_observer_fn(struct span line, uint32_t count, int64_t now_ms);
void log_observe_warnings(log_observer_fn *observer);

/* Writes a line. [format] makes the event name and the pairs, without a newline. */
void log_event(enum log_level level, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* For events that a client can cause at will. Of each rate, only the first LOG_RATE_LINES lines in
 * LOG_RATE_WINDOW_MS are written. The next line after them says how many were left out. */
enum { LOG_RATE_LINES = 5, LOG_RATE_WINDOW_MS = 10000 };

struct log_rate {
    int64_t window_ms; /* when the window began */
    uint32_t lines;
    uint32_t suppressed;
};

void log_limited(struct log_rate *rate, enum log_level level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Makes the decision of log_limited() without writing, with a limit of [lines_max]. [*suppressed]:
 * how many lines were left out before this one. */
bool log_rate_pass(struct log_rate *rate, uint32_t lines_max, int64_t now_ms, uint32_t *suppressed);

/* Gathers lines, so that many of them cost one write. A zeroed batch is empty. Its size is what a
 * pipe takes in one piece (pipe(7): PIPE_BUF), so other writers cannot cut a line in two. */
enum { LOG_PIECE_BYTES = 4096 };

struct log_batch {
    uint32_t lines;
    size_t len;
    char bytes[LOG_PIECE_BYTES];
};

/* Adds a line that log_rate_pass() has allowed. A full batch is written first. */
void log_batch_add(struct log_batch *batch,
                   enum log_level level,
                   uint32_t suppressed,
                   const char *line);
void log_batch_write(struct log_batch *batch);

enum { LOG_TEXT_BYTES_MAX = 64, LOG_SENTENCE_BYTES_MAX = 512 };

/* Prepares a client's text for a log line, and returns text->bytes. Printable ASCII stays, except
 * quotes, backslashes and blanks. Other bytes become \xNN. The text is cut after 64 bytes. */
struct log_text {
    char bytes[LOG_TEXT_BYTES_MAX * 4 + sizeof "..."];
};
const char *log_text(struct log_text *text, struct span from);

/* The same for a sentence between quotes: blanks stay, and the text is cut after 512 bytes. */
struct log_sentence {
    char bytes[LOG_SENTENCE_BYTES_MAX * 4 + sizeof "..."];
};
const char *log_sentence(struct log_sentence *sentence, struct span from);
/* The same for a shell command. It is empty if it would be escaped or cut: that breaks its quoting,
 * so a name that a client has chosen could run as code when the command is pasted. */
const char *log_command(struct log_sentence *sentence, struct span command);

#endif
