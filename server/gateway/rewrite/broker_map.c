#include "server/gateway/rewrite/broker_map.h"

#include <stdio.h>
#include <string.h>

#include "rpc/base/memory.h"
#include "server/core/containers/hash.h"
#include "server/core/state/kafka_cluster.h"
#include "server/core/state/node.h"

/* The choice of a node for one broker and one listener. */
struct choice {
    const struct broker_map_node *nodes;
    size_t nodes_count;
    bool has_removed_node;
    struct span listener;
    const struct record_kafka_broker *broker;
};

static bool has_port(const struct choice *choice, const struct node *node)
{
    const struct node_listener *listener = node_listener(node, choice->listener);
    bool has_ports = listener != NULL && listener->gateway_port != 0;
    return has_ports && choice->broker->slot < listener->gateway_ports;
}

static bool serves(const struct choice *choice, const struct broker_map_node *node)
{
    return node->is_alive &&
           node_serves(node->registration, node_listener(node->registration, choice->listener),
                       choice->broker);
}

static bool is_same_rack(const struct choice *choice, const struct node *node)
{
    return !span_is_null(node->rack) && span_equal(node->rack, choice->broker->rack);
}

enum rack_scope { SAME_RACK, ANY_RACK };

/* The slot's round-robin node, alive or not. NULL if no node has a port for the slot. */
static const struct broker_map_node *preferred_of(const struct choice *choice,
                                                  enum rack_scope scope)
{
    const struct broker_map_node *fit[CONFIG_PEERS_MAX + 1];
    size_t count = 0;
    for (size_t i = 0; i < choice->nodes_count && count < sizeof fit / sizeof fit[0]; i++) {
        const struct node *node = choice->nodes[i].registration;
        bool is_in_scope = scope == ANY_RACK || is_same_rack(choice, node);
        if (is_in_scope && has_port(choice, node)) {
            fit[count++] = &choice->nodes[i];
        }
    }
    return count == 0 ? NULL : fit[(size_t)choice->broker->slot % count];
}

/* The rendezvous hash. It must be the same in every process and release. */
static uint32_t weight_of(uint64_t node_id, int32_t slot)
{
    uint64_t x = (node_id << 32 | (uint32_t)slot) * UINT64_C(0x9e3779b97f4a7c15);
    x = (x ^ x >> 31) * UINT64_C(0xbf58476d1ce4e5b9);
    return (uint32_t)((x ^ x >> 29) >> 16);
}

/* The node with the highest rank gets the endpoint. Each criterion outweighs all those after it,
 * and the rendezvous hash breaks ties. */
static uint64_t rank_of(const struct choice *choice,
                        const struct broker_map_node *node,
                        const struct broker_map_node *preferred)
{
    enum { SERVES = 8, IS_ALIVE = 4, IS_PREFERRED = 2, IS_IN_RACK = 1 };
    uint64_t criteria = 0;
    if (serves(choice, node)) {
        criteria |= SERVES;
    }
    if (node->is_alive) {
        criteria |= IS_ALIVE;
    }
    if (node == preferred) {
        criteria |= IS_PREFERRED;
    }
    if (is_same_rack(choice, node->registration)) {
        criteria |= IS_IN_RACK;
    }
    return criteria << 32 | weight_of(node->registration->id, choice->broker->slot);
}

static const struct broker_map_node *choose(const struct choice *choice)
{
    const struct broker_map_node *preferred = preferred_of(choice, SAME_RACK);
    if (preferred == NULL) {
        preferred = preferred_of(choice, ANY_RACK);
    }

    const struct broker_map_node *best = NULL;
    uint64_t best_rank = 0;
    for (size_t i = 0; i < choice->nodes_count; i++) {
        const struct broker_map_node *node = &choice->nodes[i];
        if (!has_port(choice, node->registration)) {
            continue;
        }
        uint64_t rank = rank_of(choice, node, preferred);
        if (best == NULL || rank > best_rank) {
            best = node;
            best_rank = rank;
        }
    }
    return best;
}

/* Whether a client may have an address for the broker that no longer leads to it. */
static bool has_lost_address(const struct choice *choice)
{
    for (size_t i = 0; i < choice->nodes_count; i++) {
        const struct broker_map_node *node = &choice->nodes[i];
        if (has_port(choice, node->registration) && !serves(choice, node)) {
            return true;
        }
    }
    return choice->has_removed_node;
}

/* The node's address selects a block of ids, and the slot an id within it, so no two brokers share
 * an alias. All nodes must compute the same one. */
static int32_t alias_of(const struct node_listener *listener, int32_t slot)
{
    enum { BLOCKS = (INT32_MAX - CONFIG_GATEWAY_ALIAS_ID_MIN) / CONFIG_GATEWAY_PORTS_MAX };
    uint64_t hash = hash_span(hash_begin(0), listener->host);
    hash = hash_end(hash_word(hash, (uint64_t)listener->gateway_port));
    int32_t block = (int32_t)(hash % BLOCKS);
    return CONFIG_GATEWAY_ALIAS_ID_MIN + block * CONFIG_GATEWAY_PORTS_MAX + slot;
}

static struct broker_map_endpoint endpoint_of(const struct choice *choice, struct arena *arena)
{
    const struct broker_map_node *node = choose(choice);
    if (node == NULL) {
        return (struct broker_map_endpoint){0};
    }
    const struct node_listener *listener = node_listener(node->registration, choice->listener);
    struct broker_map_endpoint endpoint = {.host = arena_copy(arena, listener->host),
                                           .port = listener->gateway_port + choice->broker->slot,
                                           .node_id = node->registration->id,
                                           .is_served = serves(choice, node)};
    if (endpoint.is_served && has_lost_address(choice)) {
        endpoint.alias_id = alias_of(listener, choice->broker->slot);
    }
    return endpoint;
}

static void add_broker(struct broker_map *broker_map,
                       const struct config *config,
                       struct choice choice)
{
    struct arena *arena = &broker_map->arena;
    const struct record_kafka_broker *stored = choice.broker;
    struct broker_map_broker *broker = &broker_map->brokers[broker_map->brokers_count++];
    *broker = (struct broker_map_broker){
        .id = stored->id,
        .slot = stored->id > config->gateway_node_id_base ? -1 : stored->slot,
        .is_listed = stored->is_listed,
        .at.port = (uint16_t)stored->port,
        .rack = arena_copy(arena, stored->rack),
        .endpoints = arena_alloc(arena, config->listeners_count * sizeof *broker->endpoints),
    };
    snprintf(broker->at.host, sizeof broker->at.host, "%.*s", (int)stored->host.len,
             (const char *)stored->host.data);
    for (size_t i = 0; i < config->listeners_count && broker->slot >= 0; i++) {
        if (config->gateway.ports[i].count == 0) {
            continue;
        }
        struct broker_map_endpoint *endpoint = &broker->endpoints[i];
        choice.listener = span_from_cstr(config->bound[i].name);
        *endpoint = endpoint_of(&choice, arena);
        if (config_listener_has_shared_host(&config->listener[i])) {
            endpoint->host = arena_copy(arena, span_from_cstr(config->listener[i].shared_host));
            endpoint->port = config->gateway.ports[i].advertised + broker->slot;
            endpoint->alias_id = 0;
        }
    }
}

struct broker_map *broker_map_new(const struct config *config,
                                  const struct kafka_cluster *cluster,
                                  const struct broker_map_node *nodes,
                                  size_t nodes_count,
                                  bool has_removed_node)
{
    struct broker_map *broker_map = memory_new(sizeof *broker_map);
    struct arena *arena = &broker_map->arena;
    arena_init(arena, SIZE_MAX);
    atomic_init(&broker_map->refs, 1);
    broker_map->cluster_id = SPAN_NULL;
    if (cluster == NULL) {
        return broker_map;
    }
    const struct record_kafka_cluster *record = &cluster->record;
    char *id = arena_alloc(arena, record->cluster_id.len + 1);
    memcpy(id, record->cluster_id.data, record->cluster_id.len);
    broker_map->cluster_id = span_of(id, record->cluster_id.len);
    broker_map->brokers =
        arena_alloc(arena, (size_t)record->brokers_count * sizeof *broker_map->brokers);
    for (int32_t i = 0; i < record->brokers_count; i++) {
        add_broker(
            broker_map, config,
            (struct choice){nodes, nodes_count, has_removed_node, SPAN_EMPTY, &record->brokers[i]});
    }
    return broker_map;
}

struct broker_map *broker_map_hold(struct broker_map *broker_map)
{
    atomic_fetch_add(&broker_map->refs, 1);
    return broker_map;
}

void broker_map_release(struct broker_map *broker_map)
{
    if (broker_map == NULL) {
        return;
    }
    int refs_before = atomic_fetch_sub(&broker_map->refs, 1);
    if (refs_before == 1) {
        arena_close(&broker_map->arena);
        free(broker_map);
    }
}

const struct broker_map_broker *broker_map_broker(const struct broker_map *broker_map, int32_t id)
{
    int32_t low = 0;
    for (int32_t high = broker_map->brokers_count; low < high;) {
        int32_t middle = low + (high - low) / 2;
        if (broker_map->brokers[middle].id < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    bool is_found = low < broker_map->brokers_count && broker_map->brokers[low].id == id;
    return is_found ? &broker_map->brokers[low] : NULL;
}

const struct broker_map_endpoint *broker_map_endpoint(const struct broker_map *broker_map,
                                                      size_t listener,
                                                      int32_t id)
{
    const struct broker_map_broker *broker = broker_map_broker(broker_map, id);
    if (broker == NULL || broker->endpoints[listener].node_id == 0) {
        return NULL;
    }
    return &broker->endpoints[listener];
}

bool broker_map_serves_any(const struct broker_map *broker_map, size_t listener)
{
    for (int32_t i = 0; i < broker_map->brokers_count; i++) {
        if (broker_map->brokers[i].is_listed &&
            broker_map->brokers[i].endpoints[listener].is_served) {
            return true;
        }
    }
    return false;
}

bool broker_map_leaks_address(const struct broker_map *broker_map, struct span text)
{
    if (text.len == 0 || memchr(text.data, ':', text.len) == NULL) {
        return false;
    }
    for (int32_t i = 0; i < broker_map->brokers_count; i++) {
        const struct endpoint *at = &broker_map->brokers[i].at;
        char address[ENDPOINT_HOST_BYTES + 8];
        /* An IPv6 address is written as [HOST]:PORT. */
        const char *bracket = strchr(at->host, ':') != NULL ? "]" : "";
        int len = snprintf(address, sizeof address, "%s%s:%u", at->host, bracket, at->port);
        if (memmem(text.data, text.len, address, (size_t)len) != NULL) {
            return true;
        }
    }
    return false;
}
