/* The keys that begin with "group." or "offsets.". */
#include <string.h>

#include "server/config/config_check.h"

/* ---- Times ---- */

/* A leader that was just deposed may still respond to heartbeats for a while. Its successor grants
 * every member a full session, which must be much longer than that. */
static void check_session(const struct config *config,
                          const char *key,
                          int64_t session_ms,
                          struct buf *errors)
{
    if (session_ms < 4 * config->election_timeout_ms) {
        config_error(errors, "%s: %lld must be at least four times raft.election.timeout.ms (%lld)",
                     key, (long long)session_ms, (long long)config->election_timeout_ms);
    }
}

/* [name]: the key without "group.consumer.". Two more keys set its lowest and its highest value. */
static void check_bounds(const char *name,
                         int64_t value,
                         int64_t min,
                         int64_t max,
                         struct buf *errors)
{
    if (value < min || value > max) {
        config_error(errors,
                     "group.consumer.%s: %lld must be from %lld to %lld; group.consumer.min.%s and "
                     "group.consumer.max.%s set this range",
                     name, (long long)value, (long long)min, (long long)max, name, name);
    }
}

static void check_times(const struct config *config, struct buf *errors)
{
    check_session(config, "group.min.session.timeout.ms", config->session_timeout_min_ms, errors);
    if (config->session_timeout_min_ms > config->session_timeout_max_ms) {
        config_error(errors,
                     "group.min.session.timeout.ms: must be at most group.max.session.timeout.ms");
    }
    check_session(config, "group.consumer.session.timeout.ms", config->consumer_session_timeout_ms,
                  errors);
    if (config->consumer_heartbeat_interval_ms >= config->consumer_session_timeout_ms) {
        config_error(errors,
                     "group.consumer.heartbeat.interval.ms: must be less than "
                     "group.consumer.session.timeout.ms");
    }
    check_bounds("session.timeout.ms", config->consumer_session_timeout_ms,
                 config->consumer_session_timeout_min_ms, config->consumer_session_timeout_max_ms,
                 errors);
    check_bounds("heartbeat.interval.ms", config->consumer_heartbeat_interval_ms,
                 config->consumer_heartbeat_interval_min_ms,
                 config->consumer_heartbeat_interval_max_ms, errors);
}

/* ---- Assignors and migration ---- */

/* A string constant that equals [name], or NULL if there is no such assignor. */
static const char *find_assignor(struct span name)
{
    static const char *const names[] = {"uniform", "range"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (span_compare(name, span_from_cstr(names[i])) == 0) {
            return names[i];
        }
    }
    return NULL;
}

static bool has_assignor(const struct config *config, const char *name)
{
    for (int32_t i = 0; i < config->assignors_count; i++) {
        if (config->assignors[i] == name) {
            return true;
        }
    }
    return false;
}

static void check_assignors(struct config *config, struct buf *errors)
{
    static const char key[] = "group.consumer.assignors";
    struct span list = span_from_cstr(config->consumer_assignors);
    struct span item;
    config->assignors_count = 0;
    while (endpoint_next_item(&list, &item)) {
        const char *name = find_assignor(item);
        if (name == NULL || has_assignor(config, name)) {
            config_item_error(errors, key, item,
                              name == NULL ? "unknown assignor; must be uniform or range"
                                           : "this assignor is listed twice");
            return;
        }
        config->assignors[config->assignors_count++] = name;
    }
    if (config->assignors_count == 0) {
        config_error(errors, "%s: the value is empty; expected uniform, range or both", key);
    }
}

static void check_migration(struct config *config, struct buf *errors)
{
    static const struct {
        const char *name;
        int32_t bits;
    } policies[] = {
        {"bidirectional", MIGRATION_UPGRADE | MIGRATION_DOWNGRADE},
        {"upgrade", MIGRATION_UPGRADE},
        {"downgrade", MIGRATION_DOWNGRADE},
        {"disabled", MIGRATION_DISABLED},
    };
    for (size_t i = 0; i < sizeof policies / sizeof policies[0]; i++) {
        if (strcmp(config->consumer_migration_policy, policies[i].name) == 0) {
            config->migration = policies[i].bits;
            return;
        }
    }
    config_error(errors,
                 "group.consumer.migration.policy: \"%.40s\": must be bidirectional, upgrade, "
                 "downgrade or disabled",
                 config->consumer_migration_policy);
}

static void check_rewinds(struct config *config, struct buf *errors)
{
    const char *policy = config->offsets_rewind_policy;
    if (strcmp(policy, "ignore") == 0) {
        config->rewind_policy = REWIND_IGNORE;
    } else if (strcmp(policy, "allow") == 0) {
        config->rewind_policy = REWIND_ALLOW;
    } else if (strcmp(policy, "reject") == 0) {
        config->rewind_policy = REWIND_REJECT;
    } else {
        config_error(errors, "offsets.rewind.policy: \"%.40s\": must be ignore, allow or reject",
                     policy);
    }
}

void config_groups_check(struct config *config, struct buf *errors)
{
    check_times(config, errors);
    if (config->member_metadata_bytes_max > config->group_metadata_bytes_max) {
        config_error(errors,
                     "group.max.member.metadata.bytes: must be at most group.max.metadata.bytes");
    }
    check_assignors(config, errors);
    check_migration(config, errors);
    check_rewinds(config, errors);
}
