/* Whether two nodes with the same cluster id and secret belong together. Two clusters may have both
 * in common, if machines were emptied and have formed a new one. Their logs have different entries
 * with equal indexes and terms, so they must never mix.
 *
 * Pure: no clock, no I/O. */
#ifndef RAFTLOG_KINSHIP_H
#define RAFTLOG_KINSHIP_H

#include "raftlog/era.h"
#include "raftlog/peer/hello.h"

struct kinship_node {
    uint64_t id;
    uint64_t disk;
    enum hello_standing standing;
    const struct era *era;
};

/* Both nodes come to the same result, but for the reason of a refusal. */
enum hello_verdict kinship_judge(const struct kinship_node *us, const struct kinship_node *them);

#endif
