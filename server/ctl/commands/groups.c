/* rosterctl group list, group delete, group start and cron list */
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

/* The operator may expect the setting to move a group that already runs. */
static void warn_if_started(struct ctl *ctl, const char *group)
{
    char *path = client_path("/v1/groups/", group, "/offsets");
    json_t *page = client_probe(ctl->client, path);
    const json_t *rows = json_object_get(page, "offsets");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        if (ctl_is_true(row, "started")) {
            fflush(stdout); /* the remark comes last */
            ctl_error(
                "this does not affect topics that the group has already started, such as "
                "%s; rosterctl group seek changes their offsets",
                ctl_text(row, "topic"));
            break;
        }
    }
    json_decref(page);
    free(path);
}

static void print_start(const struct ctl *ctl, const char *group, const char *at)
{
    if (ctl->is_json) {
        json_t *json = json_object();
        json_object_set_new(json, "group", json_string(group));
        json_object_set_new(json, "start_from", json_string(at));
        ctl_print_json(json);
        json_decref(json);
    } else if (strcmp(at, "default") == 0) {
        ctl_print_done(ctl, "group", group, "starts where its members ask");
    } else {
        char done[48];
        snprintf(done, sizeof done, "starts at the %s position", at);
        ctl_print_done(ctl, "group", group, done);
    }
}

enum ctl_status group_start_run(struct ctl *ctl, int argc, char **argv)
{
    char *name = argv[0];
    json_t *response;
    (void)argc;
    bool is_default = strcmp(argv[1], "default") == 0;
    bool is_position = strcmp(argv[1], "latest") == 0 || strcmp(argv[1], "earliest") == 0;
    if (!is_default && !is_position) {
        ctl_error("the start must be latest, earliest or default, not %s", argv[1]);
        return CTL_USAGE;
    }

    json_t *body = json_object();
    json_object_set_new(body, "start_from", json_string(argv[1]));
    char *path = client_path("/v1/groups/", name, "/start");
    enum ctl_status status = client_request(ctl->client, "PUT", path, body, &response);
    free(path);
    json_decref(body);
    json_decref(response);
    if (status == CTL_OK) {
        print_start(ctl, name, argv[1]);
        warn_if_started(ctl, name);
    }
    return status;
}
