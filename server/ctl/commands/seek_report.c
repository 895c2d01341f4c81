#include "server/ctl/commands/seek_report.h"

#include <stdlib.h>

#include "rpc/base/shell.h"
#include "server/ctl/cli/suggestion.h"
#include "server/ctl/cli/table.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/shard_filter.h"
#include "server/ctl/commands/group_members.h"
#include "server/ctl/commands/seek_plan.h"
#include "server/ctl/commands/shard_order.h"

/* As seek_plan_cursor(), for the position that the seek replaces. */
static const char *previous_cursor(const json_t *item)
{
    if (json_object_get(item, "previous_start_timestamp_ms") != NULL) {
        return ctl_time(item, "previous_start_timestamp_ms");
    }
    return json_string_value(json_object_get(item, "previous_cursor"));
}

/* Without an offset, the only metadata is the group's start time. */
static bool was_at_start_time(const json_t *item)
{
    bool had_offset = json_is_integer(json_object_get(item, "previous"));
    return !had_offset && json_string_length(json_object_get(item, "previous_metadata")) > 0;
}

/* A seek cannot remove an offset, so a shard that had none gets the position at which it would have
 * begun, if the server knows that. */
static bool can_undo(const json_t *item)
{
    bool had_offset = json_is_integer(json_object_get(item, "previous"));
    bool has_known_start = json_is_integer(json_object_get(item, "initial_offset"));
    return had_offset || has_known_start || was_at_start_time(item);
}

static void add_undo(json_t *rows, const json_t *item)
{
    bool had_offset = json_is_integer(json_object_get(item, "previous"));
    bool sets_cursor = seek_plan_cursor(item) != NULL;
    json_int_t offset = ctl_integer(item, had_offset ? "previous" : "initial_offset");
    json_t *row = seek_plan_add(rows, item, offset);
    json_t *metadata = json_object_get(item, "previous_metadata");
    if (json_string_length(metadata) > 0) {
        json_object_set(row, "metadata", metadata);
        json_object_set(row, "kind", json_object_get(item, "previous_kind"));
    }
    if (sets_cursor && previous_cursor(item) == NULL) {
        json_object_set_new(row, "discard_cursor", json_true());
    }
    if (ctl_is_true(item, "previous_finished")) {
        json_object_set_new(row, "finished", json_true());
    }
}

/* Returns the replaced offsets as an input for `group import`. */
static json_t *undo_of(const json_t *plan)
{
    json_t *rows = json_array();
    for (size_t i = 0; i < json_array_size(plan); i++) {
        if (can_undo(json_array_get(plan, i))) {
            add_undo(rows, json_array_get(plan, i));
        }
    }
    return json_pack("{so}", "offsets", rows);
}

/* Returns TOPIC/SHARD of each shard that the undo leaves out, or NULL if there is none. */
static json_t *not_in_undo(const json_t *plan)
{
    json_t *shards = json_array();
    for (size_t i = 0; i < json_array_size(plan); i++) {
        const json_t *row = json_array_get(plan, i);
        if (!can_undo(row)) {
            json_array_append_new(
                shards, json_sprintf("%s/%s", ctl_text(row, "topic"), seek_plan_shard(row)));
        }
    }
    if (json_array_size(shards) == 0) {
        json_decref(shards);
        return NULL;
    }
    return shards;
}

void seek_report_print_import(const struct ctl *ctl, const char *group, const json_t *export)
{
    const json_t *rows = json_object_get(export, "offsets");
    const json_t *started = json_object_get(export, "started");
    struct buf line = BUF_EMPTY;
    shell_put(&line, "rosterctl group import --execute");
    suggestion_put_connection(&line, ctl);
    if (group[0] == '-') {
        shell_put(&line, " --"); /* the name would be taken for an option */
    }
    shell_put_word(&line, span_from_cstr(group));
    terminal_print("\n%.*s - <<'EOF'\n{\"offsets\": [\n", (int)line.len, (const char *)line.data);
    buf_close(&line);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        terminal_print_json(stdout, json_array_get(rows, i), JSON_ENSURE_ASCII);
        terminal_print("%s\n", i + 1 < json_array_size(rows) ? "," : "");
    }
    terminal_print("]");
    if (started != NULL) {
        terminal_print(", \"started\": ");
        terminal_print_json(stdout, started, JSON_ENSURE_ASCII);
    }
    const json_t *start_times = json_object_get(export, "start_timestamp_ms");
    if (start_times != NULL) {
        terminal_print(", \"start_timestamp_ms\": ");
        terminal_print_json(stdout, start_times, JSON_ENSURE_ASCII);
    }
    terminal_print("}\nEOF\n");
}

static void print_not_in_undo(const json_t *plan)
{
    json_t *shards = not_in_undo(plan);
    if (shards == NULL) {
        return;
    }
    terminal_print(
        "An undo cannot restore these shards, because they had no offset, and Roster does not know "
        "where they would have begun:\n");
    for (size_t i = 0; i < json_array_size(shards); i++) {
        terminal_print("  %s\n", json_string_value(json_array_get(shards, i)));
    }
    json_decref(shards);
}

static void print_undo(const struct ctl *ctl, const char *group, const json_t *plan)
{
    json_t *undo = undo_of(plan);
    const json_t *rows = json_object_get(undo, "offsets");
    size_t count = json_array_size(rows);
    if (count > 0) {
        terminal_print("To undo this%s, run:\n",
                       count < json_array_size(plan) ? " for the other shards" : "");
        seek_report_print_import(ctl, group, undo);
    }
    json_decref(undo);
}

static bool has_cursors(const json_t *plan)
{
    for (size_t i = 0; i < json_array_size(plan); i++) {
        const json_t *row = json_array_get(plan, i);
        if (seek_plan_cursor(row) != NULL || previous_cursor(row) != NULL) {
            return true;
        }
    }
    return false;
}

/* [cursor] is NULL if the position is the offset. */
static void position_cell(struct ctl_table *table, const char *cursor, const char *offset)
{
    table_cell(table, cursor != NULL ? cursor : offset);
}

static void print_table(const char *group, const json_t *plan)
{
    struct ctl_table table;
    if (has_cursors(plan)) {
        table_open(&table, "+GROUP TOPIC SHARD ~OLD-POSITION ~NEW-POSITION");
    } else if (seek_plan_has_names(plan)) {
        table_open(&table, "GROUP TOPIC SHARD OLD-OFFSET NEW-OFFSET");
    } else {
        table_open(&table, "GROUP TOPIC PARTITION OLD-OFFSET NEW-OFFSET");
    }
    for (size_t i = 0; i < json_array_size(plan); i++) {
        const json_t *row = json_array_get(plan, i);
        table_cell(&table, group);
        table_cell(&table, ctl_text(row, "topic"));
        table_cell(&table, seek_plan_shard(row));
        position_cell(&table, previous_cursor(row), ctl_text(row, "previous"));
        position_cell(&table, seek_plan_cursor(row), ctl_text(row, "offset"));
    }
    table_print(&table);
    table_close(&table);
}

struct owners_search {
    json_t *sought; /* its keys are the seek's shards */
    json_t *owners; /* by member id, an array of its other shards */
};

static void take_owners(void *ctx, json_t *page)
{
    const struct owners_search *search = ctx;
    size_t i;
    const json_t *row;
    json_array_foreach(json_object_get(page, "shards"), i, row)
    {
        const json_t *owner = json_object_get(row, "owner");
        if (json_is_object(owner) && ctl_is_true(search->sought, ctl_text(row, "shard"))) {
            json_object_set_new(search->owners, ctl_text(owner, "member_id"), json_array());
        }
    }
}

static void take_other_shards(void *ctx, json_t *page)
{
    const struct owners_search *search = ctx;
    size_t i;
    const json_t *row;
    json_array_foreach(json_object_get(page, "shards"), i, row)
    {
        json_t *others =
            json_object_get(search->owners, ctl_text(json_object_get(row, "owner"), "member_id"));
        if (others != NULL && !ctl_is_true(search->sought, ctl_text(row, "shard"))) {
            json_array_append(others, json_object_get(row, "shard"));
        }
    }
}

/* [path] is that of all the group's shards. */
static enum ctl_status find_other_shards(struct ctl *ctl,
                                         const char *path,
                                         struct owners_search *search)
{
    struct client_visitor visitor = {take_other_shards, search};
    if (json_object_size(search->owners) > SHARD_FILTER_MAX) {
        return client_visit_pages(ctl->client, path, visitor);
    }
    enum ctl_status status = CTL_OK;
    char *query = client_path(path, "", "&member=");
    const char *id;
    const json_t *unused;
    json_object_foreach(search->owners, id, unused)
    {
        if (status == CTL_OK) {
            char *of_member = client_path(query, id, "");
            status = client_visit_pages(ctl->client, of_member, visitor);
            free(of_member);
        }
    }
    free(query);
    return status;
}

/* Fills [owners] with the owners of the seek's shards, each with an array of its other shards. */
static enum ctl_status find_owners(struct ctl *ctl,
                                   const struct seek_report *report,
                                   json_t *owners)
{
    struct owners_search search = {.sought = json_object(), .owners = owners};
    size_t i;
    const json_t *row;
    json_array_foreach(report->rows, i, row)
    {
        json_t *id = json_sprintf("%s/%s", ctl_text(row, "topic"), seek_plan_shard(row));
        json_object_set_new(search.sought, json_string_value(id), json_true());
        json_decref(id);
    }

    char *path = client_path("/v1/groups/", report->group, "/shards?sort=partition");
    struct shard_filter filter = {path, "shards", .ids = search.sought};
    enum ctl_status status =
        shard_filter_visit(ctl->client, filter, (struct client_visitor){take_owners, &search});
    if (status == CTL_OK) {
        status = find_other_shards(ctl, path, &search);
    }
    const char *id;
    json_t *others;
    json_object_foreach(owners, id, others)
    {
        shard_order_by_name(others);
    }
    json_decref(search.sought);
    free(path);
    return status;
}

static void print_owners(const struct ctl *ctl, const char *group, json_t *owners)
{
    if (owners == NULL) {
        return;
    }
    json_t *index = group_members_fetch_index(ctl->client, group);
    const char *id;
    json_t *others;
    json_object_foreach(owners, id, others)
    {
        terminal_print("This would remove %s, which %s", group_members_lookup(index, id),
                       json_array_size(others) == 0 ? "has no other shard" : "also loses");
        for (size_t i = 0; i < json_array_size(others); i++) {
            terminal_print("%s %s", i == 0 ? "" : ",",
                           json_string_value(json_array_get(others, i)));
        }
        terminal_print(".\n");
    }
    json_decref(index);
    if (json_object_size(owners) > 0) {
        terminal_print(
            "A removed member cannot commit, so its work since the last commit is repeated.\n"
            "A hung worker's process is killed. A hung Kafka consumer must be restarted.\n");
    }
}

/* Outside a stream, the server cannot know before the first save whether a worker uses the time. */
static void print_lost_start_times(const json_t *plan)
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(plan); i++) {
        const json_t *row = json_array_get(plan, i);
        if (was_at_start_time(row) && seek_plan_cursor(row) == NULL) {
            count++;
        }
    }
    if (count > 0) {
        terminal_print("Shards in which the offset replaces the group's start time: %zu.\n", count);
    }
}

static void print_unfinished_ancestors(const json_t *ancestors)
{
    if (json_array_size(ancestors) == 0) {
        return;
    }
    terminal_print("The group has not finished these ancestors, and reads them first:\n");
    for (size_t i = 0; i < json_array_size(ancestors); i++) {
        const json_t *row = json_array_get(ancestors, i);
        terminal_print("  %s/%s\n", ctl_text(row, "topic"), seek_plan_shard(row));
    }
    terminal_print(
        "To skip one that was processed elsewhere, import a row for it with \"offset\": 0 and "
        "\"finished\": true.\n");
}

static void print_text(const struct ctl *ctl, const struct seek_report *report, json_t *owners)
{
    size_t paused = 0;
    for (size_t i = 0; i < json_array_size(report->rows); i++) {
        if (ctl_is_true(json_array_get(report->rows, i), "stays_paused")) {
            paused++;
        }
    }
    print_table(report->group, report->rows);
    terminal_print("\n");
    print_unfinished_ancestors(report->unfinished_ancestors);
    print_lost_start_times(report->rows);
    if (paused > 0) {
        terminal_print("Shards that stay paused until rosterctl group resume: %zu.\n", paused);
    }
    print_not_in_undo(report->rows);
    if (report->is_done) {
        if (report->is_new) {
            terminal_print("Group %s was created.\n", report->group);
        }
        terminal_print("The offsets are set.\n");
        print_undo(ctl, report->group, report->rows);
        return;
    }
    if (report->is_new) {
        terminal_print("Group %s does not exist and would be created; see rosterctl group list.\n",
                       report->group);
    } else if (report->has_members) {
        terminal_print("The group has members, so the shards will be paused for the change.\n");
    }
    print_owners(ctl, report->group, owners);
    terminal_print("Nothing was changed. Add --execute to set these offsets.\n");
}

enum ctl_status seek_report_print(struct ctl *ctl, const struct seek_report *report)
{
    json_t *owners = NULL;
    enum ctl_status status = CTL_OK;
    bool previews_removal = ctl->group_seek.removes_owner && !report->is_done;
    if (previews_removal && report->has_members) {
        owners = json_object();
        status = find_owners(ctl, report, owners);
    }

    if (status == CTL_OK && ctl->is_json) {
        json_t *json =
            json_pack("{sb sb sO so so* sO* sO*}", "executed", report->is_done, "creates_group",
                      report->is_new, "offsets", report->rows, "undo", undo_of(report->rows),
                      "not_in_undo", not_in_undo(report->rows), "removed_owners", owners,
                      "unfinished_ancestors", report->unfinished_ancestors);
        ctl_print_json(json);
        json_decref(json);
    } else if (status == CTL_OK) {
        print_text(ctl, report, owners);
    }
    json_decref(owners);
    return status;
}
