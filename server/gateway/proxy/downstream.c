#include "server/gateway/proxy/downstream.h"

#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/base/network.h"
#include "server/core/limits.h"
#include "server/gateway/proxy/downstream_intercept.h"
#include "server/net/conn_unauth.h"
#include "server/net/conn_user.h"
#include "server/system/log/audit_log.h"
#include "server/system/log/rejections.h"

static const char FILES[] = "the open file limit";

static struct proxy *proxy_of(const struct downstream *downstream)
{
    return downstream->endpoint->proxy;
}

/* ---- Unauthenticated connections ---- */

static struct address network_of(const struct downstream *downstream)
{
    struct address network = downstream->address;
    network_from_address(network.bytes);
    return network;
}

static uint32_t network_count(const struct downstream *downstream)
{
    struct address network = network_of(downstream);
    return addresses_count(&proxy_of(downstream)->networks, &network);
}

static void set_unauthenticated(struct downstream *downstream, bool is_unauthenticated)
{
    struct proxy *proxy = proxy_of(downstream);
    struct address network = network_of(downstream);
    if (is_unauthenticated && !downstream->is_unauthenticated) {
        TAILQ_INSERT_TAIL(&proxy->unauthenticated, downstream, in_unauthenticated);
        addresses_add(&proxy->networks, &network);
        proxy->unauthenticated_count++;
    } else if (!is_unauthenticated && downstream->is_unauthenticated) {
        TAILQ_REMOVE(&proxy->unauthenticated, downstream, in_unauthenticated);
        addresses_remove(&proxy->networks, &network);
        proxy->unauthenticated_count--;
    }
    downstream->is_unauthenticated = is_unauthenticated;
}

/* Picks, among the oldest connections and the new one, the one from the busiest source network. */
static struct downstream *eviction_victim(struct downstream *newcomer)
{
    struct downstream *each = TAILQ_FIRST(&proxy_of(newcomer)->unauthenticated);
    struct downstream *victim = each;
    for (int i = 0; i < PROXY_EVICTION_CANDIDATES && each != NULL; i++) {
        if (network_count(each) > network_count(victim)) {
            victim = each;
        }
        each = TAILQ_NEXT(each, in_unauthenticated);
    }
    return network_count(newcomer) > network_count(victim) ? newcomer : victim;
}

void downstream_set_principal(struct downstream *downstream, struct span name)
{
    principal_release(downstream->principal);
    if (downstream->listener->has_sasl) {
        downstream->principal = principal_new_relayed(name, downstream->address.bytes);
    } else {
        struct span user = name.len > 0 ? name : SPAN_LITERAL(PRINCIPAL_ANONYMOUS);
        downstream->principal = principal_new(user, downstream->address.bytes);
    }
    downstream->principal->listener = span_from_cstr(downstream->listener->name);
    set_unauthenticated(downstream, false);
}

static void uncount(struct downstream *downstream)
{
    conn_user_remove(&proxy_of(downstream)->server->conns, downstream->counted);
    principal_release(downstream->counted);
    downstream->counted = NULL;
}

/* The broker decides whether re-authentication may change the user. */
void downstream_count_user(struct downstream *downstream)
{
    bool is_new = downstream->counted == NULL;
    uncount(downstream);
    struct conns *conns = &proxy_of(downstream)->server->conns;
    bool is_admitted = conn_user_add(conns, downstream->principal, is_new) == NULL;
    if (is_admitted) {
        downstream->counted = principal_hold(downstream->principal);
    } else {
        downstream->endpoint->counters.rejected++;
        downstream_close(downstream, MESSAGE_CLOSE);
    }
}

void downstream_audit(const struct downstream *downstream, const char *mechanism, const char *why)
{
    struct principal *who;
    if (downstream->principal != NULL) {
        who = principal_hold(downstream->principal);
    } else {
        who = principal_new(SPAN_LITERAL(PRINCIPAL_ANONYMOUS), downstream->address.bytes);
    }
    struct span claimed = why == NULL ? SPAN_NULL : buf_span(&downstream->observer.name);
    if (why != NULL) {
        rejections_add_login(who, downstream->listener->name, claimed, why);
    }
    char detail[48];
    snprintf(detail, sizeof detail, "the endpoint of broker %d", downstream->endpoint->broker_id);
    audit_log_write(&(struct audit_event){.kind = AUDIT_LOGIN,
                                          .outcome = why == NULL ? AUDIT_DONE : AUDIT_FAILED,
                                          .who = who,
                                          .claimed = claimed,
                                          .listener = span_from_cstr(downstream->listener->name),
                                          .action = span_from_cstr(mechanism),
                                          .detail = span_from_cstr(detail),
                                          .why = span_from_cstr(why)});
    principal_release(who);
}

/* ---- Closing ---- */

static void log_closed(struct downstream *downstream, enum log_level level, const char *reason)
{
    char client[ADDRESS_TEXT_BYTES];
    struct log_sentence sentence;
    if (log_has_level(level)) {
        address_format(&downstream->address, client);
        log_limited(&proxy_of(downstream)->rates.closed, level,
                    "endpoint_connection_closed client=%s listener=%s broker=%d reason=\"%s\"",
                    client, downstream->listener->name, downstream->endpoint->broker_id,
                    log_sentence(&sentence, span_from_cstr(reason)));
    }
}

static void log_rejected(struct broker_listener *endpoint,
                         const struct config_listener *listener,
                         const struct address *address,
                         const char *limit)
{
    char client[ADDRESS_TEXT_BYTES];
    address_format(address, client);
    log_limited(&endpoint->proxy->rates.rejected, LOG_LEVEL_WARN,
                "endpoint_connection_rejected client=%s listener=%s broker=%d limit=\"%s\"", client,
                listener->name, endpoint->broker_id, limit);
    endpoint->counters.rejected++;
}

static void report_broker_error(struct downstream *downstream,
                                enum upstream_error error,
                                const char *reason)
{
    struct broker_conns *conns = kafka_client_conns(proxy_of(downstream)->owner.kafka);
    downstream->endpoint->counters.broker_errors++;
    upstream_error_log(&conns->hints, (int64_t)uv_now(conns->loop), error,
                       &downstream->endpoint->at, reason);
}

static void destroy(struct downstream *downstream)
{
    struct proxy *proxy = proxy_of(downstream);
    if (downstream->session == NULL) {
        dns_lookup_cancel(&downstream->lookup);
        proxy_socket_reset_at_close(downstream->fd); /* see proxy_session.h */
        close(downstream->fd);
    } else {
        downstream->thread->downstreams--;
        mailbox_post(&downstream->thread->mailbox,
                     (struct message){.kind = MESSAGE_FREE, .target = downstream->session});
    }
    downstream_intercept_close(downstream);
    uncount(downstream);
    principal_release(downstream->principal);
    set_unauthenticated(downstream, false);
    addresses_remove(&proxy->clients, &downstream->address);
    proxy->downstreams--;
    downstream->endpoint->counters.connections--;
    LIST_REMOVE(downstream, in_endpoint);
    broker_listener_free_if_unused(downstream->endpoint);
    free(downstream);
}

void downstream_close(struct downstream *downstream, enum message_kind kind)
{
    if (downstream->session == NULL) {
        destroy(downstream);
        return;
    }
    if (kind == MESSAGE_CLOSE) {
        downstream->is_closing = true;
        set_unauthenticated(downstream, false);
    }
    mailbox_post(&downstream->thread->mailbox,
                 (struct message){.kind = kind, .target = downstream->session});
}

void downstream_reject(struct downstream *downstream, const char *reason)
{
    downstream->endpoint->counters.client_errors++;
    log_closed(downstream, LOG_LEVEL_WARN, reason);
    downstream_close(downstream, MESSAGE_CLOSE);
}

static void report_end(struct downstream *downstream,
                       enum proxy_session_end end,
                       const char *reason)
{
    static const enum upstream_error errors[] = {
        [SESSION_END_CONNECT] = UPSTREAM_ERROR_CONNECT,
        [SESSION_END_BROKER_TLS] = UPSTREAM_ERROR_TLS,
        [SESSION_END_RESPONSE] = UPSTREAM_ERROR_PROTOCOL,
        [SESSION_END_TIMEOUT] = UPSTREAM_ERROR_TIMEOUT,
        [SESSION_END_LARGE_RESPONSE] = UPSTREAM_ERROR_TOO_LARGE};
    if (errors[end] != UPSTREAM_ERROR_NONE) {
        report_broker_error(downstream, errors[end], reason);
    } else if (end == SESSION_END_FILES) {
        log_rejected(downstream->endpoint, downstream->listener, &downstream->address, FILES);
    } else if (end == SESSION_END_PAUSE) {
        log_closed(downstream, LOG_LEVEL_WARN, reason);
    } else if (end == SESSION_END_NORMAL || end == SESSION_END_IDLE) {
        log_closed(downstream, LOG_LEVEL_DEBUG, reason);
    } else {
        downstream->endpoint->counters.client_errors++;
        log_closed(downstream, LOG_LEVEL_WARN, reason);
    }
}

static struct tls_listener *tls_of(const struct downstream *downstream)
{
    return &proxy_of(downstream)->server->tls.listener[downstream->listener->index];
}

static void on_session_ended(struct downstream *downstream,
                             enum proxy_session_end end,
                             const char *reason)
{
    if (end == SESSION_END_CLIENT_TLS && !downstream->is_tls_done) {
        tls_of(downstream)->handshakes_failed++;
        downstream_audit(downstream, "TLS", reason);
    }
    report_end(downstream, end, reason);
    destroy(downstream);
}

static void on_tls_done(struct downstream *downstream, struct span certificate_user)
{
    tls_of(downstream)->handshakes++;
    downstream->is_tls_done = true;
    /* With SASL, the login names the user instead. */
    if (!downstream->listener->has_sasl) {
        downstream_set_principal(downstream, certificate_user);
    }
    if (principal_is_user(downstream->principal)) {
        downstream_audit(downstream, "TLS", NULL);
        downstream_count_user(downstream);
    }
}

void downstream_on_message(struct message *message)
{
    struct downstream *downstream = message->target;
    if (message->kind == MESSAGE_ENDED) {
        on_session_ended(downstream, (enum proxy_session_end)message->number,
                         (const char *)message->bytes.data);
    } else if (message->kind == MESSAGE_TLS_DONE) {
        on_tls_done(downstream, buf_span(&message->bytes));
    } else if (!downstream->is_closing) {
        downstream_intercept_on_message(downstream, message);
    }
}

/* ---- Accepting ---- */

static SSL_CTX *hold_context(const struct tls_listener *listener)
{
    if (listener->context != NULL) {
        ensure(SSL_CTX_up_ref(listener->context));
    }
    return listener->context;
}

static struct proxy_thread *least_busy(const struct proxy *proxy)
{
    struct proxy_thread *best = proxy->threads[0];
    for (size_t i = 1; i < proxy->pool.count; i++) {
        if (proxy->threads[i]->downstreams < best->downstreams) {
            best = proxy->threads[i];
        }
    }
    return best;
}

static void on_resolved(struct dns_lookup *lookup)
{
    struct downstream *downstream = container_of(lookup, struct downstream, lookup);
    struct proxy *proxy = proxy_of(downstream);
    const struct server *server = proxy->server;
    const struct config *config = server->config;
    if (lookup->count == 0) {
        report_broker_error(downstream, UPSTREAM_ERROR_DNS, lookup->failure);
        destroy(downstream);
        return;
    }

    /* The session runs on another thread, so it gets its own copy of all that it needs. */
    struct proxy_session_config settings = {
        .downstream = downstream,
        .fd = downstream->fd,
        .listener = downstream->listener->index,
        .client_tls = hold_context(&server->tls.listener[downstream->listener->index]),
        .broker_tls = hold_context(&server->tls.listener[CONFIG_LISTENER_KAFKA]),
        .is_crowded = network_count(downstream) > CONN_UNAUTH_FLOOD,
        .needs_login = downstream->listener->has_sasl,
        .checks_host = config->gateway.checks_host,
        .addresses = lookup->count,
        .traffic = &downstream->endpoint->traffic,
        .request_bytes_max = config->request_bytes_max,
        .unauthenticated_bytes_max = downstream->listener->sasl_frame_bytes_max,
        .held_response_bytes_max = config->gateway_response_bytes_max,
        .memory_bytes_max = config->queued_bytes_max,
        .login_ms = config->unauth_timeout_ms,
        .connect_ms = config->gateway_connect_ms,
        .idle_ms = config->connection_idle_ms,
        .request_ms = config->gateway_request_ms};
    memcpy(settings.host, downstream->endpoint->at.host, sizeof settings.host);
    memcpy(settings.address, lookup->address, sizeof settings.address);

    downstream->thread = least_busy(proxy);
    downstream->thread->downstreams++;
    downstream->session = proxy_session_new(downstream->thread, &settings);
    mailbox_post(&downstream->thread->mailbox,
                 (struct message){.kind = MESSAGE_OPEN, .target = downstream->session});
}

/* Returns the name of the limit that a new connection would exceed, or NULL. */
static const char *exceeded_limit(const struct proxy *proxy, int fd, const struct address *from)
{
    const struct config *config = proxy->server->config;
    int64_t limit = config->gateway_connections_max;
    limit = min(limit, (int64_t)proxy->downstreams_max);
    int64_t per_ip = config->gateway_connections_per_ip_max;
    if (per_ip == 0) {
        per_ip = limits_percent(limit, config->percent_per_ip_max);
    }

    if ((int64_t)proxy->downstreams >= limit) {
        return "gateway.max.connections";
    }
    if (addresses_count(&proxy->clients, from) >= per_ip) {
        return "gateway.max.connections.per.ip";
    }
    struct server *server = proxy->server;
    if (!quota_meter_allows_connection(&server->dispatch.meter, driver_state(&server->driver),
                                       from->bytes, driver_now_ms(&server->driver))) {
        return "connection_creation_rate";
    }
    /* The kernel assigns the lowest free descriptor, so a high one shows that few are left. */
    int last = server->conns.limits.descriptors_max - PROXY_DESCRIPTORS_RESERVED;
    return fd >= last ? FILES : NULL;
}

/* How long a connection has waited to be accepted. Until its first write, Linux counts the time
 * since the last one from the TCP handshake. */
static int64_t backlog_ms(int fd)
{
    struct tcp_info info = {0};
    getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info});
    return info.tcpi_last_data_sent;
}

void downstream_accept(struct broker_listener *endpoint,
                       size_t index,
                       int fd,
                       const struct sockaddr *from)
{
    struct proxy *proxy = endpoint->proxy;
    const struct config *config = proxy->server->config;
    const struct config_listener *listener = &config->listener[index];
    struct address address = address_of(from);
    /* The kernel takes connections and requests for a frozen node: proxy_thread_check_pause(). */
    if (backlog_ms(fd) > config->gateway_pause_ms) {
        log_rejected(endpoint, listener, &address, "gateway.pause.max.ms");
        proxy_socket_reset_at_close(fd);
        close(fd);
        return;
    }
    const char *limit = exceeded_limit(proxy, fd, &address);
    if (limit != NULL) {
        log_rejected(endpoint, listener, &address, limit);
        close(fd);
        return;
    }

    struct downstream *downstream = memory_alloc(sizeof *downstream);
    *downstream = (struct downstream){
        .endpoint = endpoint, .listener = listener, .address = address, .fd = fd};
    LIST_INSERT_HEAD(&endpoint->downstreams, downstream, in_endpoint);
    addresses_add(&proxy->clients, &address);
    proxy->downstreams++;
    endpoint->counters.connections++;
    endpoint->counters.accepted++;
    if (listener->has_tls || listener->has_sasl) {
        set_unauthenticated(downstream, true);
    } else {
        downstream_set_principal(downstream, SPAN_EMPTY);
    }

    if ((int64_t)proxy->unauthenticated_count > config->unauth_max) {
        struct downstream *victim = eviction_victim(downstream);
        bool is_newcomer = victim == downstream;
        downstream_reject(victim, "evicted because max.connections.unauthenticated is reached");
        if (is_newcomer) {
            return; /* it had no session yet, and is freed already */
        }
    }

    struct broker_conns *conns = kafka_client_conns(proxy->owner.kafka);
    if (dns_lookup_begin(&downstream->lookup, conns->resolver, &endpoint->at, on_resolved)) {
        on_resolved(&downstream->lookup);
    }
}
