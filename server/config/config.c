#include "server/config/config.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

const struct config_row config_rows[] = {
#define SECTION(title) {.section = (title)},
#define EXPERIMENTAL_SECTION(title) {.section = (title), .tier = TIER_EXPERIMENTAL},
#define ROW(field_, key_, help_) \
    .key = (key_), .help = (help_), .offset = offsetof(struct config, field_)
#define RANGE(initial_, min_, max_) .initial = (initial_), .min = (min_), .max = (max_)
#define LISTENER(field_) .listener_offset = offsetof(struct config_listener, field_)
#define INT(field, key, initial, min, max, help) {ROW(field, key, help), RANGE(initial, min, max)},
#define TEXT(field, key, initial, help) {ROW(field, key, help), .text = (initial)},
#define LISTENER_INT(field, key, initial, min, max, help) \
    {ROW(field, key, help), RANGE(initial, min, max), LISTENER(field)},
#define LISTENER_TEXT(field, key, initial, help) \
    {ROW(field, key, help), .text = (initial), LISTENER(field)},
#include "server/config/config.def"
};
const size_t config_rows_count = sizeof config_rows / sizeof config_rows[0];

int64_t *config_number(struct config *config, const struct config_row *row)
{
    return (int64_t *)(void *)((char *)config + row->offset);
}

char **config_text(struct config *config, const struct config_row *row)
{
    return (char **)(void *)((char *)config + row->offset);
}

struct config_override *config_override(const struct config *config,
                                        const char *listener,
                                        const struct config_row *row)
{
    for (struct config_override *at = config->overrides; at != NULL; at = at->next) {
        if (at->row == row && strcasecmp(at->listener, listener) == 0) {
            return at;
        }
    }
    return NULL;
}

static char *copy_text(struct span text)
{
    char *copy = memory_alloc(text.len + 1);
    memcpy(copy, text.data, text.len);
    copy[text.len] = '\0';
    return copy;
}

void config_init(struct config *config)
{
    memset(config, 0, sizeof *config);
    for (size_t i = 0; i < config_rows_count; i++) {
        const struct config_row *row = &config_rows[i];
        if (row->section != NULL) {
            continue;
        }
        if (row->text != NULL) {
            *config_text(config, row) = copy_text(span_from_cstr(row->text));
        } else {
            *config_number(config, row) = row->initial;
        }
    }
}

void config_close(struct config *config)
{
    for (size_t i = 0; i < config_rows_count; i++) {
        if (config_rows[i].text != NULL) {
            free(*config_text(config, &config_rows[i]));
            *config_text(config, &config_rows[i]) = NULL;
        }
    }
    while (config->overrides != NULL) {
        struct config_override *override = config->overrides;
        config->overrides = override->next;
        free(override->text);
        free(override);
    }
    memset(&config->secrets, 0, sizeof config->secrets);
}

void config_error(struct buf *errors, const char *format, ...)
{
    char line[1024];
    va_list arguments;
    va_start(arguments, format);
    int len = vsnprintf(line, sizeof line - 1, format, arguments);
    va_end(arguments);

    /* vsnprintf() returns the length before truncation. */
    size_t used = min((size_t)max(len, 0), sizeof line - 2);
    line[used++] = '\n';
    buf_append(errors, line, used);
}

void config_item_error(struct buf *errors, const char *key, struct span item, const char *problem)
{
    enum { BYTES_SHOWN = 100 };
    size_t shown = min(item.len, BYTES_SHOWN);
    config_error(errors, "%s: \"%.*s\": %s", key, (int)shown, (const char *)item.data, problem);
}

static const struct config_row *find_row(struct span key)
{
    for (size_t i = 0; i < config_rows_count; i++) {
        if (config_rows[i].key != NULL && span_equal(key, span_from_cstr(config_rows[i].key))) {
            return &config_rows[i];
        }
    }
    return NULL;
}

/* Case-insensitive Levenshtein distance. */
static size_t edit_distance(struct span a, struct span b)
{
    size_t row[65];
    size_t width = sizeof row / sizeof row[0] - 1;
    if (a.len > width || b.len > width) {
        return SIZE_MAX;
    }

    /* After round i, row[j] is the distance between the first i bytes of [a] and the first j of
     * [b]. */
    for (size_t j = 0; j <= b.len; j++) {
        row[j] = j;
    }
    for (size_t i = 1; i <= a.len; i++) {
        size_t diagonal = row[0];
        row[0] = i;
        for (size_t j = 1; j <= b.len; j++) {
            bool is_same = tolower(a.data[i - 1]) == tolower(b.data[j - 1]);
            size_t by_replacing = is_same ? diagonal : diagonal + 1;
            size_t by_inserting_or_deleting = min(row[j], row[j - 1]) + 1;
            diagonal = row[j];
            row[j] = min(by_replacing, by_inserting_or_deleting);
        }
    }
    return row[b.len];
}

const char *config_nearest(struct span key)
{
    enum { DISTANCE_MAX = 6 };
    /* A suggestion may differ in about a third of the key. */
    size_t allowed = min(key.len / 3 + 1, DISTANCE_MAX);
    size_t best = SIZE_MAX;
    const char *nearest = NULL;
    for (size_t i = 0; i < config_rows_count; i++) {
        if (config_rows[i].key == NULL) {
            continue;
        }
        size_t distance = edit_distance(key, span_from_cstr(config_rows[i].key));
        if (distance <= allowed && distance < best) {
            best = distance;
            nearest = config_rows[i].key;
        }
    }
    return nearest;
}

static bool parse_number(const char *text, int64_t *out)
{
    char *end;
    errno = 0;
    *out = strtoll(text, &end, 10);
    bool is_whole_text = end != text && *end == '\0';
    bool has_leading_blank = isspace((unsigned char)text[0]); /* which strtoll() skips */
    return errno == 0 && is_whole_text && !has_leading_blank;
}

/* Strips "listener.name.<listener>." from [key], if present, and stores the name in lower case. */
static void cut_listener(struct span *key, char listener[ENDPOINT_NAME_BYTES])
{
    size_t from = strlen(CONFIG_LISTENER_PREFIX);
    if (key->len <= from || memcmp(key->data, CONFIG_LISTENER_PREFIX, from) != 0) {
        return;
    }
    const uint8_t *dot = memchr(key->data + from, '.', key->len - from);
    if (dot == NULL) {
        return;
    }

    /* A name that begins with a NUL byte would later look like no name at all. */
    size_t len = (size_t)(dot - key->data) - from;
    bool has_valid_len = len > 0 && len < ENDPOINT_NAME_BYTES;
    if (!has_valid_len || key->data[from] == '\0') {
        return;
    }
    for (size_t i = 0; i < len; i++) {
        listener[i] = (char)tolower(key->data[from + i]);
    }
    *key = span_of(dot + 1, key->len - from - len - 1);
}

const struct config_row *config_find_row(struct span key)
{
    char listener[ENDPOINT_NAME_BYTES];
    cut_listener(&key, listener);
    return find_row(key);
}

static bool check_number(const struct config_row *row,
                         const char *text,
                         int64_t *number,
                         const char *where,
                         struct buf *errors)
{
    if (!parse_number(text, number)) {
        config_error(errors, "%s: %s=%.60s: must be an integer", where, row->key, text);
        return false;
    }
    if (*number < row->min || *number > row->max) {
        config_error(errors, "%s: %s=%.60s: must be from %lld to %lld", where, row->key, text,
                     (long long)row->min, (long long)row->max);
        return false;
    }
    return true;
}

/* Takes ownership of [value.text]. */
static void store(struct config *config, struct config_override value)
{
    if (value.listener[0] != '\0') {
        struct config_override *override = config_override(config, value.listener, value.row);
        if (override == NULL) {
            override = memory_new(sizeof *override);
            override->next = config->overrides;
            config->overrides = override;
        }
        free(override->text);
        value.next = override->next;
        *override = value;
    } else if (value.row->text != NULL) {
        free(*config_text(config, value.row));
        *config_text(config, value.row) = value.text;
    } else {
        *config_number(config, value.row) = value.number;
        free(value.text);
    }
}

static void report_unknown_key(struct span key, const char *where, struct buf *errors)
{
    enum { BYTES_SHOWN = 100 };
    int shown = (int)min(key.len, BYTES_SHOWN);
    const char *nearest = config_nearest(key);
    if (nearest == NULL) {
        config_error(errors, "%s: unknown key \"%.*s\"", where, shown, (const char *)key.data);
    } else {
        config_error(errors, "%s: unknown key \"%.*s\"; did you mean %s?", where, shown,
                     (const char *)key.data, nearest);
    }
}

bool config_set(struct config *config,
                struct span key,
                struct span value,
                const char *where,
                struct buf *errors)
{
    struct config_override set = {0};
    cut_listener(&key, set.listener);
    const struct config_row *row = find_row(key);
    if (row == NULL) {
        report_unknown_key(key, where, errors);
        return false;
    }
    if (set.listener[0] != '\0' && row->listener_offset == 0) {
        config_error(errors, "%s: %s is the same for all listeners; set it without a prefix", where,
                     row->key);
        return false;
    }

    bool may_be_certificate = strncmp(row->key, "ssl.", strlen("ssl.")) == 0;
    size_t max_bytes = may_be_certificate ? CONFIG_SSL_VALUE_BYTES : CONFIG_VALUE_BYTES;
    if (value.len > max_bytes || memchr(value.data, '\0', value.len) != NULL) {
        config_error(errors, "%s: the value of %s is longer than %zu bytes or contains a NUL byte",
                     where, row->key, max_bytes);
        return false;
    }

    set.row = row;
    set.text = copy_text(value);
    bool is_number = row->text == NULL;
    if (is_number) {
        if (!check_number(row, set.text, &set.number, where, errors)) {
            free(set.text);
            return false;
        }
    }
    store(config, set);
    if (row->offset == offsetof(struct config, authorizer)) {
        config->has_authorizer_key = true;
    }
    return true;
}

enum { MINUTE_MS = 60 * 1000, DAY_MINUTES = 24 * 60, WEEK_MINUTES = 7 * DAY_MINUTES };

static int64_t retention_minutes(const struct config *config)
{
    bool is_set = config->offsets_retention_minutes > 0;
    return is_set ? config->offsets_retention_minutes : WEEK_MINUTES;
}

/* Offsets from an old backup would expire at once, so retention restarts at the end of the restore
 * date. */
static int64_t offsets_kept_until_ms(const struct config *config)
{
    if (config->cluster.restores == 0) {
        return 0;
    }
    return config->cluster.day_ms + (DAY_MINUTES + retention_minutes(config)) * MINUTE_MS;
}

struct coordinator_limits config_limits(const struct config *config)
{
    /* The ranges in config.def make the casts safe. */
    return (struct coordinator_limits){
        .initial_rebalance_delay_ms = (int32_t)config->initial_rebalance_delay_ms,
        .initial_rebalance_quiet_ms = (int32_t)config->initial_rebalance_quiet_ms,
        .session_timeout_min_ms = (int32_t)config->session_timeout_min_ms,
        .session_timeout_max_ms = (int32_t)config->session_timeout_max_ms,
        .rebalances_per_minute_max = (int32_t)config->rebalances_per_minute_max,
        .group_size_max = (int32_t)config->group_size_max,
        .offset_metadata_bytes_max = (int32_t)config->offset_metadata_bytes_max,
        .offsets_retention_ms = retention_minutes(config) * MINUTE_MS,
        .keeps_progress = config->offsets_retention_minutes == 0,
        .offsets_kept_until_ms = offsets_kept_until_ms(config),
        .unlisted_retention_ms = config->unlisted_retention_ms,
        .offsets_check_interval_ms = config->offsets_check_interval_ms,
        .groups_max = (int32_t)config->groups_max,
        .topics_max = (int32_t)config->topics_max,
        .partitions_max = config->partitions_max,
        .offsets_max = config->offsets_max,
        .percent_per_ip_max = (int32_t)config->percent_per_ip_max,
        .percent_per_user_max = (int32_t)config->percent_per_user_max,
        .groups_per_user_max = (int32_t)config->groups_per_user_max,
        .offsets_per_user_max = config->offsets_per_user_max,
        .offsets_per_ip_max = config->offsets_per_ip_max,
        .first_joins_per_user_max = (int32_t)config->first_joins_per_user_max,
        .state_bytes_max = config->state_bytes_max,
        .member_metadata_bytes_max = (int32_t)config->member_metadata_bytes_max,
        .consumer_metadata_bytes_max = config->consumer_metadata_bytes_max,
        .group_metadata_bytes_max = config->group_metadata_bytes_max,
        .consumer_session_timeout_ms = (int32_t)config->consumer_session_timeout_ms,
        .consumer_heartbeat_interval_ms = (int32_t)config->consumer_heartbeat_interval_ms,
        .consumer_session_min_ms = (int32_t)config->consumer_session_timeout_min_ms,
        .consumer_session_max_ms = (int32_t)config->consumer_session_timeout_max_ms,
        .consumer_heartbeat_min_ms = (int32_t)config->consumer_heartbeat_interval_min_ms,
        .consumer_heartbeat_max_ms = (int32_t)config->consumer_heartbeat_interval_max_ms,
        .consumer_group_size_max = (int32_t)config->consumer_group_size_max,
        .member_topics_max = (int32_t)config->member_topics_max,
        .member_partitions_max = (int32_t)config->member_partitions_max,
        .group_partitions_max = (int32_t)config->group_partitions_max,
        .balance_interval_ms = (int32_t)config->balance_interval_ms,
        .balance_percent = (int32_t)config->balance_percent,
        .backoff_max_ms = (int32_t)config->backoff_max_ms,
        .consumer_assignment_interval_ms = (int32_t)config->consumer_assignment_interval_ms,
        .worker_session_min_ms = (int32_t)config->worker_session_min_ms,
        .worker_append_linger_ms = (int32_t)config->worker_append_linger_ms,
        .consumer_assignors = {config->assignors[0], config->assignors[1]},
        .consumer_assignors_count = config->assignors_count,
        .rewind_policy = config->rewind_policy,
        .has_bootstrap_users = config->bootstrap_file[0] != '\0',
        /* Followers usually learn of a commit, and apply it, within two Raft heartbeats. */
        .propagation_ms = 2 * (int32_t)config->heartbeat_ms,
        .access = {.is_on = config->authorizer[0] != '\0',
                   .allows_uncovered = strcmp(config->allow_everyone, "true") == 0,
                   .super_users = config->super_users},
        .consumer_migration = config->migration,
        .election_timeout_ms = (int32_t)config->election_timeout_ms,
    };
}

bool config_is_secret(const struct config_row *row)
{
    return strstr(row->key, "password") != NULL || strcmp(row->key, "ssl.keystore.key") == 0;
}
