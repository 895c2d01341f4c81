#include "server/service/security_warnings.h"

#include <arpa/inet.h>
#include <string.h>
#include <strings.h>

#include "server/system/log/log.h"

/* Other names are not resolved, because DNS can change while the node runs. */
static bool is_loopback(const char *host)
{
    struct in_addr v4;
    struct in6_addr v6;
    return strcasecmp(host, "localhost") == 0 ||
           (inet_pton(AF_INET, host, &v4) == 1 && ntohl(v4.s_addr) >> 24 == IN_LOOPBACKNET) ||
           (inet_pton(AF_INET6, host, &v6) == 1 && IN6_IS_ADDR_LOOPBACK(&v6));
}

static void add(struct buf *list, const char *before, const char *text)
{
    buf_append(list, before, list->len > 0 ? strlen(before) : 0);
    buf_append(list, text, strlen(text));
}

static void add_listener(struct buf *list,
                         const struct config_listener *listener,
                         const struct endpoint *at)
{
    if (listener->name == NULL || is_loopback(at->host)) {
        return;
    }
    bool has_login = listener->has_sasl ||
                     (listener->has_tls && strcasecmp(listener->ssl_client_auth, "required") == 0);
    if (!listener->has_tls || !has_login) {
        add(list, ", ", listener->name);
        add(list, " ",
            listener->has_tls ? "(no login)"
            : has_login       ? "(no TLS)"
                              : "(no TLS, no login)");
    }
}

static void warn_of_gateway(const char *effect, const char *remedy)
{
    log_event(LOG_LEVEL_WARN, "gateway_not_secured effect=\"%s\" remedy=\"%s\"", effect, remedy);
}

static void check_gateway(const struct config *config)
{
    const struct config_listener *kafka = &config->listener[CONFIG_LISTENER_KAFKA];
    bool has_tls = false;
    for (size_t i = 0; i < config->listeners_count; i++) {
        has_tls |= config->gateway.ports[i].count > 0 && config->listener[i].has_tls;
    }
    const char *wider = config_gateway_wider_access(config);
    if (wider != NULL) {
        warn_of_gateway(wider, "change this, and remove gateway.allow.wider.access");
    }
    if (kafka->has_sasl && has_tls && !kafka->has_tls) {
        warn_of_gateway("passwords and tokens that clients send with TLS go on to Kafka without it",
                        "set gateway.security.protocol=SASL_SSL");
    }
}

void security_warnings_log(const struct config *config)
{
    struct buf listeners = BUF_EMPTY;
    struct buf remedy = BUF_EMPTY;
    for (size_t i = 0; i < config->listeners_count; i++) {
        add_listener(&listeners, &config->listener[i], &config->bound[i].at);
    }
    add_listener(&listeners, &config->listener[CONFIG_LISTENER_ADMIN], &config->admin);
    add_listener(&listeners, &config->listener[CONFIG_LISTENER_WORKERS], &config->workers);
    if (listeners.len > 0) {
        add(&remedy, "",
            "give each the protocol SASL_SSL as security.md shows, or let it listen on 127.0.0.1");
    }
    if (config->peers_count > 1 && config->peer_tls_mode == RAFTLOG_TLS_ACCEPT &&
        !is_loopback(config->peer_at.host)) {
        add(&listeners, ", ", "peers (no TLS)");
        add(&remedy, "; ", "set peer.tls=prefer");
    }
    if (listeners.len > 0) {
        log_event(LOG_LEVEL_WARN,
                  "not_secured listeners=\"%.*s\" effect=\"other machines can read or change the "
                  "cluster's data\" remedy=\"%.*s\"",
                  (int)listeners.len, (const char *)listeners.data, (int)remedy.len,
                  (const char *)remedy.data);
    }
    buf_close(&listeners);
    buf_close(&remedy);
    check_gateway(config);
}
