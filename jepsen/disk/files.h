/* Files of a disk that are open, or of which something is not durable. Keeps their content and
 * length as they were last synced. A file is known by its inode in the backing directory. */
#ifndef JEPSEN_DISK_FILES_H
#define JEPSEN_DISK_FILES_H

#include <stdint.h>
#include <sys/types.h>

#include "jepsen/disk/pages.h"

struct file {
    struct file *next;
    ino_t inode;
    unsigned handles; /* open ones */
    bool is_dirty;    /* the other fields only count if this is set */
    int fd;
    uint64_t durable_bytes; /* the length */
    struct pages pages;
};

struct files {
    struct file *first;
};

/* A handle on the file behind [fd] was opened, or closed. */
struct file *files_open(struct files *files, int fd);
void files_release(struct files *files, struct file *file);

/* Call this before the change. [fd] must be open for reading and writing. */
void file_will_write(struct file *file, int fd, uint64_t offset, uint64_t len);
void file_will_resize(struct file *file, int fd, uint64_t bytes);

/* fsync(): all is durable. */
void file_synced(struct file *file);

/* A write with O_DSYNC is done. Its pages are durable, and so is the length that is needed to find
 * them. */
void file_wrote_durably(struct file *file, uint64_t offset, uint64_t len);

/* The power fails. Files get back the content and length that were durable; with [rng] some
 * sectors are torn (pages.h). Returns how many pages were not durable. */
uint64_t files_crash(struct files *files, uint64_t *rng);

/* Names became durable. Forgets files that nobody can reach any more. */
void files_sweep(struct files *files);

/* The number of pages that are not durable. */
uint64_t files_dirty_pages(const struct files *files);

#endif
