#include "server/ctl/commands/group_set.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/ctl/cli/duration.h"
#include "server/ctl/cli/interrupt.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/group_members.h"
#include "server/ctl/commands/requirements.h"

static const char *parse_count(const char *text, json_t **value)
{
    int64_t count = 0;
    if (strcmp(text, "0") != 0 && !ctl_parse_number(text, INT32_MAX, &count)) {
        return "must be a non-negative integer or default";
    }
    *value = json_integer(count);
    return NULL;
}

static const char *parse_duration(const char *text, json_t **value)
{
    int64_t ms = 0;
    const char *error = duration_parse(text, 0, INT32_MAX, &ms);
    *value = error == NULL ? json_integer(ms) : NULL;
    return error;
}

static const char *parse_switch(const char *text, json_t **value)
{
    bool is_on = strcasecmp(text, "on") == 0 || strcasecmp(text, "true") == 0;
    bool is_off = strcasecmp(text, "off") == 0 || strcasecmp(text, "false") == 0;
    *value = json_boolean(is_on);
    if (!is_on && !is_off) {
        return "must be on, off or default";
    }
    return NULL;
}

static const char *parse_codes(const char *text, json_t **value)
{
    if (text[strspn(text, "abcdefghijklmnopqrstuvwxyz_,")] != '\0') {
        return "must be codes of findings, separated by commas, or default";
    }
    *value = json_array();
    while (*text != '\0') {
        size_t len = strcspn(text, ",");
        json_array_append_new(*value, json_stringn(text, len));
        text += len;
        if (*text == ',') {
            text++;
        }
    }
    return NULL;
}

#define KEY(key) #key, offsetof(struct ctl, group_set.key)
const struct group_set_option group_set_options[] = {
    {KEY(rebalance_delay), "rebalance-delay", "rebalance_delay_ms", parse_duration},
    {KEY(max_shards), "max-shards", "max_shards", parse_count},
    {KEY(crash_backoff), "crash-backoff", "crash_backoff", parse_switch},
    {KEY(session_timeout), "session-timeout", "session_timeout_ms", parse_duration},
    {KEY(heartbeat_interval), "heartbeat-interval", "heartbeat_interval_ms", parse_duration},
    {KEY(health_threshold), "health-threshold", "health_threshold_ms", parse_duration},
    {KEY(disabled_findings), "disabled-findings", "disabled_findings", parse_codes},
    {KEY(standbys), "standbys", "standbys", parse_count},
    {KEY(standby_refresh), "standby-refresh", "standby_refresh_ms", parse_duration},
    {KEY(ignore_requirements), "ignore-requirements", "ignore_requirements", parse_switch},
    {0},
};

const char *group_set_parse(const struct group_set_option *option, const char *text, json_t **value)
{
    *value = json_null();
    if (strcmp(text, "default") == 0) {
        return NULL;
    }
    return option->parse(text, value);
}

/* A setting creates its group, so a mistyped name is not an error. */
static void warn_if_unused(struct ctl *ctl, const char *name)
{
    char *path = client_path("/v1/groups/", name, "?limit=1");
    json_t *group = client_probe(ctl->client, path);
    bool has_warned = group_members_warn_of_kafka(group, name, GROUP_SET_NO_EFFECT);
    bool is_empty = group != NULL && json_array_size(json_object_get(group, "members")) == 0;
    if (is_empty && !has_warned && !ctl->is_json) {
        ctl_error("group %s has no members; if the name is wrong, see rosterctl group list", name);
    }
    json_decref(group);
    free(path);
}

/* The group may have no members yet, so nothing shows whether they will be Kafka consumers. */
static void warn_of_consumers(const char *start_from)
{
    fflush(stdout); /* the remark comes last */
    if (strcmp(start_from, "default") != 0) {
        ctl_error(
            "outside Roster's own topics this applies only to workers; a Kafka consumer without an "
            "offset in one of Kafka's topics starts at its auto.offset.reset");
    }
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

/* Adds the settings of the command line to [body]. Reports all invalid ones, not only the first. */
static enum ctl_status add_settings(struct ctl *ctl, json_t *body)
{
    enum ctl_status status = CTL_OK;
    for (const struct group_set_option *option = group_set_options; option->key != NULL; option++) {
        const char *text = *(const char **)((char *)ctl + option->offset);
        if (text == NULL) {
            continue;
        }
        json_t *value;
        const char *error = group_set_parse(option, text, &value);
        if (ctl_check_option(option->name, text, error)) {
            json_object_set_new(body, option->field, value);
        } else {
            status = CTL_USAGE;
        }
    }
    return status;
}

static const char *check_start_from(const char *text)
{
    bool is_position = strcmp(text, "earliest") == 0 || strcmp(text, "latest") == 0;
    if (is_position || strcmp(text, "default") == 0) {
        return NULL;
    }
    return "must be earliest, latest or default";
}

static enum ctl_status read_options(struct ctl *ctl, json_t *settings)
{
    const char *start_from = ctl->group_set.start_from;
    enum ctl_status status = add_settings(ctl, settings);
    if (start_from != NULL) {
        bool is_valid = ctl_check_option("start-from", start_from, check_start_from(start_from));
        return is_valid ? status : CTL_USAGE;
    }
    if (status == CTL_OK && json_object_size(settings) == 0) {
        ctl_error("no setting specified; rosterctl help group set lists them");
        return CTL_USAGE;
    }
    return status;
}

static enum ctl_status send_change(struct ctl *ctl,
                                   const char *method,
                                   const char *group,
                                   const char *route,
                                   const json_t *body)
{
    json_t *response;
    char *path = client_path("/v1/groups/", group, route);
    enum ctl_status status = client_request(ctl->client, method, path, body, &response);
    json_decref(response);
    free(path);
    return status;
}

/* The start has a route of its own, so this may take two requests. The settings come first, since
 * the server may still reject their values. */
static enum ctl_status send_changes(struct ctl *ctl, const char *group, const json_t *settings)
{
    enum ctl_status status = CTL_OK;
    if (json_object_size(settings) > 0) {
        status = send_change(ctl, "PATCH", group, "/settings", settings);
    }
    if (status != CTL_OK || ctl->group_set.start_from == NULL) {
        return status;
    }

    interrupt_set_advice("the change may be partially applied; it is safe to retry");
    json_t *body = json_pack("{ss}", "start_from", ctl->group_set.start_from);
    status = send_change(ctl, "PUT", group, "/start", body);
    json_decref(body);
    if (status != CTL_OK && client_has_changed(ctl->client)) {
        interrupt_print_advice();
        return CTL_UNKNOWN;
    }
    return status;
}

enum ctl_status group_set_run(struct ctl *ctl, int argc, char **argv)
{
    (void)argc;
    const char *group = argv[0];
    json_t *settings = json_object();
    enum ctl_status status = read_options(ctl, settings);
    if (status == CTL_OK) {
        status = requirements_guard_settings(ctl, group, settings);
    }
    if (status == CTL_OK) {
        status = send_changes(ctl, group, settings);
    }
    bool has_settings = json_object_size(settings) > 0;
    json_decref(settings);
    if (status != CTL_OK) {
        return status;
    }

    ctl_print_done(ctl, "group", group, "configured");
    if (has_settings) {
        warn_if_unused(ctl, group);
        group_members_warn_of_racks(ctl->client, group, GROUP_MEMBERS_POLICY_SET);
    }
    if (ctl->group_set.start_from != NULL) {
        warn_of_consumers(ctl->group_set.start_from);
        warn_if_started(ctl, group);
    }
    return CTL_OK;
}
