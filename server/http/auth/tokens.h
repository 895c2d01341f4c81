/* The tokens of http.tokens.file. Each line has the SHA-256 of a token in hexadecimal, a blank, and
 * the user for whom the token stands. They need neither the log nor a majority, so they also serve
 * for a restore and for a recovery.
 *
 * The file is read again when it changes. A token that it no longer has ends at once, also if the
 * file is gone or has a mistake in another line: a revocation must not fail. */
#ifndef SERVER_HTTP_AUTH_TOKENS_H
#define SERVER_HTTP_AUTH_TOKENS_H

#include <uv.h>

#include "rpc/base/buf.h"

struct tokens {
    const char *path; /* "": there is no file */
    uv_fs_poll_t poll;
    struct buf text; /* of the file */
    struct buf rows; /* struct token, in the order of their digests */
};

/* Whether the file is good. If not, [message] says why. */
bool tokens_check(const char *path, char *message, size_t message_len);

/* Borrows [path]. [tokens] must live until the loop has ended. */
void tokens_open(struct tokens *tokens, uv_loop_t *loop, const char *path);
void tokens_close(struct tokens *tokens);

/* The token's user, until the loop goes on; or null. */
struct span tokens_find(const struct tokens *tokens, struct span token);

#endif
