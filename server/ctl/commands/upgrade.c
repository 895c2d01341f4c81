/* rosterctl upgrade status, rosterctl upgrade finish */
#include "rpc/base/minmax.h"
#include "server/ctl/cli/table.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"

struct levels {
    json_int_t present;
    json_int_t common;  /* the highest that all nodes support */
    json_int_t highest; /* that any node supports */
};

static struct levels levels_of(const json_t *cluster)
{
    const json_t *nodes = json_object_get(cluster, "nodes");
    struct levels levels = {.present = ctl_integer(cluster, "feature_level"), .common = INT32_MAX};
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        json_int_t level = ctl_integer(json_array_get(nodes, i), "highest_feature_level");
        levels.common = min(levels.common, level);
        levels.highest = max(levels.highest, level);
    }
    return levels;
}

static void print_nodes(const json_t *nodes)
{
    static const char *const members[] = {"id", "leading", "up", "highest_feature_level"};
    struct ctl_table table;
    table_open(&table, "NODE LEADER UP HIGHEST-LEVEL");
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        for (size_t k = 0; k < sizeof members / sizeof members[0]; k++) {
            table_cell(&table, ctl_text(json_array_get(nodes, i), members[k]));
        }
    }
    table_print(&table);
    ctl_table_close(&table);
}

static const char *explain(struct levels levels)
{
    if (levels.common < levels.highest) {
        return "Some nodes run an older build than others.";
    }
    if (levels.present < levels.common) {
        return "rosterctl upgrade finish raises it; older builds cannot run after that.";
    }
    return "It is the highest that all nodes support.";
}

static void print(const struct ctl *ctl, const json_t *cluster, struct levels levels)
{
    if (ctl->is_json) {
        json_t *json = json_pack("{sI sI}", "feature_level", levels.present, "common_feature_level",
                                 levels.common);
        ctl_print_json(json);
        json_decref(json);
        return;
    }
    print_nodes(json_object_get(cluster, "nodes"));
    terminal_print("\nThe feature level is %lld. %s\n", (long long)levels.present, explain(levels));
}

enum ctl_status upgrade_status_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *cluster;
    (void)argc;
    (void)argv;
    enum ctl_status status = client_request(ctl->client, "GET", "/v1/cluster", NULL, &cluster);
    if (status == CTL_OK) {
        print(ctl, cluster, levels_of(cluster));
    }
    json_decref(cluster);
    return status;
}

enum ctl_status upgrade_finish_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *cluster;
    json_t *response = NULL;
    (void)argc;
    (void)argv;
    enum ctl_status status = client_request(ctl->client, "GET", "/v1/cluster", NULL, &cluster);
    json_int_t level = levels_of(cluster).highest;
    json_t *body = json_pack("{sI}", "feature_level", level);
    if (status == CTL_OK) {
        status = client_request(ctl->client, "PUT", "/v1/cluster/feature-level", body, &response);
    }
    if (status == CTL_OK) {
        print(ctl, cluster, (struct levels){level, level, level});
    }

    json_decref(response);
    json_decref(body);
    json_decref(cluster);
    return status;
}
