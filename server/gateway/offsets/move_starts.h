/* Start offsets for the assigned partitions in which a moving group has no offset: R32 (moves).
 * Their next owners would begin at auto.offset.reset, which may skip records.
 *
 * The check of a move chooses the starts, and the group's route carries them through a failover.
 * The handover commits them in Kafka, in either direction, except where a member has committed by
 * then.
 *
 * A list of starts is empty, or begins with the operator's choice (1 byte, enum group_start).
 * Big-endian entries follow, in ascending order: the topic's id (8 bytes), the partition (4 bytes)
 * and the offset (8 bytes). */
#ifndef SERVER_GATEWAY_OFFSETS_MOVE_STARTS_H
#define SERVER_GATEWAY_OFFSETS_MOVE_STARTS_H

#include "rpc/base/reader.h"
#include "server/core/state/group/group_start.h"
#include "server/core/state/ranges/range_set.h"
#include "server/gateway/offsets/move_result.h"
#include "server/gateway/offsets/offset_batch.h"

/* Looks up a start for each partition of [missing], and stores the list in the task's arena. An
 * empty partition gets its log start. One with records gets what [choice] names, and rejects the
 * move if that is GROUP_START_UNSET. */
enum move_result move_starts_choose(struct sync_task *task,
                                    const struct range_set *missing,
                                    enum group_start choice,
                                    struct span *starts);
/* Rejects a [choice] that contradicts that of the move in progress. */
enum move_result move_starts_check_choice(struct sync_task *task, enum group_start choice);
/* Returns the starts of the group's route, copied into the task's arena. */
struct span move_starts_of_route(struct sync_task *task);
/* The same without the choice, for move_starts_read(). */
struct reader move_starts_entries(struct sync_task *task);
struct offset_batch_item move_starts_read(struct reader *starts);
/* Commits those starts in Kafka, where the group must be empty. It can be repeated. */
enum move_result move_starts_commit(struct sync_task *task);

/* Makes the task's later warnings name the partitions without an offset (sync_task.note). */
void move_starts_note(struct sync_task *task, const struct range_set *missing);
/* The partitions of the route's starts, for a message. NULL: it has none. */
const char *move_starts_partitions(struct sync_task *task);
/* What may happen in these partitions if the members resume without starts. */
const char *move_starts_risk(struct sync_task *task, const char *partitions);

#endif
