/* Which node is advertised for which broker. */
#include <criterion/criterion.h>

#include "server/core/state/kafka_cluster.h"
#include "server/core/state/node.h"
#include "server/gateway/rewrite/broker_map.h"

enum { NODES = 3, BROKERS = 30, BASE = 100 };

static struct config config = {.gateway_node_id_base = BASE,
                               .bound = {{.name = "L"}},
                               .listeners_count = 1,
                               .gateway.ports = {{.count = BROKERS}}};
static struct node_listener listeners[NODES];
static struct node registrations[NODES];
static struct broker_map_node nodes[NODES];
static struct record_kafka_broker brokers[BROKERS];

static void open_cluster(void)
{
    for (int i = 0; i < NODES; i++) {
        listeners[i] =
            (struct node_listener){SPAN_LITERAL("L"), SPAN_LITERAL("h"), 1, 500, BROKERS};
        registrations[i] =
            (struct node){.id = (uint64_t)i + 1, .listeners = &listeners[i], .listeners_count = 1};
        nodes[i] = (struct broker_map_node){&registrations[i], true};
    }
    for (int32_t i = 0; i < BROKERS; i++) {
        brokers[i] = (struct record_kafka_broker){i, i, SPAN_LITERAL("k"), 9, SPAN_NULL, true};
    }
}

TestSuite(broker_map, .init = open_cluster);

/* Its host must not be read. */
static struct broker_map_endpoint endpoint_of(int32_t id)
{
    struct kafka_cluster cluster = {
        .record = {.cluster_id = SPAN_LITERAL("c"), .brokers = brokers, .brokers_count = BROKERS}};
    struct broker_map *broker_map = broker_map_new(&config, &cluster, nodes, NODES, false);
    const struct broker_map_endpoint *found = broker_map_endpoint(broker_map, 0, id);
    struct broker_map_endpoint endpoint = found != NULL ? *found : (struct broker_map_endpoint){0};
    broker_map_release(broker_map);
    return endpoint;
}

Test(broker_map, only_the_endpoints_of_a_lost_node_move)
{
    int successors[NODES + 1] = {0};
    for (int32_t id = 0; id < BROKERS; id++) {
        nodes[1].is_alive = true;
        struct broker_map_endpoint before = endpoint_of(id);
        cr_assert(before.node_id == (uint64_t)id % NODES + 1 && before.port == 500 + id);
        nodes[1].is_alive = false;
        struct broker_map_endpoint after = endpoint_of(id);
        cr_assert(after.is_served && (before.node_id == 2 || after.node_id == before.node_id));
        successors[after.node_id] += before.node_id == 2;
    }
    cr_assert(successors[1] > 0 && successors[2] == 0 && successors[3] > 0);
}

Test(broker_map, a_node_that_cannot_reach_a_broker_is_the_last_choice)
{
    for (int i = 0; i < NODES; i++) {
        registrations[i].unserved = &brokers[0].id;
        registrations[i].unserved_count = i < 2;
    }
    cr_assert(endpoint_of(0).node_id == 3 && endpoint_of(0).is_served);
    registrations[2].unserved_count = 1;
    cr_assert(endpoint_of(0).node_id == 1 && !endpoint_of(0).is_served);
}

Test(broker_map, a_broker_has_an_alias_while_only_some_nodes_reach_it)
{
    listeners[1].host = SPAN_LITERAL("other");
    for (int i = 0; i < NODES; i++) {
        registrations[i].unserved = &brokers[0].id;
    }
    cr_assert_eq(endpoint_of(0).alias_id, 0);

    registrations[2].unserved_count = 1;
    int32_t on_first_node = endpoint_of(0).alias_id;
    cr_assert_geq(on_first_node, CONFIG_GATEWAY_ALIAS_ID_MIN);
    cr_assert_eq(endpoint_of(1).alias_id, 0);

    registrations[0].unserved_count = 1;
    cr_assert_geq(endpoint_of(0).alias_id, CONFIG_GATEWAY_ALIAS_ID_MIN);
    cr_assert_neq(endpoint_of(0).alias_id, on_first_node);

    registrations[1].unserved_count = 1;
    cr_assert_eq(endpoint_of(0).alias_id, 0);
}

Test(broker_map, records_stay_in_their_rack)
{
    registrations[2].rack = brokers[0].rack = SPAN_LITERAL("north");
    cr_assert_eq(endpoint_of(0).node_id, 3);
}

Test(broker_map, the_last_port_and_the_last_id)
{
    for (int i = 0; i < NODES; i++) {
        listeners[i].gateway_ports = BROKERS - 1;
    }
    cr_assert(endpoint_of(BROKERS - 2).node_id != 0 && endpoint_of(BROKERS - 1).node_id == 0);
    config.gateway_node_id_base = 5;
    cr_assert(endpoint_of(5).node_id != 0 && endpoint_of(6).node_id == 0);
}
