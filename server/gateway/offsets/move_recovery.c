#include "server/gateway/offsets/move_recovery.h"

#include <inttypes.h>
#include <stdio.h>

#include "rpc/base/shell.h"
#include "rpc/kafka/grant.h"
#include "server/gateway/offsets/move_starts.h"

#define STEPS                                                                                  \
    "To recover skipped records, stop all members, reset the group to the move's starts, and " \
    "start them again. What they have read in these partitions from the starts on is then "    \
    "read twice. With auto.offset.reset=earliest, nothing is skipped, so do not reset."
#define SAVE_STARTS                                                                           \
    "First save the offsets of move_starts in the leader's log as starts.csv, one per line. " \
    "Take only those that follow this group's last move_cancelled."

static bool stays_in_kafka(const struct sync_task *task)
{
    const struct state *state = offset_sync_state(task->sync);
    return group_routes_kind(state, task->group_sync->name) != GROUP_ROUTE_LEAVING_ROSTER;
}

static const char *steps_of(const struct sync_task *task)
{
    return stays_in_kafka(task) ? STEPS " The reset needs " GRANT_VARIABLE "." : STEPS;
}

static const char *reset_command(struct sync_task *task)
{
    struct span group = task->group_sync->name;
    if (stays_in_kafka(task)) {
        return sync_task_format(task,
                                "kafka-consumer-groups.sh $KAFKA --group=%s --reset-offsets "
                                "--from-file=starts.csv --execute",
                                shell_value(group).text);
    }
    return sync_task_format(task, "rosterctl group import --execute %s starts.csv",
                            shell_operand(group).text);
}

/* Takes as many starts as fit into a log line, and returns them as "orders,0,17 orders,1,0". A
 * valid topic name needs no quoting. */
static const char *take_offsets(struct sync_task *task, struct reader *starts)
{
    enum { ENTRY_BYTES = LIMIT_TOPIC_NAME_BYTES + 64 };
    char *text = arena_alloc(&task->arena, OFFSET_SYNC_STARTS_BYTES + ENTRY_BYTES);
    int len = 0;
    while (reader_left(starts) > 0 && len < OFFSET_SYNC_STARTS_BYTES) {
        struct offset_batch_item start = move_starts_read(starts);
        const struct topic *topic = state_topic_by_id(offset_sync_state(task->sync), start.topic);
        if (topic == NULL) {
            continue; /* deleted during the move */
        }
        len += snprintf(text + len, ENTRY_BYTES, "%s%.*s,%" PRIu64 ",%" PRId64, len == 0 ? "" : " ",
                        (int)topic->name.len, (const char *)topic->name.data, start.value.partition,
                        start.value.offset);
    }
    return text;
}

void move_recovery_warn_of_risk(struct sync_task *task)
{
    if (task->note != NULL) {
        sync_task_add_caveat(task, "A move stores the missing offsets, unless you cancel it.");
        sync_task_add_caveat(task, sync_task_format(task, "%s.", task->note));
    }
}

/* The command comes last, so that it can be copied. */
static const char *steps_with_command(struct sync_task *task)
{
    struct reader starts = move_starts_entries(task);
    const char *offsets = take_offsets(task, &starts);
    bool has_all = reader_left(&starts) == 0;
    if (!has_all) {
        return sync_task_format(task, "%s %s Run: %s", steps_of(task), SAVE_STARTS,
                                reset_command(task));
    }
    return sync_task_format(task, "%s Run: echo %s | xargs -n1 >starts.csv && %s", steps_of(task),
                            offsets, reset_command(task));
}

/* There is no rate limit, since the response may be lost, and nothing else remains of the
 * starts. */
static void log_starts(struct sync_task *task)
{
    struct reader starts = move_starts_entries(task);
    struct log_text name;
    struct log_sentence command;
    const char *group = log_text(&name, task->group_sync->name);
    log_event(LOG_LEVEL_WARN, "move_cancelled group=%s advice=\"%s %s\" command=\"%s\"", group,
              steps_of(task), SAVE_STARTS,
              log_command(&command, span_from_cstr(reset_command(task))));
    while (reader_left(&starts) > 0) {
        const char *offsets = take_offsets(task, &starts);
        log_event(LOG_LEVEL_WARN, "move_starts group=%s offsets=\"%s\"", group, offsets);
    }
}

void move_recovery_report(struct sync_task *task, bool is_dry_run)
{
    const char *partitions = move_starts_partitions(task);
    if (partitions == NULL) {
        return;
    }
    sync_task_add_caveat(task, sync_task_format(task, "%s.", move_starts_risk(task, partitions)));
    /* After a dry run the move goes on, and the reset would only rewind the group. So it does if
     * this node has lost its leadership. */
    if (!is_dry_run && !task->is_cancelled) {
        sync_task_add_caveat(task, steps_with_command(task));
        log_starts(task);
    }
}
