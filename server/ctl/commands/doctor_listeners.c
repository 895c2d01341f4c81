#include "server/ctl/commands/doctor_listeners.h"

#include <stdlib.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/ctl/cli/time_limit.h"
#include "server/ctl/client/port_probe.h"
#include "server/ctl/commands/findings.h"
#include "server/ctl/ctl.h"

enum {
    CONNECT_MS_MIN = 200,
    CONNECT_MS_MAX = 2000, /* allows for one lost SYN */
};

/* The listeners of all nodes that are up. The three arrays share their indexes. */
struct survey {
    const json_t **nodes;
    const json_t **listeners;
    struct port_probe *probes;
    size_t count;
};

static void survey_init(struct survey *survey, const json_t *nodes)
{
    size_t capacity = 1; /* never an empty allocation */
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        capacity += json_array_size(json_object_get(json_array_get(nodes, i), "listeners"));
    }
    *survey = (struct survey){.nodes = memory_new(capacity * sizeof(json_t *)),
                              .listeners = memory_new(capacity * sizeof(json_t *)),
                              .probes = memory_new(capacity * sizeof *survey->probes)};

    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        const json_t *listeners = json_object_get(node, "listeners");
        if (!ctl_is_true(node, "up")) {
            continue; /* node_down */
        }
        for (size_t k = 0; k < json_array_size(listeners); k++) {
            const json_t *listener = json_array_get(listeners, k);
            size_t at = survey->count++;
            survey->nodes[at] = node;
            survey->listeners[at] = listener;
            survey->probes[at].host = ctl_text(listener, "host");
            survey->probes[at].port = (int)ctl_integer(listener, "port");
        }
    }
}

static void survey_close(struct survey *survey)
{
    free(survey->nodes);
    free(survey->listeners);
    free(survey->probes);
}

/* Returns the severity of a failed probe, or NULL if it is not worth a finding. */
static const char *severity_of(const struct survey *survey, size_t failed)
{
    const char *name = ctl_text(survey->listeners[failed], "name");
    size_t others = 0;
    size_t open = 0;
    for (size_t i = 0; i < survey->count; i++) {
        if (i == failed || !ctl_text_is(survey->listeners[i], "name", name)) {
            continue;
        }
        others++;
        if (survey->probes[i].result == PORT_PROBE_OPEN) {
            open++;
        }
    }

    bool is_leader = ctl_is_true(survey->nodes[failed], "leading");
    if (2 * open > others) {
        return is_leader ? "error" : "warning";
    }
    /* This machine may be meant to reach only one node, such as the one that it runs. */
    if (is_leader && open > 0) {
        return "info";
    }
    return NULL;
}

static void add_finding(json_t *findings,
                        const struct survey *survey,
                        size_t at,
                        const char *severity)
{
    const struct port_probe *probe = &survey->probes[at];
    const char *symptom = "cannot be reached from";
    const char *repair = "Repair its network or firewall, or its advertised.listeners.";
    if (probe->result == PORT_PROBE_CLOSED) {
        symptom = "closes connections from";
        repair = "Its log names the limit, such as open files or max.connections.";
    }
    const char *effect = "Kafka clients that have the same fault cannot commit if the node leads";
    const char *action = "Do not transfer leadership to it.";
    if (ctl_is_true(survey->nodes[at], "leading")) {
        effect = "The node leads, so Kafka clients that have the same fault cannot commit";
        action = "Transfer leadership.";
    }

    json_t *message = json_sprintf(
        "The listener %s at %s:%d %s this machine, unlike that of another node. %s",
        ctl_text(survey->listeners[at], "name"), probe->host, probe->port, symptom, effect);
    json_t *advice = json_sprintf("%s %s", action, repair);
    json_t *finding =
        json_pack("{ss ss ss ss so so sn}", "scope", "node", "name",
                  ctl_text(survey->nodes[at], "id"), "code", CODE_LISTENER_UNREACHABLE, "severity",
                  severity, "message", message, "advice", advice, "command");
    json_array_append_new(findings, finding);
}

static bool is_any_open(const struct survey *survey)
{
    for (size_t i = 0; i < survey->count; i++) {
        if (survey->probes[i].result == PORT_PROBE_OPEN) {
            return true;
        }
    }
    return false;
}

/* Whether the node has a finding that is more than information. */
static bool is_unhealthy(const json_t *findings, const json_t *node)
{
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *finding = json_array_get(findings, i);
        bool is_about_node = ctl_text_is(finding, "scope", "node") &&
                             ctl_text_is(finding, "name", ctl_text(node, "id"));
        if (is_about_node && !ctl_text_is(finding, "severity", "info")) {
            return true;
        }
    }
    return false;
}

/* Returns a healthy follower that has accepted a connection, or NULL. */
static const json_t *find_successor(const json_t *findings, const struct survey *survey)
{
    for (size_t i = 0; i < survey->count; i++) {
        const json_t *node = survey->nodes[i];
        bool is_open = survey->probes[i].result == PORT_PROBE_OPEN;
        if (is_open && !ctl_is_true(node, "leading") && !is_unhealthy(findings, node)) {
            return node;
        }
    }
    return NULL;
}

/* Gives the leader's findings their command. */
static void suggest_transfer(const json_t *findings, const json_t *successor)
{
    for (size_t i = 0; i < json_array_size(findings); i++) {
        json_t *finding = json_array_get(findings, i);
        bool is_about_follower = ctl_text_is(finding, "severity", "warning");
        if (ctl_text_is(finding, "code", CODE_LISTENER_UNREACHABLE) && !is_about_follower) {
            json_t *command =
                json_sprintf("rosterctl cluster transfer %lld", ctl_integer(successor, "id"));
            json_object_set_new(finding, "command", command);
        }
    }
}

/* Reports the listeners that fail while those of other nodes work. */
static void report_nodes(json_t *findings, const struct survey *survey)
{
    for (size_t i = 0; i < survey->count; i++) {
        if (survey->probes[i].result == PORT_PROBE_OPEN) {
            continue;
        }
        const char *severity = severity_of(survey, i);
        if (severity != NULL) {
            add_finding(findings, survey, i, severity);
        }
    }

    /* This comes last, so that the new findings rule out their nodes. */
    const json_t *successor = find_successor(findings, survey);
    if (successor != NULL) {
        suggest_transfer(findings, successor);
    }
}

/* Reports that all listeners fail. That is only information, because a cluster that has only
 * workers needs none, and the Kafka clients may be in another network. */
static void report_cluster(json_t *findings, const struct survey *survey, const char *cluster_id)
{
    const struct port_probe *example = &survey->probes[0];
    json_t *message =
        json_sprintf("No Kafka listener can be reached from this machine, such as %s at %s:%d",
                     ctl_text(survey->listeners[0], "name"), example->host, example->port);
    const char *advice =
        "If Kafka clients run here, set advertised.listeners to addresses that "
        "they can reach. In a container, also listen on all interfaces, and "
        "publish the port. Workers are not affected.";
    json_t *finding = json_pack("{ss ss ss ss so ss sn}", "scope", "cluster", "name", cluster_id,
                                "code", CODE_LISTENER_UNREACHABLE, "severity", "info", "message",
                                message, "advice", advice, "command");
    json_array_append_new(findings, finding);
}

void doctor_listeners_check(json_t *view)
{
    /* Half of --timeout is left for the groups. */
    int64_t connect_ms = min(time_limit_left_ms() / 2, CONNECT_MS_MAX);
    connect_ms = max(connect_ms, CONNECT_MS_MIN);

    struct survey survey;
    survey_init(&survey, json_object_get(view, "nodes"));
    port_probe_run(survey.probes, survey.count, (int)connect_ms);

    json_t *findings = json_object_get(view, "findings");
    if (is_any_open(&survey)) {
        report_nodes(findings, &survey);
    } else if (survey.count > 0) {
        report_cluster(findings, &survey, ctl_text(view, "cluster_id"));
    }
    survey_close(&survey);
}
