#include "server/ctl/commands/shard_owners.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "server/ctl/cli/table.h"
#include "server/ctl/cli/terminal.h"

/* The keys of the beginning or the end of an ownership. */
struct change {
    const char *verb;
    const char *time;
    const char *cause;
    const char *trigger;
};

static const struct change gain = {"owned", "began_at", "cause", "caused_by"};
static const struct change release = {"released", "ended_at", "end_cause", "end_caused_by"};

/* As in "crash of vm-2". The owner itself is not repeated. */
static void add_cause(struct ctl_table *table, const json_t *owner, const struct change *change)
{
    const char *cause = ctl_text(owner, change->cause);
    const json_t *trigger = json_object_get(owner, change->trigger);
    if (!json_is_string(trigger) || json_equal(trigger, json_object_get(owner, "member"))) {
        table_cell(table, cause);
        return;
    }
    if (strcmp(cause, "operator") == 0) {
        cause = "removal"; /* the member is not the operator */
    }
    char *text;
    ensure(asprintf(&text, "%s of %s", cause, json_string_value(trigger)) > 0);
    table_cell(table, text);
    free(text);
}

static void add_row(struct ctl_table *table, const json_t *owner, const struct change *change)
{
    if (!json_is_string(json_object_get(owner, change->time))) {
        return;
    }
    table_cell(table, ctl_text(owner, change->time));
    table_cell(table, ctl_text(owner, "member"));
    table_cell(table, change->verb);
    table_cell(table, ctl_text(owner, "owner_epoch"));
    add_cause(table, owner, change);
}

static void print_table(const json_t *owners)
{
    struct ctl_table table;
    table_open(&table, "TIME ~MEMBER CHANGE OWNER-EPOCH ~CAUSE");
    for (size_t i = json_array_size(owners); i > 0; i--) {
        add_row(&table, json_array_get(owners, i - 1), &gain);
        add_row(&table, json_array_get(owners, i - 1), &release);
    }
    terminal_print("\n");
    table_print(&table);
    ctl_table_close(&table);
}

void shard_owners_print(const json_t *history)
{
    const json_t *owners = json_object_get(history, "owners");
    bool has_owners = json_array_size(owners) > 0;
    if (has_owners) {
        print_table(owners);
    } else if (!ctl_is_true(history, "recording")) {
        return;
    }

    const char *since = json_string_value(json_object_get(history, "complete_since_at"));
    if (since == nullptr) {
        terminal_print("\nThe record of owners is still empty.\n");
    } else if (has_owners) {
        terminal_print("\nThe record begins at %s.\n", since);
    } else {
        terminal_print("\nThe owner has not changed since %s, when the record begins.\n", since);
    }
}
