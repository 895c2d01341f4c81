#include "server/core/request/state_quota.h"

#include <inttypes.h>

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/request/coordinator_private.h"

static const char *const use_names[] = {"new", "metadata", "members", "assignments"};

/* A requested reservation. */
struct claim {
    enum state_quota_use use;
    struct span name; /* of the group or topic that grows */
    uint64_t account; /* of the same */
    uint64_t caller;  /* the requesting client */
    struct usage more;
};

/* The client's id and host, as they are logged. */
struct logged_client {
    const char *id;
    const char *host;
};

/* [req] is NULL for a write of the leader itself. */
static struct logged_client logged_client_of(struct coordinator *c, const struct request *req)
{
    if (req == NULL) {
        return (struct logged_client){"-", "-"};
    }
    return (struct logged_client){effect_text(&c->effects, req->client_id),
                                  effect_host(&c->effects, req->client_host)};
}

/* ---- Bytes ---- */

/* The limit plus the headroom of [use], which grows by one part with each value of the enum. */
static int64_t ceiling_of(int64_t limit, enum state_quota_use use)
{
    return limit + limit / LIMIT_STATE_RESERVE_PART * use;
}

/* An operator may have lowered the limit below what is stored. That excess does not count against
 * members, or no group could rebalance any more. */
static int64_t taken_from(int64_t limit, enum state_quota_use use, int64_t stored, int64_t members)
{
    if (use >= STATE_QUOTA_MEMBERS) {
        stored = min(stored, ceiling_of(limit, STATE_QUOTA_METADATA));
    }
    return stored + members;
}

static struct request_error check_state(struct coordinator *c,
                                        const struct request *req,
                                        const struct claim *claim)
{
    const struct state_totals *totals = state_totals(c->state);
    int64_t limit = c->limits.state_bytes_max;
    int64_t taken = taken_from(limit, claim->use, totals->stored_size, totals->members_size) +
                    c->reservations.total.stored_size;
    if (taken + claim->more.stored_size <= ceiling_of(limit, claim->use)) {
        return REQUEST_ERROR_NONE;
    }

    c->counters.limit_state_bytes++;
    struct logged_client client = logged_client_of(c, req);
    effects_log(&c->effects, EFFECT_WARN,
                "state_full limit=coordinator.max.state.bytes rejected=%s name=%s wanted=%" PRId64
                " taken=%" PRId64 " allowed=%" PRId64 " client_id=%s host=%s",
                use_names[claim->use], effect_text(&c->effects, claim->name),
                claim->more.stored_size, taken, ceiling_of(limit, claim->use), client.id,
                client.host);
    return (struct request_error){
        KAFKA_POLICY_VIOLATION,
        SPAN_LITERAL("The cluster's state is full: delete groups, offsets or "
                     "topics, or raise coordinator.max.state.bytes.")};
}

/* ---- Quotas ---- */

uint64_t state_quota_account(const struct coordinator *c, const struct request *req)
{
    if (req == NULL) {
        return 0;
    }
    bool limits_addresses = c->limits.percent_per_ip_max < 100 || c->limits.offsets_per_ip_max > 0;
    if (!limits_addresses && !principal_is_user(req->principal)) {
        return 0;
    }
    return principal_account(req->principal, req->client_host);
}

struct usage state_quota_of(const struct coordinator_limits *limits, uint64_t account)
{
    struct usage quota = {0};
    if (account == 0) {
        return quota;
    }

    int64_t percent =
        usage_is_user(account) ? limits->percent_per_user_max : limits->percent_per_ip_max;
    if (percent < 100) {
        quota.groups = (int32_t)limits_percent(limits->groups_max, percent);
        quota.topics = (int32_t)limits_percent(limits->topics_max, percent);
        quota.partitions = limits_percent(limits->partitions_max, percent);
        quota.stored_size = limits_percent(limits->state_bytes_max, percent);
    }
    if (usage_is_user(account) && limits->groups_per_user_max > 0) {
        quota.groups = limits->groups_per_user_max;
    }
    quota.offsets =
        usage_is_user(account) ? limits->offsets_per_user_max : limits->offsets_per_ip_max;
    return quota;
}

/* The resource of which an account wants too much. */
enum excess {
    EXCESS_NONE,
    EXCESS_GROUPS,
    EXCESS_TOPICS,
    EXCESS_PARTITIONS,
    EXCESS_OFFSETS,
    EXCESS_BYTES,
};

/* The setting that limits each resource for the whole cluster. */
static const char *const cluster_limits[] = {
    [EXCESS_GROUPS] = "coordinator.max.groups",
    [EXCESS_TOPICS] = "coordinator.max.topics",
    [EXCESS_PARTITIONS] = "coordinator.max.partitions",
    [EXCESS_OFFSETS] = "coordinator.max.offsets",
    [EXCESS_BYTES] = "coordinator.max.state.bytes",
};

/* A quota of 0 is unlimited. */
static bool exceeds(int64_t total, int64_t quota)
{
    return quota > 0 && total > quota;
}

static enum excess find_excess(const struct coordinator *c, const struct claim *claim)
{
    const struct usage *more = &claim->more;
    struct usage quota = state_quota_of(&c->limits, claim->account);
    struct usage used = state_usage(c->state, claim->account);
    /* The caller's writes in flight count too, so that they cannot exceed the quota together. */
    struct usage asked = usage_ledger_find(&c->reservations.by_account, claim->caller);
    usage_add(&asked, *more, 1);

    /* An account that is over one quota may still add resources of the other kinds. */
    if (more->groups > 0 && exceeds(used.groups + asked.groups, quota.groups)) {
        return EXCESS_GROUPS;
    }
    if (more->topics > 0 && exceeds(used.topics + asked.topics, quota.topics)) {
        return EXCESS_TOPICS;
    }
    if (more->partitions > 0 && exceeds(used.partitions + asked.partitions, quota.partitions)) {
        return EXCESS_PARTITIONS;
    }
    if (more->offsets > 0 && exceeds(used.offsets + asked.offsets, quota.offsets)) {
        return EXCESS_OFFSETS;
    }
    int64_t taken = taken_from(quota.stored_size, claim->use, used.stored_size, used.members_size);
    if (exceeds(taken + asked.stored_size, ceiling_of(quota.stored_size, claim->use))) {
        return EXCESS_BYTES;
    }
    return EXCESS_NONE;
}

/* The setting that an operator would have to raise, and the error message that says so. */
struct quota_setting {
    const char *key;
    const char *message;
};

#define QUOTA_SETTING(account, key)                                      \
    ((struct quota_setting){key, "The groups and topics of one " account \
                                 " exceed its quota: delete some, or raise " key "."})

static struct quota_setting setting_of(const struct coordinator *c,
                                       uint64_t account,
                                       enum excess excess)
{
    if (!usage_is_user(account)) {
        if (excess == EXCESS_OFFSETS) {
            return QUOTA_SETTING("address", "coordinator.max.offsets.per.ip");
        }
        return QUOTA_SETTING("address", "coordinator.max.percent.per.ip");
    }
    if (excess == EXCESS_GROUPS && c->limits.groups_per_user_max > 0) {
        return QUOTA_SETTING("user", "coordinator.max.groups.per.user");
    }
    if (excess == EXCESS_OFFSETS) {
        return QUOTA_SETTING("user", "coordinator.max.offsets.per.user");
    }
    return QUOTA_SETTING("user", "coordinator.max.percent.per.user");
}

static struct request_error check_quota(struct coordinator *c,
                                        const struct request *req,
                                        const struct claim *claim)
{
    if (claim->account == 0) {
        return REQUEST_ERROR_NONE;
    }
    enum excess excess = find_excess(c, claim);
    if (excess == EXCESS_NONE) {
        return REQUEST_ERROR_NONE;
    }

    if (usage_is_user(claim->account)) {
        c->counters.limit_per_user++;
    } else {
        c->counters.limit_per_ip++;
    }

    struct quota_setting setting = setting_of(c, claim->account, excess);
    struct logged_client client = logged_client_of(c, req);
    const char *user_key = "";
    const char *user = "";
    if (req != NULL && principal_is_user(req->principal)) {
        user_key = " user=";
        user = effect_text(&c->effects, req->principal->name);
    }
    effects_log(&c->effects, EFFECT_WARN,
                "state_quota_exceeded limit=%s of=%s name=%s client_id=%s host=%s%s%s", setting.key,
                cluster_limits[excess], effect_text(&c->effects, claim->name), client.id,
                client.host, user_key, user);
    return (struct request_error){KAFKA_POLICY_VIOLATION, span_from_cstr(setting.message)};
}

/* ---- Reservations ---- */

static struct request_error reserve(struct coordinator *c,
                                    struct request *req,
                                    const struct claim *claim)
{
    struct request_error failure = check_state(c, req, claim);
    if (failure.error == KAFKA_NONE) {
        failure = check_quota(c, req, claim);
    }
    if (failure.error == KAFKA_NONE && req != NULL) {
        reservation_add(&c->reservations, &req->reserved, claim->caller, claim->more);
    }
    return failure;
}

static struct request_error reserve_for_group(struct coordinator *c,
                                              struct request *req,
                                              enum state_quota_use use,
                                              struct span group,
                                              struct usage more)
{
    const struct group_slot *slot = state_group(c->state, group);
    struct claim claim = {
        .use = use, .name = group, .caller = state_quota_account(c, req), .more = more};
    claim.account = slot == NULL ? claim.caller : slot->committed->account;
    /* A commit reserves once per offset, but its new group is counted only the first time. */
    if (slot == NULL && req->reserved.usage.groups == 0) {
        claim.more.groups = 1;
        claim.more.stored_size += state_size_of_group(group);
    }
    if (claim.more.stored_size <= 0) {
        return REQUEST_ERROR_NONE;
    }
    return reserve(c, req, &claim);
}

struct request_error state_quota_reserve(struct coordinator *c,
                                         struct request *req,
                                         enum state_quota_use use,
                                         struct span group,
                                         int64_t size)
{
    return reserve_for_group(c, req, use, group, (struct usage){.stored_size = size});
}

struct request_error state_quota_reserve_offset(struct coordinator *c,
                                                struct request *req,
                                                enum state_quota_use use,
                                                struct span group,
                                                int64_t size)
{
    struct usage more = {.offsets = use == STATE_QUOTA_NEW ? 1 : 0, .stored_size = size};
    return reserve_for_group(c, req, use, group, more);
}

struct request_error state_quota_reserve_partitions(struct coordinator *c,
                                                    struct request *req,
                                                    struct span name,
                                                    int64_t partitions,
                                                    int64_t labels_size)
{
    const struct topic *topic = state_topic(c->state, name);
    struct claim claim = {
        .use = STATE_QUOTA_NEW, .name = name, .caller = state_quota_account(c, req)};
    if (topic == NULL) {
        claim.account = claim.caller;
        claim.more.topics = 1;
        claim.more.stored_size = state_size_of_topic(name, partitions);
    } else {
        claim.account = topic->creator;
        claim.more.stored_size = partitions * STATE_SIZE_PARTITION;
    }
    claim.more.partitions = partitions;
    claim.more.stored_size += labels_size;
    return reserve(c, req, &claim);
}

bool state_quota_fits_offsets(struct coordinator *c, struct span group, int64_t count)
{
    if (count == 0) {
        return true;
    }
    if ((int64_t)state_totals(c->state)->offsets + count > c->limits.offsets_max) {
        c->counters.limit_offsets++;
        return false;
    }
    struct usage more = {.offsets = count, .stored_size = count * state_size_of_offset(SPAN_EMPTY)};
    struct request_error failure = reserve_for_group(c, NULL, STATE_QUOTA_NEW, group, more);
    return failure.error == KAFKA_NONE;
}

void state_quota_force_reserve(struct coordinator *c, struct reservation *reservation, int64_t size)
{
    if (size > 0) {
        reservation_add(&c->reservations, reservation, 0, (struct usage){.stored_size = size});
    }
}
