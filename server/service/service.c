#include "server/service/service.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/config/config_reload.h"
#include "server/service/security_warnings.h"
#include "server/system/log/audit_log.h"
#include "server/system/log/log.h"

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
    if (errors->len == 0 && !server_has_descriptors(fresh, message, sizeof message)) {
        config_error(errors, "%s", message);
    }
}

static void log_errors(struct span lines)
{
    while (lines.len > 0) {
        size_t len = (size_t)((const uint8_t *)memchr(lines.data, '\n', lines.len) - lines.data);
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
        log_set_level(LOG_LEVEL_INFO); /* The operator gets an answer at any log.level. */
        config_reload_apply(service->config, &fresh);
        server_reload_limits(service->server);
        tls_listeners_reload(&service->server->tls);
        peer_security_apply(&service->peers);
        log_event(LOG_LEVEL_INFO, "reloaded");
        log_set_level(service->config->level);
    }
    audit_log_node("settings_reloaded", "file", service->config->file,
                   errors.len == 0 ? NULL : "They have a mistake, so nothing was changed.");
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
}
