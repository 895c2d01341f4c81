#include "server/driver/quota_meter.h"

#include "server/system/ip_text.h"

void quota_meter_close(struct quota_meter *meter)
{
    token_buckets_close(&meter->buckets);
}

static int64_t debt_us(const struct quota_meter *meter, struct quotas_match quota, int64_t now_ms)
{
    return quota.value > 0 ? token_buckets_debt_us(&meter->buckets, quota.bucket, now_ms) : 0;
}

int32_t quota_meter_throttle_ms(struct quota_meter *meter,
                                const struct request_quotas *shares,
                                const struct principal *who,
                                struct span client_id,
                                int64_t now_ms)
{
    int64_t client_us = debt_us(meter, shares->client, now_ms);
    int64_t address_us = debt_us(meter, shares->address, now_ms);
    bool is_of_address = address_us > client_us;
    int64_t over_ms = (is_of_address ? address_us : client_us) / 1000 - QUOTA_METER_WINDOW_MS;
    if (over_ms <= 0) {
        return 0;
    }
    struct log_text user, client;
    char host[IP_TEXT_BYTES];
    meter->counters.limit_request_percentage++;
    log_limited(&meter->request_lines, LOG_LEVEL_WARN,
                "limit key=%s effect=throttled quota=%g user=\"%s\" client_id=\"%s\" host=%s "
                "hint=\"slow the client down, or %s\"",
                is_of_address ? "max.request.percentage.per.ip" : "request_percentage",
                is_of_address ? shares->address.value : shares->client.value,
                log_text(&user, who->name), log_text(&client, client_id),
                ip_text(host, who->address),
                is_of_address ? "raise the limit" : "rosterctl quota set");
    return over_ms < QUOTA_METER_WINDOW_MS ? (int32_t)over_ms : QUOTA_METER_WINDOW_MS;
}

static void charge(struct quota_meter *meter,
                   struct quotas_match quota,
                   int64_t used_us,
                   int64_t now_ms)
{
    if (quota.value > 0) {
        token_buckets_charge(&meter->buckets, quota.bucket, now_ms,
                             (double)used_us * 100 / quota.value, QUOTA_METER_DEBT_MS);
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
    if (quota.value <= 0 || token_buckets_take(&meter->buckets, quota.bucket, now_ms, quota.value,
                                               QUOTA_METER_WINDOW_MS) == 0) {
        return true;
    }
    char host[IP_TEXT_BYTES];
    meter->counters.limit_connection_rate++;
    log_limited(&meter->connection_lines, LOG_LEVEL_WARN,
                "limit key=connection_creation_rate effect=rejected quota=%g host=%s hint=\"reuse "
                "connections, or use rosterctl quota set\"",
                quota.value, ip_text(host, address));
    return false;
}
