#include "server/ctl/plan.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/core/limits.h"
#include "server/ctl/client.h"
#include "server/ctl/group_pause.h"
#include "server/ctl/table.h"

/* One request fits HTTP_PAGE_ITEMS and the default of admin.request.max.bytes. */
enum { PART_OFFSETS = 500, PART_BYTES = 60000 };
enum { PLACE_BYTES = LIMIT_TOPIC_NAME_BYTES + LIMIT_SHARD_NAME_BYTES + 2 }; /* of TOPIC/SHARD */

/* What a dry run has found. The lists are in the order of the plan. */
struct present {
    json_t *offsets;
    json_t *metadata;
    json_t *names;
    json_t *pause_reasons;
    bool has_members;
    bool is_new; /* the group does not exist */
};

json_int_t plan_number(const char *text)
{
    if (text[0] == '\0' || text[strspn(text, "0123456789")] != '\0') {
        return -1;
    }
    errno = 0;
    json_int_t number = strtoll(text, NULL, 10);
    return errno == 0 ? number : -1;
}

const char *plan_shard(const json_t *row)
{
    return ctl_text(row, json_object_get(row, "name") != NULL ? "name" : "partition");
}

bool plan_has_names(const json_t *plan)
{
    for (size_t i = 0; i < json_array_size(plan); i++) {
        if (json_object_get(json_array_get(plan, i), "name") != NULL) {
            return true;
        }
    }
    return false;
}

json_t *plan_add(json_t *plan, const json_t *row, json_int_t offset)
{
    json_t *added = json_pack("{sO sO* sO* sI}", "topic", json_object_get(row, "topic"),
                              "partition", json_object_get(row, "partition"), "name",
                              json_object_get(row, "name"), "offset", offset);
    json_array_append_new(plan, added);
    return added;
}

/* Returns the offsets from [from] on that go into one request. */
static json_t *part_of(const json_t *plan, size_t from)
{
    json_t *part = json_array();
    size_t bytes = 0;
    for (size_t i = from; i < json_array_size(plan) && i - from < PART_OFFSETS; i++) {
        bytes += json_dumpb(json_array_get(plan, i), NULL, 0, JSON_COMPACT);
        if (bytes > PART_BYTES && i > from) {
            break;
        }
        json_array_append(part, json_array_get(plan, i));
    }
    return part;
}

static void present_close(struct present *present)
{
    json_decref(present->offsets);
    json_decref(present->metadata);
    json_decref(present->names);
    json_decref(present->pause_reasons);
}

static void present_add(struct present *present, const json_t *response)
{
    json_array_extend(present->offsets, json_object_get(response, "committed"));
    json_array_extend(present->metadata, json_object_get(response, "metadata"));
    json_array_extend(present->names, json_object_get(response, "names"));
    json_array_extend(present->pause_reasons, json_object_get(response, "pause_reasons"));
    present->is_new = json_is_true(json_object_get(response, "is_new"));
    present->has_members = json_is_true(json_object_get(response, "has_members"));
}

/* A dry run replaces [present]. With NULL the plan is carried out. If the shards [are_paused], a
 * dry run waits for their release, and a write whose response is lost can be repeated. */
static enum ctl_status send_parts(struct ctl *ctl,
                                  const char *group,
                                  const json_t *plan,
                                  bool are_paused,
                                  struct present *present)
{
    char *path = client_path("/v1/groups/", group, "/offsets");
    enum ctl_status status = CTL_OK;
    if (present != NULL) {
        present_close(present);
        *present = (struct present){.offsets = json_array(),
                                    .metadata = json_array(),
                                    .names = json_array(),
                                    .pause_reasons = json_array()};
    }
    for (size_t sent = 0; sent < json_array_size(plan) && status == CTL_OK;) {
        json_t *response;
        json_t *part = part_of(plan, sent);
        json_t *body = json_pack("{so sb}", "offsets", part, "dry_run", present != NULL);
        status = are_paused ? client_post_until_done(ctl->client, path, body, 0, &response)
                            : client_request(ctl->client, "POST", path, body, &response);
        if (present != NULL) {
            present_add(present, response);
        } else if (status != CTL_OK && sent > 0) {
            ctl_error("the first %zu of %zu offsets were set; repeat the command for the rest",
                      sent, json_array_size(plan));
            status = CTL_UNKNOWN;
        }
        sent += json_array_size(part);
        json_decref(response);
        json_decref(body);
    }
    free(path);
    return status;
}

/* Returns the replaced offsets as an input for `group import`. */
static json_t *undo_of(const json_t *plan, const struct present *present)
{
    json_t *rows = json_array();
    for (size_t i = 0; i < json_array_size(plan); i++) {
        if (json_is_integer(json_array_get(present->offsets, i))) {
            json_t *row = plan_add(rows, json_array_get(plan, i),
                                   json_integer_value(json_array_get(present->offsets, i)));
            if (json_string_length(json_array_get(present->metadata, i)) > 0) {
                json_object_set(row, "metadata", json_array_get(present->metadata, i));
            }
        }
    }
    return json_pack("{so}", "offsets", rows);
}

/* Prints a shell command that restores the replaced offsets. */
static void print_undo(const char *group, const json_t *plan, const struct present *present)
{
    json_t *undo = undo_of(plan, present);
    const json_t *rows = json_object_get(undo, "offsets");
    size_t count = json_array_size(rows);
    if (count > 0) {
        printf("To undo this%s, run:\n\nrosterctl group import '",
               count < json_array_size(plan) ? " for the shards that had an offset" : "");
        for (const char *ch = group; *ch != '\0'; ch++) {
            fputs(*ch == '\'' ? "'\\''" : (char[]){*ch, '\0'}, stdout);
        }
        puts("' - --execute <<'EOF'\n{\"offsets\": [");
    }
    for (size_t i = 0; i < count; i++) {
        json_dumpf(json_array_get(rows, i), stdout, 0);
        puts(i + 1 < count ? "," : "\n]}\nEOF");
    }
    json_decref(undo);
}

static void print_table(const char *group, const json_t *plan)
{
    struct table table;
    table_open(&table, plan_has_names(plan) ? "GROUP TOPIC SHARD OLD-OFFSET NEW-OFFSET"
                                            : "GROUP TOPIC PARTITION OLD-OFFSET NEW-OFFSET");
    for (size_t i = 0; i < json_array_size(plan); i++) {
        const json_t *row = json_array_get(plan, i);
        table_cell(&table, group);
        table_cell(&table, ctl_text(row, "topic"));
        table_cell(&table, plan_shard(row));
        table_cell(&table, ctl_text(row, "previous"));
        table_cell(&table, ctl_text(row, "offset"));
    }
    table_print(&table);
    table_close(&table);
}

static void print(const struct ctl *ctl,
                  const char *group,
                  json_t *plan,
                  const struct present *present)
{
    for (size_t i = 0; i < json_array_size(plan); i++) {
        json_t *row = json_array_get(plan, i);
        json_object_set(row, "previous", json_array_get(present->offsets, i));
    }
    if (ctl->is_json) {
        json_t *json = json_pack("{sb sb sO so}", "executed", ctl->executes, "is_new",
                                 present->is_new, "offsets", plan, "undo", undo_of(plan, present));
        ctl_print_json(json);
        json_decref(json);
        return;
    }
    print_table(group, plan);
    putchar('\n');
    if (present->is_new && ctl->executes) {
        printf("The group %s is new.\n", group);
    } else if (present->is_new) {
        printf("There is no group %s yet, so this would make it; rosterctl group list lists all.\n",
               group);
    }
    puts(ctl->executes ? "The offsets are set."
                       : "Nothing was changed. Add --execute to set these offsets.");
    if (ctl->executes) {
        print_undo(group, plan, present);
    } else if (present->has_members) {
        puts("The group has members, so the shards will be paused for the change.");
    }
}

/* Takes out rows that repeat an earlier one. False: two rows of one partition differ. */
static bool drop_repeated(json_t *plan)
{
    json_t *seen[2] = {json_object(), json_object()}; /* a name may look like another's number */
    json_t *rows = json_copy(plan);
    bool is_good = true;
    json_array_clear(plan);
    for (size_t i = 0; i < json_array_size(rows) && is_good; i++) {
        char key[PLACE_BYTES];
        json_t *row = json_array_get(rows, i);
        snprintf(key, sizeof key, "%s/%s", ctl_text(row, "topic"), plan_shard(row));
        json_t *of_kind = seen[json_object_get(row, "name") != NULL];
        const json_t *first = json_object_get(of_kind, key);
        if (first == NULL) {
            json_object_set(of_kind, key, row);
            json_array_append(plan, row);
        } else if (json_equal(first, row)) {
            ctl_error("%s is named more than once; it counts once", key);
        } else {
            ctl_error(
                "%s has two rows that differ (offsets %s and %s); remove one. Nothing was changed.",
                key, ctl_text(first, "offset"), ctl_text(row, "offset"));
            is_good = false;
        }
    }
    json_decref(rows);
    json_decref(seen[0]);
    json_decref(seen[1]);
    return is_good;
}

/* One row may have a shard's name, and another its number. The node notices that only if they are
 * in the same part. */
static bool names_each_once(const json_t *plan, const struct present *present)
{
    json_t *seen = json_object();
    bool is_good = true;
    for (size_t i = 0; i < json_array_size(plan) && is_good; i++) {
        char key[PLACE_BYTES];
        const char *name = json_string_value(json_array_get(present->names, i));
        if (name == NULL) {
            continue;
        }
        snprintf(key, sizeof key, "%s/%s", ctl_text(json_array_get(plan, i), "topic"), name);
        is_good = json_object_get(seen, key) == NULL;
        json_object_set_new(seen, key, json_true());
        if (!is_good) {
            ctl_error(
                "%s has a row with its name and one with its number; remove one. Nothing "
                "was changed.",
                key);
        }
    }
    json_decref(seen);
    return is_good;
}

/* Whether the group has members, or a pause that may be left from an interrupted seek. */
static bool needs_pause(const struct present *present)
{
    bool is_needed = present->has_members;
    for (size_t i = 0; i < json_array_size(present->pause_reasons); i++) {
        is_needed |= json_is_string(json_array_get(present->pause_reasons, i));
    }
    return is_needed;
}

static enum ctl_status set_offsets(struct ctl *ctl,
                                   const char *group,
                                   json_t *plan,
                                   bool are_paused,
                                   const struct present *present)
{
    enum ctl_status status = send_parts(ctl, group, plan, are_paused, NULL);
    if (status == CTL_OK) {
        print(ctl, group, plan, present);
    } else if (status == CTL_UNKNOWN && !ctl->is_json) {
        print_undo(group, plan, present); /* a second run may no longer see these offsets */
    }
    fflush(stdout);
    return status;
}

/* Owners commit as they release, so the replaced offsets are read again after the pause. */
static enum ctl_status set_under_pause(struct ctl *ctl,
                                       const char *group,
                                       json_t *plan,
                                       struct present *present)
{
    json_t *scope = group_pause_scope(plan, present->pause_reasons);
    enum ctl_status status = group_pause_begin(ctl, group, scope);
    bool may_be_paused = json_array_size(scope) > 0 && (status == CTL_OK || status == CTL_UNKNOWN);
    if (status == CTL_OK) {
        status = send_parts(ctl, group, plan, true, present);
    }
    if (status == CTL_OK) {
        status = set_offsets(ctl, group, plan, true, present);
    }
    if (status == CTL_OK) {
        status = group_pause_end(ctl, group, scope);
    }
    if (status != CTL_OK && may_be_paused) {
        ctl_error("the shards stay paused; repeat the command, or run rosterctl group resume");
        status = CTL_UNKNOWN;
    }
    json_decref(scope);
    return status;
}

enum ctl_status plan_run(struct ctl *ctl, const char *group, json_t *plan)
{
    struct present present = {0};
    enum ctl_status status =
        drop_repeated(plan) ? send_parts(ctl, group, plan, false, &present) : CTL_USAGE;
    if (status == CTL_OK && !names_each_once(plan, &present)) {
        status = CTL_USAGE;
    }
    for (size_t i = 0; i < json_array_size(present.names); i++) {
        if (json_is_string(json_array_get(present.names, i))) {
            json_object_set(json_array_get(plan, i), "name", json_array_get(present.names, i));
        }
    }
    if (status == CTL_OK && !ctl->executes) {
        print(ctl, group, plan, &present);
    } else if (status == CTL_OK) {
        status = needs_pause(&present) ? set_under_pause(ctl, group, plan, &present)
                                       : set_offsets(ctl, group, plan, false, &present);
    }
    present_close(&present);
    return status;
}
