/* rosterctl gateway check. Any node can become the leader, so each one runs the tests. */
#include <stdlib.h>
#include <string.h>

#include "rpc/kafka/grant.h"
#include "server/ctl/cli/list.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"

struct report {
    json_t *checks, *grants;
    json_t *responses;     /* by node id */
    const json_t *brokers; /* as the leader knows them */
    enum ctl_status status;
};

static bool is_same_outcome(const json_t *a, const json_t *b)
{
    if (!json_equal(json_object_get(a, "check"), json_object_get(b, "check"))) {
        return false;
    }
    return ctl_text_is(a, "result", ctl_text(b, "result")) &&
           ctl_text_is(a, "detail", ctl_text(b, "detail"));
}

/* Takes ownership of [check] and [detail]. Equal results of several nodes share a row. */
static void add(struct report *report,
                const char *node,
                const char *result,
                json_t *check,
                json_t *detail)
{
    json_t *row = json_pack("{s:s,s:o,s:s,s:o?}", "result", result, "check", check, "nodes", node,
                            "detail", detail);
    /* A failed check outranks one that could not be run. */
    if (strcmp(result, "ok") != 0 && report->status != CTL_REJECTED) {
        report->status = strcmp(result, "failed") == 0 ? CTL_REJECTED : CTL_HEALTH_UNKNOWN;
    }
    for (size_t i = 0; i < json_array_size(report->checks); i++) {
        json_t *old = json_array_get(report->checks, i);
        if (is_same_outcome(old, row)) {
            json_object_set_new(old, "nodes", json_sprintf("%s,%s", ctl_text(old, "nodes"), node));
            json_decref(row);
            return;
        }
    }
    json_array_append_new(report->checks, row);
}

static void add_grant(struct report *report, const char *user, const json_t *permission)
{
    struct grant grant = {
        .user = user,
        .operation = ctl_text(permission, "operation"),
        .resource = ctl_text(permission, "resource"),
        .name = ctl_text(permission, "name"),
    };
    struct buf line = BUF_EMPTY;
    grant_put_command(&line, grant);
    buf_put_u8(&line, '\0');

    const char *text = (const char *)line.data;
    bool is_new = true;
    for (size_t i = 0; i < json_array_size(report->grants); i++) {
        is_new &= strcmp(json_string_value(json_array_get(report->grants, i)), text) != 0;
    }
    if (is_new) {
        json_array_append_new(report->grants, json_string(text));
    }
    buf_close(&line);
}

/* Whether one of [brokers] has the address of [wanted]. */
static bool has_broker(const json_t *brokers, const json_t *wanted)
{
    for (size_t i = 0; i < json_array_size(brokers); i++) {
        const json_t *broker = json_array_get(brokers, i);
        if (json_equal(json_object_get(broker, "host"), json_object_get(wanted, "host")) &&
            json_equal(json_object_get(broker, "port"), json_object_get(wanted, "port"))) {
            return true;
        }
    }
    return false;
}

/* Whether [tested] has every broker that is listed in [known]. */
static bool has_all(const json_t *tested, const json_t *known)
{
    for (size_t i = 0; i < json_array_size(known); i++) {
        const json_t *broker = json_array_get(known, i);
        bool is_listed = !json_is_false(json_object_get(broker, "listed"));
        if (is_listed && !has_broker(tested, broker)) {
            return false;
        }
    }
    return true;
}

static void add_broker(struct report *report, const char *node, const json_t *broker, bool has_sasl)
{
    json_t *check =
        json_sprintf("broker %s:%s", ctl_text(broker, "host"), ctl_text(broker, "port"));
    if (json_is_null(json_object_get(broker, "error"))) {
        const char *tested = has_sasl ? "connection, versions, login" : "connection, versions";
        add(report, node, "ok", check, json_string(tested));
    } else {
        add(report, node, "failed", check,
            json_sprintf("%s: %s", ctl_text(broker, "error"), ctl_text(broker, "advice")));
    }
}

static void add_permission(struct report *report,
                           const char *node,
                           const json_t *permission,
                           const char *user)
{
    const char *result = ctl_text(permission, "result");
    json_t *check = json_sprintf("%s %s: %s", ctl_text(permission, "resource"),
                                 ctl_text(permission, "name"), ctl_text(permission, "operation"));
    if (strcmp(result, "untested") == 0) {
        add(report, node, result, check, json_string("no decision from Kafka"));
        return;
    }
    add(report, node, result, check, json_sprintf("needed to %s", ctl_text(permission, "purpose")));
    if (strcmp(result, "failed") == 0) {
        add_grant(report, user, permission);
    }
}

/* Whether two nodes would give the clients of one listener different addresses for a broker. */
static bool has_other_shared_address(const json_t *listener, const json_t *other)
{
    if (!ctl_text_is(other, "name", ctl_text(listener, "name"))) {
        return false;
    }
    const json_t *host = json_object_get(listener, "shared_host");
    if (!json_equal(host, json_object_get(other, "shared_host"))) {
        return true;
    }
    bool is_same_port = ctl_integer(listener, "first_port") == ctl_integer(other, "first_port");
    return json_is_string(host) && !is_same_port;
}

static bool differs_on_any_node(const struct report *report, const json_t *listener)
{
    const char *node;
    const json_t *response;
    json_object_foreach(report->responses, node, response)
    {
        const json_t *others = json_object_get(response, "listeners");
        for (size_t i = 0; i < json_array_size(others); i++) {
            if (has_other_shared_address(listener, json_array_get(others, i))) {
                return true;
            }
        }
    }
    return false;
}

static void add_shared_host(struct report *report, const char *node, const json_t *listener)
{
    const char *host = json_string_value(json_object_get(listener, "shared_host"));
    bool differs = differs_on_any_node(report, listener);
    if (host == NULL && !differs) {
        return;
    }

    json_t *check = json_sprintf("shared host of %s", ctl_text(listener, "name"));
    if (host == NULL) {
        add(report, node, "failed", check,
            json_string("gateway.shared.host is not set, but another node has it"));
    } else if (ctl_is_true(listener, "certificate_lacks_shared_host")) {
        add(report, node, "failed", check,
            json_sprintf("the certificate does not cover %s; add it as an alternative name", host));
    } else if (differs) {
        add(report, node, "failed", check,
            json_sprintf("%s, from port %s; all nodes must advertise the same", host,
                         ctl_text(listener, "first_port")));
    } else if (ctl_is_true(listener, "has_tls")) {
        add(report, node, "ok", check, json_sprintf("%s, which the certificate covers", host));
    } else {
        add(report, node, "ok", check, json_string(host));
    }
}

static void add_node(struct report *report, const char *node, const json_t *response)
{
    if (response == NULL) {
        add(report, node, "untested", json_string("node"),
            json_string("no result from its admin address; start it, name it in "
                        "--bootstrap, or raise --timeout"));
        return;
    }

    const json_t *brokers = json_object_get(response, "brokers");
    if (json_array_size(brokers) == 0) {
        add(report, node, "failed", json_string("node"),
            json_string("gateway.bootstrap.servers is not set"));
        return;
    }
    if (!has_all(brokers, report->brokers)) {
        add(report, node, "untested", json_string("node"),
            json_string("it does not know all brokers yet"));
    }
    for (size_t i = 0; i < json_array_size(brokers); i++) {
        add_broker(report, node, json_array_get(brokers, i), ctl_is_true(response, "has_sasl"));
    }

    const json_t *listeners = json_object_get(response, "listeners");
    for (size_t i = 0; i < json_array_size(listeners); i++) {
        add_shared_host(report, node, json_array_get(listeners, i));
    }

    const json_t *permissions = json_object_get(response, "permissions");
    const char *user = json_string_value(json_object_get(response, "user"));
    for (size_t i = 0; i < json_array_size(permissions); i++) {
        add_permission(report, node, json_array_get(permissions, i), user);
    }
}

/* Adds a failure if clients cannot reach a listed broker through the gateway. */
static void add_endpoint(struct report *report, const json_t *broker)
{
    const char *problem = NULL;
    if (json_array_size(json_object_get(broker, "endpoints")) == 0) {
        problem = "no port; check gateway.ports and gateway.node.id.base";
    } else if (json_array_size(json_object_get(broker, "unserved_by")) > 0) {
        problem = "a node does not serve it; see rosterctl gateway status";
    }
    if (problem != NULL && ctl_is_true(broker, "listed")) {
        add(report, "-", "failed", json_sprintf("endpoint of broker %s", ctl_text(broker, "id")),
            json_string(problem));
    }
}

/* What the leader knows: the last refresh, hidden topics, and brokers that lack an endpoint. */
static void add_status(struct report *report, const json_t *gateway)
{
    const json_t *refresh = json_object_get(gateway, "refresh");
    const json_t *brokers = json_object_get(gateway, "brokers");
    if (json_is_null(json_object_get(refresh, "error"))) {
        add(report, "-", "ok", json_string("metadata"),
            json_sprintf("topics visible: %s", ctl_text(gateway, "topic_count")));
    } else {
        bool is_pending = !json_is_object(refresh) || ctl_text_is(refresh, "error", "not_yet");
        add(report, "-", is_pending ? "untested" : "failed", json_string("metadata"),
            json_incref(json_object_get(refresh, "advice")));
    }
    if (ctl_integer(refresh, "hidden_topic_count") > 0) {
        add(report, "-", "failed", json_string("hidden topics"),
            json_string("groups cannot use them; see rosterctl gateway status"));
    }
    for (size_t i = 0; i < json_array_size(brokers); i++) {
        add_endpoint(report, json_array_get(brokers, i));
    }
}

/* An address may belong to a load balancer, so a response counts for the node that it names. */
static void keep(struct report *report, json_t *response)
{
    if (response != NULL) {
        json_object_set_new(report->responses, ctl_text(response, "node_id"), response);
    }
}

static const char *or_empty(const char *option)
{
    return option != NULL ? option : "";
}

/* The caller frees the result. */
static char *check_path(const struct ctl *ctl)
{
    char *with_group =
        client_path("/node/gateway/check?group=", or_empty(ctl->gateway_check.group), "&topic=");
    char *with_topic =
        client_path(with_group, or_empty(ctl->gateway_check.topic), "&transactional_id=");
    char *path = client_path(with_topic, or_empty(ctl->gateway_check.transactional_id), "");
    free(with_group);
    free(with_topic);
    return path;
}

static void ask_nodes(struct ctl *ctl, struct report *report, const json_t *nodes)
{
    /* The addresses of --bootstrap come first. A node that none of them has reached is then queried
     * at the admin address that the cluster reports. */
    char *path = check_path(ctl);
    for (size_t i = 0; client_node(ctl->client, i) != NULL; i++) {
        json_t *response = client_probe_at(ctl->client, i, path);
        keep(report, response);
    }

    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *admin = json_object_get(json_array_get(nodes, i), "admin");
        const char *id = ctl_text(json_array_get(nodes, i), "id");
        if (json_object_get(report->responses, id) == NULL && json_is_object(admin)) {
            int port = (int)ctl_integer(admin, "port");
            json_t *response = client_await_from(ctl->client, ctl_text(admin, "host"), port, path);
            keep(report, response);
        }
    }
    free(path);
}

static void add_nodes(struct report *report, const json_t *nodes)
{
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        char id[24];
        snprintf(id, sizeof id, "%s", ctl_text(json_array_get(nodes, i), "id"));
        add_node(report, id, json_object_get(report->responses, id));
    }
}

static bool is_name(const char *option)
{
    return option != NULL && option[0] != '\0' && strcmp(option, "*") != 0;
}

static void add_line(json_t *lines, const char *line)
{
    json_array_append_new(lines, json_string(line));
}

static json_t *not_tested(const struct ctl *ctl)
{
    json_t *lines = json_array();
    add_line(lines,
             "the clients' logins and permissions, and their route to the nodes, such as a load "
             "balancer");
    if (!is_name(ctl->gateway_check.group)) {
        add_line(lines, "ACLs on particular groups: add --group");
    }
    if (is_name(ctl->gateway_check.topic)) {
        add_line(lines, "whether these topics exist, and are all that the group reads");
    } else {
        add_line(lines, "ACLs on particular topics: add --topic");
    }
    if (!is_name(ctl->gateway_check.transactional_id)) {
        add_line(lines, "an application's transactions: add --transactional-id");
    }
    return lines;
}

static void print_lines(const json_t *lines)
{
    for (size_t i = 0; i < json_array_size(lines); i++) {
        terminal_print("  %s\n", json_string_value(json_array_get(lines, i)));
    }
}

static void print_advice(const json_t *grants, const json_t *untested)
{
    if (json_array_size(grants) > 0) {
        terminal_print("\nGrant these, with %s.\n%s\n%s\n", GRANT_VARIABLE, GRANT_DENY_RULE,
                       GRANT_LOCK_OUT);
        print_lines(grants);
    }
    if (json_array_size(untested) > 0) {
        terminal_print("\nNot tested:\n");
        print_lines(untested);
    }
}

static enum ctl_status run_checks(struct ctl *ctl, const json_t *gateway, const json_t *cluster)
{
    struct report report = {
        .checks = json_array(),
        .grants = json_array(),
        .responses = json_object(),
        .brokers = json_object_get(gateway, "brokers"),
        .status = CTL_OK,
    };
    json_t *all = json_pack("{s:o,s:o,s:o}", "checks", report.checks, "grants", report.grants,
                            "not_tested", not_tested(ctl));
    add_status(&report, gateway);
    ask_nodes(ctl, &report, json_object_get(cluster, "nodes"));
    add_nodes(&report, json_object_get(cluster, "nodes"));

    if (ctl->is_json) {
        ctl_print_json(all);
    } else {
        list_print(report.checks, "CHECK RESULT NODES *DETAIL", "check result nodes detail");
        print_advice(report.grants, json_object_get(all, "not_tested"));
    }
    json_decref(report.responses);
    json_decref(all);
    return report.status;
}

enum ctl_status gateway_check_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *gateway;
    json_t *cluster = NULL;
    (void)argc;
    (void)argv;
    enum ctl_status status = client_pages(ctl->client, "/v1/gateway", "brokers", &gateway);
    if (status == CTL_OK) {
        status = client_request(ctl->client, "GET", "/v1/cluster", NULL, &cluster);
    }
    if (status == CTL_OK) {
        status = run_checks(ctl, gateway, cluster);
    }
    json_decref(gateway);
    json_decref(cluster);
    return status;
}
