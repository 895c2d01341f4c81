/* PUT /v1/cluster/feature-level, with the body {"feature_level": 1}: ends an upgrade
 * (nodes.md).
 */
#include "rpc/kafka/errors.h"
#include "server/admin/handlers.h"
#include "server/admin/nodes/collector.h"
#include "server/core/cluster/raise_level.h"
#include "server/core/request/response.h"
#include "server/http/exchange.h"
#include "server/http/json/body.h"
#include "server/http/reject.h"
#include "server/http/respond.h"
#include "server/server.h"

void feature_level_begin(struct exchange *exchange)
{
    const struct server *server = exchange->server;
    struct raise_level_request *request = arena_alloc(&exchange->arena, sizeof *request);
    int64_t level;
    if (!body_has_only(exchange, exchange->json, "feature_level")) {
        return;
    }
    if (!body_number(exchange, exchange->json, "feature_level", 0, INT32_MAX, NULL, &level)) {
        return;
    }

    request->level = (int32_t)level;
    struct raftlog_node nodes[RAFTLOG_NODES_MAX];
    size_t count = raftlog_nodes(server->driver.log, nodes);
    request->nodes = arena_alloc(&exchange->arena, count * sizeof *request->nodes);
    for (size_t i = 0; i < count && nodes[i].is_member; i++) {
        uint64_t id = nodes[i].id;
        request->nodes_count++;
        request->nodes[i].id = id;
        request->nodes[i].is_up = collector_is_up(&server->driver, id);
    }
    exchange_call(exchange, REQUEST_RAISE_LEVEL, 0, request);
}

void feature_level_respond(struct exchange *exchange, const void *response)
{
    const struct request_error *result = response;
    if (result->error == KAFKA_NONE) {
        respond_no_content(exchange);
    } else {
        reject_with_error(exchange, result->error, result->text);
    }
}
