#include "server/ctl/commands/doctor_clusters.h"

#include <stdio.h>

#include "rpc/base/minmax.h"
#include "server/ctl/cli/time_limit.h"
#include "server/ctl/client/survey.h"
#include "server/ctl/commands/findings.h"
#include "server/ctl/ctl.h"

enum {
    SURVEY_MS_MIN = 200,
    SURVEY_MS_MAX = 2000, /* allows for one lost SYN */
};

static const char advice[] =
    "Clients may join any of them, so a shard can have an owner in each. Find out which cluster "
    "has the data that you need, and stop the nodes of the others. Keep all data directories. "
    "Then correct cluster.nodes on the stopped nodes, or take their addresses off the clients' "
    "list.";

/* Returns {identity: the nodes that have it, as text}. A node that has not responded, or has joined
 * no cluster yet, is left out. */
static json_t *group_by_identity(const struct client *client, const json_t *views)
{
    json_t *clusters = json_object();
    for (size_t i = 0; i < json_array_size(views); i++) {
        const json_t *view = json_array_get(views, i);
        const char *identity = json_string_value(json_object_get(view, "cluster_identity"));
        if (identity == NULL) {
            continue;
        }
        const char *earlier = json_string_value(json_object_get(clusters, identity));
        char node[NODES_URL_BYTES + 32];
        snprintf(node, sizeof node, "node %lld at %s", ctl_integer(view, "node_id"),
                 client_node(client, i));
        if (earlier == NULL) {
            json_object_set_new(clusters, identity, json_string(node));
        } else {
            json_object_set_new(clusters, identity, json_sprintf("%s, %s", earlier, node));
        }
    }
    return clusters;
}

static json_t *describe(json_t *clusters)
{
    json_t *message =
        json_sprintf("The addresses lead to %zu different clusters", json_object_size(clusters));
    const char *identity;
    json_t *nodes;
    json_object_foreach(clusters, identity, nodes)
    {
        json_t *longer =
            json_sprintf("%s. The one with the identity %s has %s", json_string_value(message),
                         identity, json_string_value(nodes));
        json_decref(message);
        message = longer;
    }
    return message;
}

static const char *first_cluster_id(const json_t *views)
{
    for (size_t i = 0; i < json_array_size(views); i++) {
        const json_t *id = json_object_get(json_array_get(views, i), "cluster_id");
        if (json_is_string(id)) {
            return json_string_value(id);
        }
    }
    return "-";
}

json_t *doctor_clusters_check(const struct client *client)
{
    bool has_several_addresses = client_node(client, 1) != NULL;
    if (!has_several_addresses) {
        return NULL;
    }
    /* A silent node must leave most of --timeout for the other checks. */
    int64_t timeout_ms = min(time_limit_left_ms() / 4, SURVEY_MS_MAX);
    timeout_ms = max(timeout_ms, SURVEY_MS_MIN);
    json_t *views = survey_run(client, "/node", timeout_ms);
    json_t *clusters = group_by_identity(client, views);

    json_t *view = NULL;
    if (json_object_size(clusters) > 1) {
        json_t *finding =
            json_pack("{ss ss ss ss so ss sn}", "scope", "cluster", "name", first_cluster_id(views),
                      "code", CODE_MULTIPLE_CLUSTERS, "severity", "error", "message",
                      describe(clusters), "advice", advice, "command");
        view = json_pack("{s[o] s[] s[]}", "findings", finding, "rejections", "warnings");
    }
    json_decref(clusters);
    json_decref(views);
    return view;
}
