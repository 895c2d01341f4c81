#include "server/ctl/commands/group_set.h"

#include <stdlib.h>
#include <string.h>

#include "server/ctl/cli/duration.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/group_members.h"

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
    bool is_on = strcmp(text, "on") == 0 || strcmp(text, "true") == 0;
    bool is_off = strcmp(text, "off") == 0 || strcmp(text, "false") == 0;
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
    {KEY(disabled_findings), "disable-findings", "disabled_findings", parse_codes},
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
    if (status == CTL_OK && json_object_size(body) == 0) {
        ctl_error("no setting specified; rosterctl help group set lists them");
        status = CTL_USAGE;
    }
    return status;
}

enum ctl_status group_set_run(struct ctl *ctl, int argc, char **argv)
{
    (void)argc;
    json_t *body = json_object();
    enum ctl_status status = add_settings(ctl, body);
    char *path = client_path("/v1/groups/", argv[0], "/settings");
    json_t *response = NULL;
    if (status == CTL_OK) {
        status = client_request(ctl->client, "PUT", path, body, &response);
    }
    if (status == CTL_OK) {
        ctl_print_done(ctl, "group", argv[0], "configured");
        warn_if_unused(ctl, argv[0]);
        group_members_warn_of_racks(ctl->client, argv[0], GROUP_MEMBERS_POLICY_SET);
    }

    free(path);
    json_decref(response);
    json_decref(body);
    return status;
}
