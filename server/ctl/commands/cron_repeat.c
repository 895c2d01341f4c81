/* rosterctl cron run: requests a repeat with a seek to the job's next stage (work/cron_job.h).
 *
 * The seek requires the offset that this command has read. So it neither rewinds a job that has
 * begun another run meanwhile, nor repeats a run twice for two operators. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/seek_plan.h"
#include "server/ctl/commands/shard_describe.h"
#include "server/ctl/commands/shard_order.h"
#include "server/ctl/work/cron.h"
#include "server/ctl/work/cron_job.h"
#include "server/system/clock.h"

/* Gets the rows of the group's shards, or only that of [shard] if it is not NULL. */
static enum ctl_status fetch_rows(struct ctl *ctl,
                                  const char *group,
                                  const char *shard,
                                  json_t **rows)
{
    if (shard != NULL) {
        json_t *row = NULL;
        enum ctl_status status = shard_describe_fetch(ctl->client, group, shard, &row);
        *rows = json_pack("[o*]", row);
        return status;
    }

    char *path = client_path("/v1/groups/", group, "/shards?sort=partition");
    json_t *response;
    enum ctl_status status = client_pages(ctl->client, path, "shards", &response);
    *rows = json_incref(json_object_get(response, "shards"));
    shard_order_by_name(*rows);
    json_decref(response);
    free(path);
    return status;
}

/* Returns why the last run of the shard in [row] cannot be repeated, or NULL. */
static const char *refusal_of(const json_t *row)
{
    const json_t *job = json_object_get(row, "cron");
    int64_t offset = ctl_integer(row, "committed");
    if (job == NULL) {
        return "it is not a cron job, or has no past run";
    }
    if (ctl_text_is(job, "status", "running") || ctl_text_is(job, "status", "overrunning")) {
        return "it is running";
    }
    if (ctl_text_is(job, "status", "paused")) {
        return "it is paused; see rosterctl group resume";
    }
    bool is_scheduled = json_is_string(json_object_get(job, "next_run_at"));
    bool is_owner_away = ctl_text_is(row, "status", "unowned");
    if (!is_scheduled || is_owner_away) {
        return "it is unowned; a worker must have it first";
    }

    if (json_is_null(json_object_get(job, "last_run_at"))) {
        return "it has no past run";
    }
    /* The stored time is then that of the decision to skip, and the last run's is lost. */
    if (ctl_text_is(job, "result", "missed")) {
        return "it has no past run on record, because its last time was missed";
    }
    /* The tolerance is that of a worker's warning clock_behind (work/cron_job.c). */
    int64_t last_run_s = offset / 1000;
    if (last_run_s > clock_wall_ms() / 1000 + CRON_LATE_S) {
        return "its last run is recorded in the future; see rosterctl doctor";
    }
    if (cron_job_stage(offset) != CRON_STAGE_OVER) {
        return "a repeat is about to start";
    }
    if (!cron_job_can_repeat(offset)) {
        return "its last run has been repeated too often";
    }
    return NULL;
}

/* While a job runs, its result is that of the run before, which is no longer the last. */
static bool is_unsuccessful(const json_t *job)
{
    if (ctl_text_is(job, "status", "running")) {
        return false;
    }
    const char *result = ctl_text(job, "result");
    return cron_job_is_failure(result) || strcmp(result, "interrupted") == 0;
}

/* Returns the rows to repeat. Reports each that is wanted but refused, or else that none is. */
static json_t *select_rows(const char *group, json_t *rows, bool is_named)
{
    json_t *selected = json_array();
    bool is_any_wanted = false;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        if (!is_named && !is_unsuccessful(json_object_get(row, "cron"))) {
            continue;
        }
        is_any_wanted = true;
        const char *refusal = refusal_of(row);
        if (refusal == NULL) {
            json_array_append(selected, row);
        } else {
            ctl_error("cannot run %s: %s", ctl_text(row, "shard"), refusal);
        }
    }

    if (!is_any_wanted) {
        ctl_error(
            "group %s has no cron job whose last run has failed or was interrupted; see rosterctl "
            "cron list. To repeat another run, name its shard",
            group);
    }
    return selected;
}

static json_t *plan_of(const json_t *rows)
{
    json_t *plan = json_array();
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        json_int_t offset = ctl_integer(row, "committed");
        json_t *entry = seek_plan_add(plan, row, offset + CRON_STAGE_REQUESTED - CRON_STAGE_OVER);
        json_object_set_new(entry, "if_offset", json_integer(offset));
        json_object_set_new(entry, "kind", json_string("cron"));
        json_object_set(entry, "metadata", json_object_get(row, "text"));
    }
    return plan;
}

/* Prints the first [count] of [rows]. */
static void print_requested(const struct ctl *ctl,
                            const char *group,
                            const json_t *rows,
                            size_t count)
{
    json_t *runs = json_array();
    for (size_t i = 0; i < count; i++) {
        const json_t *row = json_array_get(rows, i);
        const char *shard = ctl_text(row, "shard");
        if (ctl->is_json) {
            const char *time = ctl_text(json_object_get(row, "cron"), "last_run_at");
            json_array_append_new(runs, json_pack("{ss ss}", "shard", shard, "scheduled_at", time));
        } else {
            const char *time = ctl_time(row, "committed"); /* the offset is in milliseconds */
            terminal_print("%s: the run of %s will be repeated\n", shard, time);
        }
    }

    json_t *result = json_pack("{ss so}", "group", group, "runs", runs);
    if (ctl->is_json) {
        ctl_print_json(result);
    }
    json_decref(result);
}

static enum ctl_status request_repeats(struct ctl *ctl, const char *group, const json_t *rows)
{
    size_t done_count;
    json_t *plan = plan_of(rows);
    ctl->group_seek.lacks_remove_owner = true;
    enum ctl_status status = seek_plan_apply(ctl, group, plan, &done_count);
    json_decref(plan);
    if (done_count == 0) {
        return status;
    }

    print_requested(ctl, group, rows, done_count);
    if (status != CTL_OK) {
        ctl_error("requested only %zu of %zu runs; repeat the command for the rest", done_count,
                  json_array_size(rows));
        return CTL_UNKNOWN;
    }
    return CTL_OK;
}

enum ctl_status cron_repeat_run(struct ctl *ctl, int argc, char **argv)
{
    const char *group = argv[0];
    const char *shard = argc > 1 ? argv[1] : NULL;
    json_t *rows = NULL;
    enum ctl_status status = fetch_rows(ctl, group, shard, &rows);
    if (status == CTL_OK) {
        json_t *selected = select_rows(group, rows, shard != NULL);
        if (json_array_size(selected) > 0) {
            status = request_repeats(ctl, group, selected);
        } else {
            status = CTL_REJECTED;
        }
        json_decref(selected);
    }
    json_decref(rows);
    return status;
}
