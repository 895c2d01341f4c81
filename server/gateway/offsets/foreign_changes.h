/* Finds the offsets of Roster's groups that another client has changed in Kafka, typically with
 * kafka-consumer-groups.sh at Kafka's address. Kafka accepts that, because its copy of the group
 * has no members, and the mirror then overwrites it.
 *
 * Such a change is logged, and kept for the health monitor. It is never applied, since a delayed
 * write of an earlier leader looks the same: R29 (mirror). Nothing here is replicated.
 *
 * A change is overwritten without a report in these cases:
 *
 *   - It arrives between the mirror's read and its write.
 *   - The partition has a commit that is not mirrored yet, and the leader is new or the group uses
 *     transactions.
 *   - A transaction commits to the partition before the next comparison.
 *   - It looks like one of the leader's own recent writes: an offset in the range of the commits
 *     that Kafka did not acknowledge, or any deletion in the group. */
#ifndef SERVER_GATEWAY_OFFSETS_FOREIGN_CHANGES_H
#define SERVER_GATEWAY_OFFSETS_FOREIGN_CHANGES_H

#include <stdint.h>

struct group;
struct kafka_group_offsets;
struct offset_batch;
struct offset_sync;
struct sync_task;

struct foreign_change {
    uint64_t topic; /* topic.id */
    int32_t partition;
    bool is_logged;
    bool is_skip;          /* it has raised the offset in Kafka */
    int64_t kafka_offset;  /* -1: deleted */
    int64_t roster_offset; /* when the change was found */
};

struct foreign_changes {
    struct foreign_change *items;
    int32_t count;
    bool has_more; /* than OFFSET_SYNC_FOREIGN_CHANGES */
};

/* The changes that no operator has repeated in Roster, or NULL if there are none. Valid until the
 * caller yields. [group] is a group.id, and may have just moved to Kafka. */
const struct foreign_changes *foreign_changes_find(struct offset_sync *sync, uint64_t group);

/* ---- For a task that has its group's lock ---- */

/* Compares Kafka's response with what Roster has written there. May yield. Returns for how many of
 * the group's offsets the response has an entry. */
uint32_t foreign_changes_compare(struct sync_task *task, const struct kafka_group_offsets *offsets);

/* Notes that Kafka has the offsets of [batch]. */
void foreign_changes_expect(struct sync_task *task, const struct offset_batch *batch);
/* The same for all of the group's offsets that are mirrored. May yield. Returns their number. */
uint32_t foreign_changes_expect_mirrored(struct sync_task *task);
/* Notes a write of [batch] that Kafka has not acknowledged, and may yet apply. */
void foreign_changes_expect_delayed(struct sync_task *task, const struct offset_batch *batch);
/* Notes that Roster itself deletes the group in Kafka, or some of its offsets. */
void foreign_changes_expect_deletion(struct sync_task *task);

/* ---- Upkeep ---- */

/* Drops the changes that have been repeated in Roster. Call before each commit, which could hide
 * the effect of a seek. */
void foreign_changes_review(struct offset_sync *sync, const struct group *group);
/* Drops all that is known about the group with this id, or about every group. */
void foreign_changes_forget(struct offset_sync *sync, uint64_t group);
void foreign_changes_forget_all(struct offset_sync *sync);
/* A task for the whole term, which drops what has become obsolete. */
void foreign_changes_expire(struct sync_task *task);

#endif
