#include "server/ctl/cli/terminal.h"

#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "rpc/base/buf.h"
#include "rpc/base/ensure.h"
#include "rpc/base/utf8.h"

static void put_escaped(struct buf *out, struct span text)
{
    size_t room = text.len * UTF8_ESCAPE_BYTES;
    char *end = (char *)buf_reserve(out, room);
    out->len += utf8_escape(end, room, text);
}

char *terminal_escape(struct span text)
{
    struct buf out = BUF_EMPTY;
    put_escaped(&out, text);
    buf_put_u8(&out, '\0');
    return (char *)out.data;
}

/* The length of the text that the first [len] bytes of [format] produce. */
static size_t formatted_len(const char *format, size_t len, va_list arguments)
{
    char *prefix = strndup(format, len);
    ensure(prefix != NULL);
    va_list copy;
    va_copy(copy, arguments);
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral" /* the whole format has been checked */
    int result = vsnprintf(NULL, 0, prefix, copy);
#pragma GCC diagnostic pop
    va_end(copy);
    free(prefix);
    ensure(result >= 0);
    return (size_t)result;
}

char *terminal_format(const char *format, va_list arguments)
{
    char *text;
    va_list copy;
    va_copy(copy, arguments);
    int len = vasprintf(&text, format, copy);
    va_end(copy);
    ensure(len >= 0);

    /* Finds the format's own control characters in the text, and escapes what is between them. */
    struct buf out = BUF_EMPTY;
    size_t done = 0;
    for (size_t i = 0; format[i] != '\0'; i++) {
        if ((uint8_t)format[i] < ' ') {
            size_t position = formatted_len(format, i, arguments);
            put_escaped(&out, span_of(text + done, position - done));
            buf_put_u8(&out, (uint8_t)format[i]);
            done = position + 1;
        }
    }
    put_escaped(&out, span_of(text + done, (size_t)len - done));
    buf_put_u8(&out, '\0');
    free(text);
    return (char *)out.data;
}

int terminal_print(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    char *text = terminal_format(format, arguments);
    va_end(arguments);
    fputs(text, stdout);
    int count = (int)utf8_count(span_from_cstr(text));
    free(text);
    return count;
}

void terminal_print_to(FILE *stream, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    char *text = terminal_format(format, arguments);
    va_end(arguments);
    fputs(text, stream);
    free(text);
}

/* In a pipe or a file a paragraph stays on one line, where grep finds it. */
static size_t line_width(void)
{
    struct winsize size;
    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0) {
        return SIZE_MAX;
    }
    enum { UNKNOWN_TERMINAL_WIDTH = 80 };
    return size.ws_col > 0 ? size.ws_col : UNKNOWN_TERMINAL_WIDTH;
}

void terminal_print_wrapped(int indent, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    char *text = terminal_format(format, arguments);
    va_end(arguments);

    size_t width = line_width();
    size_t column = 0;
    for (const char *at = text; *at != '\0';) {
        /* A word is never split, since it may be a name that the user copies. */
        size_t spaces = strspn(at, " ");
        struct span word = span_of(at + spaces, strcspn(at + spaces, " "));
        at += spaces + word.len;
        if (column > 0 && column + spaces + utf8_count(word) > width) {
            putchar('\n');
            column = 0;
            spaces = (size_t)indent;
        }
        printf("%*s%.*s", (int)spaces, "", (int)word.len, (const char *)word.data);
        column += spaces + utf8_count(word);
    }
    putchar('\n');
    free(text);
}

void terminal_print_document(FILE *stream, struct span document)
{
    if (document.len == 0) {
        return; /* its data may be NULL */
    }
    size_t printed = 0;
    for (size_t at = 0; at < document.len;) {
        size_t len = utf8_sequence_len(document.data + at, document.len - at);
        ensure(len > 0);
        struct span character = span_of(document.data + at, len);
        if (character.data[0] != '\n' && !utf8_is_printable(character)) {
            fwrite(document.data + printed, 1, at - printed, stream);
            fprintf(stream, "\\u%04X", utf8_code_point(character));
            printed = at + len;
        }
        at += len;
    }
    fwrite(document.data + printed, 1, document.len - printed, stream);
}

bool terminal_write_binary(struct span bytes)
{
    ensure(!isatty(STDOUT_FILENO));
    if (fwrite(bytes.data, 1, bytes.len, stdout) != bytes.len) {
        return false;
    }
    return fflush(stdout) == 0;
}
