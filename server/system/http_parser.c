#include "server/system/http_parser.h"

#include <ctype.h>
#include <strings.h>

#include "rpc/base/minmax.h"

static const char *const header_names[HEADERS_COUNT] = {
    [HEADER_AUTHORIZATION] = "Authorization",
    [HEADER_CONTENT_LENGTH] = "Content-Length",
    [HEADER_HOST] = "Host",
    [HEADER_TRANSFER_ENCODING] = "Transfer-Encoding",
    [HEADER_CONTENT_TYPE] = "Content-Type",
    [HEADER_EXPECT] = "Expect",
    [HEADER_ORIGIN] = "Origin",
    [HEADER_SEC_FETCH_SITE] = "Sec-Fetch-Site",
    [HEADER_USER_AGENT] = "User-Agent",
};

static bool is_word(struct span text, const char *word)
{
    return text.len == strlen(word) && strncasecmp((const char *)text.data, word, text.len) == 0;
}

static struct span take(struct span *bytes, size_t len)
{
    *bytes = span_of(bytes->data + len, bytes->len - len);
    return span_of(bytes->data - len, len);
}

static enum parser_event reject(struct parser_part *part, unsigned status, const char *error)
{
    part->status = status;
    part->error = error;
    return PARSER_ERROR;
}

/* ---- The library ---- */

struct feed_context {
    struct parser *parser;
    struct parser_part *part;
    struct span name; /* of the header whose value comes next */
};

static int on_name(llhttp_t *lib, const char *at, size_t len)
{
    ((struct feed_context *)lib->data)->name = span_of(at, len);
    return 0;
}

static int on_value(llhttp_t *lib, const char *at, size_t len)
{
    struct feed_context *feed_context = lib->data;
    struct parser_part *part = feed_context->part;
    while (len > 0 && (at[len - 1] == ' ' || at[len - 1] == '\t')) {
        len--;
    }
    for (int i = 0; i < HEADERS_COUNT; i++) {
        if (!is_word(feed_context->name, header_names[i])) {
            continue;
        } else if (span_is_null(part->headers[i])) {
            part->headers[i] = span_of(at, len);
        } else if (i < HEADER_CONTENT_TYPE) {
            part->error = "it repeats Host, Authorization, Content-Length or Transfer-Encoding";
        }
    }
    return 0;
}

static int on_length(llhttp_t *lib)
{
    struct parser *parser = ((struct feed_context *)lib->data)->parser;
    parser->data_left = lib->content_length;
    return 0;
}

/* llhttp clears its flags at the end of a request, which may follow at once. */
static int on_head(llhttp_t *lib)
{
    struct parser *parser = ((struct feed_context *)lib->data)->parser;
    parser->keeps_alive = lib->http_minor == 1 && llhttp_should_keep_alive(lib);
    return 0;
}

static int on_end(llhttp_t *lib)
{
    ((struct feed_context *)lib->data)->parser->is_complete = true;
    return 0;
}

/* Returns false if the bytes are wrong. */
static bool feed(struct parser *parser, struct span bytes, struct parser_part *part)
{
    struct feed_context feed_context = {parser, part, SPAN_EMPTY};
    llhttp_t *lib = &parser->lib;
    lib->data = &feed_context;
    llhttp_errno_t error = llhttp_execute(lib, (const char *)bytes.data, bytes.len);
    lib->data = NULL;
    /* llhttp pauses after a request with Upgrade, which a server may ignore (RFC 9110, 7.8). */
    if (error != HPE_OK && error != HPE_PAUSED_UPGRADE) {
        part->error = llhttp_get_error_reason(lib);
    }
    part->status = HTTP_STATUS_BAD_REQUEST;
    return part->error == NULL;
}

/* ---- Lines ---- */

/* The length of the token that [line] begins with, if [mark] follows it. Otherwise 0. */
static size_t token_before(struct span line, char mark)
{
    size_t len = 0;
    while (isalnum(line.data[len]) || memchr("-_!#$%&'*+.^`|~", line.data[len], 15) != NULL) {
        len++; /* the line's end is no part of a token */
    }
    return line.data[len] == mark ? len : 0;
}

static bool is_plain(struct span line)
{
    bool has_control = false;
    for (size_t i = 0; i + 2 < line.len; i++) {
        has_control |= (line.data[i] < ' ' && line.data[i] != '\t') || line.data[i] == 0x7f;
    }
    return !has_control && line.len >= 2 && line.data[line.len - 2] == '\r';
}

static bool is_request_line(struct span line)
{
    size_t method = token_before(line, ' ');
    take(&line, method + 1);
    const uint8_t *blank = memchr(line.data, ' ', line.len);
    if (method == 0 || blank == NULL || blank == line.data || memchr(line.data, '\t', line.len)) {
        return false;
    }
    take(&line, (size_t)(blank - line.data));
    return span_equal(line, SPAN_LITERAL(" HTTP/1.1\r\n")) ||
           span_equal(line, SPAN_LITERAL(" HTTP/1.0\r\n"));
}

static bool is_chunk_line(struct span line)
{
    size_t len = 0;
    while (isxdigit(line.data[len])) {
        len++;
    }
    return len > 0 && (line.data[len] == ';' || line.data[len] == '\r');
}

/* Returns NULL if the line may stand at this place. */
static const char *fault_of(const struct parser *parser, struct span line)
{
    if (!is_plain(line)) {
        return "a line has a control character, or does not end in CR LF";
    } else if (parser->place == PARSER_AT_CHUNK) {
        return is_chunk_line(line) ? NULL : "a chunk does not begin with its size";
    } else if (parser->place == PARSER_IN_CHUNK) {
        return line.len == 2 ? NULL : "a chunk is longer than its declared size";
    } else if (parser->place == PARSER_IN_HEAD && parser->checked == 0) {
        return is_request_line(line) ? NULL : "the request line is not \"METHOD /path HTTP/1.1\"";
    }
    return line.len == 2 || token_before(line, ':') > 0
               ? NULL
               : "a header does not begin with a name and a colon";
}

/* ---- The request ---- */

/* llhttp rejects a target that is not ASCII, but curl sends UTF-8 in a query without encoding it.
 * Such bytes cannot affect framing, so llhttp checks only what precedes them. */
static struct span ascii_prefix(struct span target)
{
    size_t len = 0;
    while (len < target.len && target.data[len] < 0x80) {
        len++;
    }
    return span_of(target.data, len);
}

/* The library knows only some methods, and treats CONNECT in a way of its own. The routes decide
 * which ones exist, so the library is told the same one for all. */
static enum parser_event read_head(struct parser *parser,
                                   struct span head,
                                   struct parser_part *part)
{
    const llhttp_t *lib = &parser->lib;
    part->method = take(&head, token_before(head, ' '));
    take(&head, 1);
    const uint8_t *blank = memchr(head.data, ' ', head.len); /* is_request_line() found it */
    part->target = take(&head, (size_t)(blank - head.data));
    if (!feed(parser, SPAN_LITERAL("PUT "), part) ||
        !feed(parser, ascii_prefix(part->target), part) || !feed(parser, head, part)) {
        return PARSER_ERROR;
    }
    struct span coding = part->headers[HEADER_TRANSFER_ENCODING];
    bool has_length = !span_is_null(part->headers[HEADER_CONTENT_LENGTH]);
    if (!span_is_null(coding) &&
        (!is_word(coding, "chunked") || has_length || lib->http_minor == 0)) {
        return reject(part, HTTP_STATUS_BAD_REQUEST,
                      "Transfer-Encoding must be chunked, in HTTP/1.1, without Content-Length");
    }
    parser->data_left = has_length ? lib->content_length : 0;
    parser->place = PARSER_AT_CHUNK; /* any other body is complete with its data */
    return PARSER_HEAD;
}

static size_t length_limit(const struct parser *parser)
{
    bool is_first_line = parser->place == PARSER_IN_HEAD && parser->checked == 0;
    return is_first_line && parser->head_bytes > HTTP_REQUEST_LINE_BYTES ? HTTP_REQUEST_LINE_BYTES
                                                                         : parser->head_bytes;
}

static enum parser_event reject_length(const struct parser *parser, struct parser_part *part)
{
    return parser->place == PARSER_IN_HEAD && parser->checked == 0
               ? reject(part, HTTP_STATUS_URI_TOO_LONG, "the request line is too long")
               : reject(part, HTTP_STATUS_REQUEST_HEADER_FIELDS_TOO_LARGE,
                        "the headers are too long");
}

void parser_init(struct parser *parser, size_t head_bytes)
{
    static const llhttp_settings_t settings = {.on_header_field = on_name,
                                               .on_header_value = on_value,
                                               .on_headers_complete = on_head,
                                               .on_chunk_header = on_length,
                                               .on_message_complete = on_end};
    *parser = (struct parser){.head_bytes = head_bytes};
    llhttp_init(&parser->lib, HTTP_REQUEST, &settings);
}

enum parser_event parser_next(struct parser *parser, struct span *bytes, struct parser_part *part)
{
    *part = (struct parser_part){0};
    while (!parser->is_complete && bytes->len > 0) {
        if (parser->data_left > 0) {
            part->body = take(bytes, min(bytes->len, parser->data_left));
            parser->data_left -= part->body.len;
            return feed(parser, part->body, part) ? PARSER_BODY : PARSER_ERROR;
        }
        const uint8_t *begin = bytes->data + parser->checked;
        size_t limit = length_limit(parser);
        size_t max = min(bytes->len, limit);
        const uint8_t *end = memchr(begin, '\n', max - parser->checked);
        if (end == NULL) {
            return max < limit ? PARSER_MORE : reject_length(parser, part);
        }
        struct span line = span_of(begin, (size_t)(end + 1 - begin));
        bool is_in_head = parser->place == PARSER_IN_HEAD;
        if (is_in_head && parser->checked == 0 && span_equal(line, SPAN_LITERAL("\r\n"))) {
            take(bytes, line.len); /* some clients send this behind a body */
            continue;
        }
        const char *fault = fault_of(parser, line);
        if (fault != NULL) {
            return reject(part, HTTP_STATUS_BAD_REQUEST, fault);
        }
        parser->checked += line.len;
        if (is_in_head && line.len > 2) {
            continue;
        }
        struct span lines = take(bytes, parser->checked);
        parser->checked = 0;
        if (is_in_head) {
            return read_head(parser, lines, part);
        } else if (parser->place == PARSER_IN_TRAILER) { /* nobody looks at these headers */
            parser->is_complete = line.len == 2;
        } else if (!feed(parser, lines, part)) {
            return PARSER_ERROR;
        } else if (parser->place == PARSER_AT_CHUNK) {
            parser->place = parser->data_left > 0 ? PARSER_IN_CHUNK : PARSER_IN_TRAILER;
        } else if (parser->place == PARSER_IN_CHUNK) {
            parser->place = PARSER_AT_CHUNK;
        }
    }
    return parser->is_complete ? PARSER_END : PARSER_MORE;
}
