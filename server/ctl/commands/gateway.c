/* rosterctl gateway status, groups and forget */
#include <stdlib.h>
#include <string.h>

#include "server/ctl/cli/list.h"
#include "server/ctl/cli/preview.h"
#include "server/ctl/cli/table.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"

static void address_cell(struct ctl_table *table, const json_t *at)
{
    char text[320];
    snprintf(text, sizeof text, "%s:%s", ctl_text(at, "host"), ctl_text(at, "port"));
    table_cell(table, at == NULL ? "-" : text);
}

static void ids_cell(struct ctl_table *table, const json_t *ids)
{
    char text[200] = "-";
    for (size_t i = 0, len = 0; i < json_array_size(ids) && len < sizeof text; i++) {
        len += (size_t)snprintf(text + len, sizeof text - len, "%s%lld", i == 0 ? "" : ",",
                                json_integer_value(json_array_get(ids, i)));
    }
    table_cell(table, text);
}

static const char *state_of(const json_t *broker, const json_t *endpoint)
{
    if (!ctl_is_true(broker, "listed")) {
        return "unlisted";
    }
    if (endpoint == NULL) {
        return "no-port";
    }
    return ctl_is_true(endpoint, "served") ? "served" : "unserved";
}

/* A broker has a row for each listener, and one row if it has none. */
static void print_brokers(const json_t *brokers)
{
    struct ctl_table table;
    table_open(&table, "BROKER >ADDRESS +RACK STATE LISTENER ~ENDPOINT NODE NOT-SERVED-BY");
    for (size_t i = 0; i < json_array_size(brokers); i++) {
        const json_t *broker = json_array_get(brokers, i);
        const json_t *endpoints = json_object_get(broker, "endpoints");
        for (size_t k = 0; k == 0 || k < json_array_size(endpoints); k++) {
            const json_t *endpoint = json_array_get(endpoints, k);
            table_cell(&table, ctl_text(broker, "id"));
            address_cell(&table, broker);
            table_cell(&table, ctl_text(broker, "rack"));
            table_cell(&table, state_of(broker, endpoint));
            table_cell(&table, ctl_text(endpoint, "listener"));
            address_cell(&table, endpoint);
            table_cell(&table, ctl_text(endpoint, "node_id"));
            ids_cell(&table, json_object_get(broker, "unserved_by"));
        }
    }
    table_print(&table);
    ctl_table_close(&table);
}

static void print(const json_t *gateway)
{
    const json_t *refresh = json_object_get(gateway, "refresh");
    const json_t *groups = json_object_get(gateway, "group_counts");
    bool is_known = json_is_string(json_object_get(gateway, "cluster_id"));
    if (!ctl_is_true(gateway, "gateway_enabled")) {
        terminal_print(
            "The gateway is disabled on the leader: gateway.bootstrap.servers is not set.%s\n",
            is_known ? " rosterctl gateway forget deletes the remaining Kafka metadata." : "");
    }
    if (!is_known) {
        return;
    }
    terminal_print("KAFKA %s  TOPICS %s  HIDDEN %s  REFRESHED %s\n",
                   ctl_text(gateway, "cluster_id"), ctl_text(gateway, "topic_count"),
                   ctl_text(refresh, "hidden_topic_count"), ctl_text(refresh, "succeeded_at"));
    terminal_print("GROUPS-IMPORTED %s  BEHIND %s  MIRROR-LAG-MS %s  WITH-MEMBERS-AT-KAFKA %s\n\n",
                   ctl_text(groups, "imported"), ctl_text(groups, "behind"),
                   ctl_text(gateway, "mirror_lag_ms"), ctl_text(groups, "bypassing"));
    print_brokers(json_object_get(gateway, "brokers"));
    list_print_section(json_object_get(gateway, "hidden"), "HIDDEN-TOPIC REASON *ADVICE",
                       "topic reason advice");
    list_print_section(
        json_object_get(gateway, "mirror"),
        "GROUP MIRROR-LAG-MS ERROR MEMBERS-AT-KAFKA +CLIENT-ID ~HOST",
        "group mirror_lag_ms error direct_member_count direct_client_id direct_host");
}

/* Adds the [items] of a further list to [gateway], as [name]. */
static enum ctl_status add_list(struct ctl *ctl,
                                json_t *gateway,
                                const char *name,
                                const char *items)
{
    json_t *response;
    char *path = client_path("/v1/gateway/", name, "");
    enum ctl_status status = client_pages(ctl->client, path, items, &response);
    json_object_set(gateway, name, json_object_get(response, items));
    json_decref(response);
    free(path);
    return status;
}

static enum ctl_status check_metadata_sync(const json_t *gateway)
{
    const json_t *refresh = json_object_get(gateway, "refresh");
    if (!ctl_is_true(gateway, "gateway_enabled") ||
        !json_is_string(json_object_get(refresh, "error"))) {
        return CTL_OK;
    }
    ctl_error("the leader's last refresh of Kafka's metadata failed (%s)\nAdvice: %s",
              ctl_text(refresh, "error"), ctl_text(refresh, "advice"));
    return CTL_REJECTED;
}

enum ctl_status gateway_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *gateway;
    (void)argc;
    (void)argv;
    enum ctl_status status = client_pages(ctl->client, "/v1/gateway", "brokers", &gateway);
    if (status == CTL_OK) {
        status = add_list(ctl, gateway, "hidden", "topics");
    }
    if (status == CTL_OK) {
        status = add_list(ctl, gateway, "mirror", "groups");
    }
    if (status == CTL_OK) {
        if (ctl->is_json) {
            ctl_print_json(gateway);
        } else {
            print(gateway);
        }
        status = check_metadata_sync(gateway);
    }
    json_decref(gateway);
    return status;
}

enum ctl_status gateway_groups(struct ctl *ctl, int argc, char **argv)
{
    (void)argc;
    (void)argv;
    return list_run(ctl, "/v1/gateway/groups", "groups",
                    "GROUP COORDINATOR ROUTE STAGE TRANSACTIONS MIRRORED +MIRRORED-AT",
                    "group coordinator route stage has_transactions mirrored mirrored_at");
}

static enum ctl_status preview_forget(struct ctl *ctl, const char *cluster_id)
{
    json_t *gateway;
    enum ctl_status status = client_request(ctl->client, "GET", "/v1/gateway", NULL, &gateway);
    if (status != CTL_OK) {
        return status;
    }
    const char *known = json_string_value(json_object_get(gateway, "cluster_id"));
    if (known == NULL || strcmp(known, cluster_id) != 0) {
        ctl_error("unknown Kafka cluster id; rosterctl gateway status shows the current one");
        json_decref(gateway);
        return CTL_REJECTED;
    }

    if (ctl->is_json) {
        ctl_print_json(gateway);
    } else {
        terminal_print(
            "Roster would forget %s topic%s of Kafka, and all offsets that groups have there. "
            "Kafka is not modified.\n",
            ctl_text(gateway, "topic_count"),
            terminal_plural((size_t)ctl_integer(gateway, "topic_count")));
    }
    preview_warn();
    json_decref(gateway);
    return CTL_OK;
}

enum ctl_status gateway_forget(struct ctl *ctl, int argc, char **argv)
{
    json_t *response;
    (void)argc;
    if (!ctl->executes) {
        return preview_forget(ctl, argv[0]);
    }
    char *path = client_path("/v1/gateway/clusters/", argv[0], "");
    enum ctl_status status = client_request(ctl->client, "DELETE", path, NULL, &response);
    free(path);
    json_decref(response);
    if (status == CTL_OK) {
        ctl_print_done(ctl, "cluster", argv[0], "forgotten");
    }
    return status;
}
