/* rosterctl quota list, quota set, quota unset */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/ctl/cli/table.h"
#include "server/ctl/client/client.h"
#include "server/ctl/ctl.h"

/* The word of each type of entity, and its member in JSON. */
static const char *const types[][2] = {{"user", "user"}, {"client-id", "client_id"}, {"ip", "ip"}};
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
                bool is_default = json_is_null(json_object_get(item, types[i][1]));
                table_cell(table, is_default ? "<default>" : ctl_text(item, types[i][1]));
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
        table_close(&table);
    }
    json_decref(response);
    return CTL_OK;
}

/* Adds TYPE, TYPE=NAME, QUOTA=VALUE or, to remove it, QUOTA. Returns false if it is none. */
static bool add_operand(json_t *body, const char *operand, bool removes, int *quotas)
{
    size_t len = strcspn(operand, "=");
    const char *value = operand[len] == '=' ? operand + len + 1 : NULL;
    for (int i = 0; i < TYPES; i++) {
        if (strlen(types[i][0]) == len && strncmp(operand, types[i][0], len) == 0) {
            return json_object_get(body, types[i][1]) == NULL &&
                   json_object_set_new(body, types[i][1],
                                       value == NULL ? json_null() : json_string(value)) == 0;
        }
    }
    char *end = NULL;
    double number = value == NULL ? 0 : strtod(value, &end);
    if (removes ? value != NULL : end == value || *end != '\0' || !isfinite(number)) {
        return false;
    }
    ++*quotas;
    return json_object_setn_new(body, operand, len, removes ? json_null() : json_real(number)) == 0;
}

static enum ctl_status change(struct ctl *ctl, int argc, char **argv, bool removes)
{
    json_t *body = json_object(), *response = NULL;
    int quotas = 0, at = 0;
    while (at < argc && add_operand(body, argv[at], removes, &quotas)) {
        at++;
    }
    enum ctl_status status = CTL_USAGE;
    if (at < argc || quotas == 0) {
        ctl_error(
            "%s%sexpected user[=NAME], client-id[=NAME] or ip[=ADDRESS], and a quota such as "
            "request_percentage%s",
            at < argc ? argv[at] : "", at < argc ? " is invalid: " : "", removes ? "" : "=10");
    } else {
        status = client_request(ctl->client, "POST", "/v1/quotas", body, &response);
    }
    if (status == CTL_OK && ctl->is_json) {
        ctl_print_json(body);
    } else if (status == CTL_OK) {
        printf("quota %s\n", removes ? "removed" : "set");
    }
    json_decref(response);
    json_decref(body);
    return status;
}

enum ctl_status quota_set(struct ctl *ctl, int argc, char **argv)
{
    return change(ctl, argc, argv, false);
}

enum ctl_status quota_unset(struct ctl *ctl, int argc, char **argv)
{
    return change(ctl, argc, argv, true);
}
