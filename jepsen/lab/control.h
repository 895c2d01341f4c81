/* Commands for the lab's programs. A client connects to a Unix socket, sends one line of text, and
 * gets a response of any number of lines. Then the connection is closed. A response that begins
 * with "error" is a rejection. */
#ifndef JEPSEN_LAB_CONTROL_H
#define JEPSEN_LAB_CONTROL_H

#include <stdint.h>

#include "rpc/base/buf.h"

enum { CONTROL_LINE_MAX = 4096, CONTROL_TIMEOUT_MS = 1000 };

/* Returns a listening socket at [path], or a negative errno. An existing file there is replaced. */
int control_listen(const char *path);

/* Takes one connection, waits for its line (for CONTROL_TIMEOUT_MS at most) and responds to it. The
 * function that is called may change [line]. */
void control_serve(int listener,
                   void (*respond)(void *ctx, char *line, struct buf *response),
                   void *ctx);

/* Appends text to a response. */
__attribute__((format(printf, 2, 3))) void control_say(struct buf *response,
                                                       const char *format,
                                                       ...);

/* Returns the next word of a line, NUL-terminated in place, or NULL. [*line] moves behind it. */
char *control_word(char **line);

/* Reads a word that is a number of at most [max]. */
bool control_number(const char *word, uint64_t max, uint64_t *out);

#endif
