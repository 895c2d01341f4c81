/* The faults of a disk, and how often programs have met them. */
#ifndef JEPSEN_DISK_FAULTS_H
#define JEPSEN_DISK_FAULTS_H

#include <stdint.h>

enum fault_operation {
    FAULT_READ,
    FAULT_WRITE, /* also allocations and changes of length */
    FAULT_SYNC,  /* fsync() and fdatasync(), also of directories */
    FAULT_NAME,  /* create, remove, rename */
    FAULT_OPERATIONS
};

#define FAULTS_ALWAYS UINT64_MAX
#define FAULTS_SPACE_ANY UINT64_MAX

struct faults {
    uint64_t failures[FAULT_OPERATIONS]; /* this many of the next operations end with EIO */
    /* bytes that may still be allocated; FAULTS_SPACE_ANY: as many as the real disk has */
    uint64_t space_bytes;
    bool is_full_hard; /* writing over allocated bytes fails as well, as with copy on write */
    bool is_cut;       /* there is no power, and nothing works */
    bool tears;        /* bytes that are written then may still reach the disk in part */
    uint64_t rng;      /* of that */
    bool loses;        /* syncs and O_DSYNC are acknowledged without effect */
    bool is_stalled;   /* writes and syncs wait until this ends */
    uint64_t delay_us; /* of each write and sync */

    uint64_t operations[FAULT_OPERATIONS];
    uint64_t durable_writes; /* with O_DSYNC or O_SYNC */
    uint64_t failed;
    uint64_t rejected; /* no space */
    uint64_t lost_syncs;
    uint64_t delayed;
    uint64_t stalled;
    uint64_t crashes;
    uint64_t lost_pages;
    uint64_t lost_names;
};

/* Counts the operation. Returns 0 or -EIO. */
int faults_check(struct faults *faults, enum fault_operation operation);

/* Takes [bytes] of space; 0 for a name, or for bytes that are allocated already. Returns 0 or
 * -ENOSPC. */
int faults_allocate(struct faults *faults, uint64_t bytes, bool is_overwrite);

#endif
