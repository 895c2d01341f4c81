#include "server/driver/quota_meter.h"

#include "rpc/base/minmax.h"
#include "server/system/ip_text.h"

void quota_meter_close(struct quota_meter *meter)
{
    token_buckets_close(&meter->buckets);
}

static int64_t debt_us(const struct quota_meter *meter, struct quotas_match quota, int64_t now_ms)
{
    if (quota.value > 0) {
        return token_buckets_debt_us(&meter->buckets, quota.bucket, now_ms);
    }
    return 0;
}

int32_t quota_meter_throttle_ms(struct quota_meter *meter,
                                const struct request_quotas *shares,
                                const struct principal *who,
                                struct span client_id,
                                int64_t now_ms)
{
    int64_t client_us = debt_us(meter, shares->client, now_ms);
    int64_t address_us = debt_us(meter, shares->address, now_ms);
    /* A debt of up to one window is the permitted burst. */
    int64_t over_ms = max(client_us, address_us) / 1000 - QUOTA_METER_WINDOW_MS;
    if (over_ms <= 0) {
        return 0;
    }

    const char *key = "request_percentage";
    const char *hint = "rosterctl quota set";
    double quota = shares->client.value;
    if (address_us > client_us) {
        key = "max.request.percentage.per.ip";
        hint = "raise the limit";
        quota = shares->address.value;
    }
    struct log_text user, client;
    char host[IP_TEXT_BYTES];
    meter->counters.limit_request_percentage++;
    log_limited(&meter->request_lines, LOG_LEVEL_WARN,
                "limit key=%s effect=throttled quota=%g user=\"%s\" client_id=\"%s\" host=%s "
                "advice=\"slow the client down, or %s\"",
                key, quota, log_text(&user, who->name), log_text(&client, client_id),
                ip_text(host, who->address), hint);
    return (int32_t)min(over_ms, QUOTA_METER_WINDOW_MS);
}

static void charge(struct quota_meter *meter,
                   struct quotas_match quota,
                   int64_t used_us,
                   int64_t now_ms)
{
    if (quota.value > 0) {
        /* The debt is in elapsed time: with a quota of 10 %, 1 ms of work takes 10 ms to repay. */
        double cost_us = (double)used_us * 100 / quota.value;
        token_buckets_charge(&meter->buckets, quota.bucket, now_ms, cost_us, QUOTA_METER_DEBT_MS);
    }
}

void quota_meter_charge(struct quota_meter *meter,
                        const struct request_quotas *shares,
                        int64_t used_us,
                        int64_t now_ms)
{
    charge(meter, shares->client, used_us, now_ms);
    charge(meter, shares->address, used_us, now_ms);
}

bool quota_meter_allows_connection(struct quota_meter *meter,
                                   const struct state *state,
                                   const uint8_t address[PRINCIPAL_ADDRESS_BYTES],
                                   int64_t now_ms)
{
    struct quotas_match quota = quotas_of_address(state, address);
    if (quota.value <= 0) {
        return true;
    }
    int64_t wait_ms = token_buckets_take(&meter->buckets, quota.bucket, now_ms, quota.value,
                                         QUOTA_METER_WINDOW_MS);
    if (wait_ms == 0) {
        return true;
    }
    char host[IP_TEXT_BYTES];
    meter->counters.limit_connection_rate++;
    log_limited(
        &meter->connection_lines, LOG_LEVEL_WARN,
        "limit key=connection_creation_rate effect=rejected quota=%g host=%s advice=\"reuse "
        "connections, or use rosterctl quota set\"",
        quota.value, ip_text(host, address));
    return false;
}
