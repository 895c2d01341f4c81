/* rosterctl shard list */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/buf.h"
#include "server/ctl/cli/list.h"
#include "server/ctl/cli/table.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"
#include "server/ctl/ctl.h"

/* Shows "3,7" or "east,west", or "-" for an empty list. A deleted shard is "#3". */
static void relatives_cell(struct ctl_table *table, const json_t *shards, const json_t *list)
{
    if (json_array_size(list) == 0) {
        table_cell(table, "-");
        return;
    }
    struct buf text = BUF_EMPTY;
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *shard =
            json_array_get(shards, (size_t)json_integer_value(json_array_get(list, i)));
        bool has_name = json_object_get(shard, "name") != NULL;
        bool is_deleted = !has_name && json_object_get(shard, "phase") != NULL;
        const char *separator = i == 0 ? "" : ",";
        const char *label = ctl_text(shard, has_name ? "name" : "partition");
        buf_append(&text, separator, strlen(separator));
        if (is_deleted) {
            buf_append(&text, "#", 1);
        }
        buf_append(&text, label, strlen(label));
    }
    buf_append(&text, "", 1);
    table_cell(table, (const char *)text.data);
    buf_close(&text);
}

static void state_cell(struct ctl_table *table, const json_t *shard)
{
    if (ctl_text_is(shard, "phase", "deleting")) {
        table_cell(table, "deleting");
        return;
    }
    /* Unlike an unlisted stream shard, this one has stopped. */
    if (ctl_text_is(shard, "phase", "unlisted") && ctl_text_is(shard, "state", "active")) {
        table_cell(table, "unlisted");
        return;
    }
    char text[32];
    snprintf(text, sizeof text, "%s%s", ctl_text(shard, "state"),
             ctl_is_true(shard, "unlisted") ? ",unlisted" : "");
    table_cell(table, text);
}

static bool has_deadlines(const json_t *shards)
{
    for (size_t i = 0; i < json_array_size(shards); i++) {
        if (json_object_get(json_array_get(shards, i), "retention_left_ms") != NULL) {
            return true;
        }
    }
    return false;
}

static void print(const json_t *topic)
{
    const json_t *shards = json_object_get(topic, "shards");
    bool is_named = json_object_get(json_array_get(shards, 0), "phase") != NULL;
    struct ctl_table table;
    terminal_print("TOPIC %s  PARTITIONS %s  ID %s\n\n", ctl_text(topic, "topic"),
                   ctl_text(topic, "partition_count"), ctl_text(topic, "id"));
    bool shows_deadlines = has_deadlines(shards);
    if (shows_deadlines) {
        table_open(&table,
                   "SHARD WEIGHT PARTITION STATE DELETED-IN LOG-END-OFFSET ,PARENTS ,CHILDREN");
    } else if (is_named) {
        table_open(&table, "SHARD WEIGHT PARTITION STATE LOG-END-OFFSET ,PARENTS ,CHILDREN");
    } else {
        table_open(&table, "PARTITION STATE LOG-END-OFFSET PARENTS CHILDREN");
    }
    for (size_t i = 0; i < json_array_size(shards); i++) {
        const json_t *shard = json_array_get(shards, i);
        const char *phase = ctl_text(shard, "phase");
        if (strcmp(phase, "vacant") == 0) {
            continue;
        }
        if (is_named) {
            const char *weight = ctl_text(shard, "weight");
            table_cell(&table, ctl_text(shard, "name"));
            table_cell(&table, strcmp(weight, "0") == 0 ? "-" : weight);
        }
        table_cell(&table, ctl_text(shard, "partition"));
        state_cell(&table, shard);
        if (shows_deadlines) {
            list_cell(&table, shard, "%retention_left_ms");
        }
        table_cell(&table, ctl_text(shard, "end"));
        relatives_cell(&table, shards, json_object_get(shard, "parents"));
        relatives_cell(&table, shards, json_object_get(shard, "children"));
    }
    table_print(&table);
    table_close(&table);
}

enum ctl_status shard_list_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *topic;
    (void)argc;
    char *path = client_path("/v1/topics/", argv[0], "/shards");
    enum ctl_status status = client_pages(ctl->client, path, "shards", &topic);
    free(path);
    if (status != CTL_OK) {
        return status;
    }
    if (ctl->is_json) {
        ctl_print_json(topic);
    } else {
        print(topic);
    }
    json_decref(topic);
    return CTL_OK;
}
