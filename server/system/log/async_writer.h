/* Appends lines to a file from a background thread, so that a slow disk or a full pipe never blocks
 * the caller. All functions must be called from one thread. */
#ifndef SERVER_SYSTEM_LOG_ASYNC_WRITER_H
#define SERVER_SYSTEM_LOG_ASYNC_WRITER_H

#include <stdint.h>

#include "rpc/base/span.h"

enum { ASYNC_WRITER_CLOSE_MS = 2000 };

struct async_writer;

/* Opens [path] for appending, creating it with mode 0600. "stdout" means the standard output.
 * [path] must outlive the writer. On failure returns NULL and sets errno. */
struct async_writer *async_writer_new(const char *path);
/* Whether this user may open or create the file. It changes nothing. If not, errno says why. */
bool async_writer_can_open(const char *path);
/* Waits up to ASYNC_WRITER_CLOSE_MS for the lines that are left. Returns false if that was too
 * short; the thread and its memory then stay until the process ends. */
bool async_writer_free(struct async_writer *writer);

/* Queues a newline-terminated line. Returns false if the queue would exceed [waiting_bytes_max],
 * not counting lines being written. */
bool async_writer_put(struct async_writer *writer, struct span line, size_t waiting_bytes_max);
/* Wakes the thread for the lines that wait. That costs a system call, so do it once for many. */
void async_writer_flush(struct async_writer *writer);
/* Reopens the path after rotation. Keeps the old file on failure. */
void async_writer_reopen(struct async_writer *writer);

/* Errors since the last async_writer_take_errors(). */
struct async_writer_errors {
    uint64_t lost; /* lines that were taken, and could not be written */
    int error;     /* the last errno, or 0 */
};
struct async_writer_errors async_writer_take_errors(struct async_writer *writer);

#endif
