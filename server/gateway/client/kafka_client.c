
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/gateway/client/kafka_client_state.h"

/* ---- The brokers ---- */

/* The index of the first broker whose id is at least [id]. */
static size_t slot_of(const struct kafka_client_pools *list, int32_t id)
{
    size_t low = 0;
    for (size_t high = list->count; low < high;) {
        size_t middle = (low + high) / 2;
        if (list->at[middle]->id < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static void insert(struct kafka_client_pools *list, size_t slot, struct broker_pool *pool)
{
    list->at = memory_resize(list->at, (list->count + 1) * sizeof(struct broker_pool *));
    memmove(&list->at[slot + 1], &list->at[slot],
            (list->count - slot) * sizeof(struct broker_pool *));
    list->at[slot] = pool;
    list->count++;
}

struct broker_pool *kafka_client_find(const struct kafka_client *kafka, int32_t id)
{
    const struct kafka_client_pools *list = &kafka->brokers;
    size_t slot = slot_of(list, id);
    bool is_found = slot < list->count && list->at[slot]->id == id;
    return is_found ? list->at[slot] : NULL;
}

struct broker_pool *kafka_client_find_or_add(struct kafka_client *kafka,
                                             int32_t id,
                                             const struct endpoint *at)
{
    struct broker_pool *pool = kafka_client_find(kafka, id);
    if (pool == NULL) {
        pool = broker_pool_new(&kafka->conns, id, at);
        insert(&kafka->brokers, slot_of(&kafka->brokers, id), pool);
        broker_pool_maintain(pool, true);
    }
    return pool;
}

static bool is_at(const struct broker_pool *pool, const struct endpoint *at)
{
    return pool->at.port == at->port && strcmp(pool->at.host, at->host) == 0;
}

static bool is_among(const struct broker_pool *pool,
                     const struct kafka_client_broker *brokers,
                     size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (brokers[i].id == pool->id) {
            return is_at(pool, &brokers[i].at);
        }
    }
    return false;
}

void kafka_client_set_brokers(struct kafka_client *kafka,
                              const struct kafka_client_broker *brokers,
                              size_t count)
{
    struct kafka_client_pools *list = &kafka->brokers;
    size_t kept = 0;
    for (size_t i = 0; i < list->count; i++) {
        if (is_among(list->at[i], brokers, count)) {
            list->at[kept++] = list->at[i];
        } else {
            broker_pool_free(list->at[i]);
        }
    }
    list->count = kept;
    for (size_t i = 0; i < count; i++) {
        kafka_client_find_or_add(kafka, brokers[i].id, &brokers[i].at);
    }
}

struct kafka_client_status kafka_client_status(const struct kafka_client *kafka, int32_t id)
{
    const struct broker_pool *pool = kafka_client_find(kafka, id);
    return pool != NULL ? pool->status
                        : (struct kafka_client_status){.error = UPSTREAM_ERROR_NO_BROKER};
}

bool kafka_client_has_lost(const struct kafka_client *kafka, int32_t id)
{
    const struct broker_pool *pool = kafka_client_find(kafka, id);
    if (pool == NULL || pool->status.is_reachable) {
        return false;
    }
    return (int64_t)uv_now(kafka->conns.loop) - pool->status.since_ms >= KAFKA_CLIENT_LOST_MS;
}

/* ---- Broker selection ---- */

/* From worst to best. */
enum rank {
    RANK_UNREACHABLE,
    RANK_FAILING,     /* a broker that rejects the gateway's login may still serve clients */
    RANK_UNCONFIRMED, /* no failure, but no recent response either */
    RANK_HEALTHY_BOOTSTRAP,
    RANK_HEALTHY_BROKER,
};

static enum rank rank_of(const struct broker_pool *pool)
{
    /* Only a pool that is kept alive has health checks. */
    bool is_confirmed = pool->has_responded && pool->keeps_alive;
    if (is_confirmed && !broker_pool_is_unresponsive(pool)) {
        return pool->id >= 0 ? RANK_HEALTHY_BROKER : RANK_HEALTHY_BOOTSTRAP;
    }
    if (pool->status.error == UPSTREAM_ERROR_NONE) {
        return RANK_UNCONFIRMED;
    }
    return pool->status.is_reachable ? RANK_FAILING : RANK_UNREACHABLE;
}

/* Counts the brokers and then the bootstrap servers, and wraps around. */
static struct broker_pool *nth(const struct kafka_client *kafka, size_t n)
{
    n %= kafka->brokers.count + kafka->bootstrap.count;
    return n < kafka->brokers.count ? kafka->brokers.at[n]
                                    : kafka->bootstrap.at[n - kafka->brokers.count];
}

struct broker_pool *kafka_client_any(struct kafka_client *kafka)
{
    /* The search begins after the last pick, so that pools of equal rank take turns. */
    size_t best = kafka->picks + 1;
    for (size_t i = 2; i <= kafka->brokers.count + kafka->bootstrap.count; i++) {
        if (rank_of(nth(kafka, kafka->picks + i)) > rank_of(nth(kafka, best))) {
            best = kafka->picks + i;
        }
    }
    kafka->picks = best;
    return nth(kafka, best);
}

bool kafka_client_pick(struct kafka_client *kafka, struct endpoint *broker)
{
    const struct broker_pool *pool = kafka_client_any(kafka);
    *broker = pool->at;
    return pool->status.is_reachable;
}

bool kafka_client_is_unreachable(const struct kafka_client *kafka, const struct endpoint *broker)
{
    for (size_t i = 0; i < kafka->brokers.count + kafka->bootstrap.count; i++) {
        if (is_at(nth(kafka, i), broker)) {
            return !nth(kafka, i)->status.is_reachable;
        }
    }
    return false;
}

/* ---- Lifecycle ---- */

static void maintain(uv_timer_t *timer)
{
    struct kafka_client *kafka = timer->data;
    bool has_broker = false;
    for (size_t i = 0; i < kafka->brokers.count; i++) {
        broker_pool_maintain(kafka->brokers.at[i], true);
        if (kafka->brokers.at[i]->has_responded) {
            has_broker = true;
        }
    }
    for (size_t i = 0; i < kafka->bootstrap.count; i++) {
        broker_pool_maintain(kafka->bootstrap.at[i], !has_broker);
    }
}

struct kafka_client *kafka_client_new(struct server *server)
{
    const struct config_gateway *config = &server->config->gateway;
    struct kafka_client *kafka = memory_new(sizeof *kafka);
    ensure(config->servers_count > 0);
    kafka->scheduler = &server->dispatch.scheduler;
    broker_conn_init_all(&kafka->conns, &server->loop,
                         &server->tls.listener[CONFIG_LISTENER_KAFKA]);
    for (size_t i = 0; i < config->servers_count; i++) {
        struct broker_pool *pool = broker_pool_new(&kafka->conns, -1, &config->servers[i]);
        insert(&kafka->bootstrap, i, pool);
    }
    ensure(uv_timer_init(&server->loop, &kafka->timer) == 0);
    kafka->timer.data = kafka;
    ensure(uv_timer_start(&kafka->timer, maintain, 0, KAFKA_CLIENT_BACKOFF_MS_MIN) == 0);
    return kafka;
}

static void free_kafka(uv_handle_t *timer)
{
    free(timer->data);
}

/* libuv runs close callbacks in reverse order, so the memory outlives all other handles. */
void kafka_client_free(struct kafka_client *kafka)
{
    uv_close((uv_handle_t *)&kafka->timer, free_kafka);
    kafka_client_set_brokers(kafka, NULL, 0);
    for (size_t i = 0; i < kafka->bootstrap.count; i++) {
        broker_pool_free(kafka->bootstrap.at[i]);
    }
    free(kafka->brokers.at);
    free(kafka->bootstrap.at);
    broker_conn_close_all(&kafka->conns);
}

struct broker_conns *kafka_client_conns(struct kafka_client *kafka)
{
    return &kafka->conns;
}
