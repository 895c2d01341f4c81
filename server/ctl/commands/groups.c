/* rosterctl group list, group delete and cron list */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "server/ctl/cli/list.h"
#include "server/ctl/cli/preview.h"
#include "server/ctl/client/client.h"
#include "server/ctl/ctl.h"

enum ctl_status groups_run(struct ctl *ctl, int argc, char **argv)
{
    (void)argc;
    (void)argv;
    return list_run(ctl, "/v1/groups", "groups",
                    "GROUP TYPE STATE +EPOCH MEMBERS +OFFSETS LAG TIME-LAG HEALTH",
                    "group type state epoch member_count offset_count lag %time_lag_ms health");
}

enum ctl_status groups_cron_run(struct ctl *ctl, int argc, char **argv)
{
    (void)argc;
    (void)argv;
    return list_run(
        ctl, "/v1/cron", "jobs",
        "GROUP SHARD STATUS LAST-RUN +LAST-RUN-AT RESULT NEXT-RUN +NEXT-RUN-AT *SCHEDULE",
        "group shard status @last_run_at last_run_at result @next_run_at next_run_at schedule");
}

enum ctl_status group_delete_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *response;
    (void)argc;
    if (!ctl->executes && ctl->is_forced) {
        return preview_deletion(ctl, "group", argv[0], PREVIEW_MAY_BE_MISSING,
                                "the group and all its offsets, also at Kafka");
    }
    if (!ctl->executes) {
        return preview_deletion(ctl, "group", argv[0], PREVIEW_MUST_EXIST,
                                "the group and all its offsets");
    }

    char *path = client_path("/v1/groups/", argv[0], ctl->is_forced ? "?force=true" : "");
    enum ctl_status status = client_request(ctl->client, "DELETE", path, NULL, &response);
    free(path);
    json_decref(response);
    if (status == CTL_OK) {
        ctl_print_done(ctl, "group", argv[0], "deleted");
    }
    return status;
}
