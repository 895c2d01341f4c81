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

static enum ctl_status delete_group(struct ctl *ctl, const char *name)
{
    json_t *response;
    if (!ctl->executes && ctl->is_forced) {
        return preview_deletion(ctl, "group", name, PREVIEW_MAY_BE_MISSING,
                                "the group and all its offsets, also at Kafka");
    }
    if (!ctl->executes) {
        return preview_deletion(ctl, "group", name, PREVIEW_MUST_EXIST,
                                "the group and all its offsets");
    }

    char *path = client_path("/v1/groups/", name, ctl->is_forced ? "?force=true" : "");
    enum ctl_status status = client_request(ctl->client, "DELETE", path, NULL, &response);
    free(path);
    json_decref(response);
    if (status == CTL_OK) {
        ctl_print_done(ctl, "group", name, "deleted");
    }
    return status;
}

enum ctl_status group_delete_run(struct ctl *ctl, int argc, char **argv)
{
    enum ctl_status result = CTL_OK;
    for (int i = 0; i < argc; i++) {
        enum ctl_status status = delete_group(ctl, argv[i]);
        if (status == CTL_OK) {
            continue;
        }
        if (argc > 1) {
            ctl_error("that concerns the group %s", argv[i]);
        }
        if (status != CTL_REJECTED) {
            return status; /* the others would fail alike */
        }
        result = status;
    }
    return result;
}
