/* Where a group starts in shards for which it has no offset: R34 (start).
 *
 * The start is fixed once for each topic, before the group's first owner runs there. An offset
 * above 0 is stored like a committed one. Every other shard of a *started* topic begins at 0, also
 * if it is created later, so its position does not depend on who owns it first, or when.
 *
 * A stream has no numeric ends. So a start at latest also stores its time, which workers get with
 * every shard that has no offset (position.h).
 *
 * A large topic is started by several records, from its highest partitions down. The state says how
 * far they have got, so any leader completes them. */
#ifndef SERVER_CORE_STATE_GROUP_GROUP_START_H
#define SERVER_CORE_STATE_GROUP_GROUP_START_H

#include <stdint.h>

struct group;
struct state;

/* Records store these numbers. */
enum group_start { GROUP_START_UNSET, GROUP_START_EARLIEST, GROUP_START_LATEST, GROUP_STARTS };

/* "default", "earliest" or "latest". */
const char *group_start_name(enum group_start start);

/* The operator's setting. [group] may be NULL. */
enum group_start group_start_setting(const struct group *group);
/* Where the group starts in a topic that a worker is the first to subscribe to. The operator's
 * setting wins over the worker's `start_from`. [group] may be NULL. */
enum group_start group_start_for_worker(const struct group *group, bool worker_starts_latest);

/* The start is fixed for the topic's partitions from this one on. 0: the topic is started.
 * LIMIT_PARTITIONS: its start has not begun. O(log topics). */
int32_t group_start_fixed_from(const struct group *group, uint64_t topic);

static inline bool group_start_is_fixed(const struct group *group, uint64_t topic)
{
    return group_start_fixed_from(group, topic) == 0;
}

/* The group's start time in the topic, as Unix time, or -1. O(log topics). */
int64_t group_start_time_ms(const struct group *group, uint64_t topic);
/* Orders two struct start_time by topic, for qsort(). */
int group_start_compare_times(const void *left, const void *right);

/* Whether the group must not expire, even without members and offsets: it has a setting, or a new
 * group of this name might start later in one of its topics. O(topics). */
bool group_start_keeps_group(const struct state *state, const struct group *group);

#endif
