/* rosterctl quota list, quota set, quota unset */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/ctl/cli/table.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"
#include "server/ctl/ctl.h"

enum action { SET, UNSET };

/* The types of entities. */
static const struct {
    const char *word;   /* on the command line */
    const char *member; /* in JSON */
} types[] = {{"user", "user"}, {"client-id", "client_id"}, {"ip", "ip"}};
enum { TYPES = sizeof types / sizeof types[0] };

static void add_rows(struct ctl_table *table, json_t *item)
{
    const char *key;
    json_t *value;
    json_object_foreach(item, key, value)
    {
        if (json_is_number(value)) {
            char number[32];
            for (int i = 0; i < TYPES; i++) {
                bool is_default = json_is_null(json_object_get(item, types[i].member));
                table_cell(table, is_default ? "<default>" : ctl_text(item, types[i].member));
            }
            snprintf(number, sizeof number, "%.15g", json_number_value(value));
            table_cell(table, key);
            table_cell(table, number);
        }
    }
}

enum ctl_status quota_list(struct ctl *ctl, int argc, char **argv)
{
    json_t *response;
    (void)argc;
    (void)argv;
    enum ctl_status status = client_pages(ctl->client, "/v1/quotas", "quotas", &response);
    if (status != CTL_OK) {
        return status;
    }

    if (ctl->is_json) {
        ctl_print_json(response);
    } else {
        const json_t *list = json_object_get(response, "quotas");
        struct ctl_table table;
        table_open(&table, "USER ~CLIENT-ID IP QUOTA VALUE");
        for (size_t i = 0; i < json_array_size(list); i++) {
            add_rows(&table, json_array_get(list, i));
        }
        table_print(&table);
        ctl_table_close(&table);
    }
    json_decref(response);
    return CTL_OK;
}

/* [name] NULL: the default of that type. Each type may be given only once. */
static bool add_entity(json_t *body, const char *member, const char *name)
{
    if (json_object_get(body, member) != NULL) {
        return false;
    }
    json_t *value = name == NULL ? json_null() : json_string(name);
    return json_object_set_new(body, member, value) == 0;
}

/* [text] follows the '=', or is NULL. Returns a new number, JSON null to remove the quota, or NULL
 * if the text does not suit the action. */
static json_t *parse_value(const char *text, enum action action)
{
    if (action == UNSET) {
        return text == NULL ? json_null() : NULL;
    }
    if (text == NULL) {
        return NULL;
    }
    char *end;
    double number = strtod(text, &end);
    bool is_number = end != text && *end == '\0';
    if (!is_number || !isfinite(number)) {
        return NULL;
    }
    return json_real(number);
}

/* Adds TYPE, TYPE=NAME, QUOTA=VALUE or, to remove it, QUOTA. Returns false if it is none. */
static bool add_operand(json_t *body, const char *operand, enum action action, bool *has_quota)
{
    size_t len = strcspn(operand, "=");
    const char *text = operand[len] == '=' ? operand + len + 1 : NULL;
    for (int i = 0; i < TYPES; i++) {
        if (strlen(types[i].word) == len && strncmp(operand, types[i].word, len) == 0) {
            return add_entity(body, types[i].member, text);
        }
    }

    json_t *value = parse_value(text, action);
    if (value == NULL) {
        return false;
    }
    *has_quota = true;
    return json_object_setn_new(body, operand, len, value) == 0;
}

/* Returns false after printing an error. */
static bool add_operands(json_t *body, int argc, char **argv, enum action action)
{
    static const char expected[] =
        "expected user[=NAME], client-id[=NAME] or ip[=ADDRESS], and a quota such as "
        "request_percentage";
    const char *example_value = action == SET ? "=10" : "";
    bool has_quota = false;
    for (int i = 0; i < argc; i++) {
        if (!add_operand(body, argv[i], action, &has_quota)) {
            ctl_error("%s is invalid: %s%s", argv[i], expected, example_value);
            return false;
        }
    }
    if (!has_quota) {
        ctl_error("%s%s", expected, example_value);
    }
    return has_quota;
}

static enum ctl_status change(struct ctl *ctl, int argc, char **argv, enum action action)
{
    json_t *body = json_object();
    if (!add_operands(body, argc, argv, action)) {
        json_decref(body);
        return CTL_USAGE;
    }

    json_t *response;
    enum ctl_status status = client_request(ctl->client, "PATCH", "/v1/quotas", body, &response);
    if (status == CTL_OK && ctl->is_json) {
        ctl_print_json(body);
    } else if (status == CTL_OK) {
        terminal_print("quota %s\n", action == UNSET ? "removed" : "set");
    }
    json_decref(response);
    json_decref(body);
    return status;
}

enum ctl_status quota_set(struct ctl *ctl, int argc, char **argv)
{
    return change(ctl, argc, argv, SET);
}

enum ctl_status quota_unset(struct ctl *ctl, int argc, char **argv)
{
    return change(ctl, argc, argv, UNSET);
}
