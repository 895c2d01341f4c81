/* The offsets that `group seek` or `group import` is to set. A plan is a JSON array of objects with
 * "topic", "partition", "offset" and perhaps other fields of a seek's entry. "cursor" or
 * "start_timestamp_ms" may replace the offset. The row of a named shard may have its "name", which
 * then counts instead of the partition. */
#ifndef SERVER_CTL_COMMANDS_SEEK_PLAN_H
#define SERVER_CTL_COMMANDS_SEEK_PLAN_H

#include "server/ctl/ctl.h"

/* Reads an offset or a partition. Returns -1 if [text] is not made of digits, or is too large. */
json_int_t seek_plan_number(const char *text);

/* What Roster calls the shard of [row] within its topic: its name, or else its number. */
const char *seek_plan_shard(const json_t *row);
/* Returns the shards of [rows] as new ids of a shard_filter. */
json_t *seek_plan_ids(const json_t *rows);

/* The cursor of [row], an item of a response, or else its start time, or NULL. A time is valid
 * until the next ctl_time(). */
const char *seek_plan_cursor(const json_t *row);

/* Adds an offset for the partition of [row], an item of a list of the admin port. Returns what it
 * has added, which belongs to the plan. */
json_t *seek_plan_add(json_t *plan, const json_t *row, json_int_t offset);

/* Validates the whole plan with a dry run, applies it if --execute was given, and prints the old
 * and new offsets and the undo. A large plan takes several seeks, each of which is atomic. */
enum ctl_status seek_plan_run(struct ctl *ctl, const char *group, json_t *plan);
/* Only checks the plan, and removes the rows that seek_plan_run() would leave out. */
enum ctl_status seek_plan_check(struct ctl *ctl, const char *group, json_t *plan);
/* Applies the plan without a dry run, and prints only errors. [*done_count] is the number of
 * offsets that were set, which are the first of the plan. */
enum ctl_status seek_plan_apply(struct ctl *ctl,
                                const char *group,
                                const json_t *plan,
                                size_t *done_count);
/* Waits for the group's latest seek and prints it likewise, or with --cancel cancels it. */
enum ctl_status seek_plan_run_latest(struct ctl *ctl, const char *group);

#endif
