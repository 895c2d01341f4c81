/* rosterctl doctor and cluster health: print the findings about the cluster and its groups. */
#include <stdio.h>
#include <stdlib.h>

#include "server/ctl/cli/duration.h"
#include "server/ctl/cli/suggestion.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/cluster.h"
#include "server/ctl/commands/group_members.h"
#include "server/system/shell.h"

enum { NAMED_GROUPS = 10 };

static bool has(const json_t *object, const char *name, const char *value)
{
    return strcmp(ctl_text(object, name), value) == 0;
}

static int count(const json_t *list, const char *name, const char *value)
{
    int found = 0;
    for (size_t i = 0; i < json_array_size(list); i++) {
        found += has(json_array_get(list, i), name, value);
    }
    return found;
}

static const char *verdict_of(const json_t *findings, bool is_complete)
{
    if (count(findings, "severity", "error") + count(findings, "severity", "warning") > 0) {
        return "unhealthy";
    }
    return is_complete && count(findings, "severity", "unknown") == 0 ? "healthy" : "unknown";
}

/* Appends the findings of either the groups that have an error, or the others. */
static void add_groups(json_t *all, const json_t *groups, bool with_error, bool shows_info)
{
    for (size_t i = 0; i < json_array_size(groups); i++) {
        const json_t *group = json_array_get(groups, i);
        const json_t *findings = json_object_get(group, "findings");
        bool is_selected = (count(findings, "severity", "error") > 0) == with_error;
        for (size_t k = 0; is_selected && k < json_array_size(findings); k++) {
            json_t *finding = json_array_get(findings, k);
            if (shows_info || !has(finding, "severity", "info")) {
                json_object_set_new(finding, "scope", json_string("group"));
                json_object_set(finding, "name", json_object_get(group, "group"));
                json_array_append(all, finding);
            }
        }
    }
}

/* Moves the findings of the severity unknown to the end. */
static void defer_unknown(json_t *findings)
{
    json_t *parts[] = {json_array(), json_array()};
    for (size_t i = 0; i < json_array_size(findings); i++) {
        json_t *finding = json_array_get(findings, i);
        json_array_append(parts[has(finding, "severity", "unknown")], finding);
    }
    json_array_clear(findings);
    for (int i = 0; i < 2; i++) {
        json_array_extend(findings, parts[i]);
        json_decref(parts[i]);
    }
}

static void add_connection(const struct ctl *ctl, json_t *finding)
{
    const char *command = json_string_value(json_object_get(finding, "command"));
    if (command == NULL) {
        return;
    }
    struct buf line = BUF_EMPTY;
    /* Options end at "--". */
    buf_append(&line, command, strcspn(command, strstr(command, " -- ") != NULL ? " " : ""));
    const char *rest = command + line.len;
    suggestion_put_connection(&line, ctl);
    shell_put(&line, rest);
    json_object_set_new(finding, "command", json_stringn((const char *)line.data, line.len));
    buf_close(&line);
}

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

/* [others]: how many more groups have this finding. */
static void print_finding(const struct ctl *ctl, const json_t *finding, int others)
{
    const json_t *members = json_object_get(finding, "members");
    json_t *index = json_array_size(members) == 0
                        ? NULL
                        : group_members_fetch_index(ctl->client, ctl_text(finding, "name"));
    print_text("", ctl_text(finding, "scope"));
    print_text(" ", ctl_text(finding, "name"));
    if (others > 0) {
        printf(" and %d more", others);
    }
    print_text(": ", ctl_text(finding, "severity"));
    print_text(": ", ctl_text(finding, "code"));
    print_text("\n  ", ctl_text(finding, "message"));
    print_names("\n  Shards:  ", json_object_get(finding, "shards"), NULL);
    print_names("\n  Members: ", members, index);
    print_text("\n  ", ctl_text(finding, "advice"));
    if (json_is_string(json_object_get(finding, "command"))) {
        print_text("\n  $ ", ctl_text(finding, "command"));
    }
    puts("\n");
    json_decref(index);
}

/* After a failover all groups are unknown, so each reason for that is printed only once. */
static void print_findings(const struct ctl *ctl, const json_t *findings)
{
    json_t *printed = json_object();
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *finding = json_array_get(findings, i);
        const char *code = ctl_text(finding, "code");
        if (!has(finding, "severity", "unknown")) {
            print_finding(ctl, finding, 0);
        } else if (json_object_get(printed, code) == NULL) {
            json_object_set_new(printed, code, json_true());
            print_finding(ctl, finding, count(findings, "code", code) - 1);
        }
    }
    json_decref(printed);
}

/* Returns the disabled findings by group, and prints the first ones unless the output is JSON. */
static json_t *list_disabled(const struct ctl *ctl, const json_t *groups)
{
    json_t *disabled = json_object();
    for (size_t i = 0; i < json_array_size(groups); i++) {
        const char *name = ctl_text(json_array_get(groups, i), "group");
        json_t *codes = json_object_get(json_array_get(groups, i), "disabled_findings");
        if (json_array_size(codes) > 0) {
            json_object_set(disabled, name, codes);
            if (!ctl->is_json && json_object_size(disabled) <= NAMED_GROUPS) {
                print_text("Group ", name);
                print_names(" has disabled: ", codes, NULL);
                putchar('\n');
            }
        }
    }
    if (!ctl->is_json && json_object_size(disabled) > NAMED_GROUPS) {
        printf("%zu groups have disabled findings; -o json lists all.\n",
               json_object_size(disabled));
    }
    return disabled;
}

static void print_threshold(struct ctl *ctl, const char *name)
{
    json_t *policy;
    json_int_t ms;
    char *path = client_path("/v1/groups/", name, "/policy");
    if (client_request(ctl->client, "GET", path, NULL, &policy) == CTL_OK &&
        json_unpack(policy, "{s{sI}}", "settings", "health_threshold_ms", &ms) == 0) {
        print_text("Group ", name);
        printf(" has a health threshold of %s.\n", duration_format(ms).text);
    }
    json_decref(policy);
    free(path);
}

/* [name] NULL: all groups. [*groups] is an array, or NULL after an error. */
static enum ctl_status fetch_groups(struct ctl *ctl, const char *name, json_t **groups)
{
    json_t *response;
    char *path = name == NULL ? NULL : client_path("/v1/groups/", name, "/health");
    enum ctl_status status = path == NULL
                                 ? client_pages(ctl->client, "/v1/groups", "groups", &response)
                                 : client_request(ctl->client, "GET", path, NULL, &response);
    *groups = path == NULL ? json_incref(json_object_get(response, "groups"))
                           : json_pack("[O]", response);
    json_decref(response);
    free(path);
    return status;
}

static enum ctl_status diagnose(struct ctl *ctl, bool checks_groups, const char *name)
{
    json_t *view;
    json_t *groups = NULL;
    enum ctl_status status = cluster_diagnose(ctl, &view);
    if (view == NULL) {
        return status;
    }
    json_t *findings = json_object_get(view, "findings");
    const char *cluster = verdict_of(findings, findings != NULL);
    bool has_leader = count(findings, "code", "no_leader") == 0;
    status = checks_groups && has_leader ? fetch_groups(ctl, name, &groups) : CTL_OK;
    add_groups(findings, groups, true, name != NULL);
    add_groups(findings, groups, false, name != NULL);
    defer_unknown(findings);
    for (size_t i = 0; i < json_array_size(findings); i++) {
        add_connection(ctl, json_array_get(findings, i));
    }
    if (!ctl->is_json) {
        print_findings(ctl, findings);
    }
    int healthy = count(groups, "health", "healthy");
    int unhealthy = count(groups, "health", "unhealthy");
    int unknown = count(groups, "health", "unknown");
    if (name != NULL &&
        group_members_warn_of_kafka(json_array_get(groups, 0), name, "Roster cannot check it")) {
        unknown = 1;
    }
    json_t *report =
        json_pack("{ss sO? s{si si si} so}", "health",
                  verdict_of(findings, findings != NULL && status == CTL_OK && unknown == 0),
                  "findings", findings, "groups", "healthy", healthy, "unhealthy", unhealthy,
                  "unknown", unknown, "disabled_findings", list_disabled(ctl, groups));
    if (ctl->is_json) {
        ctl_print_json(report);
    } else if (groups == NULL) {
        printf("Cluster: %s.%s\n", cluster, checks_groups ? " Groups: not checked." : "");
    } else if (name != NULL) {
        print_threshold(ctl, name);
        printf("Cluster: %s. Group: %s.\n", cluster, ctl_text(json_array_get(groups, 0), "health"));
    } else {
        printf("Cluster: %s. Groups%s: %d healthy, %d unhealthy, %d unknown.\n", cluster,
               json_is_null(json_object_get(view, "totals")) ? " that you may describe" : "",
               healthy, unhealthy, unknown);
    }
    if (status == CTL_OK && !has(report, "health", "healthy")) {
        status = has(report, "health", "unknown") ? CTL_HEALTH_UNKNOWN : CTL_REJECTED;
    }
    json_decref(report);
    json_decref(groups);
    json_decref(view);
    return status;
}

enum ctl_status doctor_run(struct ctl *ctl, int argc, char **argv)
{
    return diagnose(ctl, true, argc == 0 ? NULL : argv[0]);
}

enum ctl_status doctor_cluster_run(struct ctl *ctl, int argc, char **argv)
{
    (void)argc;
    (void)argv;
    return diagnose(ctl, false, NULL);
}
