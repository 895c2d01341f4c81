#include "server/ctl/work/lines.h"

#include <stdlib.h>

#include "rpc/base/decimal.h"
#include "rpc/base/minmax.h"

static void emit_buffered(struct lines *lines,
                          bool is_complete,
                          lines_callback *callback,
                          void *ctx)
{
    bool is_whole = is_complete && !lines->is_continuing;
    lines->is_continuing = !is_complete;
    callback(ctx, lines->rest.len == 0 ? SPAN_EMPTY : buf_span(&lines->rest), is_whole);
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
            emit_buffered(lines, false, callback, ctx);
            continue;
        }
        buf_append(&lines->rest, bytes.data + at, len);
        at += len;
        if (newline != NULL) {
            at++;
        }
        if (newline != NULL) {
            emit_buffered(lines, true, callback, ctx);
        }
    }
}

void lines_finish(struct lines *lines, lines_callback *callback, void *ctx)
{
    if (lines->rest.len > 0) {
        emit_buffered(lines, false, callback, ctx);
    }
    lines->is_continuing = false;
}

void lines_close(struct lines *lines)
{
    buf_close(&lines->rest);
}

bool lines_parse_offset(struct span line, struct offset_report *offset_report)
{
    struct span word = SPAN_LITERAL("offset ");
    size_t at = word.len;
    if (line.len <= at || line.len > LINES_REPORT_BYTES_MAX ||
        memcmp(line.data, word.data, at) != 0) {
        return false;
    }
    struct span rest = span_of(line.data + at, line.len - at);
    int64_t offset = decimal_take(&rest);
    if (offset < 0 || (rest.len > 0 && rest.data[0] != ' ')) {
        return false;
    }
    offset_report->offset = offset;
    offset_report->metadata = rest.len > 0 ? span_of(rest.data + 1, rest.len - 1) : SPAN_EMPTY;
    return true;
}

bool lines_parse_load(struct span line, double *load)
{
    struct span word = SPAN_LITERAL("load ");
    char number[32] = "";
    char *end;
    size_t len = line.len - word.len;
    if (line.len <= word.len || len >= sizeof number ||
        memcmp(line.data, word.data, word.len) != 0) {
        return false;
    }
    memcpy(number, line.data + word.len, len);
    double value = strtod(number, &end);
    if (strspn(number, "0123456789.") != len || *end != '\0') {
        return false;
    }
    *load = min(value, LINES_LOAD_MAX);
    return true;
}

bool lines_parse_lag(struct span line, int64_t *lag)
{
    struct span word = SPAN_LITERAL("lag ");
    if (line.len <= word.len || memcmp(line.data, word.data, word.len) != 0) {
        return false;
    }
    struct span rest = span_of(line.data + word.len, line.len - word.len);
    int64_t value = decimal_take(&rest);
    if (value < 0 || rest.len > 0) {
        return false;
    }
    *lag = value;
    return true;
}
