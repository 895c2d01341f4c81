/* rosterctl shard holders */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "server/core/state/topic/shard_names.h"
#include "server/ctl/cli/table.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"
#include "server/ctl/ctl.h"

static void print(const json_t *found)
{
    struct ctl_table table;
    size_t i;
    const json_t *group;
    terminal_print("STATE %s  END %s  GROUPS %s\n\n", ctl_text(found, "state"),
                   ctl_text(found, "end"), ctl_text(found, "group_count"));
    if (ctl_text_is(found, "state", "sealed") && ctl_integer(found, "group_count") == 0) {
        terminal_print("No group holds it. Unless it is empty, it stays until one has read it.\n");
        return;
    }
    table_open(&table, "GROUP CURRENT-OFFSET");
    json_array_foreach(json_object_get(found, "groups"), i, group)
    {
        table_cell(&table, ctl_text(group, "group"));
        table_cell(&table, ctl_text(group, "committed"));
    }
    table_print(&table);
    ctl_table_close(&table);
}

enum ctl_status shard_holders_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *found;
    char *after;
    (void)argc;
    if (!shard_names_is_legal(span_from_cstr(argv[1]))) {
        ctl_error("expected a shard's name or number, not %s", argv[1]);
        return CTL_USAGE;
    }
    ensure(asprintf(&after, "/shards/%s/holders", argv[1]) > 0);
    char *path = client_path("/v1/topics/", argv[0], after);
    enum ctl_status status = client_request(ctl->client, "GET", path, NULL, &found);
    free(path);
    free(after);

    if (status == CTL_OK && ctl->is_json) {
        ctl_print_json(found);
    } else if (status == CTL_OK) {
        print(found);
    }
    json_decref(found);
    return status;
}
