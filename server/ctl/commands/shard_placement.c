#include "server/ctl/commands/shard_placement.h"

#include <stdlib.h>

#include "server/ctl/cli/list.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/group_members.h"
#include "server/ctl/commands/requirements.h"

static json_t *format_standbys(const json_t *standbys, json_t *names)
{
    json_t *texts = json_array();
    for (size_t i = 0; i < json_array_size(standbys); i++) {
        const json_t *standby = json_array_get(standbys, i);
        const char *name = group_members_lookup(names, ctl_text(standby, "member_id"));
        const char *note = ctl_is_true(standby, "ready") ? "" : " (not ready)";
        json_array_append_new(texts, json_sprintf("%s%s", name, note));
    }
    json_t *text = requirements_format(texts);
    json_decref(texts);
    return text;
}

json_t *shard_placement_format(const json_t *shard, json_t *names)
{
    json_t *row = json_pack("{ss}", "shard", ctl_text(shard, "shard"));
    const json_t *required = json_object_get(shard, "requires");
    const json_t *missing = json_object_get(shard, "missing_labels");
    const json_t *standbys = json_object_get(shard, "standby_members");
    if (required != nullptr) {
        json_object_set_new(row, "requires", requirements_format(required));
    }
    if (missing != nullptr) {
        json_object_set_new(row, "missing_labels", requirements_format(missing));
    }
    if (standbys != nullptr) {
        json_object_set_new(row, "standbys", format_standbys(standbys, names));
    }
    return row;
}

static void take_page(void *placements, json_t *page)
{
    const json_t *shards = json_object_get(page, "shards");
    for (size_t i = 0; i < json_array_size(shards); i++) {
        const json_t *shard = json_array_get(shards, i);
        json_t *placement = json_pack("{ss sO* sO* sO*}", "shard", ctl_text(shard, "shard"),
                                      "requires", json_object_get(shard, "requires"),
                                      "missing_labels", json_object_get(shard, "missing_labels"),
                                      "standby_members", json_object_get(shard, "standby_members"));
        if (json_object_size(placement) > 1) {
            json_array_append(placements, placement);
        }
        json_decref(placement);
    }
}

enum ctl_status shard_placement_fetch(struct client *client, const char *group, json_t *placements)
{
    char *path = client_path("/v1/groups/", group, "/shards?sort=partition");
    enum ctl_status status =
        client_visit_pages(client, path, (struct client_visitor){take_page, placements});
    free(path);
    return status;
}

void shard_placement_print(const json_t *placements, const json_t *members)
{
    json_t *names = group_members_index(members);
    json_t *rows = json_array();
    for (size_t i = 0; i < json_array_size(placements); i++) {
        json_array_append_new(rows, shard_placement_format(json_array_get(placements, i), names));
    }
    char head[64];
    snprintf(head, sizeof head, "SHARD %sREQUIRES %sMISSING-LABELS %sSTANDBYS",
             list_mark_if_empty(rows, "requires"), list_mark_if_empty(rows, "missing_labels"),
             list_mark_if_empty(rows, "standbys"));
    list_print_section(rows, head, "shard requires missing_labels standbys");
    json_decref(rows);
    json_decref(names);
}
