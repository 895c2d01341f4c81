/* Detects standalone consumers: those that use assign(), as Flink does. They commit to a group
 * without being members, so no pause or seek reaches them.
 *
 * Every node observes the commits as it applies them, so a new leader knows them too. The
 * observations are not part of the replicated state. Times are the log's, in Unix milliseconds. */
#ifndef SERVER_CORE_STATE_GROUP_STANDALONE_COMMITS_H
#define SERVER_CORE_STATE_GROUP_STANDALONE_COMMITS_H

#include <stdint.h>

/* Initially zero. */
struct standalone_commits {
    uint32_t last_s;
    uint32_t interval_s; /* the estimated commit interval; 0: there was at most one commit */
};

/* Counts a commit to a group without members. */
void standalone_commits_add(struct standalone_commits *commits, int64_t now_ms);
/* The seconds without another commit after which the consumers count as stopped; 0: they do. */
int64_t standalone_commits_left_s(const struct standalone_commits *commits, int64_t now_ms);

#endif
