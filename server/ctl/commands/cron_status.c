/* rosterctl cron status: shows the state that `rosterctl work --cron` stores (work/cron_job.h). */
#include <stdlib.h>
#include <string.h>

#include "server/ctl/cli/table.h"
#include "server/ctl/client/client.h"

static void add_job(json_t *jobs, const json_t *row)
{
    char last[32];
    char result[32];
    char next[32];
    char previous[32];
    int count = sscanf(ctl_text(row, "metadata"), "%31s %31s next=%31s previous=%31s", last, result,
                       next, previous);
    if (count >= 3) {
        bool has_name = json_is_string(json_object_get(row, "name"));
        json_array_append_new(
            jobs, json_pack("{ss ss ss? ss ss ss?}", "topic", ctl_text(row, "topic"), "shard",
                            ctl_text(row, has_name ? "name" : "partition"), "last_run",
                            strcmp(result, "new") == 0 ? NULL : last, "result", result, "next_run",
                            next, "previous_result", count == 4 ? previous : NULL));
    }
}

static void print_table(const json_t *jobs)
{
    static const char *const keys[] = {"topic",  "shard",    "last_run",
                                       "result", "next_run", "previous_result"};
    struct ctl_table table;
    table_open(&table, "TOPIC SHARD LAST-RUN RESULT NEXT-RUN PREVIOUS");
    for (size_t i = 0; i < json_array_size(jobs); i++) {
        for (size_t k = 0; k < sizeof keys / sizeof keys[0]; k++) {
            table_cell(&table, ctl_text(json_array_get(jobs, i), keys[k]));
        }
    }
    table_print(&table);
    table_close(&table);
}

enum ctl_status cron_status_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *response;
    (void)argc;
    char *path = client_path("/v1/groups/", argv[0], "/offsets");
    enum ctl_status status = client_pages(ctl->client, path, "offsets", &response);
    const json_t *rows = json_object_get(response, "offsets");
    json_t *jobs = json_array();
    json_t *json = json_pack("{so}", "jobs", jobs);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        add_job(jobs, json_array_get(rows, i));
    }
    if (status == CTL_OK && ctl->is_json) {
        ctl_print_json(json);
    } else if (status == CTL_OK) {
        print_table(jobs);
    }
    json_decref(json);
    json_decref(response);
    free(path);
    return status;
}
