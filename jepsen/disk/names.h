/* The names on a disk that are not durable: every creation, removal and renaming until its
 * directory was synced. A crash undoes them, the newest first. Removed files wait in a directory
 * beside the visible tree until their removal is durable.
 *
 * This reads POSIX strictly: fsync() of a file does nothing for its name. Paths are relative to the
 * root. Directories can be made and removed, but not renamed. */
#ifndef JEPSEN_DISK_NAMES_H
#define JEPSEN_DISK_NAMES_H

#include <stdint.h>
#include <sys/types.h>

struct name_change;

struct names {
    int root; /* descriptors of directories on the same file system */
    int trash;
    int kept;   /* where removed files get another name, so that the lab can look into them later */
    bool keeps; /* whether it does */
    uint64_t trashed; /* number of removals, from which the next name is made */
    struct name_change *newest;
};

/* Each function carries out the change. Returns 0 or a negative errno. */
int names_make_directory(struct names *names, const char *path, mode_t mode);
int names_remove_directory(struct names *names, const char *path);
int names_remove(struct names *names, const char *path);
int names_rename(struct names *names, const char *from, const char *to);

/* A file was created at [path]. */
void names_created(struct names *names, const char *path);

/* The directory was synced. */
void names_synced(struct names *names, const char *directory);

/* The power fails. With [rng], some of the oldest changes were written nevertheless: a random
 * number, in order, as in a journal. Returns how many were undone. */
uint64_t names_crash(struct names *names, uint64_t *rng);

uint64_t names_pending(const struct names *names);

#endif
