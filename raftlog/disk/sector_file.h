/* A checksummed file of a few integers. It fits in one disk sector and is overwritten in
 * place, so after a crash it holds either the old or the new values. */
#ifndef RAFTLOG_DISK_SECTOR_FILE_H
#define RAFTLOG_DISK_SECTOR_FILE_H

#include <stddef.h>
#include <stdint.h>

enum { SECTOR_FILE_NUMBERS_MAX = 6 };

struct sector_file {
    int fd;         /* -1: not open */
    uint32_t magic; /* what kind of file it is */
    size_t count;   /* how many numbers it has */
};

/* Opens [name] in [dir] and reads it; creates it if there is none. magic and count must be set.
 * [*is_known]: whether [numbers] are set; they are not if the file is new or damaged. What was read
 * is durable. 0, or a negative errno. */
int sector_file_open(struct sector_file *sector,
                     const char *dir,
                     const char *name,
                     uint64_t *numbers,
                     bool *is_known);
void sector_file_close(struct sector_file *sector);

/* Reads the file without opening it for writes. [numbers] stay as they are if it is missing or
 * damaged. 0, or a negative errno. */
int sector_file_read(const struct sector_file *sector,
                     const char *dir,
                     const char *name,
                     uint64_t *numbers);

/* Durable when it returns. 0, or a negative errno. */
int sector_file_write(const struct sector_file *sector, const uint64_t *numbers);

#endif
