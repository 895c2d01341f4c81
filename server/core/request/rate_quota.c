#include "server/core/request/rate_quota.h"

#include "rpc/kafka/errors.h"
#include "server/core/containers/key_hash.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/state/security/quotas.h"

static void log_excess(struct coordinator *c, const struct request *req, const char *limit)
{
    effects_log(
        &c->effects, EFFECT_WARN,
        "rate_exceeded limit=%s user=%s client_id=%s host=%s advice=\"slow the client down, "
        "or raise the limit\"",
        limit, effect_text(&c->effects, req->principal->name),
        effect_text(&c->effects, req->client_id), effect_host(&c->effects, req->client_host));
}

/* ---- Mutations ---- */

static struct quotas_match quota_of(const struct coordinator *c, const struct request *req)
{
    if (req->principal == NULL) {
        return (struct quotas_match){0};
    }
    return quotas_of_client(c->state, QUOTA_MUTATION_RATE, req->principal->name, req->client_id);
}

/* Sets req->throttle_ms. Returns whether the client has exceeded its burst. */
static bool throttle(const struct coordinator *c, struct request *req, struct quotas_match quota)
{
    int64_t debt_ms = token_buckets_debt_us(&c->buckets, quota.bucket, c->now_ms) / 1000;
    int64_t over_ms = debt_ms - RATE_QUOTA_MUTATIONS_BURST_MS;
    if (over_ms > req->throttle_ms) {
        req->throttle_ms = (int32_t)over_ms;
    }
    return over_ms > 0;
}

struct request_error rate_quota_check_mutation(struct coordinator *c,
                                               struct request *req,
                                               int16_t since)
{
    struct quotas_match quota = quota_of(c, req);
    if (quota.value <= 0) {
        return REQUEST_ERROR_NONE;
    }
    if (!throttle(c, req, quota)) {
        return REQUEST_ERROR_NONE;
    }

    c->counters.limit_mutation_rate++;
    log_excess(c, req, quota_entity_keys[QUOTA_MUTATION_RATE]);
    if (req->api_version < since) {
        return REQUEST_ERROR_NONE;
    }
    return response_format_error(req, KAFKA_THROTTLING_QUOTA_EXCEEDED,
                                 "The quota of %g partition%s created or deleted per second "
                                 "(controller_mutation_rate) is exceeded. Try again in %d ms.",
                                 quota.value, quota.value == 1 ? "" : "s", req->throttle_ms);
}

void rate_quota_charge_mutation(struct coordinator *c, struct request *req, int32_t partitions)
{
    struct quotas_match quota = quota_of(c, req);
    if (quota.value > 0) {
        double cost_us = partitions * 1e6 / quota.value;
        int64_t debt_max_ms = INT32_MAX; /* what a response's throttle time can express */
        token_buckets_charge(&c->buckets, quota.bucket, c->now_ms, cost_us, debt_max_ms);
        throttle(c, req, quota);
    }
}

/* ---- Joins ---- */

bool rate_quota_rejects_join(struct coordinator *c, struct request *req)
{
    int32_t rate = c->limits.first_joins_per_user_max;
    if (rate == 0 || !principal_is_user(req->principal)) {
        return false;
    }
    int64_t wait_ms = token_buckets_take(&c->buckets, key_hash(req->principal->name), c->now_ms,
                                         rate, RATE_QUOTA_JOINS_BURST_MS);
    if (wait_ms == 0) {
        return false;
    }

    c->counters.limit_first_joins++;
    log_excess(c, req, "coordinator.max.first.joins.per.user");
    response_send_error(c, req, KAFKA_COORDINATOR_NOT_AVAILABLE);
    return true;
}
