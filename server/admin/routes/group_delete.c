/* DELETE /v1/groups/{group}: deletes a group without members, and its offsets. */
#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/admin/handlers.h"
#include "server/core/state/group/group.h"
#include "server/core/state/state.h"
#include "server/http/exchange.h"
#include "server/http/port.h"
#include "server/http/reject.h"
#include "server/http/respond.h"
#include "server/server.h"

/* A gateway also deletes the group in Kafka. That would surprise an operator who cleans up after
 * migrating it back, so it requires force. Returns true if the request was rejected. */
static bool reject_unforced_kafka_delete(struct exchange *exchange)
{
    const struct server *server = exchange->port->env.server;
    const struct config_gateway *gateway = &server->config->gateway;
    if (exchange->query.is_forced || !gateway->is_on || !gateway->mirrors) {
        return false;
    }
    const struct group_slot *slot = state_group(driver_state(&server->driver), exchange->parts[0]);
    if (slot == NULL) {
        respond_error(exchange, 404, KAFKA_GROUP_ID_NOT_FOUND,
                      "Roster has no group of this name. If Kafka has one, force=true (--force) "
                      "deletes it there, with its offsets.");
    } else if (group_cutover_of(slot->committed)->stage != CUTOVER_NONE) {
        respond_error(exchange, 409, KAFKA_POLICY_VIOLATION,
                      "This would also delete the group's offsets in Kafka. If they are not needed "
                      "there, add force=true (--force).");
    }
    return exchange->has_responded;
}

void group_delete_begin(struct exchange *exchange)
{
    if (reject_unforced_kafka_delete(exchange)) {
        return;
    }
    struct delete_groups_request *request = arena_alloc(&exchange->arena, sizeof *request);
    request->groups_names = exchange->parts;
    request->groups_names_count = 1;
    exchange_call(exchange, API_DeleteGroups, 2, request);
}

void group_delete_respond(struct exchange *exchange, const void *response)
{
    const struct delete_groups_response *deleted = response;
    int16_t error = deleted->results[0].error_code;
    if (error == KAFKA_NONE) {
        respond_no_content(exchange);
    } else if (error == KAFKA_GROUP_ID_NOT_FOUND) {
        reject_with_error(exchange, error,
                          SPAN_LITERAL("Group not found. rosterctl group list or GET /v1/groups "
                                       "lists all groups."));
    } else if (error == KAFKA_NON_EMPTY_GROUP) {
        reject_with_error(
            exchange, error,
            SPAN_LITERAL("The group has members. Stop them, or wait until their sessions expire; "
                         "rosterctl group describe or GET /v1/groups/{group} lists them."));
    } else {
        reject_with_error(exchange, error, SPAN_NULL);
    }
}
