/* rosterctl doctor and cluster health: print the findings about the cluster and its groups. */
#include <stdio.h>
#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "rpc/base/shell.h"
#include "server/ctl/cli/duration.h"
#include "server/ctl/cli/suggestion.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/cluster.h"
#include "server/ctl/commands/doctor_clusters.h"
#include "server/ctl/commands/doctor_events.h"
#include "server/ctl/commands/doctor_listeners.h"
#include "server/ctl/commands/group_members.h"

enum { NAMED_GROUPS = 10, FINDINGS_PER_KIND = 3 };

/* Deeper than a suggested command, so that a worker's wrapped error does not look like one. */
enum { WRAP_INDENT = 4 };

enum scope { CLUSTER_ONLY, CLUSTER_AND_GROUPS };
enum selection { GROUPS_WITH_ERROR, OTHER_GROUPS };

static int count(const json_t *list, const char *name, const char *value)
{
    int found = 0;
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (ctl_text_is(json_array_get(list, i), name, value)) {
            found++;
        }
    }
    return found;
}

static const char *verdict_of(const json_t *findings, bool is_complete)
{
    if (count(findings, "severity", "error") + count(findings, "severity", "warning") > 0) {
        return "unhealthy";
    }
    if (!is_complete || count(findings, "severity", "unknown") > 0) {
        return "unknown";
    }
    return "healthy";
}

/* Appends the findings of either the groups that have an error, or the others. */
static void add_groups(json_t *all, const json_t *groups, enum selection selection, bool shows_info)
{
    for (size_t i = 0; i < json_array_size(groups); i++) {
        const json_t *group = json_array_get(groups, i);
        const json_t *findings = json_object_get(group, "findings");
        bool has_error = count(findings, "severity", "error") > 0;
        if (has_error != (selection == GROUPS_WITH_ERROR)) {
            continue;
        }
        for (size_t k = 0; k < json_array_size(findings); k++) {
            json_t *finding = json_array_get(findings, k);
            if (shows_info || !ctl_text_is(finding, "severity", "info")) {
                json_object_set_new(finding, "scope", json_string("group"));
                json_object_set(finding, "name", json_object_get(group, "group"));
                json_array_append(all, finding);
            }
        }
    }
}

/* Moves the findings of this severity to the end. */
static void defer(json_t *findings, const char *severity)
{
    json_t *kept = json_array();
    json_t *deferred = json_array();
    for (size_t i = 0; i < json_array_size(findings); i++) {
        json_t *finding = json_array_get(findings, i);
        json_array_append(ctl_text_is(finding, "severity", severity) ? deferred : kept, finding);
    }

    json_array_clear(findings);
    json_array_extend(findings, kept);
    json_array_extend(findings, deferred);
    json_decref(kept);
    json_decref(deferred);
}

/* Where the word rosterctl ends. A pipeline may come before it, whose words have no blanks. */
static size_t end_of_program(const char *command)
{
    const char *pipe =
        strncmp(command, "printf ", strlen("printf ")) == 0 ? strstr(command, "| ") : NULL;
    size_t start = pipe == NULL ? 0 : (size_t)(pipe - command) + strlen("| ");
    return start + strcspn(command + start, " ");
}

/* Adds the options that make the finding's suggested command reach this cluster. */
static void add_connection(const struct ctl *ctl, json_t *finding)
{
    const char *command = json_string_value(json_object_get(finding, "command"));
    if (command == NULL) {
        return;
    }
    /* This command is one of Kafka's tools, which would reject them. */
    if (ctl_text_is(finding, "code", "kafka_denied")) {
        return;
    }
    struct buf line = BUF_EMPTY;
    /* Options end at "--". If the command has that, they go right after the program's name. */
    bool has_separator = strstr(command, " -- ") != NULL;
    size_t insert_at = has_separator ? end_of_program(command) : strlen(command);
    buf_append(&line, command, insert_at);
    const char *rest = command + line.len;
    suggestion_put_connection(&line, ctl);
    shell_put(&line, rest);
    json_object_set_new(finding, "command", json_stringn((const char *)line.data, line.len));
    buf_close(&line);
}

/* Returns the names with commas between them. The caller frees the result. [index] translates
 * member ids, and may be NULL. */
static char *join_names(const json_t *names, json_t *index)
{
    struct buf list = BUF_EMPTY;
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *id = json_string_value(json_array_get(names, i));
        const char *name = id == NULL ? "-" : group_members_lookup(index, id);
        if (i > 0) {
            buf_append(&list, ", ", 2);
        }
        buf_append(&list, name, strlen(name));
    }
    buf_put_u8(&list, '\0');
    return (char *)list.data;
}

static void print_names(const char *title, const json_t *names, json_t *index)
{
    if (json_array_size(names) > 0) {
        char *list = join_names(names, index);
        terminal_print_wrapped((int)strlen(title), "%s%s", title, list);
        free(list);
    }
}

/* [others]: how many more groups have this finding. */
static void print_finding(const struct ctl *ctl, const json_t *finding, int others)
{
    const json_t *members = json_object_get(finding, "members");
    json_t *index = NULL;
    if (json_array_size(members) > 0) {
        index = group_members_fetch_index(ctl->client, ctl_text(finding, "name"));
    }
    terminal_print("%s %s", ctl_text(finding, "scope"), ctl_text(finding, "name"));
    if (others > 0) {
        terminal_print(" and %d more", others);
    }
    terminal_print(": %s: %s\n", ctl_text(finding, "severity"), ctl_text(finding, "code"));
    terminal_print_wrapped(WRAP_INDENT, "  %s", ctl_text(finding, "message"));
    print_names("  Shards:  ", json_object_get(finding, "shards"), NULL);
    print_names("  Members: ", members, index);
    terminal_print_wrapped(WRAP_INDENT, "  %s", ctl_text(finding, "advice"));
    if (json_is_string(json_object_get(finding, "command"))) {
        terminal_print("  $ %s\n", ctl_text(finding, "command"));
    }
    const json_t *alternatives = json_object_get(finding, "alternatives");
    for (size_t i = 0; i < json_array_size(alternatives); i++) {
        const char *alternative = json_string_value(json_array_get(alternatives, i));
        if (alternative != NULL) {
            terminal_print_wrapped(WRAP_INDENT, "  - %s", alternative);
        }
    }
    terminal_print("\n");
    json_decref(index);
}

/* The findings that have this one's code and advice, up to it. [seen] has those of all kinds. */
static json_t *add_to_its_kind(json_t *seen, const json_t *finding)
{
    char *key;
    ensure(asprintf(&key, "%s %s", ctl_text(finding, "code"), ctl_text(finding, "advice")) > 0);
    if (json_object_get(seen, key) == NULL) {
        json_object_set_new(seen, key, json_array());
    }
    json_t *kind = json_object_get(seen, key);
    json_array_append(kind, (json_t *)(uintptr_t)finding);
    free(key);
    return kind;
}

static void print_omitted(const json_t *kind)
{
    json_t *names = json_array();
    for (size_t i = FINDINGS_PER_KIND; i < json_array_size(kind); i++) {
        json_array_append(names, json_object_get(json_array_get(kind, i), "name"));
    }
    const json_t *first = json_array_get(kind, 0);
    terminal_print("%zu more of these: %s: %s\n", json_array_size(names),
                   ctl_text(first, "severity"), ctl_text(first, "code"));
    print_names("  Groups:  ", names, NULL);
    terminal_print("  `rosterctl doctor GROUP` shows each.\n\n");
    json_decref(names);
}

/* After a failover all groups are unknown, so each reason for that is printed only once. Of the
 * groups that share another finding, all but the first few are only named. */
static void print_findings(const struct ctl *ctl, const json_t *findings)
{
    json_t *printed = json_object();
    json_t *kinds = json_object();
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *finding = json_array_get(findings, i);
        const char *code = ctl_text(finding, "code");
        if (ctl_text_is(finding, "severity", "unknown")) {
            if (json_object_get(printed, code) == NULL) {
                json_object_set_new(printed, code, json_true());
                print_finding(ctl, finding, count(findings, "code", code) - 1);
            }
        } else if (!ctl_text_is(finding, "scope", "group")) {
            print_finding(ctl, finding, 0);
        } else {
            const json_t *kind = add_to_its_kind(kinds, finding);
            if (json_array_size(kind) <= FINDINGS_PER_KIND) {
                print_finding(ctl, finding, 0);
            }
        }
    }

    const char *key;
    const json_t *kind;
    json_object_foreach(kinds, key, kind)
    {
        if (json_array_size(kind) > FINDINGS_PER_KIND) {
            print_omitted(kind);
        }
    }
    json_decref(kinds);
    json_decref(printed);
}

static const char *outlook_of(const json_t *stopped)
{
    const json_t *resumes = json_object_get(stopped, "resumes");
    if (json_is_null(resumes)) {
        return "may not resume";
    }
    return json_is_true(resumes) ? "resumes" : "does not resume";
}

/* [stopped]: the shards of one group that do not run, by reason. */
static void print_stopped(const json_t *stopped)
{
    for (size_t i = 0; i < json_array_size(stopped); i++) {
        const json_t *entry = json_array_get(stopped, i);
        long long shards_count = ctl_integer(entry, "count");
        terminal_print("not running: %s (%lld %s), %s by itself\n", ctl_text(entry, "reason"),
                       shards_count, shards_count == 1 ? "shard" : "shards", outlook_of(entry));
        terminal_print_wrapped(WRAP_INDENT, "  %s", ctl_text(entry, "message"));
        print_names("  Shards:  ", json_object_get(entry, "shards"), NULL);
        terminal_print("\n");
    }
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
                char *list = join_names(codes, NULL);
                terminal_print_wrapped(WRAP_INDENT, "Group %s has disabled: %s", name, list);
                free(list);
            }
        }
    }
    if (!ctl->is_json && json_object_size(disabled) > NAMED_GROUPS) {
        terminal_print("%zu groups have disabled findings; -o json lists all.\n",
                       json_object_size(disabled));
    }
    return disabled;
}

static void print_threshold(struct ctl *ctl, const char *name)
{
    json_t *settings;
    json_int_t ms;
    char *path = client_path("/v1/groups/", name, "/settings");
    enum ctl_status status = client_request(ctl->client, "GET", path, NULL, &settings);
    if (status == CTL_OK && json_unpack(settings, "{sI}", "health_threshold_ms", &ms) == 0) {
        terminal_print("Group %s has a health threshold of %s.\n", name, duration_format(ms).text);
    }
    json_decref(settings);
    free(path);
}

struct group_counts {
    int healthy, unhealthy, unknown;
};

struct diagnosis {
    enum scope scope;
    const char *name;            /* of the one group to check; NULL: all */
    json_t *view;                /* from cluster_diagnose() */
    json_t *findings;            /* part of the view; those of the groups are added */
    json_t *groups;              /* those with something to show; NULL: they were not checked */
    struct group_counts counts;  /* of all groups */
    const char *cluster_verdict; /* without the groups */
};

/* NULL unless one group was checked. */
static json_t *stopped_of(const struct diagnosis *diagnosis)
{
    return json_object_get(json_array_get(diagnosis->groups, 0), "not_running");
}

static void count_groups(struct group_counts *counts, const json_t *groups)
{
    counts->healthy += count(groups, "health", "healthy");
    counts->unhealthy += count(groups, "health", "unhealthy");
    counts->unknown += count(groups, "health", "unknown");
}

/* A parsed group takes kilobytes, so only what the report on all groups shows is kept. */
static void take_groups(struct diagnosis *diagnosis, const json_t *groups)
{
    count_groups(&diagnosis->counts, groups);
    for (size_t i = 0; i < json_array_size(groups); i++) {
        const json_t *group = json_array_get(groups, i);
        json_t *findings = json_object_get(group, "findings");
        json_t *disabled = json_object_get(group, "disabled_findings");
        bool has_problem = json_array_size(findings) > (size_t)count(findings, "severity", "info");
        if (has_problem || json_array_size(disabled) > 0) {
            json_t *kept = json_pack("{sO* sO* sO*}", "group", json_object_get(group, "group"),
                                     "findings", findings, "disabled_findings", disabled);
            json_array_append_new(diagnosis->groups, kept);
        }
    }
}

static void take_page(void *diagnosis, json_t *page)
{
    take_groups(diagnosis, json_object_get(page, "groups"));
}

/* In these two, [rejected] are the groups that do not exist because all their members are
 * rejected. */
static enum ctl_status check_all_groups(struct ctl *ctl,
                                        struct diagnosis *diagnosis,
                                        const json_t *rejected)
{
    diagnosis->groups = json_array();
    enum ctl_status status = client_visit_pages(ctl->client, "/v1/groups",
                                                (struct client_visitor){take_page, diagnosis});
    if (status != CTL_OK) {
        json_decref(diagnosis->groups);
        diagnosis->groups = NULL;
        diagnosis->counts = (struct group_counts){0};
        return status;
    }
    take_groups(diagnosis, rejected);
    return CTL_OK;
}

static enum ctl_status check_one_group(struct ctl *ctl,
                                       struct diagnosis *diagnosis,
                                       const json_t *rejected)
{
    for (size_t i = 0; i < json_array_size(rejected); i++) {
        json_t *group = json_array_get(rejected, i);
        if (ctl_text_is(group, "group", diagnosis->name)) {
            diagnosis->groups = json_pack("[O]", group);
            return CTL_OK;
        }
    }
    json_t *response;
    char *path = client_path("/v1/groups/", diagnosis->name, "/health");
    enum ctl_status status = client_request(ctl->client, "GET", path, NULL, &response);
    diagnosis->groups = json_pack("[o]", response);
    free(path);
    return status;
}

static enum ctl_status check_groups(struct ctl *ctl, struct diagnosis *diagnosis)
{
    const json_t *rejected = json_object_get(diagnosis->view, "rejected_groups");
    if (diagnosis->name == NULL) {
        return check_all_groups(ctl, diagnosis, rejected);
    }
    return check_one_group(ctl, diagnosis, rejected);
}

/* Puts the most urgent first: the cluster, the groups that have an error, the other groups, what
 * could not be checked, and information. */
static void merge_findings(const struct ctl *ctl, struct diagnosis *diagnosis)
{
    json_t *findings = diagnosis->findings;
    bool shows_info = diagnosis->name != NULL;
    add_groups(findings, diagnosis->groups, GROUPS_WITH_ERROR, shows_info);
    add_groups(findings, diagnosis->groups, OTHER_GROUPS, shows_info);
    defer(findings, "unknown");
    defer(findings, "info");
    for (size_t i = 0; i < json_array_size(findings); i++) {
        add_connection(ctl, json_array_get(findings, i));
    }
}

static void count_one_group(struct diagnosis *diagnosis)
{
    count_groups(&diagnosis->counts, diagnosis->groups);
    const json_t *group = json_array_get(diagnosis->groups, 0);
    if (group_members_warn_of_kafka(group, diagnosis->name, "Roster cannot check it")) {
        diagnosis->counts.unknown = 1;
    }
}

static void print_summary(struct ctl *ctl, const struct diagnosis *diagnosis, const char *verdict)
{
    const char *cluster = diagnosis->cluster_verdict;
    const struct group_counts *counts = &diagnosis->counts;
    json_t *disabled = list_disabled(ctl, diagnosis->groups);
    if (ctl->is_json) {
        json_t *totals = json_pack("{si si si}", "healthy", counts->healthy, "unhealthy",
                                   counts->unhealthy, "unknown", counts->unknown);
        json_t *report =
            json_pack("{ss sO? so sO}", "health", verdict, "findings", diagnosis->findings,
                      "group_counts", totals, "disabled_findings", disabled);
        json_object_set(report, "rejections", json_object_get(diagnosis->view, "rejections"));
        json_object_set(report, "warnings", json_object_get(diagnosis->view, "warnings"));
        json_object_set(report, "not_running", stopped_of(diagnosis));
        ctl_print_json(report);
        json_decref(report);
    } else if (diagnosis->scope == CLUSTER_ONLY) {
        terminal_print("Cluster: %s.\n", cluster);
    } else if (diagnosis->groups == NULL) {
        terminal_print("Cluster: %s. Groups: not checked.\n", cluster);
    } else if (diagnosis->name != NULL) {
        print_threshold(ctl, diagnosis->name);
        terminal_print("Cluster: %s. Group: %s.\n", cluster,
                       ctl_text(json_array_get(diagnosis->groups, 0), "health"));
    } else {
        bool is_restricted = json_is_null(json_object_get(diagnosis->view, "totals"));
        terminal_print("Cluster: %s. Groups%s: %d healthy, %d unhealthy, %d unknown.\n", cluster,
                       is_restricted ? " that you may describe" : "", counts->healthy,
                       counts->unhealthy, counts->unknown);
    }
    json_decref(disabled);
}

static enum ctl_status diagnose(struct ctl *ctl, enum scope scope, const char *name)
{
    struct diagnosis diagnosis = {.scope = scope, .name = name};
    enum ctl_status status;
    /* Any other check would describe one of several clusters, and give advice as if it were the
     * right one. */
    diagnosis.view = doctor_clusters_check(ctl->client);
    bool is_one_cluster = diagnosis.view == NULL;
    if (is_one_cluster) {
        status = cluster_diagnose(ctl, &diagnosis.view);
        if (diagnosis.view == NULL) {
            return status;
        }
        doctor_listeners_check(diagnosis.view);
    }
    diagnosis.findings = json_object_get(diagnosis.view, "findings");
    bool is_cluster_checked = diagnosis.findings != NULL;
    diagnosis.cluster_verdict = verdict_of(diagnosis.findings, is_cluster_checked);

    /* A missing leader is a finding, and not a failure of this command. */
    status = CTL_OK;
    bool has_leader = count(diagnosis.findings, "code", "no_leader") == 0;
    if (scope == CLUSTER_AND_GROUPS && is_one_cluster && has_leader) {
        status = check_groups(ctl, &diagnosis);
    }
    merge_findings(ctl, &diagnosis);
    if (name != NULL) {
        doctor_events_select(diagnosis.view, name);
    }
    if (!ctl->is_json) {
        print_findings(ctl, diagnosis.findings);
        print_stopped(stopped_of(&diagnosis));
        doctor_events_print(diagnosis.view);
    }

    if (name != NULL) {
        count_one_group(&diagnosis);
    }
    bool are_groups_checked = status == CTL_OK && diagnosis.counts.unknown == 0;
    const char *verdict = verdict_of(diagnosis.findings, is_cluster_checked && are_groups_checked);
    print_summary(ctl, &diagnosis, verdict);
    json_decref(diagnosis.groups);
    json_decref(diagnosis.view);

    /* A fault that was found counts, also if the leader was lost before the groups were checked. */
    if (strcmp(verdict, "unhealthy") == 0) {
        return CTL_REJECTED;
    }
    if (status != CTL_OK) {
        return status;
    }
    return strcmp(verdict, "unknown") == 0 ? CTL_HEALTH_UNKNOWN : CTL_OK;
}

enum ctl_status doctor_run(struct ctl *ctl, int argc, char **argv)
{
    return diagnose(ctl, CLUSTER_AND_GROUPS, argc == 0 ? NULL : argv[0]);
}

enum ctl_status doctor_cluster_run(struct ctl *ctl, int argc, char **argv)
{
    (void)argc;
    (void)argv;
    return diagnose(ctl, CLUSTER_ONLY, NULL);
}
