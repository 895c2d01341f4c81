/* rosterctl shard list */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/buf.h"
#include "rpc/base/memory.h"
#include "server/ctl/cli/json_items.h"
#include "server/ctl/cli/list.h"
#include "server/ctl/cli/table.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/requirements.h"
#include "server/ctl/ctl.h"

/* What the table needs of a shard, in a fraction of the memory of its JSON. */
struct row {
    char *name; /* NULL: it is numbered, or deleted */
    bool is_vacant;
    char state[32];
    json_int_t weight;
    json_int_t end, retention_left_ms; /* -1: none */
    json_t *parents, *children;        /* NULL: none */
    json_t *required;                  /* a string; NULL: it requires nothing */
};

struct listing {
    json_t *topic;   /* the first page */
    struct buf rows; /* of struct row, by partition */
    bool is_named, has_deadlines, has_requirements;
};

static const struct row *row_at(const struct listing *listing, size_t partition)
{
    const struct row *rows = (const void *)listing->rows.data;
    return partition < listing->rows.len / sizeof *rows ? &rows[partition] : NULL;
}

static void set_state(struct row *row, const json_t *shard)
{
    const char *state = ctl_text(shard, "state");
    const char *suffix = "";
    /* Unlike an unlisted stream shard, this one has stopped. */
    bool has_stopped = ctl_text_is(shard, "phase", "unlisted") && strcmp(state, "active") == 0;
    if (has_stopped || ctl_text_is(shard, "phase", "deleting")) {
        state = ctl_text(shard, "phase");
    } else if (ctl_is_true(shard, "unlisted")) {
        suffix = ",unlisted";
    }
    snprintf(row->state, sizeof row->state, "%s%s", state, suffix);
}

static json_int_t optional_number(const json_t *shard, const char *key)
{
    return json_is_integer(json_object_get(shard, key)) ? ctl_integer(shard, key) : -1;
}

static json_t *keep_unless_empty(json_t *array)
{
    return json_array_size(array) > 0 ? json_incref(array) : NULL;
}

static void take_page(void *ctx, json_t *page)
{
    struct listing *listing = ctx;
    size_t i;
    const json_t *shard;
    json_array_foreach(json_object_get(page, "shards"), i, shard)
    {
        struct row row = {
            .is_vacant = ctl_text_is(shard, "phase", "vacant"),
            .weight = ctl_integer(shard, "weight"),
            .end = optional_number(shard, "end"),
            .retention_left_ms = optional_number(shard, "retention_left_ms"),
            .parents = keep_unless_empty(json_object_get(shard, "parents")),
            .children = keep_unless_empty(json_object_get(shard, "children")),
        };
        if (json_object_get(shard, "name") != NULL) {
            row.name = memory_strdup(ctl_text(shard, "name"));
        }
        if (json_object_get(shard, "requires") != NULL) {
            row.required = requirements_format(json_object_get(shard, "requires"));
            listing->has_requirements = true;
        }
        set_state(&row, shard);
        buf_append(&listing->rows, &row, sizeof row);
        listing->is_named |= json_object_get(shard, "phase") != NULL;
        listing->has_deadlines |= row.retention_left_ms >= 0;
    }
    if (listing->topic == NULL) {
        listing->topic = json_incref(page);
    }
}

static void listing_close(struct listing *listing)
{
    const struct row *row;
    for (size_t i = 0; (row = row_at(listing, i)) != NULL; i++) {
        free(row->name);
        json_decref(row->parents);
        json_decref(row->children);
        json_decref(row->required);
    }
    buf_close(&listing->rows);
    json_decref(listing->topic);
}

/* Shows "3,7" or "east,west", or "-" for an empty list. A deleted shard is "#3". */
static void relatives_cell(struct ctl_table *table,
                           const struct listing *listing,
                           const json_t *list)
{
    if (list == NULL) {
        table_cell(table, "-");
        return;
    }
    struct buf text = BUF_EMPTY;
    for (size_t i = 0; i < json_array_size(list); i++) {
        size_t partition = (size_t)json_integer_value(json_array_get(list, i));
        const struct row *row = row_at(listing, partition);
        char number[32];
        snprintf(number, sizeof number, "%s%zu", listing->is_named ? "#" : "", partition);
        const char *label = row != NULL && row->name != NULL ? row->name : number;
        if (i > 0) {
            buf_put_u8(&text, ',');
        }
        buf_append(&text, label, strlen(label));
    }
    buf_put_u8(&text, '\0');
    table_cell(table, (const char *)text.data);
    buf_close(&text);
}

static void add_row(struct ctl_table *table, const struct listing *listing, size_t partition)
{
    const struct row *row = row_at(listing, partition);
    if (row->is_vacant) {
        return;
    }
    if (listing->is_named) {
        table_cell(table, row->name != NULL ? row->name : "-");
        list_number_cell(table, row->weight > 0 ? row->weight : -1);
    }
    list_number_cell(table, (int64_t)partition);
    table_cell(table, row->state);
    if (listing->has_deadlines) {
        list_duration_cell(table, row->retention_left_ms);
    }
    list_number_cell(table, row->end);
    relatives_cell(table, listing, row->parents);
    relatives_cell(table, listing, row->children);
    if (listing->has_requirements) {
        table_cell(table, row->required != NULL ? json_string_value(row->required) : "-");
    }
}

static void print(const struct listing *listing)
{
    const json_t *topic = listing->topic;
    struct ctl_table table;
    terminal_print("TOPIC %s  PARTITIONS %s  ID %s\n\n", ctl_text(topic, "topic"),
                   ctl_text(topic, "partition_count"), ctl_text(topic, "id"));
    if (listing->is_named) {
        char head[128];
        snprintf(head, sizeof head,
                 "SHARD WEIGHT PARTITION STATE%s LOG-END-OFFSET ,PARENTS ,CHILDREN%s",
                 listing->has_deadlines ? " DELETED-IN" : "",
                 listing->has_requirements ? " REQUIRES" : "");
        table_open(&table, head);
    } else {
        table_open(&table, "PARTITION STATE LOG-END-OFFSET PARENTS CHILDREN");
    }
    for (size_t partition = 0; row_at(listing, partition) != NULL; partition++) {
        add_row(&table, listing, partition);
    }
    table_print(&table);
    ctl_table_close(&table);
}

static enum ctl_status fetch_and_print(struct client *client, const char *path)
{
    struct listing listing = {0};
    enum ctl_status status =
        client_visit_pages(client, path, (struct client_visitor){take_page, &listing});
    if (status == CTL_OK) {
        print(&listing);
    }
    listing_close(&listing);
    return status;
}

enum ctl_status shard_list_run(struct ctl *ctl, int argc, char **argv)
{
    (void)argc;
    char *path = client_path("/v1/topics/", argv[0], "/shards");
    enum ctl_status status;
    if (ctl->is_json) {
        status = json_items_print_list(ctl->client, path, "shards");
    } else {
        status = fetch_and_print(ctl->client, path);
    }
    free(path);
    return status;
}
