/* A backup as a file, for rosterd and rosterctl:
 *
 *   the line "roster-backup 1"
 *   a line of JSON that describes it (docs/internals/storage-format.md)
 *   the state, as state_encode() writes it
 *   SHA-256 of all that; its first bytes are the backup's id */
#ifndef SERVER_SYSTEM_BACKUP_FILE_H
#define SERVER_SYSTEM_BACKUP_FILE_H

#include <jansson.h>

#include "rpc/base/buf.h"
#include "rpc/base/span.h"

enum { BACKUP_FILE_ID_BYTES = 8 };

/* The state of a larger one would not fit into a snapshot. */
#define BACKUP_FILE_BYTES_MAX ((size_t)2046 << 20)

/* The caller appends the state between these two calls. [out] is empty before. */
void backup_file_begin(struct buf *out, const json_t *about);
void backup_file_end(struct buf *out);

struct backup_file {
    json_t *about;     /* the caller's to free; NULL after a failure */
    struct span state; /* borrowed */
    char id[2 * BACKUP_FILE_ID_BYTES + 1];
};

/* Returns NULL, or an error message that reads as a sentence after the file name. */
const char *backup_file_read(struct span bytes, struct backup_file *file);

/* Checks a file piece by piece, in constant memory. */
struct backup_scan;
struct backup_scan *backup_scan_new(void);
/* Returns false if no further bytes can make the file valid. */
bool backup_scan_add(struct backup_scan *scan, struct span piece);
/* Frees [scan]. The result is that of backup_file_read(), but file->state is null. */
const char *backup_scan_finish(struct backup_scan *scan, struct backup_file *file);

#endif
