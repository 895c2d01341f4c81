/* rosterctl group plan */
#include <stdlib.h>

#include "server/ctl/cli/list.h"
#include "server/ctl/cli/table.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/group_members.h"
#include "server/ctl/commands/requirements.h"

static void load_cell(struct ctl_table *table, const json_t *row, const char *key)
{
    char text[48];
    double load = json_number_value(json_object_get(row, key));
    snprintf(text, sizeof text, load < 1000 ? "%.4g" : "%.0f", load);
    table_cell(table, text);
}

static void print_members(const json_t *members, json_t *names)
{
    struct ctl_table table;
    table_open(&table, "~MEMBER CAPACITY SHARDS LOAD SHARDS-AFTER LOAD-AFTER");
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        table_cell(&table, group_members_lookup(names, ctl_text(member, "member_id")));
        table_cell(&table, ctl_text(member, "capacity"));
        table_cell(&table, ctl_text(member, "shard_count_before"));
        load_cell(&table, member, "load_before");
        table_cell(&table, ctl_text(member, "shard_count_after"));
        load_cell(&table, member, "load_after");
    }
    table_print(&table);
    ctl_table_close(&table);
}

static void print_moves(const json_t *moves, json_t *names)
{
    struct ctl_table table;
    bool has_requirements = list_has_values(moves, "requires");
    table_open(&table, has_requirements ? "TOPIC SHARD LOAD ~FROM ~TO REQUIRES"
                                        : "TOPIC SHARD LOAD ~FROM ~TO");
    for (size_t i = 0; i < json_array_size(moves); i++) {
        const json_t *move = json_array_get(moves, i);
        table_cell(&table, ctl_text(move, "topic"));
        table_cell(&table, ctl_text(move, "name"));
        load_cell(&table, move, "load");
        table_cell(&table, group_members_lookup(names, ctl_text(move, "from_member_id")));
        table_cell(&table, group_members_lookup(names, ctl_text(move, "to_member_id")));
        if (has_requirements) {
            json_t *labels = requirements_format(json_object_get(move, "requires"));
            table_cell(&table, json_is_string(labels) ? json_string_value(labels) : "-");
            json_decref(labels);
        }
    }
    terminal_print("\n");
    table_print(&table);
    ctl_table_close(&table);
}

static void print(const struct ctl *ctl, const json_t *plan, const char *group)
{
    const json_t *moves = json_object_get(plan, "moves");
    long long count = ctl_integer(plan, "move_count");
    long long cooldown_ms = ctl_integer(plan, "cooldown_ms");
    terminal_print("ASSIGNOR %s  MOVES %lld\n\n", ctl_text(plan, "assignor"), count);
    json_t *names = group_members_fetch_index(ctl->client, group);
    print_members(json_object_get(plan, "members"), names);
    if (count > 0) {
        print_moves(moves, names);
    }
    if ((size_t)count > json_array_size(moves)) {
        terminal_print("Showing the first %zu moves.\n", json_array_size(moves));
    }

    bool is_cooling_down = cooldown_ms > 0 && ctl->group_plan.without == NULL;
    if (count > 0 && is_cooling_down) {
        terminal_print(
            "\nLoad balancing resumes in %llds, after the cooldown of a join or failover.\n",
            (cooldown_ms + 999) / 1000);
    }
    json_decref(names);
}

/* A drain leaves a member the shards that no other can take, so they are not among the moves.
 * [without] is its name or id. */
static void warn_of_kept_shards(const json_t *plan, const char *without)
{
    const json_t *members = json_object_get(plan, "members");
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        bool is_drained =
            ctl_text_is(member, "member_id", without) || ctl_text_is(member, "name", without);
        size_t count = (size_t)ctl_integer(member, "shard_count_after");
        if (is_drained && count > 0) {
            terminal_print(
                "\nNo other member can take %zu shard%s, which would have no owner if "
                "this one stopped.\n",
                count, terminal_plural(count));
        }
    }
}

enum ctl_status group_plan_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *plan = NULL;
    json_t *body = json_object();
    (void)argc;
    char *path = client_path("/v1/groups/", argv[0], "/plan");
    enum ctl_status status = CTL_OK;
    if (ctl->group_plan.without != NULL) {
        status =
            group_members_select(ctl->client, argv[0], ctl->group_plan.without, body, "without");
    }
    if (status == CTL_OK) {
        status = client_request(ctl->client, "POST", path, body, &plan);
    }

    if (status == CTL_OK && ctl->is_json) {
        ctl_print_json(plan);
    } else if (status == CTL_OK) {
        print(ctl, plan, argv[0]);
        if (ctl->group_plan.without != NULL) {
            warn_of_kept_shards(plan, ctl_text(body, "without"));
        }
    }

    free(path);
    json_decref(body);
    json_decref(plan);
    return status;
}
