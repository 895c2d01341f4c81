/* Each node's simulated disk: an in-memory file system behind the file calls of rosterd, libraft
 * and libuv.
 *
 * A power failure keeps a random subset of the unsynced 512-byte sectors, and a random prefix of
 * the unsynced changes to sizes and names. An incomplete O_DSYNC write may be torn. Killing a
 * process loses nothing that it has written. */
#ifndef TESTS_SIMULATION_CLUSTER_WORLD_DISK_H
#define TESTS_SIMULATION_CLUSTER_WORLD_DISK_H

#include <stddef.h>
#include <stdint.h>

#include "tests/simulation/cluster/world/world.h"

#define DISK_ROOT "/disk" /* is always there */
#define DISK_DATA_DIR DISK_ROOT "/data"

/* Latency of operations that reach the device. */
struct disk_speed {
    int64_t min_us, max_us;
    int tail_per_mille; /* this many operations take up to tail_us longer */
    int64_t tail_us;
};
/* By default an operation takes 100 to 600 us, and 2 in 1000 take up to 20 ms more. */
extern const struct disk_speed disk_speed_default;

void disk_set_speed(int node, const struct disk_speed *speed);

enum disk_operation {
    DISK_OPEN = 1,
    DISK_READ = 2,
    DISK_WRITE = 4,
    DISK_SYNC = 8,
    DISK_NAMES = 16,    /* mkdir, rename, unlink */
    DISK_ALLOCATE = 32, /* posix_fallocate, ftruncate */
    DISK_ANY = 63,
    /* reading a directory; not among the others, because libraft's UvList() then frees memory
     * that it never set, and the process may end in any way */
    DISK_LIST = 64
};

/* Makes operations fail with EIO. [operations] says which kinds, [after] when the first one fails
 * (1: the next), and [times] how many fail in all, each with this chance. A write that fails may
 * have written a part: whole sectors if it is aligned to them, else any prefix. */
void disk_fail(int node, unsigned operations, unsigned after, unsigned times, int per_mille);
void disk_fail_no_more(int node);
/* While enabled, syncs succeed without making anything durable. */
void disk_ignore_syncs(int node, bool lies);

/* Sets the size of the disk, which is 1 GiB by default. Beyond it writes fail with ENOSPC. */
void disk_set_capacity(int node, uint64_t bytes);
/* Fills the disk until [left_bytes] are free. */
void disk_fill(int node, uint64_t left_bytes);
uint64_t disk_used(int node);
uint64_t disk_free(int node);

/* Deletes everything. The node must be off. */
bool disk_wipe(int node);
/* Keeps a copy of the disk, or puts it back, as an operator does who wrongly restores a backup. The
 * node must be off. */
bool disk_keep_copy(int node);
bool disk_restore_copy(int node);

enum disk_kind {
    DISK_SEGMENT_OPEN,
    DISK_SEGMENT_CLOSED,
    DISK_SNAPSHOT,
    DISK_SNAPSHOT_META,
    DISK_METADATA, /* term and vote */
    DISK_MARKER,   /* raftlog's own small files */
    DISK_KINDS
};
/* Flips one bit in the used part of a random file of this kind. Returns false if there is none. If
 * [path] is not NULL, it gets the file's name. */
bool disk_flip_bit(int node, enum disk_kind kind, char *path, size_t path_len);
/* Truncates a random file of this kind, likewise. */
bool disk_truncate(int node, enum disk_kind kind, char *path, size_t path_len);

/* For checks: returns the bytes of a file as a process would read them, or NULL if there is no such
 * file. The caller frees them with free(). */
uint8_t *disk_read_file(int node, const char *path, size_t *len);
/* Counts calls that failed on purpose, and bytes that were lost with the power. */
uint64_t disk_failures(int node);
uint64_t disk_lost_bytes(int node);

#endif
