/* rosterctl group remove-member */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/ctl/cli/terminal.h"
#include "server/ctl/cli/time_limit.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/group_members.h"
#include "server/ctl/ctl.h"

enum { POLL_MS = 500 };

static bool is_fenced(const json_t *members, const char *id)
{
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        if (ctl_text_is(member, "member_id", id)) {
            return ctl_text_is(member, "state", "fenced");
        }
    }
    return false;
}

/* This only reads. Repeating the removal would hit a Kafka consumer that has rejoined with the same
 * id. */
static enum ctl_status wait_for_lease(struct ctl *ctl,
                                      const char *group,
                                      const char *id,
                                      const char *name)
{
    char *path = client_path("/v1/groups/", group, "");
    bool is_done = false;
    ctl_error(
        "waiting until member %s has stopped or its lease has expired, which takes up to one "
        "session timeout; for a member that is known to be dead, --force does not wait",
        name);
    while (!is_done && !time_limit_has_passed()) {
        json_t *response;
        usleep(POLL_MS * 1000);
        if (client_pages(ctl->client, path, "members", &response) != CTL_OK) {
            break;
        }
        is_done = !is_fenced(json_object_get(response, "members"), id);
        json_decref(response);
    }
    free(path);
    if (!is_done) {
        ctl_error(
            "member %s may still own shards. Its lease is no longer renewed; rosterctl "
            "group describe shows it as leaving until the lease ends",
            name);
    }
    return is_done ? CTL_OK : CTL_UNKNOWN;
}

static void warn_of_second_owner(void)
{
    ctl_error(
        "if the member still runs, it works beside its shards' new owners until its lease ends, "
        "and only fenced writes are safe");
}

static void print_preview(const struct ctl *ctl, const char *id, const char *name)
{
    if (ctl->is_json) {
        json_t *json = json_pack("{sb ss}", "executed", false, "member", id);
        ctl_print_json(json);
        json_decref(json);
    } else {
        terminal_print("This would remove member %s, and free its shards at once.\n", name);
    }
    fflush(stdout);
    warn_of_second_owner();
    ctl_error("Nothing was changed. Add --execute if you know that its process has ended.");
}

static void print_removed(const struct ctl *ctl, const char *id, const char *name)
{
    ctl_print_done(ctl, "member", ctl->is_json ? id : name, "removed");
    if (ctl->is_forced) {
        warn_of_second_owner();
    } else {
        ctl_error(
            "a worker or consumer that is still running will rejoin; stop its process to prevent "
            "that");
    }
}

enum ctl_status group_remove_member_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *response = NULL;
    json_t *group = NULL;
    json_t *body = json_object();
    (void)argc;
    bool is_preview = ctl->is_forced && !ctl->executes;
    if (ctl->is_forced) {
        json_object_set_new(body, "force", json_true());
        json_object_set_new(body, "dry_run", json_boolean(is_preview));
    }
    char *path = client_path("/v1/groups/", argv[0], "/remove-member");
    enum ctl_status status = group_members_select(ctl->client, argv[0], argv[1], body, "member");
    if (status == CTL_OK) {
        /* The member's name can be looked up only before it is removed. */
        status = group_members_fetch(ctl->client, argv[0], &group);
    }
    if (status == CTL_OK) {
        status = client_request(ctl->client, "POST", path, body, &response);
    }
    free(path);
    json_decref(body);

    json_t *names = group_members_index(json_object_get(group, "members"));
    const char *id = ctl_text(response, "member_id");
    const char *name = group_members_lookup(names, id);
    if (status == CTL_OK && !is_preview && !ctl_is_true(response, "done")) {
        status = wait_for_lease(ctl, argv[0], id, name);
    }
    if (status == CTL_OK && is_preview) {
        print_preview(ctl, id, name);
    } else if (status == CTL_OK) {
        print_removed(ctl, id, name);
    }

    json_decref(names);
    json_decref(group);
    json_decref(response);
    return status;
}
