#include "server/gateway/endpoint/guest.h"

#include <openssl/ssl.h>
#include <stdlib.h>
#include <unistd.h>

#include "rpc/ensure.h"
#include "rpc/network.h"
#include "server/core/limits.h"
#include "server/gateway/endpoint/talk.h"
#include "server/net/conn_strangers.h"
#include "server/net/conn_user.h"
#include "server/system/audit_log.h"

static const char FILES[] = "the limit on open files";

static struct endpoints *endpoints_of(const struct guest *guest)
{
    return guest->site->endpoints;
}

/* ---- Strangers ---- */

static struct address network_of(const struct guest *guest)
{
    struct address network = guest->address;
    network_from_address(network.bytes);
    return network;
}

static uint32_t crowd_of(const struct guest *guest)
{
    struct address network = network_of(guest);
    return addresses_count(&endpoints_of(guest)->networks, &network);
}

static void set_stranger(struct guest *guest, bool is_stranger)
{
    struct endpoints *endpoints = endpoints_of(guest);
    struct address network = network_of(guest);
    if (is_stranger && !guest->is_stranger) {
        TAILQ_INSERT_TAIL(&endpoints->strangers, guest, in_strangers);
        addresses_add(&endpoints->networks, &network);
        endpoints->strangers_count++;
    } else if (!is_stranger && guest->is_stranger) {
        TAILQ_REMOVE(&endpoints->strangers, guest, in_strangers);
        addresses_remove(&endpoints->networks, &network);
        endpoints->strangers_count--;
    }
    guest->is_stranger = is_stranger;
}

/* The newcomer itself is chosen if its network has more than those of the oldest. */
static struct guest *worst_stranger(struct guest *newcomer)
{
    struct guest *each = TAILQ_FIRST(&endpoints_of(newcomer)->strangers);
    struct guest *worst = each;
    for (int i = 0; i < RELAY_STRANGERS_SEEN && each != NULL; i++) {
        worst = crowd_of(each) > crowd_of(worst) ? each : worst;
        each = TAILQ_NEXT(each, in_strangers);
    }
    return crowd_of(newcomer) > crowd_of(worst) ? newcomer : worst;
}

void guest_welcome(struct guest *guest, struct span name)
{
    principal_release(guest->principal);
    guest->principal = principal_new(name.len > 0 ? name : SPAN_LITERAL(PRINCIPAL_ANONYMOUS),
                                     guest->address.bytes);
    guest->principal->door = span_from_cstr(guest->door->name);
    set_stranger(guest, false);
}

static void uncount(struct guest *guest)
{
    conn_user_remove(&endpoints_of(guest)->server->conns, guest->counted);
    principal_release(guest->counted);
    guest->counted = NULL;
}

/* Only the broker decides whether a renewal may bring another user. */
void guest_count(struct guest *guest)
{
    bool is_new = guest->counted == NULL;
    uncount(guest);
    if (conn_user_add(&endpoints_of(guest)->server->conns, guest->principal, is_new) == NULL) {
        guest->counted = principal_hold(guest->principal);
    } else {
        guest->site->counters.refused++;
        guest_dismiss(guest, LETTER_CLOSE);
    }
}

void guest_audit(const struct guest *guest, const char *mechanism, const char *why)
{
    struct principal *who =
        guest->principal != NULL
            ? principal_hold(guest->principal)
            : principal_new(SPAN_LITERAL(PRINCIPAL_ANONYMOUS), guest->address.bytes);
    char detail[48];
    snprintf(detail, sizeof detail, "the endpoint of broker %d", guest->site->broker_id);
    audit_log_write(
        &(struct audit_event){.kind = AUDIT_LOGIN,
                              .outcome = why == NULL ? AUDIT_DONE : AUDIT_FAILED,
                              .who = who,
                              .claimed = why == NULL ? SPAN_NULL : buf_span(&guest->witness.name),
                              .door = span_from_cstr(guest->door->name),
                              .action = span_from_cstr(mechanism),
                              .detail = span_from_cstr(detail),
                              .why = span_from_cstr(why)});
    principal_release(who);
}

/* ---- The end ---- */

static void log_closed(struct guest *guest, enum log_level level, const char *reason)
{
    char client[ADDRESS_TEXT_BYTES];
    struct log_sentence sentence;
    if (log_has_level(level)) {
        address_format(&guest->address, client);
        log_limited(&endpoints_of(guest)->rates.closed, level,
                    "endpoint_connection_closed client=%s listener=%s broker=%d reason=\"%s\"",
                    client, guest->door->name, guest->site->broker_id,
                    log_sentence(&sentence, span_from_cstr(reason)));
    }
}

static void log_refused(struct site *site,
                        const struct config_door *door,
                        const struct address *address,
                        const char *limit)
{
    char client[ADDRESS_TEXT_BYTES];
    address_format(address, client);
    log_limited(&site->endpoints->rates.refused, LOG_LEVEL_WARN,
                "endpoint_connection_refused client=%s listener=%s broker=%d limit=\"%s\"", client,
                door->name, site->broker_id, limit);
    site->counters.refused++;
}

static void blame_broker(struct guest *guest, enum trouble trouble, const char *reason)
{
    struct links *links = upstream_links(endpoints_of(guest)->owner.upstream);
    guest->site->counters.broker_errors++;
    trouble_log(&links->hints, (int64_t)uv_now(links->loop), trouble, &guest->site->at, reason);
}

static void destroy(struct guest *guest)
{
    struct endpoints *endpoints = endpoints_of(guest);
    if (guest->pair == NULL) {
        lookup_cancel(&guest->lookup);
        side_reset_at_close(guest->fd); /* pair.h says why */
        close(guest->fd);
    } else {
        guest->carrier->guests--;
        mailbox_post(&guest->carrier->mailbox,
                     (struct letter){.kind = LETTER_FORGET, .about = guest->pair});
    }
    talk_close(guest);
    uncount(guest);
    principal_release(guest->principal);
    set_stranger(guest, false);
    addresses_remove(&endpoints->clients, &guest->address);
    endpoints->guests--;
    guest->site->counters.connections--;
    LIST_REMOVE(guest, in_site);
    site_leave(guest->site);
    free(guest);
}

void guest_dismiss(struct guest *guest, enum letter_kind kind)
{
    if (guest->pair == NULL) {
        destroy(guest);
        return;
    }
    if (kind == LETTER_CLOSE) {
        guest->is_closing = true;
        set_stranger(guest, false);
    }
    mailbox_post(&guest->carrier->mailbox, (struct letter){.kind = kind, .about = guest->pair});
}

void guest_expel(struct guest *guest, const char *reason)
{
    guest->site->counters.client_errors++;
    log_closed(guest, LOG_LEVEL_WARN, reason);
    guest_dismiss(guest, LETTER_CLOSE);
}

static void note_end(struct guest *guest, enum pair_end end, const char *reason)
{
    static const enum trouble troubles[] = {[PAIR_END_CONNECT] = TROUBLE_CONNECT,
                                            [PAIR_END_BROKER_TLS] = TROUBLE_TLS,
                                            [PAIR_END_REPLY] = TROUBLE_PROTOCOL,
                                            [PAIR_END_SILENT] = TROUBLE_SILENT,
                                            [PAIR_END_LARGE_REPLY] = TROUBLE_LARGE};
    if (troubles[end] != TROUBLE_NONE) {
        blame_broker(guest, troubles[end], reason);
    } else if (end == PAIR_END_FILES) {
        log_refused(guest->site, guest->door, &guest->address, FILES);
    } else if (end == PAIR_END_ORDERLY || end == PAIR_END_IDLE) {
        log_closed(guest, LOG_LEVEL_DEBUG, reason);
    } else {
        guest->site->counters.client_errors++;
        log_closed(guest, LOG_LEVEL_WARN, reason);
    }
}

void guest_read(struct letter *letter)
{
    struct guest *guest = letter->about;
    struct tls_door *tls = &endpoints_of(guest)->server->tls.door[guest->door->index];
    if (letter->kind == LETTER_ENDED) {
        const char *reason = (const char *)letter->bytes.data;
        if (letter->number == PAIR_END_CLIENT_TLS && !guest->is_greeted) {
            tls->handshakes_failed++;
            guest_audit(guest, "TLS", reason);
        }
        note_end(guest, (enum pair_end)letter->number, reason);
        destroy(guest);
    } else if (letter->kind == LETTER_GREETED) {
        tls->handshakes++;
        guest->is_greeted = true;
        if (!guest->door->has_sasl) {
            guest_welcome(guest, buf_span(&letter->bytes));
        }
        if (principal_is_user(guest->principal)) {
            guest_audit(guest, "TLS", NULL);
            guest_count(guest);
        }
    } else if (!guest->is_closing) {
        talk_read(guest, letter);
    }
}

/* ---- The beginning ---- */

static SSL_CTX *hold_context(const struct tls_door *door)
{
    ensure(door->context == NULL || SSL_CTX_up_ref(door->context));
    return door->context;
}

static struct carrier *least_busy(const struct endpoints *endpoints)
{
    struct carrier *best = endpoints->carriers[0];
    for (size_t i = 1; i < endpoints->threads.count; i++) {
        best = endpoints->carriers[i]->guests < best->guests ? endpoints->carriers[i] : best;
    }
    return best;
}

static void on_resolved(struct lookup *lookup)
{
    struct guest *guest = container_of(lookup, struct guest, lookup);
    struct endpoints *endpoints = endpoints_of(guest);
    const struct server *server = endpoints->server;
    const struct config *config = server->config;
    if (lookup->count == 0) {
        blame_broker(guest, TROUBLE_NAME, lookup->failure);
        destroy(guest);
        return;
    }
    struct pair_terms terms = {.guest = guest,
                               .fd = guest->fd,
                               .listener = guest->door->index,
                               .client_tls = hold_context(&server->tls.door[guest->door->index]),
                               .broker_tls = hold_context(&server->tls.door[CONFIG_DOOR_KAFKA]),
                               .is_crowded = crowd_of(guest) > CONN_STRANGERS_CROWD,
                               .needs_login = guest->door->has_sasl,
                               .checks_host = config->gateway.checks_host,
                               .addresses = lookup->count,
                               .traffic = &guest->site->traffic,
                               .request_bytes_max = config->request_bytes_max,
                               .stranger_bytes_max = guest->door->sasl_frame_bytes_max,
                               .held_reply_bytes_max = config->gateway_response_bytes_max,
                               .memory_bytes_max = config->queued_bytes_max,
                               .stranger_ms = config->stranger_ms,
                               .connect_ms = config->gateway_connect_ms,
                               .idle_ms = config->connection_idle_ms,
                               .request_ms = config->gateway_request_ms};
    memcpy(terms.host, guest->site->at.host, sizeof terms.host);
    memcpy(terms.address, lookup->address, sizeof terms.address);
    guest->carrier = least_busy(endpoints);
    guest->carrier->guests++;
    guest->pair = pair_new(guest->carrier, &terms);
    mailbox_post(&guest->carrier->mailbox,
                 (struct letter){.kind = LETTER_OPEN, .about = guest->pair});
}

/* Returns the limit that keeps a further connection out, or NULL. */
static const char *limit_for(const struct endpoints *endpoints, int fd, const struct address *from)
{
    const struct config *config = endpoints->server->config;
    int64_t most = config->gateway_connections_max;
    most = most < (int64_t)endpoints->guests_max ? most : (int64_t)endpoints->guests_max;
    int64_t per_ip = config->gateway_connections_per_ip_max;
    per_ip = per_ip != 0 ? per_ip : limits_percent(most, config->percent_per_ip_max);
    if ((int64_t)endpoints->guests >= most) {
        return "gateway.max.connections";
    }
    if (addresses_count(&endpoints->clients, from) >= per_ip) {
        return "gateway.max.connections.per.ip";
    }
    struct server *server = endpoints->server;
    if (!meter_admits(&server->dispatch.meter, driver_state(&server->driver), from->bytes,
                      driver_now_ms(&server->driver))) {
        return "connection_creation_rate";
    }
    int last = server->conns.limits.descriptors_max - RELAY_DESCRIPTORS_LEFT;
    return fd >= last ? FILES : NULL;
}

void guest_admit(struct site *site, size_t listener, int fd, const struct sockaddr *from)
{
    struct endpoints *endpoints = site->endpoints;
    const struct config *config = endpoints->server->config;
    const struct config_door *door = &config->door[listener];
    struct address address = address_of(from);
    const char *limit = limit_for(endpoints, fd, &address);
    if (limit != NULL) {
        log_refused(site, door, &address, limit);
        close(fd);
        return;
    }
    struct guest *guest = malloc(sizeof *guest);
    ensure(guest != NULL);
    *guest = (struct guest){.site = site, .door = door, .address = address, .fd = fd};
    LIST_INSERT_HEAD(&site->guests, guest, in_site);
    addresses_add(&endpoints->clients, &address);
    endpoints->guests++;
    site->counters.connections++;
    site->counters.accepted++;
    if (door->has_tls || door->has_sasl) {
        set_stranger(guest, true);
    } else {
        guest_welcome(guest, SPAN_EMPTY);
    }
    if ((int64_t)endpoints->strangers_count > config->strangers_max) {
        struct guest *worst = worst_stranger(guest);
        bool is_newcomer = worst == guest;
        guest_expel(worst, "it must make way, since max.connections.unauthenticated is reached");
        if (is_newcomer) {
            return;
        }
    }
    struct links *links = upstream_links(endpoints->owner.upstream);
    if (lookup_begin(&guest->lookup, &links->lookups, &site->at, on_resolved)) {
        on_resolved(&guest->lookup);
    }
}
