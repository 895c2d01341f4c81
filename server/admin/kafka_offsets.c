#include "server/admin/kafka_offsets.h"

#include "rpc/base/ensure.h"
#include "rpc/kafka/errors.h"
#include "server/admin/admin.h"
#include "server/http/exchange.h"
#include "server/http/reject.h"
#include "server/http/respond.h"
#include "server/kafka/latest_offset.h"
#include "server/server.h"

/* Finds the exchange's lookup. With NULL, finds an unused one. */
static struct kafka_offsets_lookup *lookup_of(struct admin *admin, const struct exchange *exchange)
{
    for (size_t i = 0; i < KAFKA_OFFSETS_SLOTS; i++) {
        if (admin->offset_lookups[i].exchange == exchange) {
            return &admin->offset_lookups[i];
        }
    }
    return NULL;
}

static void release(struct kafka_offsets_lookup *lookup)
{
    struct admin *admin = lookup->exchange->port->options.owner;
    fair_share_remove(&admin->lookup_shares, &lookup->share);
    lookup->exchange = NULL;
}

static void on_offsets(void *ctx)
{
    /* The slot is released first, because done() may end the exchange. */
    struct kafka_offsets_lookup *slot = ctx;
    struct kafka_offsets_lookup lookup = *slot;
    release(slot);
    lookup.done(lookup.exchange, lookup.query);
    offset_query_free(lookup.query);
}

static void cancel(struct exchange *exchange)
{
    struct kafka_offsets_lookup *lookup = lookup_of(exchange->port->options.owner, exchange);
    if (lookup != NULL) {
        release(lookup);
        offset_query_free(lookup->query);
        reject_shutting_down(exchange);
        exchange_resume(exchange);
    }
}

void kafka_offsets_stop(struct admin *admin)
{
    for (size_t i = 0; i < KAFKA_OFFSETS_SLOTS; i++) {
        if (admin->offset_lookups[i].exchange != NULL) {
            cancel(admin->offset_lookups[i].exchange);
        }
    }
}

void kafka_offsets_begin(struct exchange *exchange,
                         struct offset_query *query,
                         int64_t at_ms,
                         kafka_offsets_fn *done)
{
    struct admin *admin = exchange->port->options.owner;
    uint64_t account = exchange_account(exchange);
    if (exchange->server->stop_phase != STOP_RUNNING) {
        offset_query_free(query);
        reject_shutting_down(exchange);
        return;
    }
    if (!fair_share_admits(&admin->lookup_shares, account, ADMIN_OFFSET_LOOKUPS)) {
        offset_query_free(query);
        exchange->retry_later = true;
        respond_error(exchange, 503, KAFKA_THROTTLING_QUOTA_EXCEEDED,
                      "%d other requests are waiting for Kafka's offsets. Try again.",
                      ADMIN_OFFSET_LOOKUPS);
        return;
    }

    query->times[KAFKA_OFFSETS_START] = TIMESTAMP_EARLIEST;
    query->times[KAFKA_OFFSETS_END] = TIMESTAMP_LATEST;
    query->times[KAFKA_OFFSETS_AT] = at_ms;
    query->times_count = at_ms < 0 ? KAFKA_OFFSETS_AT : KAFKA_OFFSETS_AT + 1;
    query->timeout_ms = exchange->server->config->gateway_metadata_ms;
    struct kafka_offsets_lookup *lookup = lookup_of(admin, NULL);
    ensure(lookup != NULL);
    *lookup = (struct kafka_offsets_lookup){.exchange = exchange, .query = query, .done = done};
    fair_share_add_request(&admin->lookup_shares, &lookup->share, account);
    exchange->on_disconnect = cancel;
    exchange->is_suspended = true;
    offset_query_begin(query, on_offsets, lookup);
}
