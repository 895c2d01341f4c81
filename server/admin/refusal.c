#include "server/admin/refusal.h"

#include <microhttpd.h>
#include <stdio.h>
#include <string.h>

#include "rpc/errors.h"
#include "server/admin/answer.h"
#include "server/admin/exchange.h"
#include "server/core/facts/state.h"
#include "server/server.h"

/* ---- This node does not lead ---- */

static void redirect(struct exchange *exchange, const struct node *leader)
{
    size_t size = exchange->target.len + leader->admin_host.len + 32;
    char *location = arena_alloc(&exchange->arena, size);
    bool is_v6 = memchr(leader->admin_host.data, ':', leader->admin_host.len) != NULL;
    snprintf(location, size, "http://%s%.*s%s:%d%.*s", is_v6 ? "[" : "",
             (int)leader->admin_host.len, (const char *)leader->admin_host.data, is_v6 ? "]" : "",
             leader->admin_port, (int)exchange->target.len, (const char *)exchange->target.data);
    exchange->location = location;
    answer_error(exchange, MHD_HTTP_TEMPORARY_REDIRECT, KAFKA_NOT_CONTROLLER,
                 "Node %llu leads; follow the Location header.", (unsigned long long)leader->id);
}

/* Nodes on different machines have the same address if each listens on its own loopback. */
static bool has_our_address(const struct config *config, const struct node *node)
{
    return node->admin_port == config->admin_redirect.port &&
           span_equal(node->admin_host, span_from_cstr(config->admin_redirect.host));
}

static void refuse_to_loop(struct exchange *exchange, const struct node *leader)
{
    const struct config *config = exchange->server->config;
    const char *machine = "";
    struct raftlog_node nodes[RAFTLOG_NODES_MAX];
    const struct raftlog *log = exchange->server->driver.log; /* NULL: the node is about to end */
    for (size_t i = 0, count = log != NULL ? raftlog_nodes(log, nodes) : 0; i < count; i++) {
        machine = nodes[i].id == leader->id ? nodes[i].host : machine;
    }
    answer_error(
        exchange, MHD_HTTP_SERVICE_UNAVAILABLE, KAFKA_NOT_CONTROLLER,
        "Node %llu leads, but from here its admin address %s:%d leads back to this node. Ask on "
        "its machine (%s), or give each node an admin.listen that operators reach, such as :%d.",
        (unsigned long long)leader->id, config->admin_redirect.host, leader->admin_port, machine,
        leader->admin_port);
}

bool refusal_by_follower(struct exchange *exchange)
{
    const struct driver *driver = &exchange->server->driver;
    if (driver->leader_id == driver->node_id && exchange->server->stop_phase == STOP_RUNNING) {
        return false;
    }
    const struct node *leader = driver->leader_id == driver->node_id
                                    ? NULL
                                    : state_node(driver_state(driver), driver->leader_id);
    if (leader != NULL && has_our_address(exchange->server->config, leader)) {
        refuse_to_loop(exchange, leader);
    } else if (leader != NULL && !span_is_null(leader->admin_host)) {
        redirect(exchange, leader);
    } else if (leader != NULL) {
        answer_error(exchange, MHD_HTTP_SERVICE_UNAVAILABLE, KAFKA_NOT_CONTROLLER,
                     "Node %llu leads, and has no admin port: set its admin.listen.",
                     (unsigned long long)leader->id);
    } else {
        exchange->retry_later = true;
        answer_error(exchange, MHD_HTTP_SERVICE_UNAVAILABLE, KAFKA_COORDINATOR_NOT_AVAILABLE,
                     "This node knows of no leader now. Try again. If this does not pass, check "
                     "that most nodes run and reach each other.");
    }
    return true;
}

/* ---- The coordinator refuses ---- */

static unsigned status_of(int16_t code)
{
    switch (code) {
        case KAFKA_GROUP_ID_NOT_FOUND:
        case KAFKA_UNKNOWN_TOPIC_OR_PARTITION:
        case KAFKA_UNKNOWN_TOPIC_ID:
            return MHD_HTTP_NOT_FOUND;
        case KAFKA_NON_EMPTY_GROUP:
        case KAFKA_TOPIC_ALREADY_EXISTS:
        case KAFKA_POLICY_VIOLATION:
            return MHD_HTTP_CONFLICT;
        case KAFKA_UNKNOWN_SERVER_ERROR:
            return MHD_HTTP_INTERNAL_SERVER_ERROR;
        default:
            return MHD_HTTP_BAD_REQUEST;
    }
}

/* No majority has confirmed the call in time. */
static void time_is_up(struct exchange *exchange, int16_t code)
{
    if (exchange->route->kind == ROUTE_WRITE) {
        answer_error(exchange, MHD_HTTP_GATEWAY_TIMEOUT, code,
                     "The cluster lost its leader or its majority before this change was "
                     "confirmed. It may have happened: look before you repeat it.");
    } else {
        exchange->retry_later = true;
        answer_error(exchange, MHD_HTTP_SERVICE_UNAVAILABLE, code,
                     "No majority of the nodes has confirmed that this node still leads. Try "
                     "again. If this does not pass, check that most nodes run and reach each "
                     "other.");
    }
}

void refusal_by_coordinator(struct exchange *exchange, int16_t code, struct span message)
{
    switch (code) {
        case KAFKA_NOT_COORDINATOR:
        case KAFKA_NOT_CONTROLLER:
        case KAFKA_COORDINATOR_NOT_AVAILABLE:
        case KAFKA_COORDINATOR_LOAD_IN_PROGRESS:
        case KAFKA_REQUEST_TIMED_OUT:
            if (exchange->route->kind == ROUTE_WRITE && exchange->was_suspended) {
                time_is_up(exchange, KAFKA_REQUEST_TIMED_OUT);
            } else if (!refusal_by_follower(exchange)) {
                time_is_up(exchange, code);
            }
            break;
        default:
            if (span_is_empty(message)) {
                message = SPAN_LITERAL("The request was refused; \"error\" says why.");
            }
            answer_error(exchange, status_of(code), code, "%.*s", (int)message.len,
                         (const char *)message.data);
            break;
    }
}
