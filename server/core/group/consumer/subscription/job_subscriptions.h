/* A group's subscriptions as assignor input: resolved to topic ids and deduplicated into
 * classes. */
#ifndef SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_JOB_SUBSCRIPTIONS_H
#define SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_JOB_SUBSCRIPTIONS_H

#include "rpc/base/arena.h"
#include "server/core/assignor/assignor.h"
#include "server/core/group/consumer/subscription/assignable_shards.h"

struct group;
struct state;

struct job_subscriptions {
    uint64_t *topics; /* topic.id of all topics that exist and have a subscriber, ascending */
    int32_t topics_count;
    /* For each of them, the start that its oldest worker asks for; GROUP_START_UNSET: no worker
     * subscribes. NULL in a group without workers. */
    enum group_start *starts;
    struct assignor_subscription *classes; /* each is a list of indices into [topics] */
    int32_t classes_count;
    int32_t *class_of;                   /* per member, in the order of the group */
    int32_t votes[ASSIGNOR_WEIGHTED];    /* how many members ask for each assignor_kind */
    bool has_missed;                     /* a member names a topic that does not exist */
    struct assignable_shards assignable; /* the assignable partitions of [topics] */
    bool *is_taken;                      /* cleared on free (subscription_scan.h); may be NULL */
    struct arena arena;                  /* holds the arrays above */
    struct subscriptions_cursor *cursor; /* NULL once complete */
};

struct job_subscriptions *job_subscriptions_new(const struct group *group);
void job_subscriptions_free(struct job_subscriptions *subscriptions); /* accepts NULL */
/* Processes about [max] names, topics and shards, and returns the work done. It may overshoot by
 * the matches of one regex. Members and subscriptions must not change between calls. A topic
 * created or deleted meanwhile may or may not be in the result. */
int64_t job_subscriptions_continue(struct job_subscriptions *subscriptions,
                                   const struct state *state,
                                   const struct group *group,
                                   int64_t max);

#endif
