#include "server/driver/meter.h"

#include "server/system/ip_text.h"

void meter_close(struct meter *meter)
{
    buckets_close(&meter->buckets);
}

static int64_t debt_us(const struct meter *meter, struct quotas_share share, int64_t now_ms)
{
    return share.value > 0 ? buckets_debt_us(&meter->buckets, share.bucket, now_ms) : 0;
}

int32_t meter_throttle_ms(struct meter *meter,
                          const struct shares *shares,
                          const struct principal *who,
                          struct span client_id,
                          int64_t now_ms)
{
    int64_t client_us = debt_us(meter, shares->client, now_ms);
    int64_t address_us = debt_us(meter, shares->address, now_ms);
    bool is_of_address = address_us > client_us;
    int64_t over_ms = (is_of_address ? address_us : client_us) / 1000 - METER_WINDOW_MS;
    if (over_ms <= 0) {
        return 0;
    }
    struct log_text user, client;
    char host[IP_TEXT_BYTES];
    meter->counters.limit_request_percentage++;
    log_limited(&meter->request_lines, LOG_LEVEL_WARN,
                "limit key=%s effect=throttled quota=%g user=\"%s\" "
                "client_id=\"%s\" host=%s remedy=\"slow the client down, or %s\"",
                is_of_address ? "max.request.percentage.per.ip" : "request_percentage",
                is_of_address ? shares->address.value : shares->client.value,
                log_text(&user, who->name), log_text(&client, client_id),
                ip_text(host, who->address),
                is_of_address ? "raise the key" : "rosterctl quota set");
    return over_ms < METER_WINDOW_MS ? (int32_t)over_ms : METER_WINDOW_MS;
}

static void charge(struct meter *meter, struct quotas_share share, int64_t used_us, int64_t now_ms)
{
    if (share.value > 0) {
        buckets_charge(&meter->buckets, share.bucket, now_ms, (double)used_us * 100 / share.value,
                       METER_DEBT_MS);
    }
}

void meter_charge(struct meter *meter, const struct shares *shares, int64_t used_us, int64_t now_ms)
{
    charge(meter, shares->client, used_us, now_ms);
    charge(meter, shares->address, used_us, now_ms);
}

bool meter_admits(struct meter *meter,
                  const struct state *state,
                  const uint8_t address[PRINCIPAL_ADDRESS_BYTES],
                  int64_t now_ms)
{
    struct quotas_share share = quotas_of_address(state, address);
    if (share.value <= 0 ||
        buckets_take(&meter->buckets, share.bucket, now_ms, share.value, METER_WINDOW_MS) == 0) {
        return true;
    }
    char host[IP_TEXT_BYTES];
    meter->counters.limit_connection_rate++;
    log_limited(&meter->connection_lines, LOG_LEVEL_WARN,
                "limit key=connection_creation_rate effect=refused quota=%g host=%s "
                "remedy=\"let the client keep its connections, or rosterctl quota set\"",
                share.value, ip_text(host, address));
    return false;
}
