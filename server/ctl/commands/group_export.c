/* rosterctl group export: prints what `group import` reads. The CSV is that of
 * kafka-consumer-groups.sh; the JSON has the metadata and the names of shards, too. */
#include <stdlib.h>

#include "server/ctl/client/client.h"
#include "server/ctl/commands/seek_plan.h"

static void print(const struct ctl *ctl, json_t *plan)
{
    if (ctl->is_json) {
        json_t *json = json_pack("{sO}", "offsets", plan);
        ctl_print_json(json);
        json_decref(json);
        return;
    }
    for (size_t i = 0; i < json_array_size(plan); i++) {
        const json_t *row = json_array_get(plan, i);
        printf("%s,%s,%s\n", ctl_text(row, "topic"), ctl_text(row, "partition"),
               ctl_text(row, "offset"));
    }
    if (seek_plan_has_names(plan)) {
        fflush(stdout); /* the remark comes last */
        ctl_error(
            "Kafka's CSV format identifies shards by number; use -o json to export their names");
    }
}

enum ctl_status group_export_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *response;
    (void)argc;
    char *path = client_path("/v1/groups/", argv[0], "/offsets");
    enum ctl_status status = client_pages(ctl->client, path, "offsets", &response);
    const json_t *rows = json_object_get(response, "offsets");
    json_t *plan = json_array();
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const json_t *committed = json_object_get(row, "committed");
        if (json_is_integer(committed)) {
            json_object_set(seek_plan_add(plan, row, json_integer_value(committed)), "metadata",
                            json_object_get(row, "metadata"));
        }
    }
    if (status == CTL_OK) {
        print(ctl, plan);
    }
    json_decref(plan);
    json_decref(response);
    free(path);
    return status;
}
