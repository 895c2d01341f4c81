/* Finds the leader as a client does: by sending FindCoordinator to any node. */
#include <stdio.h>

#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "tests/simulation/cluster/clients/channel.h"
#include "tests/simulation/cluster/oracle/machine.h"
#include "tests/simulation/cluster/world/node.h"

enum { AGAIN_MS = 100, TIMEOUT_MS = 2000 };

void leader_lookup_init(struct sim *sim, struct leader_lookup *leader_lookup, int host)
{
    *leader_lookup = (struct leader_lookup){.machine = -1, .avoided = -1};
    channel_init(sim, &leader_lookup->channel, host, TIMEOUT_MS);
}

void leader_lookup_close(struct leader_lookup *leader_lookup)
{
    channel_close(&leader_lookup->channel);
}

/* The machine at this address, which must be the named node's. */
static int machine_of(struct sim *sim, int32_t node_id, struct span host, int32_t port)
{
    char name[TEXT];
    snprintf(name, sizeof name, "n%d", node_id);
    if (node_id < 1 || node_id > sim->machines_count || !span_equal(host, span_from_cstr(name)) ||
        port != NODE_CLIENT_PORT) {
        sim_fail(sim, "FindCoordinator says node %d at %.*s:%d", node_id, (int)host.len,
                 (const char *)host.data, port);
    }
    return node_id - 1;
}

static void on_response(struct sim *sim, struct message *message, const void *body)
{
    struct leader_lookup *leader_lookup = message->owner;
    const struct find_coordinator_response *response = body;
    leader_lookup->is_querying = false;
    leader_lookup->again_ms = sim->now_ms + AGAIN_MS;
    leader_lookup->avoided = response == NULL ? message->machine : -1;
    if (response == NULL) {
        return;
    }
    int16_t error = response->error_code;
    struct find_coordinator_response_coordinator one = {
        .node_id = response->node_id, .host = response->host, .port = response->port};
    if (message->req.api_version >= 4) {
        if (response->coordinators_count != 1) {
            sim_fail(sim, "FindCoordinator says %d of one", response->coordinators_count);
        }
        one = response->coordinators[0];
        error = one.error_code;
    }
    if (error == KAFKA_NONE) {
        leader_lookup->machine = machine_of(sim, one.node_id, one.host, one.port);
    } else if (error != KAFKA_COORDINATOR_NOT_AVAILABLE) {
        sim_fail(sim, "FindCoordinator got %d", error);
    }
    if (leader_lookup->channel.machine >= 0 && rng_per_mille(&sim->rng, 300)) {
        channel_break(sim, &leader_lookup->channel); /* asks another node the next time */
    }
}

static void send_request(struct sim *sim, struct leader_lookup *leader_lookup)
{
    const struct api *api = api_find(API_FindCoordinator);
    if (leader_lookup->channel.machine < 0) {
        int machine = (int)rng_below(&sim->rng, sim->machines_count);
        /* otherwise it could ask one dead node after the other for a long time */
        if (leader_lookup->avoided >= 0) {
            machine = (leader_lookup->avoided + 1) % sim->machines_count;
        }
        channel_open(sim, &leader_lookup->channel, machine);
    }
    int16_t version = (int16_t)rng_between(&sim->rng, api->min_version, api->max_version);
    struct message *message =
        message_new(sim, &leader_lookup->channel, API_FindCoordinator, version, "finder");
    struct span keys[] = {SPAN_LITERAL("g0")};
    struct find_coordinator_request request;
    codec_set_defaults(find_coordinator_request_schema(), &request);
    request.key = keys[0];
    request.coordinator_keys = keys;
    request.coordinator_keys_count = version >= 4 ? 1 : 0;
    leader_lookup->is_querying = true;
    message_send(sim, message, &request, on_response, leader_lookup, 0);
}

int leader_lookup_get(struct sim *sim, struct leader_lookup *leader_lookup)
{
    if (leader_lookup->machine < 0 && !leader_lookup->is_querying &&
        leader_lookup->again_ms <= sim->now_ms) {
        send_request(sim, leader_lookup);
    }
    return leader_lookup->machine;
}

void leader_lookup_reset(struct leader_lookup *leader_lookup)
{
    leader_lookup->machine = -1;
}
