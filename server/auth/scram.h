/* The server's side of one SCRAM exchange (RFC 5802), without channel binding:
 *
 *   client-first -> scram_begin(), scram_challenge() -> server-first
 *   client-final -> scram_finish() -> server-final
 *
 * Functions that return a text return NULL if all is well, and otherwise a reason for the log.
 * Pure: no clock, no I/O. */
#ifndef SERVER_AUTH_SCRAM_H
#define SERVER_AUTH_SCRAM_H

#include "rpc/base/buf.h"
#include "server/auth/scram_keys.h"

/* Zeroed, it is ready for scram_begin(). */
struct scram {
    struct buf name;       /* of the user */
    struct buf binding;    /* the client's header, in base64 */
    struct buf nonce;      /* the client's, then ours behind it */
    struct buf transcript; /* what both sides sign */
    struct scram_keys keys;
};

void scram_close(struct scram *scram);

const char *scram_begin(struct scram *scram, struct span client_first);
/* Returns server-first, which is valid until the next call. [nonce] is printable, without
 * commas. */
struct span scram_challenge(struct scram *scram, const struct scram_keys *keys, struct span nonce);
/* Appends server-final if the client has proved that it knows the password. */
const char *scram_finish(struct scram *scram, struct span client_final, struct buf *server_final);

#endif
