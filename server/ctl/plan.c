#include "server/ctl/plan.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/core/limits.h"
#include "server/ctl/client.h"
#include "server/ctl/table.h"

/* One request fits HTTP_PAGE_ITEMS and the default of admin.request.max.bytes. */
enum { PART_OFFSETS = 500, PART_BYTES = 60000 };
enum { PLACE_BYTES = LIMIT_TOPIC_NAME_BYTES + LIMIT_SHARD_NAME_BYTES + 2 }; /* of TOPIC/SHARD */

/* What a dry run has found. The lists are in the order of the plan. */
struct present {
    json_t *offsets;
    json_t *names;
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
    json_t *added = json_pack("{sO sO sO* sI}", "topic", json_object_get(row, "topic"), "partition",
                              json_object_get(row, "partition"), "name",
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

/* A dry run fills [present]. With NULL the plan is carried out. */
static enum ctl_status send_parts(struct ctl *ctl,
                                  const char *group,
                                  const json_t *plan,
                                  struct present *present)
{
    char *path = client_path("/v1/groups/", group, "/offsets");
    enum ctl_status status = CTL_OK;
    for (size_t sent = 0; sent < json_array_size(plan) && status == CTL_OK;) {
        json_t *response;
        json_t *part = part_of(plan, sent);
        json_t *body = json_pack("{so sb}", "offsets", part, "dry_run", present != NULL);
        status = client_request(ctl->client, "POST", path, body, &response);
        if (present != NULL) {
            json_array_extend(present->offsets, json_object_get(response, "committed"));
            json_array_extend(present->names, json_object_get(response, "names"));
            present->is_new = json_is_true(json_object_get(response, "is_new"));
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
        if (json_is_string(json_array_get(present->names, i))) {
            json_object_set(row, "name", json_array_get(present->names, i));
        }
    }
    if (ctl->is_json) {
        json_t *json = json_pack("{sb sb sO}", "executed", ctl->executes, "is_new", present->is_new,
                                 "offsets", plan);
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

enum ctl_status plan_run(struct ctl *ctl, const char *group, json_t *plan)
{
    struct present present = {.offsets = json_array(), .names = json_array()};
    enum ctl_status status =
        drop_repeated(plan) ? send_parts(ctl, group, plan, &present) : CTL_USAGE;
    if (status == CTL_OK && !names_each_once(plan, &present)) {
        status = CTL_USAGE;
    }
    if (status == CTL_OK && ctl->executes) {
        status = send_parts(ctl, group, plan, NULL);
    }
    if (status == CTL_OK) {
        print(ctl, group, plan, &present);
    }
    json_decref(present.offsets);
    json_decref(present.names);
    return status;
}
