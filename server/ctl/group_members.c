#include "server/ctl/group_members.h"

#include <stdlib.h>
#include <string.h>

#include "server/ctl/client.h"
#include "server/ctl/list.h"

enum ctl_status group_members_fetch(struct client *client, const char *name, json_t **group)
{
    char *path = client_path("/v1/groups/", name, "");
    enum ctl_status status = client_pages(client, path, "members", group);
    free(path);
    return status;
}

const char *group_members_name(const json_t *member)
{
    return ctl_text(member, json_is_string(json_object_get(member, "instance_id")) ? "instance_id"
                            : json_is_string(json_object_get(member, "process"))   ? "process"
                                                                                   : "member_id");
}

static const char *state_of(const json_t *member)
{
    const char *state = ctl_text(member, "state");
    return strcmp(state, "fenced") == 0 ? "leaving" : state;
}

const char *group_members_state(const json_t *member)
{
    const char *role = json_string_value(json_object_get(member, "role"));
    return role == NULL || strcmp(role, "active") == 0 ? state_of(member) : role;
}

static size_t count_partitions(const json_t *topics)
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(topics); i++) {
        count += json_array_size(json_object_get(json_array_get(topics, i), "partitions"));
    }
    return count;
}

size_t group_members_held(const json_t *member)
{
    return count_partitions(json_object_get(member, "assignment")) +
           count_partitions(json_object_get(member, "revoking"));
}

enum ctl_status group_members_select(struct client *client,
                                     const char *group,
                                     const char *given,
                                     json_t *body,
                                     const char *field)
{
    if (json_object_set_new(body, field, json_string(given)) != 0) {
        ctl_error("the member's id or name must be valid UTF-8");
        return CTL_USAGE;
    }
    json_t *found = NULL;
    enum ctl_status status =
        strchr(given, ':') == NULL ? CTL_OK : group_members_fetch(client, group, &found);
    const json_t *members = json_object_get(found, "members");
    int matches = 0;
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        bool is_match = strcmp(group_members_name(member), given) == 0;
        matches += is_match;
        if (is_match && json_is_null(json_object_get(member, "instance_id"))) {
            json_object_set(body, field, json_object_get(member, "member_id"));
        }
    }
    json_decref(found);
    if (matches > 1) {
        ctl_error("%d members are called %s; give an ID from rosterctl group members", matches,
                  given);
        return CTL_REFUSED;
    }
    return status;
}

enum ctl_status group_members_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *group;
    (void)argc;
    enum ctl_status status = group_members_fetch(ctl->client, argv[0], &group);
    const json_t *members = json_object_get(group, "members");
    if (status == CTL_OK && ctl->is_json) {
        ctl_print_json(group);
    } else if (status == CTL_OK) {
        for (size_t i = 0; i < json_array_size(members); i++) {
            json_t *member = json_array_get(members, i);
            json_object_set_new(member, "name", json_string(group_members_name(member)));
            json_object_set_new(member, "state", json_string(state_of(member)));
            json_object_set_new(member, "held",
                                json_integer((json_int_t)group_members_held(member)));
        }
        list_print(members, "MEMBER ROLE STATE SHARDS ADDRESS HOST RACK CLIENT ID",
                   "name role state held address host rack client_id member_id");
    }
    json_decref(group);
    return status;
}
