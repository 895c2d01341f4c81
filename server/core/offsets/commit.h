/* State of an OffsetCommit between request and response. offset_commit.c is the handler,
 * commit_check.c validates the member, commit_records.c builds the log records, and commit_faults.c
 * notes why a commit was not stored. */
#ifndef SERVER_CORE_COMMIT_H
#define SERVER_CORE_COMMIT_H

#include "server/core/request/coordinator_private.h"
#include "server/core/request/state_quota.h"
#include "server/core/state/records/record.h"

/* The versions of OffsetCommit that changed the meaning of a request. */
enum { COMMIT_MEMBER_EPOCHS_SINCE = 9, COMMIT_TOPIC_IDS_SINCE = 10 };

/* Allocated in the request's arena. */
struct commit {
    /* Lists every partition, with error NONE until it is rejected. */
    struct offset_commit_response *response;
    uint64_t *topics;      /* the id of each topic of the request; 0: there is no such topic */
    uint64_t group;        /* the group's id; 0: the commit creates the group */
    uint64_t member;       /* the member's id; 0: the commit names none */
    size_t metadata_bytes; /* of the offsets that are to be written */
    bool is_full[STATE_QUOTA_METADATA + 1]; /* state quota exceeded, by kind of use */
};

/* Validates member and generation, and returns the error code for the whole commit. Sets [*member]
 * to the committing member, or to NULL for a commit from outside the group. */
int16_t commit_check_group(struct coordinator *c,
                           const struct request *req,
                           struct group_slot *slot,
                           const struct member **member);
/* Validates a commit to a group that does not exist. KAFKA_NONE: the commit may create it. */
int16_t commit_check_missing_group(struct coordinator *c, const struct request *req);
/* Logs a commit that was rejected by a limit. [limit] is the configuration key. */
void commit_check_log_limit(struct coordinator *c, const struct request *req, const char *limit);
/* Counts and logs a commit from an unknown member or with a stale epoch. */
void commit_check_log_fenced(struct coordinator *c, const struct request *req, int16_t error);

/* What happens to the entries of this member's commit that lower an offset. */
enum rewind_policy commit_records_rewind_policy(const struct coordinator *c,
                                                const struct request *req);

/* Notes a commit, or a transaction's offsets, that has got [error] as a whole. */
void commit_faults_note_error(struct coordinator *c, const struct request *req, int16_t error);
/* Notes the first entry that was rejected or ignored. Call it when the response is complete.
 * [applied] is NULL if nothing was proposed. */
void commit_faults_note_entries(struct coordinator *c,
                                const struct request *req,
                                const struct commit *commit,
                                const struct apply_result *applied);

/* Appends the records for all accepted partitions to [records], possibly none. Rejects partitions
 * whose metadata is too long or that exceed the state quota. If [group] is NULL, the first record
 * creates it. Returns the error code for the whole commit. */
int16_t commit_records_append(struct coordinator *c,
                              struct request *req,
                              const struct group *group,
                              struct commit *commit,
                              struct buf *records);

#endif
