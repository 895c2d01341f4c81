/* rosterctl group doctor: prints the findings of the leader's health monitor. */
#include <stdio.h>
#include <stdlib.h>

#include "server/ctl/client/client.h"
#include "server/ctl/commands/group_members.h"

/* Names and errors come from clients, and must not control the terminal. */
static void print_text(const char *before, const char *text)
{
    fputs(before, stdout);
    for (; *text != '\0'; text++) {
        putchar((unsigned char)*text < ' ' || *text == 0x7f ? ' ' : *text);
    }
}

/* [index] translates member ids, and may be NULL. */
static void print_names(const char *title, const json_t *names, json_t *index)
{
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        print_text(i == 0 ? title : ", ", name == NULL ? "-" : group_members_lookup(index, name));
    }
}

static void print_findings(const struct ctl *ctl, const json_t *group)
{
    json_t *index = NULL;
    const json_t *findings = json_object_get(group, "findings");
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *finding = json_array_get(findings, i);
        const json_t *members = json_object_get(finding, "members");
        if (index == NULL && json_array_size(members) > 0) {
            index = group_members_fetch_index(ctl->client, ctl_text(group, "group"));
        }
        print_text("", ctl_text(group, "group"));
        print_text(": ", ctl_text(finding, "severity"));
        print_text(": ", ctl_text(finding, "code"));
        print_text("\n  ", ctl_text(finding, "message"));
        print_names("\n  Shards:  ", json_object_get(finding, "shards"), NULL);
        print_names("\n  Members: ", members, index);
        print_text("\n  ", ctl_text(finding, "advice"));
        puts("\n");
    }
    json_decref(index);
}

static bool is_healthy(const json_t *group)
{
    return json_is_true(json_object_get(group, "healthy"));
}

/* Both return whether all is healthy. */
static bool show_one(const struct ctl *ctl, const json_t *group)
{
    if (ctl->is_json) {
        ctl_print_json(group);
    } else {
        print_findings(ctl, group);
        puts(is_healthy(group) ? "The group is healthy." : "The group is unhealthy.");
    }
    return is_healthy(group);
}

static bool show_all(const struct ctl *ctl, const json_t *groups)
{
    json_t *unhealthy = json_array();
    for (size_t i = 0; i < json_array_size(groups); i++) {
        if (!is_healthy(json_array_get(groups, i))) {
            json_array_append(unhealthy, json_array_get(groups, i));
        }
    }
    size_t count = json_array_size(unhealthy);
    json_t *json = json_pack("{sb so}", "healthy", count == 0, "groups", unhealthy);
    if (ctl->is_json) {
        ctl_print_json(json);
    } else if (count == 0) {
        printf("No group is unhealthy (%zu checked).\n", json_array_size(groups));
    } else {
        for (size_t i = 0; i < count; i++) {
            print_findings(ctl, json_array_get(unhealthy, i));
        }
        printf("%zu of %zu groups %s unhealthy.\n", count, json_array_size(groups),
               count == 1 ? "is" : "are");
    }
    json_decref(json);
    return count == 0;
}

enum ctl_status group_doctor_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *response;
    char *path = argc == 0 ? NULL : client_path("/v1/groups/", argv[0], "/health");
    enum ctl_status status = path == NULL
                                 ? client_pages(ctl->client, "/v1/groups", "groups", &response)
                                 : client_request(ctl->client, "GET", path, NULL, &response);
    if (status == CTL_OK) {
        bool is_ok = path == NULL ? show_all(ctl, json_object_get(response, "groups"))
                                  : show_one(ctl, response);
        status = is_ok ? CTL_OK : CTL_REJECTED;
    }
    json_decref(response);
    free(path);
    return status;
}
