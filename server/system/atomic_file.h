/* Writes a file so that a crash leaves either all of it or the previous one. */
#ifndef SERVER_SYSTEM_ATOMIC_FILE_H
#define SERVER_SYSTEM_ATOMIC_FILE_H

#include "rpc/base/span.h"

/* Writes [path] atomically and durably through the temporary file [part]. Returns 0, or an errno
 * after removing [part]. */
int atomic_file_write(const char *path, const char *part, struct span bytes);

#endif
