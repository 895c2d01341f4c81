/* rosterctl group pause and group resume */
#include <stdlib.h>
#include <string.h>

#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/group_members.h"

static void report_holder(const struct ctl *ctl, const char *group, const json_t *holder)
{
    json_t *response;
    group_members_fetch(ctl->client, group, &response);
    const json_t *members = json_object_get(response, "members");
    json_t *names = group_members_index(members);
    const char *id = ctl_text(holder, "member");
    ctl_error("the pause stays in force, and is waiting for %s to release %s",
              group_members_lookup(names, id), ctl_text(holder, "shard"));
    group_members_suggest_removal(group, group_members_operand(members, id));
    json_decref(names);
    json_decref(response);
}

/* [scope] lists topics and shards. If it is empty, the whole group is meant. */
static enum ctl_status post(struct ctl *ctl,
                            const char *group,
                            const char *action,
                            const json_t *scope)
{
    json_t *body = json_pack("{ss* so*}", "reason", ctl->group_pause.reason, "force",
                             ctl->is_forced ? json_true() : NULL);
    if (body == NULL) {
        ctl_error("the reason is not valid UTF-8");
        return CTL_USAGE;
    }
    if (json_array_size(scope) == 0) {
        json_object_set_new(body, "all", json_true());
    }

    for (size_t i = 0; i < json_array_size(scope); i++) {
        json_t *name = json_array_get(scope, i);
        const char *list = strchr(json_string_value(name), '/') != NULL ? "shards" : "topics";
        if (json_object_get(body, list) == NULL) {
            json_object_set_new(body, list, json_array());
        }
        json_array_append(json_object_get(body, list), name);
    }

    json_t *response;
    char *path = client_path("/v1/groups/", group, action);
    enum ctl_status status = client_post_until_done(ctl->client, path, body, 0, &response);
    /* After a timeout, the response is the last one that reported the request as pending. */
    const json_t *holder = json_array_get(json_object_get(response, "waiting_for"), 0);
    if (status == CTL_UNKNOWN && holder != NULL) {
        report_holder(ctl, group, holder);
    }

    json_decref(response);
    json_decref(body);
    free(path);
    return status;
}

static enum ctl_status run(struct ctl *ctl,
                           int argc,
                           char **argv,
                           const char *action,
                           const char *done)
{
    bool has_names = argc > 1;
    if (ctl->group_pause.is_all == has_names) {
        ctl_error("specify either topics and shards (TOPIC or TOPIC/SHARD), or --all");
        return CTL_USAGE;
    }

    json_t *scope = json_array();
    enum ctl_status status = CTL_OK;
    for (int i = 1; i < argc && status == CTL_OK; i++) {
        /* Kafka's tools write TOPIC:PARTITION. */
        char *separator = strpbrk(argv[i], "/:");
        if (separator != NULL) {
            *separator = '/';
        }
        if (json_array_append_new(scope, json_string(argv[i])) != 0) {
            ctl_error("a name is not valid UTF-8");
            status = CTL_USAGE;
        }
    }
    if (status == CTL_OK) {
        status = post(ctl, argv[0], action, scope);
    }
    json_decref(scope);
    if (status != CTL_OK) {
        return status;
    }

    if (ctl->is_json || ctl->group_pause.is_all) {
        ctl_print_done(ctl, "group", argv[0], done);
    } else {
        for (int i = 1; i < argc; i++) {
            terminal_print("%s %s\n", argv[i], done);
        }
    }
    return CTL_OK;
}

enum ctl_status group_pause_run(struct ctl *ctl, int argc, char **argv)
{
    enum ctl_status status = run(ctl, argc, argv, "/pause", "paused");
    if (status == CTL_OK) {
        group_members_warn_of_racks(ctl->client, argv[0], GROUP_MEMBERS_POLICY_SET);
    }
    return status;
}

enum ctl_status group_resume_run(struct ctl *ctl, int argc, char **argv)
{
    return run(ctl, argc, argv, "/resume", "resumed");
}
