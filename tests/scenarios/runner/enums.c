#include "tests/scenarios/runner/enums.h"

#include <string.h>

#include "rpc/kafka/errors.h"
#include "server/core/group/runtime/rebalance_cause.h"
#include "server/core/state/consumer/consumer_group.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/group_seek.h"
#include "server/core/state/group/group_start.h"
#include "server/core/state/group/position.h"
#include "server/core/state/security/acl.h"
#include "server/core/state/topic/lineage.h"

/* The range of all named values. Kafka's error codes span it. */
enum { VALUE_MIN = -1, VALUE_MAX = 255 };

#define NAME_IN(names, value) \
    ((size_t)(value) < sizeof(names) / sizeof(names)[0] ? (names)[value] : NULL)

static const char *error(int value)
{
    const char *name = kafka_error_name(value);
    return strcmp(name, "UNLISTED") == 0 ? NULL : name;
}

static const char *cause(int value)
{
    if (value < 0 || value >= CAUSES) {
        return NULL;
    }
    return rebalance_cause_name((enum rebalance_cause)value);
}

static const char *position_kind(int value)
{
    if (value < 0 || value >= POSITION_KINDS) {
        return NULL;
    }
    return position_kind_name((enum position_kind)value);
}

static const char *start(int value)
{
    if (value < 0 || value >= GROUP_STARTS) {
        return NULL;
    }
    return group_start_name((enum group_start)value);
}

static const char *shard_state(int value)
{
    if (value < 0 || value > SHARD_RETIRED) {
        return NULL;
    }
    return lineage_state_name((enum shard_state)value);
}

static const char *seek_status(int value)
{
    static const char *const names[] = {
        [SEEK_WAITING] = "waiting", [SEEK_DONE] = "done",         [SEEK_CANCELLED] = "cancelled",
        [SEEK_EXPIRED] = "expired", [SEEK_REJECTED] = "rejected", [SEEK_OUTDATED] = "outdated",
    };
    return NAME_IN(names, value);
}

static const char *member_state(int value)
{
    static const char *const names[] = {
        [CONSUMER_STABLE] = "stable",
        [CONSUMER_UNREVOKED] = "unrevoked",
        [CONSUMER_UNRELEASED] = "unreleased",
        [CONSUMER_FENCED] = "fenced",
    };
    return NAME_IN(names, value);
}

static const char *member_type(int value)
{
    static const char *const names[] = {"classic", "consumer"};
    return NAME_IN(names, value);
}

static const char *policy_kind(int value)
{
    static const char *const names[] = {
        [POLICY_SETTING] = "setting", [POLICY_PAUSE] = "pause", [POLICY_PIN] = "pin",
        [POLICY_DRAIN] = "drain",     [POLICY_SEEK] = "seek",
    };
    return NAME_IN(names, value);
}

static const char *rewind_policy(int value)
{
    static const char *const names[] = {
        [REWIND_IGNORE] = "ignore",
        [REWIND_ALLOW] = "allow",
        [REWIND_REJECT] = "reject",
    };
    return NAME_IN(names, value);
}

static const char *migration_policy(int value)
{
    static const char *const names[] = {
        [MIGRATION_DISABLED] = "disabled",
        [MIGRATION_UPGRADE] = "upgrade",
        [MIGRATION_DOWNGRADE] = "downgrade",
        [MIGRATION_UPGRADE | MIGRATION_DOWNGRADE] = "bidirectional",
    };
    return NAME_IN(names, value);
}

static const char *setting(int value)
{
    static const char *const names[] = {
#define SETTING(id, name, ...) name,
#include "server/core/state/group/group_settings.def"
#undef SETTING
    };
    return NAME_IN(names, value);
}

static const char *acl_resource(int value)
{
    return acl_value_name(ACL_FIELD_RESOURCE, value);
}

static const char *acl_pattern(int value)
{
    return acl_value_name(ACL_FIELD_PATTERN, value);
}

static const char *acl_operation(int value)
{
    return acl_value_name(ACL_FIELD_OPERATION, value);
}

static const char *acl_permission(int value)
{
    return acl_value_name(ACL_FIELD_PERMISSION, value);
}

static const struct {
    const char *schema; /* NULL: any */
    const char *field;
    const char *(*name_of)(int value);
} fields[] = {
    {NULL, "error_code", error},
    {NULL, "cause", cause},
    {NULL, "pending_cause", cause},
    {NULL, "member_type", member_type},
    {NULL, "rewind_policy", rewind_policy},
    {NULL, "resource_type", acl_resource},
    {NULL, "pattern_type", acl_pattern},
    {NULL, "operation", acl_operation},
    {NULL, "permission_type", acl_permission},
    {"config", "group.consumer.migration.policy", migration_policy},
    {"config", "offsets.rewind.policy", rewind_policy},
    {"group_policy_request", "kind", policy_kind},
    {"group_policy_request_setting", "key", setting},
    {"group_seek_response", "status", seek_status},
    {"offset_sync_request", "start", start},
    {"policy_rule", "kind", policy_kind},
    {"record_consumer_current", "state", member_state},
    {"record_group_start", "at", start},
    {"record_worker_offset", "text_kind", position_kind},
    {"seek_shard", "kind", position_kind},
    {"seek_shard", "previous_kind", position_kind},
    {"seek_state", "status", seek_status},
    {"shard_describe_response_shard", "state", shard_state},
    {"shard_holders_response", "state", shard_state},
    {"group_start_request", "at", start},
};

const char *enums_name(const char *schema, const char *field, int64_t value)
{
    if (value < VALUE_MIN || value > VALUE_MAX) {
        return NULL;
    }
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        if (strcmp(fields[i].field, field) != 0) {
            continue;
        }
        if (fields[i].schema == NULL || strcmp(fields[i].schema, schema) == 0) {
            return fields[i].name_of((int)value);
        }
    }
    return NULL;
}

bool enums_value(const char *schema, const char *field, struct span name, int64_t *value)
{
    for (int candidate = VALUE_MIN; candidate <= VALUE_MAX; candidate++) {
        const char *known = enums_name(schema, field, candidate);
        if (known != NULL && span_equal(name, span_from_cstr(known))) {
            *value = candidate;
            return true;
        }
    }
    return false;
}
