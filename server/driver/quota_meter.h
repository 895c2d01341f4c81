/* Enforces client quotas across all listeners of a node: event loop time (request_percentage,
 * KIP-124) and new connections (connection_creation_rate, KIP-612). Without quotas it reads no
 * clock and allocates nothing. */
#ifndef SERVER_DRIVER_QUOTA_METER_H
#define SERVER_DRIVER_QUOTA_METER_H

#include "server/core/containers/key_hash.h"
#include "server/core/containers/token_buckets.h"
#include "server/core/request/principal.h"
#include "server/core/state/security/quotas.h"
#include "server/system/log/log.h"
#include "server/system/tasks/request_quotas.h"

enum {
    /* The burst window. As in Kafka it is also the longest throttle time, which bounds the delay of
     * a heartbeat. */
    QUOTA_METER_WINDOW_MS = 1000,
    QUOTA_METER_DEBT_MS = 11 * QUOTA_METER_WINDOW_MS, /* usage beyond this is not charged */
    QUOTA_METER_REQUEST_US = 15                       /* fixed charge for a request's socket I/O */
};

/* server/admin/metrics/metrics_expand.h explains the rows. */
#define QUOTA_METER_COUNTERS(X, LIMIT)                              \
    LIMIT(limit_request_percentage, "request_percentage", REPORTED) \
    LIMIT(limit_connection_rate, "connection_creation_rate", REPORTED)

struct quota_meter_counters {
#define X(name, ...) uint64_t name;
    QUOTA_METER_COUNTERS(X, X)
#undef X
};

/* The zero value is ready for use. */
struct quota_meter {
    int32_t percent_per_ip; /* max.request.percentage.per.ip; the owner sets it */
    struct token_buckets buckets;
    struct quota_meter_counters counters;
    struct log_rate request_lines;
    struct log_rate connection_lines;
};

void quota_meter_close(struct quota_meter *meter);

/* Returns the client's quotas. The per-address quota applies only to unauthenticated clients. */
static inline struct request_quotas quota_meter_lookup(const struct quota_meter *meter,
                                                       const struct state *state,
                                                       const struct principal *who,
                                                       struct span client_id)
{
    struct request_quotas shares = {
        .client = quotas_of_client(state, QUOTA_REQUEST_PERCENTAGE, who->name, client_id)};
    if (meter->percent_per_ip > 0 && !principal_is_user(who)) {
        shares.address = (struct quotas_match){
            meter->percent_per_ip, key_hash(span_of(who->address, sizeof who->address))};
    }
    return shares;
}

/* Returns the client's throttle time, or 0. Throttling is counted and logged. */
int32_t quota_meter_throttle_ms(struct quota_meter *meter,
                                const struct request_quotas *shares,
                                const struct principal *who,
                                struct span client_id,
                                int64_t now_ms);
/* Charges [used_us] of event loop time to the client. */
void quota_meter_charge(struct quota_meter *meter,
                        const struct request_quotas *shares,
                        int64_t used_us,
                        int64_t now_ms);

/* Counts a new connection. Logs and returns false if its address exceeds the quota. */
bool quota_meter_allows_connection(struct quota_meter *meter,
                                   const struct state *state,
                                   const uint8_t address[PRINCIPAL_ADDRESS_BYTES],
                                   int64_t now_ms);

#endif
