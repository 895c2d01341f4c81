/* rosterctl topic list, topic create, topic delete and topic export */
#include <stdio.h>
#include <stdlib.h>
#include "server/ctl/cli/json_items.h"
#include "server/ctl/cli/list.h"
#include "server/ctl/cli/preview.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"
#include "server/ctl/ctl.h"

enum ctl_status topics_run(struct ctl *ctl, int argc, char **argv)
{
    (void)argc;
    (void)argv;
    return list_run(ctl, "/v1/topics", "topics", "TOPIC PARTITIONS ID", "topic partition_count id");
}

enum ctl_status topic_create_run(struct ctl *ctl, int argc, char **argv)
{
    int64_t partitions = 1;
    if (ctl->topic_create.partitions != NULL &&
        !ctl_parse_number(ctl->topic_create.partitions, INT32_MAX, &partitions)) {
        ctl_error("--partitions must be a positive integer, not %s", ctl->topic_create.partitions);
        return CTL_USAGE;
    }

    json_t *response;
    json_t *body = json_object();
    (void)argc;
    json_t *name = json_string(argv[0]);
    if (name == NULL) {
        ctl_error("the topic's name is not valid UTF-8");
        json_decref(body);
        return CTL_USAGE;
    }
    json_object_set_new(body, "topic", name);
    json_object_set_new(body, "partition_count", json_integer(partitions));
    enum ctl_status status =
        client_request_ignoring(ctl->client, "POST", "/v1/topics", body,
                                ctl->may_exist ? "TOPIC_ALREADY_EXISTS" : NULL, &response);
    json_decref(body);
    if (status == CTL_OK && response == NULL) {
        ctl_print_done(ctl, "topic", argv[0], "exists");
    } else if (status == CTL_OK && ctl->is_json) {
        ctl_print_json(response);
    } else if (status == CTL_OK) {
        terminal_print("topic %s created with %s partition%s\n", argv[0],
                       ctl_text(response, "partition_count"),
                       terminal_plural((size_t)ctl_integer(response, "partition_count")));
    }
    json_decref(response);
    return status;
}

enum ctl_status topic_delete_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *response;
    (void)argc;
    if (!ctl->executes) {
        return preview_deletion(ctl, "topic", argv[0], PREVIEW_MUST_EXIST,
                                "the topic, and the offsets of every group in it");
    }
    char *path = client_path("/v1/topics/", argv[0], "");
    enum ctl_status status = client_request(ctl->client, "DELETE", path, NULL, &response);
    free(path);
    json_decref(response);
    if (status == CTL_OK) {
        ctl_print_done(ctl, "topic", argv[0], "deleted");
    }
    if (status == CTL_OK && !ctl->is_json) {
        fflush(stdout); /* the remark comes last */
        ctl_error("work on its shards may still be running, until their owners have stopped it");
    }
    return status;
}

enum ctl_status topic_export_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *topic;
    (void)argc;
    char *path = client_path("/v1/topics/", argv[0], "/shards");
    struct json_items shards = {.key = "shards"};
    enum ctl_status status = json_items_fetch(&shards, ctl->client, path, &topic);
    size_t count = (size_t)ctl_integer(topic, "partition_count");
    if (status == CTL_OK && count != shards.count) {
        ctl_error("partitions were added during the export; try again");
        status = CTL_REJECTED;
    }
    if (status == CTL_OK) {
        json_items_print_object(topic, &shards, 1);
    }
    buf_close(&shards.text);
    json_decref(topic);
    free(path);
    return status;
}
