/* rosterctl topic describe */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/ctl/client.h"
#include "server/ctl/ctl.h"
#include "server/ctl/table.h"

enum { TEXT_BYTES = 64 };

/* Gives "3,7", or "-" for an empty list. */
static const char *numbers(const json_t *list, char text[TEXT_BYTES])
{
    size_t i;
    const json_t *number;
    int len = snprintf(text, TEXT_BYTES, "-");
    json_array_foreach(list, i, number)
    {
        len = i == 0 ? 0 : len;
        len += snprintf(text + len, (size_t)(TEXT_BYTES - len), "%s%lld", i == 0 ? "" : ",",
                        (long long)json_integer_value(number));
        len = len < TEXT_BYTES ? len : TEXT_BYTES - 1;
    }
    return text;
}

static void print(const json_t *topic)
{
    struct table table;
    size_t i;
    const json_t *shard;
    char text[TEXT_BYTES];
    printf("TOPIC %s  PARTITIONS %s  ID %s\n\n", ctl_text(topic, "topic"),
           ctl_text(topic, "partition_count"), ctl_text(topic, "id"));
    table_open(&table, "PARTITION STATE LOG-END-OFFSET PARENTS CHILDREN");
    json_array_foreach(json_object_get(topic, "shards"), i, shard)
    {
        table_cell(&table, ctl_text(shard, "partition"));
        table_cell(&table, ctl_text(shard, "state"));
        table_cell(&table, ctl_text(shard, "end"));
        table_cell(&table, numbers(json_object_get(shard, "parents"), text));
        table_cell(&table, numbers(json_object_get(shard, "children"), text));
    }
    table_print(&table);
    table_close(&table);
}

enum ctl_status topic_describe_run(struct ctl *ctl, int argc, char **argv)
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
