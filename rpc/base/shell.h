/* Builds commands that a user pastes into sh, bash or zsh. */
#ifndef RPC_BASE_SHELL_H
#define RPC_BASE_SHELL_H

#include "rpc/base/buf.h"

void shell_put(struct buf *line, const char *text);
/* Appends a space and the quoted word, in printable UTF-8. It may contain any byte but NUL. */
void shell_put_word(struct buf *line, struct span word);
/* Appends " --NAME=VALUE", quoted likewise. */
void shell_put_option(struct buf *line, const char *name, const char *value);

/* A quoted word for a command within a message. It is the placeholder NAME if the word has a NUL or
 * does not fit: a part of it would leave a quote open, or name something else. */
enum { SHELL_TEXT_BYTES_MAX = 300 };
struct shell_text {
    char text[SHELL_TEXT_BYTES_MAX + 1];
};

/* For the value of an option. */
struct shell_text shell_value(struct span word);
/* For the first operand. It follows "--" if it begins with a dash, so options must precede it. */
struct shell_text shell_operand(struct span word);

#endif
