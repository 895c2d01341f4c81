#include "server/service/service.h"

#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/config/config.h"
#include "server/config/config_reload.h"
#include "server/descriptors.h"
#include "server/system/log/audit_log.h"
#include "server/system/log/log.h"

static void add(struct buf *list, const char *separator, const char *text)
{
    if (list->len > 0) {
        buf_append(list, separator, strlen(separator));
    }
    buf_append(list, text, strlen(text));
}

/* Returns NULL if the listener has both TLS and a login. */
static const char *missing_protection(const struct config_listener *listener)
{
    if (!listener->has_tls) {
        return listener->has_sasl ? "(no TLS)" : "(no TLS, no login)";
    }
    bool has_login = listener->has_sasl || strcasecmp(listener->ssl_client_auth, "required") == 0;
    return has_login ? NULL : "(no login)";
}

static void add_listener(struct buf *list,
                         const struct config_listener *listener,
                         const struct endpoint *at)
{
    if (listener->name == NULL || endpoint_is_loopback(at)) {
        return;
    }
    const char *missing = missing_protection(listener);
    if (missing != NULL) {
        add(list, ", ", listener->name);
        add(list, " ", missing);
    }
}

static void warn_of_gateway(const char *effect, const char *hint)
{
    log_event(LOG_LEVEL_WARN, "gateway_not_secured effect=\"%s\" advice=\"%s\"", effect, hint);
}

static void check_gateway(const struct config *config)
{
    const struct config_listener *kafka = &config->listener[CONFIG_LISTENER_KAFKA];
    bool clients_use_tls = false;
    for (size_t i = 0; i < config->listeners_count; i++) {
        if (config->gateway.ports[i].count > 0 && config->listener[i].has_tls) {
            clients_use_tls = true;
        }
    }
    const char *wider = config_gateway_wider_access(config);
    if (wider != NULL) {
        warn_of_gateway(wider, "change this, and remove gateway.allow.wider.access");
    }
    bool relays_logins_in_clear = kafka->has_sasl && !kafka->has_tls;
    if (clients_use_tls && relays_logins_in_clear) {
        warn_of_gateway(
            "passwords and tokens that clients send with TLS are forwarded to Kafka "
            "without it",
            "set gateway.security.protocol=SASL_SSL");
    }
}

/* Startup warnings about listeners that are reachable from the network without TLS or
 * authentication.
 *
 * Logs one line for all such listeners, and one for each way in which a gateway is less secure than
 * its Kafka cluster. */
static void security_warnings_log(const struct config *config)
{
    struct buf listeners = BUF_EMPTY;
    struct buf hint = BUF_EMPTY;
    for (size_t i = 0; i < config->listeners_count; i++) {
        add_listener(&listeners, &config->listener[i], &config->bound[i].at);
    }
    add_listener(&listeners, &config->listener[CONFIG_LISTENER_ADMIN], &config->admin);
    add_listener(&listeners, &config->listener[CONFIG_LISTENER_WORKERS], &config->workers);
    if (listeners.len > 0) {
        add(&hint, "", "use SASL_SSL for each (see the security guide), or bind it to 127.0.0.1");
    }

    bool has_plain_peers = config->peers_count > 1 && config->peer_tls_mode == RAFTLOG_TLS_ACCEPT;
    if (has_plain_peers && !endpoint_is_loopback(&config->peer_at)) {
        add(&listeners, ", ", "peers (no TLS)");
        add(&hint, "; ", "set peer.tls=prefer");
    }
    if (listeners.len > 0) {
        log_event(LOG_LEVEL_WARN,
                  "not_secured listeners=\"%.*s\" effect=\"other machines can read or change the "
                  "cluster's data\" advice=\"%.*s\"",
                  (int)listeners.len, (const char *)listeners.data, (int)hint.len,
                  (const char *)hint.data);
    }
    buf_close(&listeners);
    buf_close(&hint);
    check_gateway(config);
}

static void read_again(const struct config *config, struct config *fresh, struct buf *errors)
{
    /* A pipe would block the loop, or seem to be an empty file. */
    const char *files[] = {config->file, config->peer_secret_file};
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        struct stat status;
        if (stat(files[i], &status) == 0 && S_ISFIFO(status.st_mode)) {
            config_error(errors, "%s is a pipe, which cannot be read again", files[i]);
            return;
        }
    }
    char message[400];
    config_load(fresh, config->argc, config->argv, (const char *const *)environ, errors);
    config_check(fresh, errors);
    if (errors->len == 0 && !descriptors_check(fresh, message, sizeof message)) {
        config_error(errors, "%s", message);
    }
}

static void log_errors(struct span lines)
{
    while (lines.len > 0) {
        const uint8_t *newline = memchr(lines.data, '\n', lines.len); /* every error ends in one */
        size_t len = (size_t)(newline - lines.data);
        struct log_sentence reason;
        log_event(LOG_LEVEL_ERROR, "reload_rejected reason=\"%s\" effect=\"nothing was changed\"",
                  log_sentence(&reason, span_of(lines.data, len)));
        lines = span_of(lines.data + len + 1, lines.len - len - 1);
    }
}

static void reload(void *ctx)
{
    struct service *service = ctx;
    struct config fresh;
    struct buf errors = BUF_EMPTY;
    config_init(&fresh);
    read_again(service->config, &fresh, &errors);
    if (errors.len == 0) {
        log_set_level(LOG_LEVEL_INFO); /* The operator gets a response at any log.level. */
        config_reload_apply(service->config, &fresh);
        server_reload_limits(service->server);
        tls_listeners_reload(&service->server->tls);
        peer_security_apply(&service->peers);
        log_event(LOG_LEVEL_INFO, "reloaded");
        log_set_level(service->config->level);
    }
    audit_log_node("settings_reloaded", "file", service->config->file,
                   errors.len == 0 ? NULL : "The configuration is invalid. Nothing was changed.");
    log_errors(buf_span(&errors));
    buf_close(&errors);
    config_close(&fresh);
}

static void end(void *ctx)
{
    struct service *service = ctx;
    systemd_notify_close(&service->notify);
    peer_security_close(&service->peers);
}

void service_init(struct service *service, struct server *server, struct config *config)
{
    service->server = server;
    service->config = config;
    server->service = (struct server_service){reload, end, service};
    systemd_notify_init(&service->notify, server);
    peer_security_init(&service->peers, server, config);
    security_warnings_log(config);
    const char *effect = config_loopback_warning(config);
    if (effect != NULL) {
        log_event(LOG_LEVEL_WARN, "loopback_only effect=\"%s\" advice=\"%s\"", effect,
                  CONFIG_LOOPBACK_HINT);
    }
}
