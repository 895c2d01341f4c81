#include "rpc/base/shell.h"

#include <stdio.h>
#include <string.h>

#include "rpc/base/utf8.h"

void shell_put(struct buf *line, const char *text)
{
    buf_append(line, text, strlen(text));
}

/* Unlike isalnum(), this does not depend on the locale. */
static bool is_alphanumeric(uint8_t byte)
{
    bool is_lower = byte >= 'a' && byte <= 'z';
    bool is_upper = byte >= 'A' && byte <= 'Z';
    bool is_digit = byte >= '0' && byte <= '9';
    return is_lower || is_upper || is_digit;
}

static bool needs_quotes(struct span word)
{
    for (size_t i = 0; i < word.len; i++) {
        if (!is_alphanumeric(word.data[i]) && strchr("_-.,/:@", word.data[i]) == NULL) {
            return true;
        }
    }
    return word.len == 0;
}

/* Single quotes have no escapes, so they are closed and reopened around an apostrophe. A backslash
 * is treated alike, because fish would let it escape the closing quote. */
static void put_literally(struct buf *line, struct span word)
{
    for (size_t i = 0; i < word.len; i++) {
        if (word.data[i] == '\'') {
            shell_put(line, "'\\''");
        } else if (word.data[i] == '\\') {
            shell_put(line, "'\\\\'");
        } else {
            buf_put_u8(line, word.data[i]);
        }
    }
}

/* Whether [character] stands for itself in a format of printf and in $'...'. A dash does not at the
 * beginning, where printf would take it for an option. */
static bool is_plain(struct span character, bool is_first)
{
    if (character.len > 1) {
        return utf8_is_printable(character);
    }
    if (character.data[0] == '-') {
        return !is_first;
    }
    return character.data[0] == ' ' || !needs_quotes(character);
}

static void put_with_octal_escapes(struct buf *line, struct span word)
{
    for (size_t at = 0; at < word.len;) {
        size_t len = utf8_sequence_len(word.data + at, word.len - at);
        if (len > 0 && is_plain(span_of(word.data + at, len), at == 0)) {
            buf_append(line, word.data + at, len);
            at += len;
        } else {
            char escape[sizeof "\\377"];
            snprintf(escape, sizeof escape, "\\%03o", word.data[at]);
            shell_put(line, escape);
            at++;
        }
    }
}

static void put_quoted(struct buf *line, struct span word)
{
    if (!needs_quotes(word)) {
        buf_append(line, word.data, word.len);
    } else if (utf8_is_printable(word)) {
        shell_put(line, "'");
        put_literally(line, word);
        shell_put(line, "'");
    } else if (word.data[word.len - 1] != '\n') {
        shell_put(line, "\"$(printf '");
        put_with_octal_escapes(line, word);
        shell_put(line, "')\"");
    } else {
        /* $(...) would drop the final newline, and so name something else. An sh from before
         * POSIX.1-2024 lacks these quotes, but runs nothing that is in them. */
        shell_put(line, "$'");
        put_with_octal_escapes(line, word);
        shell_put(line, "'");
    }
}

void shell_put_word(struct buf *line, struct span word)
{
    shell_put(line, " ");
    put_quoted(line, word);
}

void shell_put_option(struct buf *line, const char *name, const char *value)
{
    shell_put(line, " --");
    put_quoted(line, span_from_cstr(name));
    shell_put(line, "=");
    put_quoted(line, span_from_cstr(value));
}

static struct shell_text quote_after(const char *prefix, struct span word)
{
    struct shell_text result = {"NAME"};
    bool has_nul = word.len > 0 && memchr(word.data, '\0', word.len) != NULL;
    if (has_nul) {
        return result;
    }
    struct buf line = BUF_EMPTY;
    shell_put(&line, prefix);
    put_quoted(&line, word);
    buf_put_u8(&line, '\0');
    if (line.len <= sizeof result.text) {
        memcpy(result.text, line.data, line.len);
    }
    buf_close(&line);
    return result;
}

struct shell_text shell_value(struct span word)
{
    return quote_after("", word);
}

struct shell_text shell_operand(struct span word)
{
    bool looks_like_option = word.len > 0 && word.data[0] == '-';
    return quote_after(looks_like_option ? "-- " : "", word);
}
