/* Builds commands that a user pastes into a shell. */
#ifndef SERVER_SYSTEM_SHELL_H
#define SERVER_SYSTEM_SHELL_H

#include "rpc/base/buf.h"

void shell_put(struct buf *line, const char *text);
/* Appends a space and the quoted word, in printable ASCII. It may contain any byte but NUL. */
void shell_put_word(struct buf *line, struct span word);

#endif
