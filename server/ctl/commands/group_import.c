/* rosterctl group import: sets the offsets and starts that `group export` has saved, or the offsets
 * in a CSV file (offsets_csv.h). */
#include <stdlib.h>
#include <string.h>

#include "rpc/base/text_file.h"
#include "server/config/endpoint.h"
#include "server/ctl/cli/input.h"
#include "server/ctl/cli/interrupt.h"
#include "server/ctl/cli/preview.h"
#include "server/ctl/client/shard_filter.h"
#include "server/ctl/commands/offsets_csv.h"
#include "server/ctl/commands/offsets_json.h"
#include "server/ctl/commands/seek_plan.h"

static bool parse(const char *name,
                  struct span text,
                  const char *group,
                  const struct offsets_file *file)
{
    if (!input_check_text(name, text)) {
        return false;
    }
    struct span content = endpoint_trim(text_file_skip_mark(text));
    if (content.len > 0 && content.data[0] == '{') {
        return offsets_json_read(name, text, file);
    }
    return offsets_csv_read(name, text, group, file->plan);
}

static bool read_file(const char *name, const char *group, const struct offsets_file *file)
{
    struct buf text = BUF_EMPTY;
    bool is_valid = input_read(name, &text);
    if (is_valid) {
        is_valid = parse(name, buf_span(&text), group, file);
    }
    buf_close(&text);

    size_t positions = json_array_size(file->plan) + json_array_size(file->at_start);
    if (is_valid && positions + json_array_size(file->started) == 0) {
        ctl_error("%s has no offsets for the group %s", name, group);
        return false;
    }
    return is_valid;
}

/* Appends the rows of the group's present offsets to [rows]. A missing group has none. [ids] is
 * as in a shard_filter. */
static enum ctl_status fetch_present(struct ctl *ctl, const char *group, json_t *ids, json_t *rows)
{
    json_t *response = NULL;
    char *path = client_path("/v1/groups/", group, "/offsets");
    struct shard_filter filter = {path, "offsets", "GROUP_ID_NOT_FOUND", .ids = ids};
    enum ctl_status status = shard_filter_pages(ctl->client, filter, &response);
    json_array_extend(rows, json_object_get(response, "offsets"));
    json_decref(response);
    free(path);
    return status;
}

/* Returns a new object with the [starts] by their topic. */
static json_t *index_by_topic(const json_t *starts)
{
    json_t *index = json_object();
    for (size_t i = 0; i < json_array_size(starts); i++) {
        json_t *start = json_array_get(starts, i);
        json_object_set(index, ctl_text(start, "topic"), start);
    }
    return index;
}

/* Returns TOPIC/SHARD as a new string. */
static json_t *shard_id_of(const json_t *row)
{
    return json_sprintf("%s/%s", ctl_text(row, "topic"), seek_plan_shard(row));
}

/* Returns a new object with the rows by TOPIC/SHARD. */
static json_t *index_by_shard(const json_t *rows)
{
    json_t *index = json_object();
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *id = shard_id_of(json_array_get(rows, i));
        json_object_set(index, json_string_value(id), json_array_get(rows, i));
        json_decref(id);
    }
    return index;
}

/* [row] is one of the group's present offsets. */
static bool has_moved(const json_t *row)
{
    bool has_offset = json_is_integer(json_object_get(row, "committed"));
    bool has_cursor = has_offset && seek_plan_cursor(row) != NULL;
    return ctl_integer(row, "committed") > 0 || has_cursor || ctl_is_true(row, "finished");
}

/* Adds to the plan those shards that were at their start in the export, and have moved since. The
 * others need no stored offset, and may be gone. */
static enum ctl_status plan_rewinds(struct ctl *ctl,
                                    const char *group,
                                    const struct offsets_file *file)
{
    json_t *present = json_array();
    json_t *ids = seek_plan_ids(file->at_start);
    enum ctl_status status = fetch_present(ctl, group, ids, present);
    json_decref(ids);
    json_t *planned = index_by_shard(file->plan);
    json_t *at_start = index_by_shard(file->at_start);
    for (size_t i = 0; i < json_array_size(present); i++) {
        const json_t *row = json_array_get(present, i);
        json_t *id = shard_id_of(row);
        json_t *start = json_object_get(at_start, json_string_value(id));
        bool is_planned = json_object_get(planned, json_string_value(id)) != NULL;
        if (start != NULL && !is_planned && has_moved(row)) {
            json_array_append(file->plan, start);
        }
        json_decref(id);
    }
    json_decref(at_start);
    json_decref(planned);
    json_decref(present);
    return status;
}

/* The import leaves a shard that the file does not mention, because its row may have been removed
 * on purpose. */
static void warn_of_kept_offsets(const json_t *present, const json_t *plan, const json_t *started)
{
    json_t *planned = index_by_shard(plan);
    json_t *starts = index_by_topic(started);
    json_t *kept = json_array();
    for (size_t i = 0; i < json_array_size(present); i++) {
        const json_t *row = json_array_get(present, i);
        json_t *id = shard_id_of(row);
        bool was_started = json_object_get(starts, ctl_text(row, "topic")) != NULL;
        bool is_planned = json_object_get(planned, json_string_value(id)) != NULL;
        if (has_moved(row) && was_started && !is_planned) {
            json_array_append(kept, id);
        }
        json_decref(id);
    }
    if (json_array_size(kept) > 0) {
        ctl_error(
            "shards that have an offset here but none in the file: %zu, such as %s. They keep it. "
            "If they should begin at 0, as in the exported group, use rosterctl group seek.",
            json_array_size(kept), json_string_value(json_array_get(kept, 0)));
    }
    json_decref(kept);
    json_decref(starts);
    json_decref(planned);
}

/* Removes from [topics] those that the group has started already, as after an undo. Setting the
 * start needs a permission that setting offsets does not. */
static void drop_started(const json_t *present, json_t *topics)
{
    json_t *starts = index_by_topic(topics);
    for (size_t i = 0; i < json_array_size(present); i++) {
        const json_t *row = json_array_get(present, i);
        const json_t *start = json_object_get(starts, ctl_text(row, "topic"));
        if (!ctl_is_true(row, "started") || start == NULL) {
            continue;
        }

        /* A start time can only become earlier, so that no record is skipped. None counts as 0. */
        json_int_t present_ms = ctl_integer(row, "topic_start_timestamp_ms");
        json_int_t imported_ms = ctl_integer(start, "start_timestamp_ms");
        if (present_ms < imported_ms) {
            ctl_error(
                "the group has started %s earlier than the exported one, and keeps that start",
                ctl_text(row, "topic"));
        }
        if (present_ms <= imported_ms) {
            json_object_del(starts, ctl_text(row, "topic"));
        }
    }

    json_array_clear(topics);
    const char *topic;
    json_t *kept;
    json_object_foreach(starts, topic, kept)
    {
        json_array_append(topics, kept);
    }
    json_decref(starts);
}

/* Otherwise a worker that starts at the latest offsets would skip the records of the shards that
 * have no offset: R34 (start). */
static enum ctl_status start_topics(struct ctl *ctl, const char *group, const json_t *topics)
{
    char *path = client_path("/v1/groups/", group, "/start");
    enum ctl_status status = CTL_OK;
    for (size_t i = 0; i < json_array_size(topics) && status == CTL_OK; i++) {
        json_t *response = NULL;
        status = client_request(ctl->client, "PUT", path, json_array_get(topics, i), &response);
        json_decref(response);
    }
    free(path);
    return status;
}

/* [started] has the topics that the exported group had started. */
static enum ctl_status import_starts(struct ctl *ctl,
                                     const char *group,
                                     const json_t *plan,
                                     json_t *started)
{
    json_t *present = json_array();
    enum ctl_status status = fetch_present(ctl, group, NULL, present);
    if (status == CTL_OK) {
        warn_of_kept_offsets(present, plan, started);
        drop_started(present, started);
    }
    json_decref(present);
    if (!ctl->executes) {
        return status;
    }

    if (status == CTL_OK) {
        status = start_topics(ctl, group, started);
    }
    if (status != CTL_OK) {
        ctl_error(
            "the offsets are set, but the group's start is not; if its workers start at the "
            "latest offsets, repeat the import before you start them");
        status = CTL_UNKNOWN;
    }
    return status;
}

/* Appends to [earlier] those [started] topics in which the group has a later start time. */
static enum ctl_status find_earlier_starts(struct ctl *ctl,
                                           const char *group,
                                           const json_t *started,
                                           json_t *earlier)
{
    json_t *starts = index_by_topic(started);
    json_t *present = json_array();
    enum ctl_status status = fetch_present(ctl, group, NULL, present);
    for (size_t i = 0; i < json_array_size(present); i++) {
        const json_t *row = json_array_get(present, i);
        json_t *start = json_object_get(starts, ctl_text(row, "topic"));
        if (start == NULL) {
            continue;
        }
        if (ctl_integer(start, "start_timestamp_ms") <
            ctl_integer(row, "topic_start_timestamp_ms")) {
            json_array_append(earlier, start);
            json_object_del(starts, ctl_text(row, "topic")); /* its other rows add nothing */
        }
    }
    json_decref(starts);
    json_decref(present);
    return status;
}

/* A running worker gets a shard's children as soon as the import has finished that shard. With the
 * group's later start time it would skip their first records, so that time is lowered first. */
static enum ctl_status import_offsets(struct ctl *ctl,
                                      const char *group,
                                      json_t *plan,
                                      const json_t *started)
{
    if (!ctl->executes || json_array_size(started) == 0) {
        return seek_plan_run(ctl, group, plan);
    }

    json_t *earlier = json_array();
    enum ctl_status status = find_earlier_starts(ctl, group, started, earlier);
    if (status == CTL_OK && json_array_size(earlier) > 0) {
        /* Invalid offsets must change nothing. */
        status = seek_plan_check(ctl, group, plan);
    }
    if (status == CTL_OK) {
        status = start_topics(ctl, group, earlier);
    }
    json_decref(earlier);

    bool has_lowered_start = client_has_changed(ctl->client);
    if (status == CTL_OK) {
        status = seek_plan_run(ctl, group, plan);
    }
    if (status != CTL_OK && has_lowered_start) {
        ctl_error("the group already has an earlier start from the file; repeat the import");
        return CTL_UNKNOWN;
    }
    return status;
}

/* For a file without offsets, of which no seek reports anything. */
static void print_started(const struct ctl *ctl, const char *group, const char *result)
{
    if (ctl->is_json) {
        json_t *json = json_pack("{sb s[]}", "executed", ctl->executes, "offsets");
        ctl_print_json(json);
        json_decref(json);
    } else if (ctl->executes) {
        ctl_print_done(ctl, "group", group, result);
    }
    if (!ctl->executes) {
        preview_warn();
    }
}

enum ctl_status group_import_run(struct ctl *ctl, int argc, char **argv)
{
    const char *group = argv[0];
    json_t *plan = json_array();
    json_t *started = json_array();
    (void)argc;
    /* The offsets of an export or an undo were real, so the reported end is more likely wrong. */
    ctl->group_seek.allows_beyond_end = true;
    enum ctl_status status = CTL_OK;
    struct offsets_file file = {.plan = plan, .at_start = json_array(), .started = started};
    if (!read_file(argv[1], group, &file)) {
        status = CTL_USAGE;
    } else if (json_array_size(file.at_start) > 0) {
        status = plan_rewinds(ctl, group, &file);
    }
    json_decref(file.at_start);

    interrupt_set_advice("the import may be incomplete; repeat it before you start the workers");
    bool has_offsets = json_array_size(plan) > 0;
    bool has_starts = json_array_size(started) > 0;
    if (status == CTL_OK && has_offsets) {
        json_t *sent = json_copy(plan); /* --skip-retired removes rows from it */
        status = import_offsets(ctl, group, sent, started);
        json_decref(sent);
    }
    if (status == CTL_OK && has_starts) {
        status = import_starts(ctl, group, plan, started);
    }
    if (status == CTL_OK && !has_offsets) {
        print_started(ctl, group,
                      has_starts ? "starts where the exported group did"
                                 : "is unchanged, since none of the file's shards has moved");
    }
    json_decref(plan);
    json_decref(started);
    return status;
}
