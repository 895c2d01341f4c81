/* The accounted size of the state in bytes, which coordinator.max.state.bytes limits.
 *
 * A row counts as a fixed overhead plus the length of its strings. That is an upper bound on its
 * size in a snapshot, and approximates the leader's memory. Sizes depend only on the replicated
 * state, so they are the same on all nodes and after a restart. Node registrations and the
 * histories of rebalances and owners are excluded, since they have limits of their own. */
#ifndef SERVER_CORE_STATE_STATE_SIZE_H
#define SERVER_CORE_STATE_STATE_SIZE_H

#include "server/core/state/security/acl.h"
#include "server/core/state/state.h"

enum {
    STATE_SIZE_TOPIC = 256,
    STATE_SIZE_PARTITION = 56,      /* including a lineage, which it may get at any time */
    STATE_SIZE_LABELS = 1792,       /* extra per named topic */
    STATE_SIZE_LABEL = 56,          /* extra per partition of a named topic */
    STATE_SIZE_REQUIREMENTS = 8704, /* extra per topic in which a shard requires labels */
    STATE_SIZE_REQUIREMENT = 12,    /* extra per partition of such a topic */
    STATE_SIZE_ACL = 160,
    STATE_SIZE_QUOTA = 192, /* an entity with its quotas */
    STATE_SIZE_GROUP = 384,
    STATE_SIZE_OFFSET = 64,
    STATE_SIZE_TEXT = 48,     /* offset metadata, a regex or a staged part */
    STATE_SIZE_MEMBER = 512,  /* also a pending member id */
    STATE_SIZE_WORKER = 512,  /* extra per worker, for its lease, loads, warm-up and plan */
    STATE_SIZE_PROTOCOL = 32, /* of a member */
    STATE_SIZE_NAME = 16,     /* a topic that is subscribed to by name or by regex */
    STATE_SIZE_RANGE = 128,   /* a partition range in a consumer group */
    STATE_SIZE_OWNER = 12,    /* each partition in such a range */
    STATE_SIZE_USER = 256,
    STATE_SIZE_RULE = 96, /* a setting, pause, pin or drain */
    STATE_SIZE_SEEK = 320,
    STATE_SIZE_SEEK_SHARD = 80,
};

static inline int64_t state_size_of_topic(struct span name, int64_t partitions)
{
    return STATE_SIZE_TOPIC + (int64_t)name.len + partitions * STATE_SIZE_PARTITION;
}

static inline int64_t state_size_of_requirements(int64_t partitions)
{
    return STATE_SIZE_REQUIREMENTS + partitions * STATE_SIZE_REQUIREMENT;
}

static inline int64_t state_size_of_acl(const struct acl *acl)
{
    return STATE_SIZE_ACL + (int64_t)(acl->name.len + acl->principal.len + acl->host.len);
}

static inline int64_t state_size_of_rule(const struct policy_rule *rule)
{
    return STATE_SIZE_RULE + (int64_t)(rule->text.len + rule->user.len);
}

/* The whole state. */
static inline uint64_t state_size_total(const struct state_totals *totals)
{
    return (uint64_t)(totals->stored_size + totals->members_size);
}

/* A group without members and offsets. */
static inline int64_t state_size_of_group(struct span name)
{
    return STATE_SIZE_GROUP + (int64_t)name.len;
}

static inline int64_t state_size_of_text(size_t len)
{
    return len == 0 ? 0 : STATE_SIZE_TEXT + (int64_t)len;
}

static inline int64_t state_size_of_offset(struct span metadata)
{
    return STATE_SIZE_OFFSET + state_size_of_text(metadata.len);
}

static inline int64_t state_size_of_row(const struct offset_row *row)
{
    return state_size_of_offset(offset_row_metadata(row));
}

static inline int64_t state_size_of_ranges(int64_t ranges, int64_t partitions)
{
    return ranges * STATE_SIZE_RANGE + partitions * STATE_SIZE_OWNER;
}

/* This and the next two functions return 0 for NULL. */
int64_t state_size_of_target(const struct consumer_target *target);
int64_t state_size_of_current(const struct current_assignment *current);
/* A member without its assignments. */
int64_t state_size_of_member(const struct member *member);
/* The same for the member that [record] would create. */
int64_t state_size_of_record(const struct record_consumer_member *record);

/* The larger of the current and the target assignment, so that reconciliation needs no additional
 * quota. */
int64_t state_size_of_assignments(const struct consumer_group *consumer);
/* A group without its name and offsets. O(regexes). */
int64_t state_size_of_members(const struct group *group);

#endif
