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
#include "server/http/json/json_writer.h"
#include "server/http/json/page.h"
#include "server/http/reject.h"
#include "server/http/respond.h"

const struct metadata_sync_status *gateway_status_refresh(const struct server *server)
{
    static const struct metadata_sync_status none = {.problem = METADATA_SYNC_NOT_YET,
                                                     .refreshed_ms = -1};
    if (server->to_kafka == NULL) {
        return &none;
    }
    return metadata_sync_status(server->to_kafka->metadata_sync);
}

const struct offset_sync_counters *gateway_status_sync_counters(const struct server *server)
{
    static const struct offset_sync_counters none;
    if (server->to_kafka == NULL) {
        return &none;
    }
    return offset_sync_counters(server->to_kafka->offset_sync);
}

struct span gateway_status_move_hold(const struct server *server, struct span group)
{
    if (server->to_kafka == NULL) {
        return SPAN_EMPTY;
    }
    return offset_sync_move_hold(server->to_kafka->offset_sync, group);
}

const struct frontend *gateway_status_frontend(const struct server *server)
{
    static const struct frontend none;
    return server->to_kafka == NULL ? &none : &server->to_kafka->frontend;
}

bool gateway_status_is_unserved(const struct server *server, const struct broker_map_broker *broker)
{
    for (size_t i = 0; i < server->config->listeners_count; i++) {
        bool has_gateway_ports = server->config->gateway.ports[i].count > 0;
        if (has_gateway_ports && !broker->endpoints[i].is_served) {
            return true;
        }
    }
    return false;
}

const char *gateway_status_advice(const struct metadata_sync_status *status)
{
    if (status->problem == METADATA_SYNC_NO_RESPONSE && status->error != UPSTREAM_ERROR_NONE) {
        return upstream_error_advice(status->error);
    }
    return metadata_sync_problem_remedy(status->problem);
}

/* ---- Brokers ---- */

static void write_endpoints(struct buf *out,
                            const char *name,
                            const struct server *server,
                            int32_t broker_id)
{
    const struct broker_map *broker_map = gateway_status_frontend(server)->broker_map;
    json_writer_set_array(out, name);
    for (size_t i = 0; broker_map != NULL && i < server->config->listeners_count; i++) {
        const struct broker_map_endpoint *endpoint = broker_map_endpoint(broker_map, i, broker_id);
        if (endpoint != NULL) {
            json_writer_begin_object(out);
            json_writer_set_string(out, "listener", server->config->bound[i].name);
            json_writer_set_text(out, "host", endpoint->host);
            json_writer_set_number(out, "port", endpoint->port);
            bool is_shared = config_listener_has_shared_host(&server->config->listener[i]);
            json_writer_set_optional(out, "node_id", is_shared ? -1 : (int64_t)endpoint->node_id);
            json_writer_set_bool(out, "served", endpoint->is_served);
            json_writer_end_object(out);
        }
    }
    json_writer_end_array(out);
}

static void write_broker(struct buf *out,
                         const struct exchange *exchange,
                         const struct record_kafka_broker *broker)
{
    json_writer_begin_object(out);
    json_writer_set_number(out, "id", broker->id);
    json_writer_set_text(out, "host", broker->host);
    json_writer_set_number(out, "port", broker->port);
    json_writer_set_text(out, "rack", broker->rack);
    json_writer_set_bool(out, "listed", broker->is_listed);
    json_writer_set_optional(out, "slot", broker->slot);
    write_endpoints(out, "endpoints", exchange->server, broker->id);
    json_writer_set_array(out, "unserved_by");
    uint64_t at = 0;
    const struct node *node;
    while ((node = state_next_node(exchange_state(exchange), &at)) != NULL) {
        if (node_lists_unserved(node, broker->id)) {
            json_writer_number(out, (int64_t)node->id);
        }
    }
    json_writer_end_array(out);
    json_writer_end_object(out);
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

static void write_refresh(struct buf *out,
                          const char *name,
                          const struct metadata_sync_status *status)
{
    bool is_fine = status->problem == METADATA_SYNC_OK;
    json_writer_set_object(out, name);
    json_writer_set_time(out, "succeeded_at", status->refreshed_ms);
    json_writer_set_string(out, "error",
                           is_fine ? NULL : metadata_sync_problem_name(status->problem));
    json_writer_set_string(out, "advice", is_fine ? NULL : gateway_status_advice(status));
    json_writer_set_number(out, "hidden_topic_count", status->hidden.count);
    json_writer_end_object(out);
}

struct stages {
    uint64_t imported, copied;
};

static struct stages count_stages(struct exchange *exchange)
{
    struct stages stages = {0};
    uint64_t at = 0;
    const struct group_slot *slot;
    while ((slot = state_next_group(exchange_state(exchange), &at)) != NULL) {
        if (group_cutover_of(slot->committed)->stage == CUTOVER_TAKEN) {
            stages.imported++;
        }
        if (group_cutover_of(slot->committed)->stage == CUTOVER_COPIED) {
            stages.copied++;
        }
        yield_steps(exchange->yield, 1);
    }
    return stages;
}

static bool knows_mirror(const struct server *server)
{
    return server->to_kafka != NULL && offset_sync_is_loaded(server->to_kafka->offset_sync);
}

static void write_group_counts(struct buf *out,
                               const char *name,
                               const struct server *server,
                               struct stages stages)
{
    const struct offset_sync_counters *moves = gateway_status_sync_counters(server);
    bool is_known = knows_mirror(server);
    json_writer_set_object(out, name);
    json_writer_set_unsigned(out, "imported", stages.imported);
    json_writer_set_unsigned(out, "copied", stages.copied);
    json_writer_set_optional(out, "behind", is_known ? (int64_t)moves->groups_behind : -1);
    json_writer_set_optional(out, "bypassing", is_known ? (int64_t)moves->groups_bypassing : -1);
    json_writer_end_object(out);
}

void gateway_status_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    const struct server *server = exchange->server;
    /* Counting may yield, so it comes before any pointer into the state is taken. */
    struct stages stages = count_stages(exchange);
    const struct kafka_cluster *known = kafka_cluster_of(exchange_state(exchange));
    bool refreshes = server->to_kafka != NULL && driver_is_leading(&server->driver);

    struct buf *out = respond_begin_json(exchange);
    json_writer_set_bool(out, "gateway_enabled", server->config->gateway.is_on);
    json_writer_set_text(out, "cluster_id", known == NULL ? SPAN_NULL : known->record.cluster_id);
    json_writer_set_unsigned(out, "topic_count",
                             state_totals(exchange_state(exchange))->kafka_topics);
    if (refreshes) {
        write_refresh(out, "refresh", gateway_status_refresh(server));
    } else {
        json_writer_set_null(out, "refresh");
    }
    write_group_counts(out, "group_counts", server, stages);
    int64_t mirror_lag_ms = (int64_t)gateway_status_sync_counters(server)->lag_ms;
    json_writer_set_optional(out, "mirror_lag_ms", knows_mirror(server) ? mirror_lag_ms : -1);

    /* The brokers may change during a yield, so each one is looked up by its id. */
    json_writer_set_array(out, "brokers");
    uint64_t id = exchange->query.after[0];
    const struct record_kafka_broker *broker = broker_from(exchange, id);
    for (int32_t n = 0; broker != NULL && n < exchange->query.limit; n++) {
        id = (uint64_t)broker->id + 1;
        write_broker(out, exchange, broker);
        page_yield(exchange);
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
