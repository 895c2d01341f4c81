/* The latest rejected or ignored commit of each group and cause, for the health monitor. A worker's
 * save counts as a commit. The table is the leader's, and is not replicated.
 *
 * Only handlers add to it, so every entry is from a client that may read the group. */
#ifndef SERVER_CORE_REQUEST_REJECTED_COMMITS_H
#define SERVER_CORE_REQUEST_REJECTED_COMMITS_H

#include "rpc/base/span.h"
#include "server/core/containers/sorted_array.h"

/* If several keep occurring, the monitor reports the first. */
enum commit_fault {
    COMMIT_FAULT_DENIED,      /* the client may not read the topic */
    COMMIT_FAULT_UNSUPPORTED, /* the request's version has no member epoch */
    COMMIT_FAULT_TOO_LARGE,
    COMMIT_FAULT_QUOTA,
    COMMIT_FAULT_LOWER_OFFSET,
    COMMIT_FAULT_CLOCK_AHEAD, /* a cron job's time is in the future */
    COMMIT_FAULT_LATE,        /* the client has lost its membership */
    COMMIT_FAULT_STALE,       /* the generation or member epoch is not the current one */
    COMMIT_FAULT_UNKNOWN_SHARD,
    COMMIT_FAULT_NOT_OWNER,
    COMMIT_FAULT_NOT_MEMBER, /* it names no member, although the group has some */
    COMMIT_FAULTS
};

enum { REJECTED_COMMIT_CLIENT_BYTES = 96 };

struct rejected_commit {
    enum commit_fault fault;
    bool is_from_worker;
    bool lacks_epoch; /* a late commit has a member id, but no generation or member epoch */
    uint64_t member;  /* member.id; 0: none. It may have left since. */
    uint64_t topic;   /* topic.id; 0: the fault is not about a known shard */
    int32_t partition;
    int64_t offset, stored_offset; /* only for COMMIT_FAULT_LOWER_OFFSET */

    /* Set by rejected_commits_put(). */
    int64_t at_ms;                             /* on the coordinator's clock */
    char client[REJECTED_COMMIT_CLIENT_BYTES]; /* CLIENT-ID@HOST, or HOST; may be shortened */
};

/* Initially zero. */
struct rejected_commits {
    struct sorted_array entries; /* struct rejected_commit, owned */
};

/* Leaves the table empty and usable. */
void rejected_commits_clear(struct rejected_commits *commits);
void rejected_commits_remove_group(struct rejected_commits *commits, uint64_t group);

/* Replaces the entry of the group and fault, and allocates only if there is none. [client_host] is
 * as in a request. */
void rejected_commits_put(struct rejected_commits *commits,
                          uint64_t group,
                          const struct rejected_commit *commit,
                          struct span client_id,
                          struct span client_host,
                          int64_t now_ms);
/* NULL: there was none. The result is valid until the caller yields. */
const struct rejected_commit *rejected_commits_find(const struct rejected_commits *commits,
                                                    uint64_t group,
                                                    enum commit_fault fault);

#endif
