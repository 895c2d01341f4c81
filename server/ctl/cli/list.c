#include "server/ctl/cli/list.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/ctl/cli/json_items.h"
#include "server/ctl/cli/table.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"

/* Adds the parameter to the path, if [value] is not NULL. Takes ownership of [path]. */
static char *add_parameter(char *path, const char *name, const char *value)
{
    char *longer;
    char *encoded;
    if (value == NULL) {
        return path;
    }
    encoded = client_path("", value, "");
    ensure(asprintf(&longer, "%s%s%s=%s", path, strchr(path, '?') == NULL ? "?" : "&", name,
                    encoded) > 0);
    free(encoded);
    free(path);
    return longer;
}

/* Converts [*ms] to the largest unit of which it has two, and returns that unit. */
static char scale(double *ms)
{
    static const struct {
        char name;
        double ms;
    } units[] = {{'d', 86400e3}, {'h', 3600e3}, {'m', 60e3}, {'s', 1e3}};
    size_t i = 0;
    while (units[i].name != 's' && *ms < 2 * units[i].ms) {
        i++;
    }
    *ms /= units[i].ms;
    return units[i].name;
}

void list_number_cell(struct ctl_table *table, int64_t number)
{
    char text[32];
    snprintf(text, sizeof text, "%lld", (long long)number);
    table_cell(table, number < 0 ? "-" : text);
}

void list_duration_cell(struct ctl_table *table, int64_t ms)
{
    char text[32];
    double value = (double)ms;
    char unit = scale(&value);
    snprintf(text, sizeof text, "%.1f%c", value, unit);
    table_cell(table, ms < 0 ? "-" : text);
}

static void duration_cell(struct ctl_table *table, const json_t *ms)
{
    if (json_is_integer(ms)) {
        list_duration_cell(table, json_integer_value(ms));
    } else {
        table_cell(table, "-");
    }
}

static void relative_time_cell(struct ctl_table *table, int64_t at_ms)
{
    char text[32] = "-";
    if (at_ms >= 0) {
        double ahead_ms = difftime(at_ms / 1000, time(NULL)) * 1000;
        double value = ahead_ms < 0 ? -ahead_ms : ahead_ms;
        char unit = scale(&value);
        snprintf(text, sizeof text, ahead_ms > 0 ? "in %.0f%c" : "%.0f%c ago", value, unit);
    }
    table_cell(table, text);
}

void list_cell(struct ctl_table *table, const json_t *item, const char *member)
{
    if (*member == '%') {
        duration_cell(table, json_object_get(item, member + 1));
    } else if (*member == '@') {
        relative_time_cell(table, ctl_time_ms(item, member + 1));
    } else {
        table_cell(table, ctl_text(item, member));
    }
}

static void add_rows(struct ctl_table *table, const json_t *list, const char *members)
{
    char name[64];
    for (size_t i = 0; i < json_array_size(list); i++) {
        size_t len;
        for (const char *at = members; *at != '\0'; at += len + strspn(at + len, " ")) {
            len = strcspn(at, " ");
            snprintf(name, sizeof name, "%.*s", (int)len, at);
            list_cell(table, json_array_get(list, i), name);
        }
    }
}

void list_print(const json_t *list, const char *head, const char *members)
{
    struct ctl_table table;
    table_open(&table, head);
    add_rows(&table, list, members);
    table_sort(&table);
    table_print(&table);
    ctl_table_close(&table);
}

void list_print_section(const json_t *list, const char *head, const char *members)
{
    if (json_array_size(list) > 0) {
        terminal_print("\n");
        list_print(list, head, members);
    }
}

bool list_has_values(const json_t *list, const char *member)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *value = json_object_get(json_array_get(list, i), member);
        if (value != NULL && !json_is_null(value)) {
            return true;
        }
    }
    return false;
}

const char *list_mark_if_empty(const json_t *list, const char *member)
{
    return list_has_values(list, member) ? "" : "+";
}

struct listing {
    struct ctl_table table;
    const char *items, *members;
};

static void take_page(void *ctx, json_t *page)
{
    struct listing *listing = ctx;
    add_rows(&listing->table, json_object_get(page, listing->items), listing->members);
}

enum ctl_status list_run(struct ctl *ctl,
                         const char *path,
                         const char *items,
                         const char *head,
                         const char *members)
{
    char *url = memory_strdup(path);
    url = add_parameter(url, "prefix", ctl->list.prefix);
    url = add_parameter(url, "state", ctl->list.state);
    url = add_parameter(url, "type", ctl->list.type);
    url = add_parameter(url, "topic", ctl->list.topic);
    if (ctl->is_json) {
        enum ctl_status status = json_items_print_list(ctl->client, url, items);
        free(url);
        return status;
    }

    struct listing listing = {.items = items, .members = members};
    table_open(&listing.table, head);
    enum ctl_status status =
        client_visit_pages(ctl->client, url, (struct client_visitor){take_page, &listing});
    if (status == CTL_OK) {
        table_sort(&listing.table);
        table_print(&listing.table);
    }
    ctl_table_close(&listing.table);
    free(url);
    return status;
}
