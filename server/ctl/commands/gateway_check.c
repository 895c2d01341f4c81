/* rosterctl gateway check. Any node can become the leader, so each one runs the tests. */
#include <stdlib.h>
#include <string.h>

#include "server/ctl/cli/list.h"
#include "server/ctl/client/client.h"

struct report {
    json_t *checks, *grants;
    json_t *responses;     /* by node id */
    const json_t *brokers; /* as the leader knows them */
    enum ctl_status status;
};

/* Takes ownership of [check] and [detail]. Equal results of several nodes share a row. */
static void add(struct report *report,
                const char *node,
                const char *result,
                json_t *check,
                json_t *detail)
{
    json_t *row = json_pack("{s:s,s:o,s:s,s:o?}", "result", result, "check", check, "nodes", node,
                            "detail", detail);
    if (strcmp(result, "ok") != 0 && report->status != CTL_REJECTED) {
        report->status = strcmp(result, "failed") == 0 ? CTL_REJECTED : CTL_HEALTH_UNKNOWN;
    }
    for (size_t i = 0; i < json_array_size(report->checks); i++) {
        json_t *old = json_array_get(report->checks, i);
        if (json_equal(json_object_get(old, "check"), check) &&
            strcmp(ctl_text(old, "result"), result) == 0 &&
            strcmp(ctl_text(old, "detail"), ctl_text(row, "detail")) == 0) {
            json_object_set_new(old, "nodes", json_sprintf("%s,%s", ctl_text(old, "nodes"), node));
            json_decref(row);
            return;
        }
    }
    json_array_append_new(report->checks, row);
}

/* Writes an option for a shell. */
static void put_option(FILE *out, const char *name, const char *prefix, const char *value)
{
    fprintf(out, " --%s='%s", name, prefix);
    for (; *value != '\0'; value++) {
        fputs(*value == '\'' ? "'\\''" : (char[]){*value, '\0'}, out);
    }
    fputc('\'', out);
}

static void add_grant(struct report *report, const char *user, const json_t *permission)
{
    char *text;
    size_t len;
    FILE *out = open_memstream(&text, &len);
    fprintf(out, "kafka-acls.sh $KAFKA --add --operation=%s", ctl_text(permission, "operation"));
    put_option(out, ctl_text(permission, "resource"), "", ctl_text(permission, "name"));
    put_option(out, "allow-principal", "User:", user != NULL ? user : "<the gateway's principal>");
    fclose(out);
    bool is_new = true;
    for (size_t i = 0; i < json_array_size(report->grants); i++) {
        is_new &= strcmp(json_string_value(json_array_get(report->grants, i)), text) != 0;
    }
    if (is_new) {
        json_array_append_new(report->grants, json_string(text));
    }
    free(text);
}

/* Whether [tested] has every broker that is listed in [known]. */
static bool has_all(const json_t *tested, const json_t *known)
{
    bool is_found = true;
    for (size_t i = 0; is_found && i < json_array_size(known); i++) {
        const json_t *a = json_array_get(known, i);
        is_found = json_is_false(json_object_get(a, "is_listed"));
        for (size_t k = 0; !is_found && k < json_array_size(tested); k++) {
            const json_t *b = json_array_get(tested, k);
            is_found = json_equal(json_object_get(a, "host"), json_object_get(b, "host")) &&
                       json_equal(json_object_get(a, "port"), json_object_get(b, "port"));
        }
    }
    return is_found;
}

static void add_node(struct report *report, const char *node, const json_t *response)
{
    const json_t *brokers = json_object_get(response, "brokers");
    const json_t *permissions = json_object_get(response, "permissions");
    const char *tested = json_is_true(json_object_get(response, "has_sasl"))
                             ? "connection, versions, login"
                             : "connection, versions";
    if (json_array_size(brokers) == 0) {
        add(report, node, response == NULL ? "untested" : "failed", json_string("node"),
            json_string(response == NULL ? "no result from its admin address; start it, name it in "
                                           "--bootstrap, or raise --timeout"
                                         : "gateway.bootstrap.servers is not set"));
        return;
    }
    if (!has_all(brokers, report->brokers)) {
        add(report, node, "untested", json_string("node"),
            json_string("it does not know all brokers yet"));
    }
    for (size_t i = 0; i < json_array_size(brokers); i++) {
        const json_t *b = json_array_get(brokers, i);
        bool is_ok = json_is_null(json_object_get(b, "error"));
        add(report, node, is_ok ? "ok" : "failed",
            json_sprintf("broker %s:%s", ctl_text(b, "host"), ctl_text(b, "port")),
            is_ok ? json_string(tested)
                  : json_sprintf("%s: %s", ctl_text(b, "error"), ctl_text(b, "remedy")));
    }
    for (size_t i = 0; i < json_array_size(permissions); i++) {
        const json_t *p = json_array_get(permissions, i);
        const char *result = ctl_text(p, "result");
        add(report, node, result,
            json_sprintf("%s %s: %s", ctl_text(p, "resource"), ctl_text(p, "name"),
                         ctl_text(p, "operation")),
            strcmp(result, "untested") == 0 ? json_string("no decision from Kafka")
                                            : json_sprintf("needed to %s", ctl_text(p, "purpose")));
        if (strcmp(result, "failed") == 0) {
            add_grant(report, json_string_value(json_object_get(response, "user")), p);
        }
    }
}

/* What the leader knows: the last refresh, hidden topics, and brokers that lack an endpoint. */
static void add_status(struct report *report, const json_t *gateway)
{
    const json_t *refresh = json_object_get(gateway, "refresh");
    const json_t *brokers = json_object_get(gateway, "brokers");
    bool is_pending =
        !json_is_object(refresh) || strcmp(ctl_text(refresh, "problem"), "not_yet") == 0;
    bool is_ok = json_is_null(json_object_get(refresh, "problem"));
    add(report, "-",
        is_ok        ? "ok"
        : is_pending ? "untested"
                     : "failed",
        json_string("metadata"),
        is_ok ? json_sprintf("topics visible: %s", ctl_text(gateway, "topics"))
              : json_incref(json_object_get(refresh, "remedy")));
    if (json_integer_value(json_object_get(refresh, "hidden_topics")) > 0) {
        add(report, "-", "failed", json_string("hidden topics"),
            json_string("groups cannot use them; see rosterctl gateway status"));
    }
    for (size_t i = 0; i < json_array_size(brokers); i++) {
        const json_t *b = json_array_get(brokers, i);
        bool has_port = json_array_size(json_object_get(b, "endpoints")) > 0;
        if (json_is_true(json_object_get(b, "is_listed")) &&
            (!has_port || json_array_size(json_object_get(b, "unserved_by")) > 0)) {
            add(report, "-", "failed", json_sprintf("endpoint of broker %s", ctl_text(b, "id")),
                json_string(has_port ? "a node does not serve it; see rosterctl gateway status"
                                     : "no port; check gateway.ports and gateway.node.id.base"));
        }
    }
}

/* An address may belong to a load balancer, so a response counts for the node that it names. */
static void keep(struct report *report, json_t *response)
{
    if (response != NULL) {
        json_object_set_new(report->responses, ctl_text(response, "node"), response);
    }
}

static void ask_nodes(struct ctl *ctl, struct report *report, const json_t *nodes)
{
    char *first =
        client_path("/node/gateway/check?group=", ctl->group != NULL ? ctl->group : "", "&topic=");
    char *second = client_path(first, ctl->topic != NULL ? ctl->topic : "", "&transactional_id=");
    char *path =
        client_path(second, ctl->transactional_id != NULL ? ctl->transactional_id : "", "");
    for (size_t i = 0; client_node(ctl->client, i) != NULL; i++) {
        keep(report, client_probe_at(ctl->client, i, path));
    }
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *admin = json_object_get(json_array_get(nodes, i), "admin");
        char id[24];
        snprintf(id, sizeof id, "%s", ctl_text(json_array_get(nodes, i), "id"));
        if (json_object_get(report->responses, id) == NULL && json_is_object(admin)) {
            int port = (int)json_integer_value(json_object_get(admin, "port"));
            keep(report, client_await_from(ctl->client, ctl_text(admin, "host"), port, path));
        }
        add_node(report, id, json_object_get(report->responses, id));
    }
    free(first);
    free(second);
    free(path);
}

static bool is_name(const char *option)
{
    return option != NULL && option[0] != '\0' && strcmp(option, "*") != 0;
}

static json_t *not_tested(const struct ctl *ctl)
{
    return json_pack(
        "[s,s*,s*,s*]", "the clients' logins and permissions, and their route to the nodes",
        is_name(ctl->group) ? NULL : "ACLs on particular groups: add --group",
        is_name(ctl->topic) ? "whether these topics exist, and are all that the group reads"
                            : "ACLs on particular topics: add --topic",
        is_name(ctl->transactional_id) ? NULL
                                       : "an application's transactions: add --transactional-id");
}

static void print_lines(const char *title, const json_t *lines)
{
    for (size_t i = 0; i < json_array_size(lines); i++) {
        printf("%s  %s\n", i == 0 ? title : "", json_string_value(json_array_get(lines, i)));
    }
}

enum ctl_status gateway_check_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *gateway, *cluster = NULL;
    (void)argc;
    (void)argv;
    enum ctl_status status = client_pages(ctl->client, "/v1/gateway", "brokers", &gateway);
    status = status != CTL_OK ? status
                              : client_request(ctl->client, "GET", "/v1/cluster", NULL, &cluster);
    if (status == CTL_OK) {
        struct report report = {json_array(), json_array(), json_object(),
                                json_object_get(gateway, "brokers"), CTL_OK};
        json_t *all = json_pack("{s:o,s:o,s:o}", "checks", report.checks, "grants", report.grants,
                                "not_tested", not_tested(ctl));
        add_status(&report, gateway);
        ask_nodes(ctl, &report, json_object_get(cluster, "nodes"));
        if (ctl->is_json) {
            ctl_print_json(all);
        } else {
            list_print(report.checks, "CHECK RESULT NODES *DETAIL", "check result nodes detail");
            print_lines(
                "\nGrant these, with KAFKA='--bootstrap-server BROKER --command-config FILE' of an "
                "administrator.\n"
                "A matching DENY rule must be removed, too.\n",
                report.grants);
            print_lines("\nNot tested:\n", json_object_get(all, "not_tested"));
        }
        status = report.status;
        json_decref(report.responses);
        json_decref(all);
    }
    json_decref(gateway);
    json_decref(cluster);
    return status;
}
