/* GET /v1/gateway: the upstream Kafka cluster, the metadata refresh status and a page of brokers.
 * DELETE /v1/gateway/clusters/{cluster} forgets that cluster. */
#include "server/admin/gateway_status.h"

#include "rpc/kafka/errors.h"
#include "server/admin/handlers.h"
#include "server/core/gateway/kafka_requests.h"
#include "server/core/state/kafka_cluster.h"
#include "server/core/state/state.h"
#include "server/gateway/proxy/proxy.h"
#include "server/http/exchange.h"
#include "server/http/json/page.h"
#include "server/http/json/to_json.h"
#include "server/http/reject.h"
#include "server/http/respond.h"

const struct metadata_sync_status *gateway_status_refresh(const struct server *server)
{
    static const struct metadata_sync_status none = {.problem = METADATA_SYNC_NOT_YET,
                                                     .refreshed_ms = -1};
    return server->to_kafka == NULL ? &none : metadata_sync_status(server->to_kafka->metadata_sync);
}

const struct offset_sync_counters *gateway_status_sync_counters(const struct server *server)
{
    static const struct offset_sync_counters none;
    return server->to_kafka == NULL ? &none : offset_sync_counters(server->to_kafka->offset_sync);
}

const struct frontend *gateway_status_frontend(const struct server *server)
{
    static const struct frontend none;
    return server->to_kafka == NULL ? &none : &server->to_kafka->frontend;
}

bool gateway_status_is_unserved(const struct server *server, const struct broker_map_broker *broker)
{
    bool any = false;
    for (size_t i = 0; i < server->config->listeners_count; i++) {
        any =
            any || (server->config->gateway.ports[i].count > 0 && !broker->endpoints[i].is_served);
    }
    return any;
}

/* ---- Brokers ---- */

static json_t *show_endpoints(const struct server *server, int32_t broker_id)
{
    const struct broker_map *broker_map = gateway_status_frontend(server)->broker_map;
    json_t *list = to_json_array();
    for (size_t i = 0; broker_map != NULL && i < server->config->listeners_count; i++) {
        const struct broker_map_endpoint *endpoint = broker_map_endpoint(broker_map, i, broker_id);
        if (endpoint != NULL) {
            json_t *json = to_json_object();
            to_json_set(json, "listener", json_string(server->config->bound[i].name));
            to_json_set(json, "host", to_json_text(endpoint->host));
            to_json_set(json, "port", json_integer(endpoint->port));
            to_json_set(json, "node", to_json_number(endpoint->node_id));
            to_json_set(json, "is_served", json_boolean(endpoint->is_served));
            to_json_add(list, json);
        }
    }
    return list;
}

static json_t *show_broker(const struct exchange *exchange,
                           const struct record_kafka_broker *broker)
{
    json_t *json = to_json_object();
    json_t *nodes = to_json_array();
    uint64_t at = 0;
    for (const struct node *node;
         (node = state_next_node(exchange_state(exchange), &at)) != NULL;) {
        if (node_lists_unserved(node, broker->id)) {
            to_json_add(nodes, to_json_number(node->id));
        }
    }
    to_json_set(json, "id", json_integer(broker->id));
    to_json_set(json, "host", to_json_text(broker->host));
    to_json_set(json, "port", json_integer(broker->port));
    to_json_set(json, "rack", to_json_text(broker->rack));
    to_json_set(json, "is_listed", json_boolean(broker->is_listed));
    to_json_set(json, "slot", to_json_optional(broker->slot));
    to_json_set(json, "endpoints", show_endpoints(exchange->server, broker->id));
    to_json_set(json, "unserved_by", nodes);
    return json;
}

/* The first broker with this id or a higher one; NULL: there is none. */
static const struct record_kafka_broker *broker_from(const struct exchange *exchange, uint64_t id)
{
    const struct kafka_cluster *known = kafka_cluster_of(exchange_state(exchange));
    for (int32_t i = 0; known != NULL && i < known->record.brokers_count; i++) {
        if ((uint64_t)known->record.brokers[i].id >= id) {
            return &known->record.brokers[i];
        }
    }
    return NULL;
}

/* ---- Summary ---- */

static json_t *show_refresh(const struct metadata_sync_status *status)
{
    bool is_fine = status->problem == METADATA_SYNC_OK;
    bool has_error =
        status->problem == METADATA_SYNC_NO_RESPONSE && status->error != UPSTREAM_ERROR_NONE;
    json_t *json = to_json_object();
    to_json_set(json, "at", to_json_time(status->refreshed_ms));
    to_json_set(json, "problem",
                is_fine ? json_null() : json_string(metadata_sync_problem_name(status->problem)));
    to_json_set(json, "remedy",
                is_fine ? json_null()
                        : json_string(has_error ? upstream_error_remedy(status->error)
                                                : metadata_sync_problem_remedy(status->problem)));
    to_json_set(json, "hidden_topics", json_integer(status->hidden.count));
    return json;
}

struct stages {
    uint64_t taken, copied;
};

static struct stages count_stages(struct exchange *exchange)
{
    struct stages stages = {0};
    uint64_t at = 0;
    for (const struct group_slot *slot;
         (slot = state_next_group(exchange_state(exchange), &at)) != NULL;) {
        if (group_cutover_of(slot->committed)->stage == CUTOVER_TAKEN) {
            stages.taken++;
        }
        if (group_cutover_of(slot->committed)->stage == CUTOVER_COPIED) {
            stages.copied++;
        }
        yield_steps(exchange->yield, 1);
    }
    return stages;
}

static json_t *show_groups(const struct server *server, struct stages stages)
{
    const struct offset_sync_counters *moves = gateway_status_sync_counters(server);
    bool is_known =
        server->to_kafka != NULL && offset_sync_is_loaded(server->to_kafka->offset_sync);
    json_t *json = to_json_object();
    to_json_set(json, "taken", to_json_number(stages.taken));
    to_json_set(json, "copied", to_json_number(stages.copied));
    to_json_set(json, "behind", is_known ? to_json_number(moves->groups_behind) : json_null());
    to_json_set(json, "bypassing",
                is_known ? to_json_number(moves->groups_bypassing) : json_null());
    to_json_set(json, "mirror_lag_ms", is_known ? to_json_number(moves->lag_ms) : json_null());
    return json;
}

void gateway_status_respond(struct exchange *exchange, const void *response)
{
    const struct server *server = exchange->server;
    struct stages stages = count_stages(exchange);
    const struct kafka_cluster *known = kafka_cluster_of(exchange_state(exchange));
    bool refreshes = server->to_kafka != NULL && driver_is_leading(&server->driver);
    (void)response;
    page_begin_object(exchange, to_json_object());
    page_set(exchange, "is_on", json_boolean(server->config->gateway.is_on));
    page_set(exchange, "cluster_id",
             to_json_text(known == NULL ? SPAN_NULL : known->record.cluster_id));
    page_set(exchange, "topics",
             to_json_number(state_totals(exchange_state(exchange))->kafka_topics));
    page_set(exchange, "refresh",
             refreshes ? show_refresh(gateway_status_refresh(server)) : json_null());
    page_set(exchange, "groups", show_groups(server, stages));
    page_begin_list(exchange, "brokers");
    uint64_t id = exchange->query.after[0];
    const struct record_kafka_broker *broker = broker_from(exchange, id);
    for (int32_t n = 0; broker != NULL && n < exchange->query.limit; n++) {
        id = (uint64_t)broker->id + 1;
        page_add(exchange, show_broker(exchange, broker));
        broker = broker_from(exchange, id);
    }
    page_respond(exchange, broker != NULL, id, 0);
}

void gateway_status_forget_begin(struct exchange *exchange)
{
    struct kafka_forget_request *request = arena_alloc(&exchange->arena, sizeof *request);
    request->cluster_id = exchange->parts[0];
    exchange_call(exchange, REQUEST_KAFKA_FORGET, 0, request);
}

void gateway_status_forget_respond(struct exchange *exchange, const void *response)
{
    const struct request_error *result = response;
    if (result->error == KAFKA_NONE) {
        respond_no_content(exchange);
    } else if (result->error == KAFKA_INCONSISTENT_CLUSTER_ID) {
        respond_error(exchange, 404, result->error,
                      "Unknown Kafka cluster id. rosterctl gateway status shows the stored id.");
    } else {
        reject_with_error(exchange, result->error, result->text);
    }
}
