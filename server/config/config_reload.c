#include "server/config/config_reload.h"

#include <string.h>

/* A key belongs here if the node looks at it anew for each decision, and if config_check() does not
 * compare it with a key that is missing here. */
static const char *const reloadable[] = {
    "max.connections",
    "max.connections.per.ip",
    "shutdown.timeout.ms",
    "shutdown.linger.ms",
    "metrics.max.groups",
    "metrics.max.partitions",
    "group.initial.rebalance.delay.ms",
    "group.initial.rebalance.quiet.ms",
    "group.max.size",
    "group.consumer.max.size",
    "group.balance.interval.ms",
    "group.balance.max.percent",
    "coordinator.max.groups",
    "offsets.rewind.policy",
    "offsets.retention.minutes",
    "coordinator.max.offsets",
    "coordinator.max.topics",
    "coordinator.max.partitions",
    "coordinator.max.state.bytes",
    "log.level",
};

bool config_reload_allows(const struct config_row *row)
{
    for (size_t i = 0; i < sizeof reloadable / sizeof reloadable[0]; i++) {
        if (strcmp(row->key, reloadable[i]) == 0) {
            return true;
        }
    }
    return false;
}

static bool differs(struct config *a, struct config *b, const struct config_row *row)
{
    if (row->text == NULL) {
        return *config_number(a, row) != *config_number(b, row);
    }
    if (config_text(a, row) == &a->peer_secret_file) {
        return !span_equal(span_of(a->secret, a->secret_len), span_of(b->secret, b->secret_len));
    }
    return strcmp(*config_text(a, row), *config_text(b, row)) != 0;
}

static void take(struct config *config, struct config *fresh, const struct config_row *row)
{
    if (row->text == NULL) {
        int64_t *number = config_number(config, row);
        log_event(LOG_LEVEL_INFO, "setting_changed key=%s from=%lld to=%lld", row->key,
                  (long long)*number, (long long)*config_number(fresh, row));
        *number = *config_number(fresh, row);
        return;
    }
    char *before = *config_text(config, row);
    *config_text(config, row) = *config_text(fresh, row);
    *config_text(fresh, row) = before;
    log_event(LOG_LEVEL_INFO, "setting_changed key=%s from=%s to=%s", row->key, before,
              *config_text(config, row));
}

void config_reload_take(struct config *config, struct config *fresh)
{
    for (size_t i = 0; i < config_rows_count; i++) {
        const struct config_row *row = &config_rows[i];
        if (row->section != NULL || !differs(config, fresh, row)) {
            continue;
        }
        if (config_reload_allows(row)) {
            take(config, fresh, row);
        } else {
            log_event(LOG_LEVEL_WARN, "setting_needs_restart key=%s", row->key);
        }
    }
    config->level = fresh->level;
    config->refuses_rewinds = fresh->refuses_rewinds;
}
