#include "server/admin/kafka_groups.h"

#include "rpc/kafka/errors.h"
#include "server/admin/admin.h"
#include "server/admin/handlers.h"
#include "server/core/group/admin/linearizable_read.h"
#include "server/core/state/ledger_prefix.h"
#include "server/gateway/gateway.h"
#include "server/http/exchange.h"
#include "server/http/reject.h"
#include "server/http/respond.h"

/* Finds the exchange's listing. With NULL, finds an unused one. */
static struct kafka_groups_listing *listing_of(struct admin *admin, const struct exchange *exchange)
{
    for (size_t i = 0; i < ADMIN_GROUP_LISTINGS; i++) {
        if (admin->group_listings[i].exchange == exchange) {
            return &admin->group_listings[i];
        }
    }
    return NULL;
}

static bool can_move(const struct list_groups_response_group *group)
{
    bool is_share = span_equal(group->group_type, SPAN_LITERAL("share"));
    bool is_streams = span_equal(group->group_type, SPAN_LITERAL("streams"));
    return !is_share && !is_streams && !ledger_is_name(group->group_id);
}

static bool has_prefix(struct span name, struct span prefix)
{
    if (prefix.len == 0) {
        return true;
    }
    return name.len >= prefix.len && memcmp(name.data, prefix.data, prefix.len) == 0;
}

static void on_responded(void *ctx, int32_t broker_id, const void *body)
{
    struct kafka_groups_listing *listing = ctx;
    const struct list_groups_response *response = body;
    (void)broker_id;
    /* A broker that is still loading groups returns an error, and the groups that it has so far. */
    if (response->error_code != KAFKA_NONE) {
        return;
    }
    listing->complete_count++;
    for (int32_t i = 0; i < response->groups_count; i++) {
        const struct list_groups_response_group *group = &response->groups[i];
        if (has_prefix(group->group_id, listing->exchange->query.prefix) && can_move(group)) {
            buf_put_span(&listing->exchange->scratch, group->group_id);
        }
    }
}

static void on_ended(void *ctx, int32_t asked)
{
    struct kafka_groups_listing *listing = ctx;
    struct exchange *exchange = listing->exchange;
    listing->exchange = NULL;
    if (listing->complete_count == asked) {
        exchange_call(exchange, REQUEST_READ, 0, NULL);
        return;
    }
    exchange->retry_later = true;
    respond_error(exchange, 503, KAFKA_COORDINATOR_NOT_AVAILABLE,
                  "Only %d of Kafka's %d brokers have listed their groups. Try again, or run "
                  "rosterctl gateway check.",
                  listing->complete_count, asked);
    exchange_resume(exchange);
}

static void cancel(struct exchange *exchange)
{
    struct kafka_groups_listing *listing = listing_of(exchange->port->options.owner, exchange);
    if (listing != NULL) {
        listing->exchange = NULL;
        fan_out_stop(&listing->fan_out);
        reject_shutting_down(exchange);
        exchange_resume(exchange);
    }
}

void kafka_groups_stop(struct admin *admin)
{
    for (size_t i = 0; i < ADMIN_GROUP_LISTINGS; i++) {
        if (admin->group_listings[i].exchange != NULL) {
            cancel(admin->group_listings[i].exchange);
        }
    }
}

void kafka_groups_begin(struct exchange *exchange)
{
    static const struct fan_out_callbacks callbacks = {API_ListGroups, on_responded, on_ended};
    const struct server *server = exchange->server;
    const struct kafka_cluster *kafka = kafka_cluster_of(exchange_state(exchange));
    if (server->to_kafka == NULL || kafka == NULL) {
        exchange_call(exchange, REQUEST_READ, 0, NULL);
        return;
    }
    if (server->stop_phase != STOP_RUNNING) {
        reject_shutting_down(exchange);
        return;
    }

    struct kafka_groups_listing *listing = listing_of(exchange->port->options.owner, NULL);
    if (listing == NULL) {
        exchange->retry_later = true;
        respond_error(exchange, 503, KAFKA_THROTTLING_QUOTA_EXCEEDED,
                      "%d other requests are waiting for Kafka's groups. Try again.",
                      ADMIN_GROUP_LISTINGS);
        return;
    }

    *listing = (struct kafka_groups_listing){.exchange = exchange};
    exchange->on_disconnect = cancel;
    exchange->is_suspended = true;
    struct fan_out_params params = {.request = &listing->request,
                                    .timeout_ms = server->config->gateway_request_ms};
    fan_out_begin(&listing->fan_out, server->to_kafka->kafka, kafka, &params, &callbacks, listing);
}
