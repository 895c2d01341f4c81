#include "server/system/shell.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

void shell_put(struct buf *line, const char *text)
{
    buf_append(line, text, strlen(text));
}

void shell_put_word(struct buf *line, struct span word)
{
    bool is_plain = word.len > 0;
    bool is_printable = true;
    for (size_t i = 0; i < word.len; i++) {
        is_plain &= isalnum(word.data[i]) || strchr("_-.,/:@", word.data[i]) != NULL;
        is_printable &= word.data[i] >= ' ' && word.data[i] <= '~';
    }
    shell_put(line, is_plain ? " " : is_printable ? " '" : " $'");
    for (size_t i = 0; i < word.len; i++) {
        char text[8] = {(char)word.data[i]};
        if (!is_printable && !isalnum(word.data[i])) {
            snprintf(text, sizeof text, "\\%03o", word.data[i]);
        }
        shell_put(line, text[0] == '\'' ? "'\\''" : text);
    }
    shell_put(line, is_plain ? "" : "'");
}
