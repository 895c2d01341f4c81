/* Cuts a command's output into lines, and parses its control lines:
 *
 *     PREFIX offset 4711
 *     PREFIX offset 4711 any text: stored with the offset
 *     PREFIX cursor 49590338271490256608559692538361571095921575989136588898
 *     PREFIX cursor ts=1700000000000 a cursor with the time of its record
 *     PREFIX finish
 *     PREFIX alive
 *     PREFIX load 2.5
 *     PREFIX lag 120
 *     PREFIX time_lag_ms 68000
 *     PREFIX stopped                    these four only with --all-shards
 *     PREFIX failed any text
 *     PREFIX flush
 *     PREFIX ready
 *
 * The offset is that at which the next owner goes on: one more than the last that is done.
 * Lines without the prefix (prefix.h) are output. Pure. */
#ifndef CTL_WORK_LINES_H
#define CTL_WORK_LINES_H

#include <stdint.h>

#include "rpc/base/buf.h"
#include "rpc/base/span.h"
#include "server/core/state/offsets/offset_metadata.h"

/* A longer line is cut into pieces of this length. */
enum { LINES_BYTES_MAX = 256 * 1024 };

/* A longer control line is malformed. A cursor has the cluster's limit instead, and the text of a
 * failure is cut. */
enum { LINES_REPORT_BYTES_MAX = 8192 };

/* The first word of a text, "ts=NUMBER", is a time only if the number has this many digits, as
 * milliseconds have from 2001 to 2286. */
enum { LINES_TIME_DIGITS = 13 };

/* A higher load counts as this one. */
enum { LINES_LOAD_MAX = 1000000000 };

struct lines {
    struct buf rest;    /* the beginning of a line whose end has not come yet */
    bool is_continuing; /* earlier pieces of this line were given already */
};

enum line_part {
    LINE_WHOLE,
    LINE_UNTERMINATED, /* the output has ended before the newline */
    LINE_FIRST_PIECE,  /* of a line above LINES_BYTES_MAX */
    LINE_LATER_PIECE,
};

/* Receives a line without its newline. */
typedef void lines_callback(void *ctx, struct span line, enum line_part part);

void lines_put(struct lines *lines, struct span bytes, lines_callback *callback, void *ctx);
/* Flushes an unterminated last line. */
void lines_finish(struct lines *lines, lines_callback *callback, void *ctx);
void lines_close(struct lines *lines);

enum control_word {
    CONTROL_NONE, /* the line lacks the prefix */
    CONTROL_UNKNOWN,
    CONTROL_OFFSET,
    CONTROL_CURSOR,
    CONTROL_FINISH,
    CONTROL_ALIVE,
    CONTROL_LOAD,
    CONTROL_LAG,
    CONTROL_TIME_LAG,
    CONTROL_STOPPED,
    CONTROL_FAILED,
    CONTROL_FLUSH,
    CONTROL_READY,
};

/* Whether only --all-shards has the word. */
static inline bool control_is_run_word(enum control_word word)
{
    return word >= CONTROL_STOPPED;
}

struct control_line {
    enum control_word word;
    const char *error; /* what is wrong with the line, or NULL. The rest is then unset */
    int64_t number;    /* an offset, a lag or a time lag */
    double load;       /* at most LINES_LOAD_MAX */
    /* Of an offset, a cursor or a failure. The text borrows from the line, and may be empty. */
    struct offset_metadata metadata;
};

struct control_line lines_parse_control(struct span line, struct span prefix);

#endif
