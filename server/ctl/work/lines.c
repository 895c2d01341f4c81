#include "server/ctl/work/lines.h"

#include <stdlib.h>

#include "rpc/base/decimal.h"
#include "rpc/base/minmax.h"
#include "rpc/base/text_file.h"

/* [part] is what the buffer holds, unless it continues a line. */
static void emit_buffered(struct lines *lines,
                          enum line_part part,
                          lines_callback *callback,
                          void *ctx)
{
    struct span line = lines->rest.len == 0 ? SPAN_EMPTY : buf_span(&lines->rest);
    callback(ctx, line, lines->is_continuing ? LINE_LATER_PIECE : part);
    lines->is_continuing = part == LINE_FIRST_PIECE;
    lines->rest.len = 0;
}

void lines_put(struct lines *lines, struct span bytes, lines_callback *callback, void *ctx)
{
    size_t at = 0;
    while (at < bytes.len) {
        const uint8_t *newline = memchr(bytes.data + at, '\n', bytes.len - at);
        size_t len = newline == NULL ? bytes.len - at : (size_t)(newline - bytes.data) - at;
        size_t room = LINES_BYTES_MAX - lines->rest.len;
        if (len > room) {
            buf_append(&lines->rest, bytes.data + at, room);
            at += room;
            emit_buffered(lines, LINE_FIRST_PIECE, callback, ctx);
            continue;
        }
        buf_append(&lines->rest, bytes.data + at, len);
        at += len;
        if (newline != NULL) {
            at++;
            emit_buffered(lines, LINE_WHOLE, callback, ctx);
        }
    }
}

void lines_finish(struct lines *lines, lines_callback *callback, void *ctx)
{
    if (lines->rest.len > 0) {
        emit_buffered(lines, LINE_UNTERMINATED, callback, ctx);
    }
    lines->is_continuing = false;
}

void lines_close(struct lines *lines)
{
    buf_close(&lines->rest);
}

/* Returns what follows [prefix] in [line], or nothing if the line begins otherwise. */
static struct span after(struct span line, struct span prefix)
{
    if (line.len <= prefix.len || memcmp(line.data, prefix.data, prefix.len) != 0) {
        return SPAN_EMPTY;
    }
    return span_of(line.data + prefix.len, line.len - prefix.len);
}

/* [text] begins with "ts=" and a number. */
static size_t count_time_digits(struct span text)
{
    struct span time = after(text, SPAN_LITERAL("ts="));
    struct span rest = time;
    decimal_take(&rest);
    return time.len - rest.len;
}

/* Parses "[ts=TIME|ts=-] [TEXT]". */
static struct offset_metadata parse_metadata(struct span text)
{
    struct offset_metadata decoded = offset_metadata_decode(text);
    if (decoded.time_ms < 0 || count_time_digits(text) == LINES_TIME_DIGITS) {
        return decoded;
    }
    /* The number is the command's own, such as a time in seconds that is part of its cursor. */
    return (struct offset_metadata){.time_ms = -1, .text = text};
}

/* ---- Control lines ---- */

static const char *const control_words[] = {
    [CONTROL_OFFSET] = "offset",        [CONTROL_CURSOR] = "cursor",   [CONTROL_FINISH] = "finish",
    [CONTROL_ALIVE] = "alive",          [CONTROL_LOAD] = "load",       [CONTROL_LAG] = "lag",
    [CONTROL_TIME_LAG] = "time_lag_ms", [CONTROL_STOPPED] = "stopped", [CONTROL_FAILED] = "failed",
    [CONTROL_FLUSH] = "flush",          [CONTROL_READY] = "ready",
};

static bool is_word_byte(uint8_t byte)
{
    return (byte >= 'a' && byte <= 'z') || byte == '_';
}

/* Removes the word from the front of [rest]. It ends at any other byte than those of a word, so
 * that "offset=17" is a malformed offset, and not an unknown word. */
static enum control_word take_word(struct span *rest)
{
    size_t len = 0;
    while (len < rest->len && is_word_byte(rest->data[len])) {
        len++;
    }
    struct span name = span_of(rest->data, len);
    *rest = span_of(rest->data + len, rest->len - len);
    for (size_t i = CONTROL_OFFSET; i < sizeof control_words / sizeof control_words[0]; i++) {
        if (span_equal(name, span_from_cstr(control_words[i]))) {
            return (enum control_word)i;
        }
    }
    return CONTROL_UNKNOWN;
}

/* Parses "NUMBER [TEXT]". */
static bool parse_offset(struct control_line *control, struct span rest)
{
    int64_t offset = decimal_take(&rest);
    bool is_whole_word = rest.len == 0 || rest.data[0] == ' ';
    if (offset < 0 || !is_whole_word) {
        return false;
    }
    control->number = offset;
    control->metadata = parse_metadata(after(rest, SPAN_LITERAL(" ")));
    return true;
}

static bool parse_load(struct span argument, double *load)
{
    char number[32] = "";
    if (argument.len == 0 || argument.len >= sizeof number) {
        return false;
    }
    memcpy(number, argument.data, argument.len);

    /* strtod() alone would also accept signs, exponents and "nan". */
    char *end;
    double value = strtod(number, &end);
    if (strspn(number, "0123456789.") != argument.len || *end != '\0') {
        return false;
    }
    *load = min(value, (double)LINES_LOAD_MAX);
    return true;
}

/* Returns what is wrong with the argument, or NULL. */
static const char *parse_argument(struct control_line *control, struct span argument)
{
    switch (control->word) {
        case CONTROL_OFFSET:
            if (!parse_offset(control, argument)) {
                return "the offset is not an integer from 0 to 2^63 - 1";
            }
            return NULL;
        case CONTROL_CURSOR:
            control->metadata = parse_metadata(argument);
            return NULL;
        case CONTROL_FAILED:
            control->metadata.text = argument;
            return NULL;
        case CONTROL_LOAD:
            if (!parse_load(argument, &control->load)) {
                return "the load is not a decimal number such as 2.5";
            }
            return NULL;
        case CONTROL_LAG:
        case CONTROL_TIME_LAG:
            control->number = decimal_parse(argument, INT64_MAX);
            return control->number < 0 ? "the lag is not an integer from 0 to 2^63 - 1" : NULL;
        default:
            return argument.len > 0 ? "the word takes no argument" : NULL;
    }
}

struct control_line lines_parse_control(struct span line, struct span prefix)
{
    line = text_file_skip_mark(line); /* a StreamWriter of .NET may begin with one */
    /* A terminal, as with `ssh -t` or `docker run -t`, ends each line with CRLF. */
    if (line.len > 0 && line.data[line.len - 1] == '\r') {
        line.len--;
    }
    struct span rest = after(line, prefix);
    if (rest.len == 0) {
        return (struct control_line){.word = CONTROL_NONE};
    }

    /* The space is optional, so that prefix.c can also recognize lines with a wrong prefix. */
    if (rest.data[0] == ' ') {
        rest = span_of(rest.data + 1, rest.len - 1);
    }
    struct control_line control = {.word = take_word(&rest),
                                   .metadata = {.time_ms = -1, .text = SPAN_EMPTY}};
    bool may_be_long = control.word == CONTROL_CURSOR || control.word == CONTROL_FAILED;
    if (control.word == CONTROL_UNKNOWN) {
        control.error =
            "unknown word; use offset, cursor, finish, alive, load, lag or time_lag_ms, "
            "and with --all-shards also stopped, failed, flush or ready";
    } else if (rest.len > 0 && rest.data[0] != ' ') {
        control.error = "only a space or a newline may follow the word";
    } else if (!may_be_long && line.len > LINES_REPORT_BYTES_MAX) {
        control.error = "the line is longer than 8 KiB";
    } else {
        control.error = parse_argument(&control, after(rest, SPAN_LITERAL(" ")));
    }
    return control;
}
