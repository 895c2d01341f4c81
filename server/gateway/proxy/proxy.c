#include "server/gateway/proxy/proxy.h"

#include <sched.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/descriptors.h"
#include "server/gateway/proxy/downstream.h"
#include "server/system/tasks/lazy_free.h"

/* ---- Broker listeners ---- */

static void update_ports(void *ctx)
{
    struct proxy *proxy = ctx;
    if (proxy->is_stopped) {
        return;
    }
    for (size_t slot = 0; slot < CONFIG_GATEWAY_PORTS_MAX; slot++) {
        if (proxy->endpoints[slot] != NULL) {
            broker_listener_update_ports(proxy->endpoints[slot]);
        }
    }
    int64_t now_ms = (int64_t)uv_now(&proxy->server->loop);
    alarm_schedule(&proxy->alarm, now_ms + PROXY_PORTS_INTERVAL_MS);
}

/* Returns false if the broker was removed or has a different slot. */
static bool update_broker(struct broker_listener *endpoint, const struct broker_map *broker_map)
{
    const struct broker_map_broker *broker = broker_map_broker(broker_map, endpoint->broker_id);
    if (broker == NULL || broker->slot != endpoint->slot) {
        log_event(LOG_LEVEL_INFO, "endpoint_closed broker=%d connections=%llu", endpoint->broker_id,
                  (unsigned long long)endpoint->counters.connections);
        return false;
    }
    if (broker->at.port != endpoint->at.port || strcmp(broker->at.host, endpoint->at.host) != 0) {
        log_event(LOG_LEVEL_INFO, "endpoint_redirected broker=%d connections_closed=%llu",
                  endpoint->broker_id, (unsigned long long)endpoint->counters.connections);
        endpoint->at = broker->at;
        broker_listener_close_downstreams(endpoint, MESSAGE_CLOSE);
    }
    return true;
}

void proxy_update_brokers(struct proxy *proxy, struct broker_map *broker_map)
{
    for (size_t i = 0; i < proxy->pool.count; i++) {
        struct broker_map *held = broker_map_hold(broker_map);
        mailbox_post(&proxy->threads[i]->mailbox,
                     (struct message){.kind = MESSAGE_BROKER_MAP, .target = held});
    }

    /* Removals come first, since a new broker may have the slot of a removed one. */
    for (size_t slot = 0; slot < CONFIG_GATEWAY_PORTS_MAX; slot++) {
        if (proxy->endpoints[slot] == NULL) {
            continue;
        }
        if (!update_broker(proxy->endpoints[slot], broker_map)) {
            broker_listener_free(proxy->endpoints[slot]);
            proxy->endpoints[slot] = NULL;
        }
    }
    for (int32_t i = 0; i < broker_map->brokers_count; i++) {
        const struct broker_map_broker *broker = &broker_map->brokers[i];
        bool has_port = broker->slot >= 0 && broker->slot < proxy->server->config->gateway.slots;
        if (has_port && proxy->endpoints[broker->slot] == NULL) {
            proxy->endpoints[broker->slot] = broker_listener_new(proxy, broker);
        }
    }
    update_ports(proxy);
}

struct proxy_counters proxy_counters(const struct proxy *proxy, int32_t broker_id)
{
    for (size_t slot = 0; slot < proxy->server->config->gateway.slots; slot++) {
        struct broker_listener *endpoint = proxy->endpoints[slot];
        if (endpoint != NULL && endpoint->broker_id == broker_id) {
            struct proxy_counters counters = endpoint->counters;
            counters.request_bytes = atomic_load(&endpoint->traffic.request_bytes);
            counters.response_bytes = atomic_load(&endpoint->traffic.response_bytes);
            return counters;
        }
    }
    return (struct proxy_counters){0};
}

/* ---- Startup ---- */

static size_t thread_count(const struct config *config)
{
    if (config->gateway_threads > 0) {
        return (size_t)config->gateway_threads;
    }
    cpu_set_t set;
    if (sched_getaffinity(0, sizeof set, &set) != 0) {
        return 1;
    }
    size_t half_of_cores = (size_t)max(CPU_COUNT(&set) / 2, 1);
    return min(half_of_cores, PROXY_THREADS_DEFAULT_MAX);
}

static void copy_addresses(struct proxy *proxy)
{
    struct server *server = proxy->server;
    for (size_t i = 0; i < server->conns.listener.count; i++) {
        struct listener_socket *socket = &server->conns.listener.sockets[i];
        struct proxy_address *address = &proxy->addresses[proxy->addresses_count];
        address->listener = socket->config->index;
        if (server->config->gateway.ports[address->listener].count == 0) {
            continue;
        }
        if (getsockname(socket->fd, &address->at.any, &(socklen_t){sizeof address->at}) == 0) {
            proxy->addresses_count++;
        }
    }
}

/* Returns how many client connections fit in the file descriptor limit. Each needs two. */
static int64_t max_downstreams(const struct proxy *proxy)
{
    const struct config *config = proxy->server->config;
    size_t per_thread = 2 * PROXY_PIPES + PROXY_DESCRIPTORS_OF_THREAD;
    /* Its listening ports, and the sessions of the gateway's own client. */
    size_t per_broker = proxy->addresses_count + KAFKA_CLIENT_POOL_SIZE;
    size_t fixed = proxy->pool.count * per_thread + config->gateway.slots * per_broker;
    int64_t own = descriptors_for_gateway(config) - descriptors_for_upstream(config);
    return (own - (int64_t)fixed) / 2;
}

static void on_message(void *ctx, struct message *message)
{
    struct server *server = ctx;
    downstream_on_message(message);
    lazy_free_buf(&server->loop, &message->bytes); /* an unclaimed frame may be large */
}

struct proxy *proxy_new(struct server *server,
                        const struct proxy_owner *owner,
                        char *message,
                        size_t message_len)
{
    static const char remedy[] =
        "raise the open file limit (LimitNOFILE= in a systemd unit, ulimit -Hn in a shell) or "
        "lower max.connections";
    const struct config *config = server->config;
    struct proxy *proxy = memory_new(sizeof *proxy);
    proxy->server = server;
    proxy->owner = *owner;
    proxy->pool.count = thread_count(config);
    copy_addresses(proxy);

    int64_t capacity = max_downstreams(proxy);
    if (capacity < 1) {
        snprintf(message, message_len, "no open files are left for gateway.ports; %s", remedy);
        free(proxy);
        return NULL;
    }
    if (capacity < config->gateway_connections_max) {
        log_event(LOG_LEVEL_WARN,
                  "endpoint_connections_limited wanted=%lld taken=%lld advice=\"%s\"",
                  (long long)config->gateway_connections_max, (long long)capacity, remedy);
    }
    proxy->downstreams_max = (size_t)capacity;

    addresses_init(&proxy->clients);
    addresses_init(&proxy->networks);
    TAILQ_INIT(&proxy->unauthenticated);
    alarm_init(&proxy->alarm, &server->loop, update_ports, proxy);

    proxy->pool.pause_max_ms = server->config->gateway_pause_ms;
    mailbox_init(&proxy->pool.main, &server->loop, on_message, server);
    proxy->threads = memory_new_array(proxy->pool.count, sizeof(struct proxy_thread *));
    for (size_t i = 0; i < proxy->pool.count; i++) {
        proxy->threads[i] = proxy_thread_new(&proxy->pool);
    }
    return proxy;
}

/* ---- Shutdown ---- */

void proxy_stop(struct proxy *proxy)
{
    proxy->is_stopped = true;
    for (size_t slot = 0; slot < CONFIG_GATEWAY_PORTS_MAX; slot++) {
        if (proxy->endpoints[slot] != NULL) {
            broker_listener_close_ports(proxy->endpoints[slot]);
            broker_listener_close_downstreams(proxy->endpoints[slot], MESSAGE_DRAIN);
        }
    }
}

bool proxy_is_busy(const struct proxy *proxy)
{
    return proxy->downstreams > 0;
}

static void on_closed(uv_handle_t *timer)
{
    free(container_of(timer->data, struct proxy, alarm));
}

void proxy_free(struct proxy *proxy)
{
    proxy->is_stopped = true;
    for (size_t slot = 0; slot < CONFIG_GATEWAY_PORTS_MAX; slot++) {
        if (proxy->endpoints[slot] != NULL) {
            broker_listener_free(proxy->endpoints[slot]);
        }
    }
    for (size_t i = 0; i < proxy->pool.count; i++) {
        proxy_thread_stop(proxy->threads[i]);
    }
    /* libuv runs close callbacks in reverse order, so the mailbox is closed before the free. */
    uv_close((uv_handle_t *)&proxy->alarm.timer, on_closed);
    mailbox_close(&proxy->pool.main);
    for (size_t i = 0; i < proxy->pool.count; i++) {
        proxy_thread_free(proxy->threads[i]);
    }
    free(proxy->threads);
    addresses_close(&proxy->clients);
    addresses_close(&proxy->networks);
}
