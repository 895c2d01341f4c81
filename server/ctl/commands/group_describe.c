/* rosterctl group describe: prints each partition's offset, lag and owner, and the group's policy.
 * rosterctl shard owner prints the member of one such row. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/ctl/cli/list.h"
#include "server/ctl/cli/table.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/group_members.h"
#include "server/ctl/commands/group_rows.h"
#include "server/ctl/ctl.h"

enum { ATTEMPTS = 3 };

/* Gets another list of the group and adds it to [group]. [shard] NULL: all shards; otherwise
 * those of that name. */
static enum ctl_status add_list(struct client *client,
                                const char *name,
                                const char *list,
                                const char *shard,
                                json_t *group)
{
    char after[32];
    json_t *found;
    snprintf(after, sizeof after, "/%s%s", list, shard == NULL ? "" : "?shard=");
    char *route = client_path("/v1/groups/", name, after);
    char *path = client_path(route, shard == NULL ? "" : shard, "");
    free(route);
    enum ctl_status status = client_pages(client, path, list, &found);
    free(path);
    if (status == CTL_OK) {
        json_object_set(group, list, json_object_get(found, list));
    }
    json_decref(found);
    return status;
}

/* Gets the group with its members, offsets and owners. [*is_settled] becomes false if the group's
 * epoch has changed meanwhile, so that these lists may not fit together. */
static enum ctl_status fetch_once(struct client *client,
                                  const char *name,
                                  const char *shard,
                                  json_t **group,
                                  bool *is_settled)
{
    json_t *again = NULL;
    char *path = client_path("/v1/groups/", name, "");
    enum ctl_status status = client_pages(client, path, "members", group);
    if (status == CTL_OK) {
        status = add_list(client, name, "offsets", shard, *group);
    }
    if (status == CTL_OK) {
        status = add_list(client, name, "owners", shard, *group);
    }
    if (status == CTL_OK) {
        status = client_request(client, "GET", path, NULL, &again);
    }
    *is_settled = json_equal(json_object_get(*group, "epoch"), json_object_get(again, "epoch"));
    json_decref(again);
    free(path);
    return status;
}

/* Tries again if the group has changed between the responses. */
static enum ctl_status fetch(struct client *client,
                             const char *name,
                             const char *shard,
                             json_t **group)
{
    enum ctl_status status = CTL_OK;
    bool is_settled = false;
    *group = NULL;
    for (int i = 0; i < ATTEMPTS && status == CTL_OK && !is_settled; i++) {
        json_decref(*group);
        status = fetch_once(client, name, shard, group, &is_settled);
    }
    if (status != CTL_OK) {
        json_decref(*group);
        *group = NULL;
    }
    return status;
}

static void number_cell(struct ctl_table *table, int64_t number)
{
    char text[32];
    snprintf(text, sizeof text, "%lld", (long long)number);
    table_cell(table, number < 0 ? "-" : text);
}

/* Shows a number of milliseconds in the largest unit of which it has two. */
static void time_cell(struct ctl_table *table, const json_t *ms)
{
    static const struct {
        char name;
        double ms;
    } units[] = {{'d', 86400e3}, {'h', 3600e3}, {'m', 60e3}, {'s', 1e3}};
    char text[32];
    size_t i = 0;
    while (units[i].name != 's' && json_number_value(ms) < 2 * units[i].ms) {
        i++;
    }
    snprintf(text, sizeof text, "%.1f%c", json_number_value(ms) / units[i].ms, units[i].name);
    table_cell(table, json_is_integer(ms) ? text : "-");
}

static void print_row(struct ctl_table *table, const char *group, const struct group_row *row)
{
    table_cell(table, group);
    table_cell(table, row->topic == NULL ? "-" : row->topic);
    if (json_object_get(row->offset, "name") != NULL) {
        table_cell(table, ctl_text(row->offset, "name"));
    } else {
        number_cell(table, row->topic == NULL ? -1 : row->partition);
    }
    table_cell(table, ctl_text(row->offset, "committed"));
    table_cell(table, ctl_text(row->offset, "end"));
    table_cell(table, ctl_text(row->offset, "lag"));
    table_cell(table, group_members_name(row->member));
    table_cell(table, ctl_text(row->member, "host"));
    table_cell(table, ctl_text(row->member, "client_id"));
    table_cell(table, ctl_text(row->owner, "owner_epoch"));
    time_cell(table, json_object_get(row->offset, "time_lag_ms"));
    time_cell(table, json_object_get(row->offset, "commit_age_ms"));
    table_cell(table, group_members_state(row->member));
    table_cell(table, ctl_text(row->member, "address"));
    table_cell(table, ctl_text(row->member, "member_id"));
}

static bool has_only_workers(const json_t *members)
{
    for (size_t i = 0; i < json_array_size(members); i++) {
        if (strcmp(ctl_text(json_array_get(members, i), "protocol"), "worker") != 0) {
            return false;
        }
    }
    return json_array_size(members) > 0;
}

#define COLUMNS(shard)                                        \
    "+GROUP TOPIC " shard                                     \
    " OFFSET +END LAG ~MEMBER +HOST +CLIENT-ID +OWNER-EPOCH " \
    "+TIME-LAG COMMIT-AGE STATE +ADDRESS +MEMBER-ID"

static void print(const json_t *group, const struct group_rows *rows)
{
    const json_t *members = json_object_get(group, "members");
    const char *name = ctl_text(group, "group");
    struct ctl_table table;
    if (json_array_size(members) == 0) {
        fprintf(stderr, "Group '%s' has no active members.\n", name);
    } else if (strcmp(ctl_text(group, "state"), "Stable") != 0) {
        fprintf(stderr, "Group '%s' is rebalancing (%s).\n", name, ctl_text(group, "state"));
    }
    table_open(&table, has_only_workers(members) ? COLUMNS("SHARD") : COLUMNS("PARTITION"));
    for (size_t i = 0; i < rows->count; i++) {
        print_row(&table, name, &rows->rows[i]);
    }
    table_print(&table);
    table_close(&table);
}

static void print_failures(const json_t *owners)
{
    struct ctl_table table;
    bool has_any = false;
    table_open(&table, "TOPIC SHARD FAILURES *LAST-ERROR");
    for (size_t i = 0; i < json_array_size(owners); i++) {
        const json_t *owner = json_array_get(owners, i);
        if (json_object_get(owner, "failures") != NULL) {
            bool has_name = json_object_get(owner, "name") != NULL;
            table_cell(&table, ctl_text(owner, "topic"));
            table_cell(&table, ctl_text(owner, has_name ? "name" : "partition"));
            table_cell(&table, ctl_text(owner, "failures"));
            table_cell(&table, ctl_text(owner, "last_error"));
            has_any = true;
        }
    }
    if (has_any) {
        putchar('\n');
        table_print(&table);
    }
    table_close(&table);
}

static void print_section(const json_t *list, const char *head, const char *members)
{
    if (json_array_size(list) > 0) {
        putchar('\n');
        list_print(list, head, members);
    }
}

/* Returns a new reference. A list is shown as `group set` takes it. */
static json_t *format_setting(json_t *value)
{
    json_t *text = json_is_array(value) ? json_string("") : json_incref(value);
    for (size_t i = 0; i < json_array_size(value); i++) {
        json_t *head = text;
        text = json_sprintf("%s%s%s", json_string_value(head), i > 0 ? "," : "",
                            json_string_value(json_array_get(value, i)));
        json_decref(head);
    }
    return text;
}

static void print_policy(const json_t *policy, const json_t *members)
{
    const char *name;
    json_t *value;
    json_t *settings = json_array();
    json_object_foreach(json_object_get(policy, "settings"), name, value)
    {
        if (!json_is_null(value)) {
            json_array_append_new(
                settings, json_pack("{ssso}", "name", name, "value", format_setting(value)));
        }
    }
    print_section(settings, "SETTING VALUE", "name value");
    json_decref(settings);
    const json_t *pauses = json_object_get(policy, "pauses");
    for (size_t i = 0; i < json_array_size(pauses); i++) {
        json_t *pause = json_array_get(pauses, i);
        const char *shard = json_string_value(json_object_get(pause, "shard"));
        const char *topic = json_string_value(json_object_get(pause, "topic"));
        json_object_set_new(pause, "since", json_string(ctl_time(pause, "since_ms")));
        json_object_set_new(pause, "scope",
                            json_string(shard != NULL   ? shard
                                        : topic != NULL ? topic
                                                        : "(all)"));
    }
    print_section(pauses, "PAUSED SINCE ~BY *REASON", "scope since user reason");

    const json_t *pins = json_object_get(policy, "pins");
    json_t *names = group_members_index(members);
    for (size_t i = 0; i < json_array_size(pins); i++) {
        json_t *pin = json_array_get(pins, i);
        json_object_set_new(pin, "member",
                            json_string(group_members_lookup(names, ctl_text(pin, "member"))));
    }
    json_decref(names);
    print_section(pins, "PINNED ~MEMBER", "shard member");
}

static void init_rows(struct group_rows *rows, const json_t *group)
{
    group_members_add_names(json_object_get(group, "members"));
    group_rows_init(rows, json_object_get(group, "members"), json_object_get(group, "offsets"),
                    json_object_get(group, "owners"));
}

enum ctl_status group_describe_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *group;
    json_t *policy = NULL;
    struct group_rows rows;
    (void)argc;
    enum ctl_status status = fetch(ctl->client, argv[0], NULL, &group);
    if (status == CTL_OK) {
        char *path = client_path("/v1/groups/", argv[0], "/policy");
        status = client_request(ctl->client, "GET", path, NULL, &policy);
        free(path);
        json_object_del(policy, "next");
        json_object_set_new(group, "policy", policy);
    }
    if (status == CTL_OK && ctl->is_json) {
        ctl_print_json(group);
    } else if (status == CTL_OK) {
        init_rows(&rows, group);
        print(group, &rows);
        print_failures(json_object_get(group, "owners"));
        print_policy(policy, json_object_get(group, "members"));
        group_rows_close(&rows);
        fflush(stdout);
        const json_t *findings = json_object_get(group, "findings");
        for (size_t i = 0; i < json_array_size(findings); i++) {
            const json_t *finding = json_array_get(findings, i);
            if (strcmp(ctl_text(finding, "severity"), "info") != 0) {
                ctl_error("%s: %s", ctl_text(finding, "code"), ctl_text(finding, "message"));
            }
        }
    }
    json_decref(group);
    return status;
}

static void print_owner(const struct ctl *ctl, const char *shard, const struct group_row *row)
{
    json_t *list = json_pack(
        "[{ss ss sO? sO? sO? sO?}]", "shard", shard, "member", group_members_name(row->member),
        "member_id", json_object_get(row->member, "member_id"), "address",
        json_object_get(row->member, "address"), "host", json_object_get(row->member, "host"),
        "owner_epoch", json_object_get(row->owner, "owner_epoch"));
    if (ctl->is_json) {
        ctl_print_json(json_array_get(list, 0));
    } else {
        list_print(list, "SHARD ~MEMBER ADDRESS +HOST OWNER-EPOCH",
                   "shard member address host owner_epoch");
    }
    json_decref(list);
}

enum ctl_status group_describe_owner_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *group = NULL;
    const char *name;
    struct group_rows rows;
    const struct group_row *row = NULL;
    (void)argc;
    char *topic = ctl_split_shard(argv[1], &name);
    enum ctl_status status = topic == NULL ? CTL_USAGE : fetch(ctl->client, argv[0], name, &group);
    if (status != CTL_OK) {
        free(topic);
        return status;
    }
    init_rows(&rows, group);
    for (size_t i = 0; i < rows.count; i++) {
        if (rows.rows[i].offset != NULL && strcmp(rows.rows[i].topic, topic) == 0) {
            row = &rows.rows[i];
        }
    }
    bool is_owned = row != NULL && row->member != NULL;
    if (is_owned) {
        print_owner(ctl, argv[1], row);
    } else if (row != NULL) {
        ctl_error("%s has no owner; see rosterctl doctor %s", argv[1], argv[0]);
    } else {
        ctl_error("group %s has no shard %s; rosterctl group describe lists them", argv[0],
                  argv[1]);
    }
    group_rows_close(&rows);
    json_decref(group);
    free(topic);
    return is_owned ? CTL_OK : CTL_REJECTED;
}
