#include "server/gateway/endpoint/endpoints.h"

#include <sched.h>
#include <stdlib.h>

#include "rpc/ensure.h"
#include "server/gateway/endpoint/guest.h"
#include "server/system/disposal.h"

/* ---- Sites ---- */

static void listen_all(void *ctx)
{
    struct endpoints *endpoints = ctx;
    uint64_t now_ms = uv_now(&endpoints->server->loop);
    for (size_t slot = 0; slot < CONFIG_GATEWAY_PORTS_MAX && !endpoints->is_stopped; slot++) {
        if (endpoints->sites[slot] != NULL && !site_listen(endpoints->sites[slot])) {
            alarm_ask(&endpoints->alarm, (int64_t)now_ms + RELAY_BIND_AGAIN_MS);
        }
    }
}

/* Returns false if the site's broker is gone, or has another slot. */
static bool follow_broker(struct site *site, const struct directory *directory)
{
    const struct directory_broker *broker = directory_broker(directory, site->broker_id);
    if (broker == NULL || broker->slot != site->slot) {
        log_event(LOG_LEVEL_INFO, "endpoint_closed broker=%d connections=%llu", site->broker_id,
                  (unsigned long long)site->counters.connections);
        return false;
    }
    if (broker->at.port != site->at.port || strcmp(broker->at.host, site->at.host) != 0) {
        log_event(LOG_LEVEL_INFO, "endpoint_redirected broker=%d connections_closed=%llu",
                  site->broker_id, (unsigned long long)site->counters.connections);
        site->at = broker->at;
        site_dismiss(site, LETTER_CLOSE);
    }
    return true;
}

void endpoints_follow(struct endpoints *endpoints, struct directory *directory)
{
    for (size_t i = 0; i < endpoints->threads.count; i++) {
        mailbox_post(&endpoints->carriers[i]->mailbox,
                     (struct letter){.kind = LETTER_DIRECTORY, .about = directory_hold(directory)});
    }
    for (size_t slot = 0; slot < CONFIG_GATEWAY_PORTS_MAX; slot++) {
        if (endpoints->sites[slot] != NULL && !follow_broker(endpoints->sites[slot], directory)) {
            site_free(endpoints->sites[slot]);
            endpoints->sites[slot] = NULL;
        }
    }
    for (int32_t i = 0; i < directory->brokers_count; i++) {
        const struct directory_broker *broker = &directory->brokers[i];
        if (broker->slot >= 0 && broker->slot < endpoints->server->config->gateway.slots &&
            endpoints->sites[broker->slot] == NULL) {
            endpoints->sites[broker->slot] = site_new(endpoints, broker);
        }
    }
    listen_all(endpoints);
}

struct endpoints_counters endpoints_counters(const struct endpoints *endpoints, int32_t broker_id)
{
    for (size_t slot = 0; slot < endpoints->server->config->gateway.slots; slot++) {
        struct site *site = endpoints->sites[slot];
        if (site != NULL && site->broker_id == broker_id) {
            struct endpoints_counters counters = site->counters;
            counters.request_bytes = atomic_load(&site->traffic.request_bytes);
            counters.reply_bytes = atomic_load(&site->traffic.reply_bytes);
            return counters;
        }
    }
    return (struct endpoints_counters){0};
}

/* ---- The beginning ---- */

static size_t threads_wanted(const struct config *config)
{
    if (config->gateway_threads > 0) {
        return (size_t)config->gateway_threads;
    }
    cpu_set_t set;
    size_t half = sched_getaffinity(0, sizeof set, &set) == 0 ? (size_t)CPU_COUNT(&set) / 2 : 1;
    return half < 1 ? 1 : half > RELAY_THREADS_DEFAULT_MAX ? RELAY_THREADS_DEFAULT_MAX : half;
}

static void copy_addresses(struct endpoints *endpoints)
{
    struct server *server = endpoints->server;
    for (size_t i = 0; i < server->listeners.count; i++) {
        struct listener_socket *socket = &server->listeners.sockets[i];
        struct endpoints_address *address = &endpoints->addresses[endpoints->addresses_count];
        address->listener = socket->door->index;
        if (server->config->gateway.ports[address->listener].count > 0 &&
            !uv_is_closing((uv_handle_t *)&socket->tcp) &&
            uv_tcp_getsockname(&socket->tcp, &address->at.any, &(int){sizeof address->at}) == 0) {
            endpoints->addresses_count++;
        }
    }
}

/* Returns how many connections the open files allow. Each takes two. */
static int64_t room_for_guests(const struct endpoints *endpoints)
{
    const struct config *config = endpoints->server->config;
    size_t fixed = endpoints->threads.count * (2 * RELAY_PIPES + RELAY_DESCRIPTORS_OF_THREAD) +
                   (endpoints->addresses_count + UPSTREAM_LINES) * config->gateway.slots;
    int64_t own = server_gateway_descriptors(config) - server_companion_descriptors(config);
    return (own - (int64_t)fixed) / 2;
}

static void read_letter(void *ctx, struct letter *letter)
{
    struct server *server = ctx;
    guest_read(letter);
    disposal_buf(&server->loop, &letter->bytes); /* a large frame of a guest that has gone */
}

struct endpoints *endpoints_new(struct server *server,
                                const struct endpoints_owner *owner,
                                char *message,
                                size_t message_len)
{
    static const char remedy[] =
        "raise the limit on open files (LimitNOFILE= in a systemd unit, "
        "ulimit -Hn in a shell) or lower max.connections";
    const struct config *config = server->config;
    struct endpoints *endpoints = calloc(1, sizeof *endpoints);
    ensure(endpoints != NULL);
    endpoints->server = server;
    endpoints->owner = *owner;
    endpoints->threads.count = threads_wanted(config);
    copy_addresses(endpoints);
    int64_t room = room_for_guests(endpoints);
    if (room < 1) {
        snprintf(message, message_len, "no open files are left for gateway.ports; %s", remedy);
        free(endpoints);
        return NULL;
    }
    if (room < config->gateway_connections_max) {
        log_event(LOG_LEVEL_WARN,
                  "endpoint_connections_limited wanted=%lld taken=%lld remedy=\"%s\"",
                  (long long)config->gateway_connections_max, (long long)room, remedy);
    }
    endpoints->guests_max = (size_t)room;
    addresses_init(&endpoints->clients);
    addresses_init(&endpoints->networks);
    TAILQ_INIT(&endpoints->strangers);
    alarm_init(&endpoints->alarm, &server->loop, listen_all, endpoints);
    mailbox_init(&endpoints->threads.main, &server->loop, read_letter, server);
    endpoints->carriers = calloc(endpoints->threads.count, sizeof(struct carrier *));
    ensure(endpoints->carriers != NULL);
    for (size_t i = 0; i < endpoints->threads.count; i++) {
        endpoints->carriers[i] = carrier_new(&endpoints->threads);
    }
    return endpoints;
}

/* ---- The end ---- */

void endpoints_stop(struct endpoints *endpoints)
{
    endpoints->is_stopped = true;
    for (size_t slot = 0; slot < CONFIG_GATEWAY_PORTS_MAX; slot++) {
        if (endpoints->sites[slot] != NULL) {
            site_close_ports(endpoints->sites[slot]);
            site_dismiss(endpoints->sites[slot], LETTER_DRAIN);
        }
    }
}

bool endpoints_are_busy(const struct endpoints *endpoints)
{
    return endpoints->guests > 0;
}

static void on_closed(uv_handle_t *timer)
{
    free(container_of(timer->data, struct endpoints, alarm));
}

void endpoints_free(struct endpoints *endpoints)
{
    endpoints->is_stopped = true;
    for (size_t slot = 0; slot < CONFIG_GATEWAY_PORTS_MAX; slot++) {
        if (endpoints->sites[slot] != NULL) {
            site_free(endpoints->sites[slot]);
        }
    }
    for (size_t i = 0; i < endpoints->threads.count; i++) {
        carrier_stop(endpoints->carriers[i]);
    }
    /* libuv finishes closing in the opposite order, so the mailbox is gone before the memory. */
    uv_close((uv_handle_t *)&endpoints->alarm.timer, on_closed);
    mailbox_close(&endpoints->threads.main);
    for (size_t i = 0; i < endpoints->threads.count; i++) {
        carrier_free(endpoints->carriers[i]);
    }
    free(endpoints->carriers);
    addresses_close(&endpoints->clients);
    addresses_close(&endpoints->networks);
}
