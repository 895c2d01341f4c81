/* A worker's public member id, derived from its secret (docs/reference/workers.md).
 *
 * A worker identifies itself with a random UUID, which is never stored or logged. The coordinator,
 * listings and logs know only the member id: the first 32 hexadecimal digits of the SHA-256 of the
 * UUID's text in lower case. An id is not a valid UUID, so the two cannot be confused. */
#ifndef SERVER_SYSTEM_WORKER_ID_H
#define SERVER_SYSTEM_WORKER_ID_H

#include "rpc/base/span.h"

#define WORKER_SECRET_FORM "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx"
enum { WORKER_ID_LEN = 32 };

/* Writes the id and a zero byte, without allocating. Returns false and leaves [id] unchanged if
 * [secret] is not a UUID. */
bool worker_id_derive(struct span secret, char id[WORKER_ID_LEN + 1]);

#endif
