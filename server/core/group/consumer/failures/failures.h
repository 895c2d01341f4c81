/* The shards of a group whose work fails or stalls, as reported in worker heartbeats. Operators see
 * the reports, and failure_move.h acts on the failures. They are not replicated: workers repeat
 * them, so a new leader rebuilds the table. A group without failures has no entries and
 * no timer. */
#ifndef SERVER_CORE_GROUP_CONSUMER_FAILURES_FAILURES_H
#define SERVER_CORE_GROUP_CONSUMER_FAILURES_FAILURES_H

#include "server/core/containers/sorted_array.h"
#include "server/core/group/runtime/runtime.h"

enum { FAILURES_FORMER_OWNERS = 8 };

struct failure_report {
    uint64_t topic;
    int32_t partition;
    uint64_t owner_epoch;
    int32_t count; /* consecutive failures; 0: the shard is not failing */
    struct span error;
};

struct stall_report {
    uint64_t owner_epoch; /* 0: none */
    uint64_t request;     /* the heartbeat's sequence; the owner's next one ends the report */
    int64_t since_ms;     /* the work's last activity */
    struct span location; /* may be empty */
};

/* The latest moves of a shard, between which its committed offset has not changed. */
struct failure_series {
    int64_t offset;      /* -1: it has none */
    int64_t began_ms;    /* of the first move */
    int32_t moves_count; /* they took it from this many of the latest former owners */
};

struct shard_failure {
    struct failure_report report; /* the latest; its error points into [text] */
    int64_t reported_ms;
    int64_t failed_ms;             /* when its count last increased */
    int64_t interval_ms;           /* the longest between consecutive failures */
    int64_t waiting_ms;            /* since its first report, or the last attempt to move it */
    bool has_failed_after_backoff; /* its latest failure came when no back-off delayed a move */
    uint64_t former_owners[FAILURES_FORMER_OWNERS]; /* member.id, the latest first */
    struct failure_series series;
    uint8_t text[LIMIT_FAILURE_ERROR_BYTES];
    struct stall_report stall; /* its location points into [location] */
    uint8_t location[LIMIT_STALL_LOCATION_BYTES];
};

struct failures {
    struct sorted_array shards;     /* struct shard_failure, owned, by a hash of the shard */
    struct fair_share_holder share; /* of LIMIT_FAILURES */
    struct deadline sweep;
    int64_t incomplete_until_ms; /* 0: no report was ignored recently */
    int32_t failing_count;       /* at the last sweep */
    int32_t failing_again_count; /* those of them that have been moved before */
    bool is_check_due;           /* failure_move_check() has work */
};

void failures_init(struct failures *failures);
void failures_close(struct coordinator *c, struct failures *failures);

/* Copies a report of the shard's current owner. Only a shard's first report allocates. */
void failures_report(struct coordinator *c,
                     struct group_runtime *runtime,
                     const struct failure_report *report);
void failures_report_stall(struct coordinator *c,
                           struct group_runtime *runtime,
                           uint64_t topic,
                           int32_t partition,
                           const struct stall_report *report);
/* Whether the table has the last report of a paused shard. */
bool failures_has_paused(const struct group_runtime *runtime);
/* Records that a report was ignored because of a limit. */
void failures_mark_incomplete(struct coordinator *c, struct failures *failures);
/* Forgets on which workers shards have failed, and lets those that still fail move at once. Selects
 * them like strikes_reset(). */
void failures_reset(struct coordinator *c,
                    struct group_runtime *runtime,
                    uint64_t topic,
                    int32_t partition);
/* Records that the shard is being moved away from [owner] for its failures. */
void failures_add_move(const struct group *group,
                       struct shard_failure *shard,
                       const struct member *owner,
                       int64_t now_ms);
/* Whether the shard has failed often enough under its current owner, and the last time after its
 * back-off. Work that has run since an earlier failure may be well again. */
bool failures_should_move(const struct group_slot *slot,
                          const struct shard_failure *shard,
                          int64_t now_ms);

/* ---- For any group on any node; a follower knows no failures ---- */

/* The entry with the current owner's report, valid until the next yield; NULL: the shard is not
 * failing. */
const struct shard_failure *failures_of(const struct group_slot *slot,
                                        uint64_t topic,
                                        int32_t partition);
/* The entry of a paused shard that was failing until its pause, or NULL. */
const struct shard_failure *failures_before_pause(const struct group_slot *slot,
                                                  uint64_t topic,
                                                  int32_t partition);
/* The entry of a shard that was moved for its failures, and has not advanced since; or NULL. */
const struct shard_failure *failures_series_of(const struct group_slot *slot,
                                               uint64_t topic,
                                               int32_t partition);
/* The number of different workers on which such a shard has failed during its series. */
int32_t failures_count_workers(const struct group *group, const struct shard_failure *shard);
/* The current owner's report of a stall, or NULL. */
const struct stall_report *failures_stall_of(const struct group_slot *slot,
                                             uint64_t topic,
                                             int32_t partition);
/* Whether a report was ignored within LIMIT_FAILURE_REPORT_MS, so the group's health is unknown. */
bool failures_are_incomplete(const struct group_slot *slot);
/* The number of failing shards. O(1). */
int32_t failures_count(const struct group_slot *slot);

#endif
