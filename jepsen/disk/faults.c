#include "jepsen/disk/faults.h"

#include <errno.h>

int faults_check(struct faults *faults, enum fault_operation operation)
{
    faults->operations[operation]++;
    uint64_t *failures = &faults->failures[operation];
    if (faults->is_cut) {
        return -EIO;
    }
    if (*failures == 0) {
        return 0;
    }
    if (*failures != FAULTS_ALWAYS) {
        (*failures)--;
    }
    faults->failed++;
    return -EIO;
}

int faults_allocate(struct faults *faults, uint64_t bytes, bool is_overwrite)
{
    if (faults->space_bytes == FAULTS_SPACE_ANY) {
        return 0;
    }
    bool is_full = faults->space_bytes == 0;
    bool rejects_overwrite = is_full && faults->is_full_hard;
    bool rejects_growth = is_full || bytes > faults->space_bytes;
    bool is_rejected = is_overwrite ? rejects_overwrite : rejects_growth;
    if (is_rejected) {
        faults->rejected++;
        return -ENOSPC;
    }
    if (!is_overwrite) {
        faults->space_bytes -= bytes;
    }
    return 0;
}
