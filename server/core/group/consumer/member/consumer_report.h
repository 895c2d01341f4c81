/* Tracks the partitions that a client reports as owned, and which assignments it has acknowledged.
 *
 * A client installs all partitions of a response at once, but the response may be lost, R13 (lost
 * responses). So the leader stores in the member session the highest owner epoch of any partition
 * that the client has reported. */
#ifndef SERVER_CORE_GROUP_CONSUMER_MEMBER_CONSUMER_REPORT_H
#define SERVER_CORE_GROUP_CONSUMER_MEMBER_CONSUMER_REPORT_H

#include "server/core/group/runtime/runtime.h"
#include "server/core/state/ranges/range_set.h"

/* The client's view of its assignment, as sent in a request. */
struct consumer_report {
    int32_t epoch; /* the request's member epoch; 0 for the classic protocol */
    bool is_given; /* if false, the client may own everything that it was assigned */
    struct range_set partitions;
    enum client_library library;
};

/* Merges a client's list of partitions into ranges. */
struct consumer_report_list {
    struct range *ranges;
    int32_t count;
};
/* Allocates space for [max] partitions. */
void consumer_report_begin(struct consumer_report_list *list, struct arena *arena, size_t max);
/* Skips a deleted topic (NULL) and out-of-range partition numbers. */
void consumer_report_add(struct consumer_report_list *list,
                         const struct topic *topic,
                         const int32_t *partitions,
                         int32_t count);

/* How many partitions a ConsumerGroupHeartbeat lists, including duplicates. */
size_t consumer_report_count(const struct consumer_group_heartbeat_request *request);
/* The same partitions as a set, which is computed once and kept in the request's arena. */
struct range_set consumer_report_of(struct coordinator *c, struct request *req);
/* Whether it lists a partition of a deleted topic, which that set leaves out. */
bool consumer_report_has_deleted_topic(const struct state *state,
                                       const struct consumer_group_heartbeat_request *request);

/* Records the assignments that a heartbeat acknowledges. */
void consumer_report_acknowledge(struct coordinator *c,
                                 struct client_progress *progress,
                                 const struct member *member,
                                 struct request *req);
/* The member's partitions that its client has not acknowledged, without deleted topics. */
struct range_set consumer_report_unacknowledged(const struct state *state,
                                                const struct client_progress *progress,
                                                const struct member *member,
                                                struct arena *arena);
/* Whether the response to this heartbeat repeats the assignment, because the client has not
 * acknowledged it. A silent client may or may not have received it, so the leader repeats it at the
 * 1st, 2nd, 4th, 8th heartbeat, and so on. */
bool consumer_report_needs_resend(struct coordinator *c,
                                  struct client_progress *progress,
                                  const struct member *member);
/* Whether the leader must ask the client for its partitions. A client lists them only when they
 * change. If it never received those that it must revoke, nothing changes, and the revocation would
 * last until the rebalance timeout. Only a member at the group's assignment epoch is asked. Call it
 * once for each heartbeat with the member's current epoch. */
bool consumer_report_is_overdue(struct consumer_session *session,
                                const struct group *group,
                                const struct member *member,
                                const struct request *req);

#endif
