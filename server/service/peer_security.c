#include "server/service/peer_security.h"

#include <sys/stat.h>

#include "server/config/config_reload.h"
#include "server/system/log/audit_log.h"
#include "server/system/log/log.h"

void peer_security_apply(struct peer_security *security)
{
    if (security->server == NULL) {
        return;
    }
    const struct config *config = security->config;
    struct raftlog_security params = config_secrets_to_security(&config->secrets);
    params.mode = config->peer_tls_mode;
    params.tls = &security->tls.table;
    params.has_certificate = config->listener[CONFIG_LISTENER_PEERS].has_tls;
    raftlog_set_security(security->server->driver.log, &params);
}

static void reload_secrets(struct peer_security *security)
{
    struct config_secrets secrets;
    struct buf errors = BUF_EMPTY;
    struct stat status;
    if (stat(security->config->peer_secret_file, &status) == 0 && !S_ISREG(status.st_mode)) {
        return; /* a pipe cannot be read again */
    }
    config_secrets_read(&secrets, security->config->peer_secret_file, &errors);
    if (errors.len == 0) {
        if (config_reload_apply_secrets(security->config, &secrets)) {
            peer_security_apply(security);
        }
    } else if (!span_equal(buf_span(&errors), buf_span(&security->last_error))) {
        struct log_sentence reason;
        audit_log_node("peer_secrets_loaded", "file", security->config->peer_secret_file,
                       "The file is invalid. The previous secrets remain in use.");
        log_event(LOG_LEVEL_ERROR,
                  "peer_secrets_rejected reason=\"%s\" effect=\"the previous secrets remain in "
                  "use\"",
                  log_sentence(&reason, span_of(errors.data, errors.len - 1)));
    }
    buf_close(&security->last_error);
    security->last_error = errors;
}

static void schedule_reload(struct peer_security *security)
{
    int64_t now_ms = (int64_t)uv_now(&security->server->loop);
    alarm_schedule(&security->alarm, now_ms + security->config->ssl_check_ms);
}

static void on_alarm(void *ctx)
{
    struct peer_security *security = ctx;
    if (security->server->stop_phase == STOP_RUNNING) {
        reload_secrets(security);
        schedule_reload(security);
    }
}

void peer_security_init(struct peer_security *security,
                        struct server *server,
                        struct config *config)
{
    *security = (struct peer_security){.server = NULL};
    if (config->peers_count == 1) {
        return;
    }
    security->server = server;
    security->config = config;
    audit_log_node("peer_secrets_loaded", "file", config->peer_secret_file, NULL);
    tls_peers_init(&security->tls, &server->loop, &server->tls.listener[CONFIG_LISTENER_PEERS]);
    alarm_init(&security->alarm, &server->loop, on_alarm, security);
    peer_security_apply(security);
    schedule_reload(security);
}

void peer_security_close(struct peer_security *security)
{
    if (security->server != NULL) {
        alarm_close(&security->alarm);
        tls_peers_close(&security->tls);
        buf_close(&security->last_error);
    }
}
