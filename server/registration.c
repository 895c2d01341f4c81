/* What this node tells its peers about itself: its addresses, its rack and its feature level. */
#include "rpc/base/ensure.h"
#include "server/core/state/node.h"
#include "server/core/state/records/feature_level.h"
#include "server/server.h"

void registration_init(struct server *server)
{
    const struct config *config = server->config;
    struct node_listener listeners[CONFIG_LISTENERS_MAX];
    struct node node = {
        .id = (uint64_t)config->node_id,
        .rack = config->broker_rack[0] == '\0' ? SPAN_NULL : span_from_cstr(config->broker_rack),
        .listeners = listeners,
        .listeners_count = (int32_t)config->listeners_count,
        .feature_level = feature_level_highest,
    };
    if (config->has_admin) {
        node.admin_host = span_from_cstr(config->admin_redirect.host);
        node.admin_port = config->admin_redirect.port;
        node.has_admin_tls = config->listener[CONFIG_LISTENER_ADMIN].has_tls;
    }
    if (config->has_workers) {
        node.workers_host = span_from_cstr(config->workers_redirect.host);
        node.workers_port = config->workers_redirect.port;
        node.has_workers_tls = config->listener[CONFIG_LISTENER_WORKERS].has_tls;
    }
    for (size_t i = 0; i < config->listeners_count; i++) {
        const struct endpoint_listener *advertised = &config->advertised[i];
        listeners[i] = (struct node_listener){.name = span_from_cstr(advertised->name),
                                              .host = span_from_cstr(advertised->at.host),
                                              .port = advertised->at.port,
                                              .gateway_port = config->gateway.ports[i].advertised,
                                              .gateway_ports = config->gateway.ports[i].count};
    }
    server->registration = BUF_EMPTY;
    node_encode_registration(&node, &server->registration);
    server->self = node_new(node.id, buf_span(&server->registration));
    ensure(server->self != NULL);
}

void registration_announce_unserved(struct server *server, int32_t *brokers, int32_t count)
{
    struct node node = *server->self;
    node.unserved = brokers;
    node.unserved_count = count;
    server->registration.len = 0;
    node_encode_registration(&node, &server->registration);
    raftlog_set_registration(server->driver.log, buf_span(&server->registration));
    driver_set_registration(&server->driver, buf_span(&server->registration));
}
