/* The requests that members send, with the bytes inside them that only members understand. */
#ifndef TESTS_BENCHMARKS_LOADGEN_REQUESTS_H
#define TESTS_BENCHMARKS_LOADGEN_REQUESTS_H

#include "rpc/base/span.h"
#include "tests/benchmarks/loadgen/link.h"
#include "tests/benchmarks/loadgen/member.h"

enum {
    JOIN_VERSION = 9,
    SYNC_VERSION = 5,
    HEARTBEAT_VERSION = 4,
    LEAVE_VERSION = 5,
    COMMIT_VERSION = 8,
};

/* These go over the member's link. Each ends in one call of [done] with the member. */
void requests_join(struct load_member *member, link_done *done);
/* The leader's request has the assignments: partition p goes to member p modulo the number of
 * members. */
void requests_sync(struct load_member *member, link_done *done);
void requests_heartbeat(struct load_member *member, link_done *done);
void requests_leave(struct load_member *member, link_done *done);
/* Sends member->commit. Its metadata repeats the offset as "op=<offset>". */
void requests_commit(struct load_member *member, link_done *done);

/* The same two requests over any link, with any owner, and without a timeout, for closed loops. */
void requests_heartbeat_on(struct link *link,
                           const struct load_member *member,
                           link_done *done,
                           void *ctx);
void requests_commit_on(struct link *link,
                        const struct load_member *member,
                        link_done *done,
                        void *ctx);

/* Fills [partitions] (MEMBER_PARTITIONS_MAX) and returns their number. */
int requests_parse_assignment(struct span assignment, int *partitions);

#endif
