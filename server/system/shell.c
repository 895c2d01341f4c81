#include "server/system/shell.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

void shell_put(struct buf *line, const char *text)
{
    buf_append(line, text, strlen(text));
}

static bool needs_quotes(struct span word)
{
    for (size_t i = 0; i < word.len; i++) {
        if (!isalnum(word.data[i]) && strchr("_-.,/:@", word.data[i]) == NULL) {
            return true;
        }
    }
    return word.len == 0;
}

static bool is_printable(struct span word)
{
    for (size_t i = 0; i < word.len; i++) {
        if (word.data[i] < ' ' || word.data[i] > '~') {
            return false;
        }
    }
    return true;
}

/* Single quotes have no escapes, so they are closed and reopened around an apostrophe. */
static void put_literally(struct buf *line, struct span word)
{
    for (size_t i = 0; i < word.len; i++) {
        if (word.data[i] == '\'') {
            shell_put(line, "'\\''");
        } else {
            buf_put_u8(line, word.data[i]);
        }
    }
}

static void put_with_octal_escapes(struct buf *line, struct span word)
{
    for (size_t i = 0; i < word.len; i++) {
        if (isalnum(word.data[i])) {
            buf_put_u8(line, word.data[i]);
        } else {
            char escape[sizeof "\\377"];
            snprintf(escape, sizeof escape, "\\%03o", word.data[i]);
            shell_put(line, escape);
        }
    }
}

void shell_put_word(struct buf *line, struct span word)
{
    if (!needs_quotes(word)) {
        shell_put(line, " ");
        buf_append(line, word.data, word.len);
    } else if (is_printable(word)) {
        shell_put(line, " '");
        put_literally(line, word);
        shell_put(line, "'");
    } else {
        shell_put(line, " $'"); /* these quotes interpret escapes */
        put_with_octal_escapes(line, word);
        shell_put(line, "'");
    }
}
