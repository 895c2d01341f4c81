/* rosterctl topic export: prints what `topic import` reads. */
#include <stdlib.h>

#include "server/ctl/client.h"

enum ctl_status topic_export_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *topic;
    (void)argc;
    char *path = client_path("/v1/topics/", argv[0], "/shards");
    enum ctl_status status = client_pages(ctl->client, path, "shards", &topic);
    size_t count = (size_t)json_integer_value(json_object_get(topic, "partition_count"));
    if (count != json_array_size(json_object_get(topic, "shards"))) {
        ctl_complain("the topic has got more partitions during the export; repeat it");
        status = CTL_REFUSED;
    }
    if (status == CTL_OK) {
        ctl_print_json(topic);
    }
    json_decref(topic);
    free(path);
    return status;
}
