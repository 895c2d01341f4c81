/* The file "state_hash" (sector_file.h): u64 batch index, u64 hash of the state at that index, and
 * the release that computed it, padded with zeros to 32 bytes. replication/replay_check.h says what
 * it is for. Every later release must be able to read it.
 *
 * A missing or damaged file is read as index 0. The functions return 0, or a negative errno. */
#ifndef RAFTLOG_DISK_HASH_FILE_H
#define RAFTLOG_DISK_HASH_FILE_H

#include "raftlog/disk/sector_file.h"
#include "raftlog/raftlog.h"

/* Opens the file in [dir] for writes, creates it if there is none, and reads it. Close it with
 * sector_file_close(). After a failure it is closed already. */
int hash_file_open(struct sector_file *file, const char *dir, struct raftlog_saved_hash *saved);

/* Reads the file without changing [dir]. */
int hash_file_read(const char *dir, struct raftlog_saved_hash *saved);

/* Durable when it returns. Any thread may call it. */
int hash_file_write(const struct sector_file *file, const struct raftlog_saved_hash *saved);

/* A later hash_file_write() to a file that was open does not bring it back. */
int hash_file_remove(const char *dir);

#endif
