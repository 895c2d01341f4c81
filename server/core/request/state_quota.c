#include "server/core/request/state_quota.h"

#include <inttypes.h>

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/containers/hash.h"
#include "server/core/request/coordinator_private.h"

static const char *const use_names[] = {"new", "metadata", "members", "assignments"};

/* A requested reservation. */
struct claim {
    enum state_quota_use use;
    struct span name; /* of the group or topic that grows */
    uint64_t creator; /* of the same */
    uint64_t caller;  /* the requesting client */
    struct usage more;
};

/* ---- Bytes ---- */

static int64_t ceiling_of(int64_t limit, enum state_quota_use use)
{
    return limit + limit / LIMIT_STATE_RESERVE_PART * use;
}

/* An operator may have lowered the limit below what is stored. That excess does not count against
 * members, or no group could rebalance any more. */
static int64_t taken_from(int64_t limit, enum state_quota_use use, int64_t stored, int64_t members)
{
    int64_t max = use >= STATE_QUOTA_MEMBERS ? ceiling_of(limit, STATE_QUOTA_METADATA) : INT64_MAX;
    return min(stored, max) + members;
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
    effects_log(&c->effects, EFFECT_WARN,
                "state_full limit=coordinator.max.state.bytes rejected=%s name=%s wanted=%" PRId64
                " taken=%" PRId64 " allowed=%" PRId64 " client_id=%s host=%s",
                use_names[claim->use], effect_text(&c->effects, claim->name),
                claim->more.stored_size, taken, ceiling_of(limit, claim->use),
                req == NULL ? "-" : effect_text(&c->effects, req->client_id),
                req == NULL ? "-" : effect_host(&c->effects, req->client_host));
    return (struct request_error){
        KAFKA_POLICY_VIOLATION,
        SPAN_LITERAL("The cluster's state is full: delete groups, offsets or "
                     "topics, or raise coordinator.max.state.bytes.")};
}

/* ---- Quotas ---- */

uint64_t state_quota_creator(const struct coordinator *c, const struct request *req)
{
    if (req != NULL && principal_is_user(req->principal)) {
        return hash_of_span(req->principal->name) << 2 | 2;
    }
    bool is_counted =
        req != NULL && (c->limits.percent_per_ip_max < 100 || c->limits.offsets_per_ip_max > 0);
    return is_counted ? hash_of_span(req->client_host) | 1 : 0;
}

static bool is_user(uint64_t creator)
{
    return creator != 0 && creator % 2 == 0;
}

struct usage state_quota_of(const struct coordinator_limits *limits, uint64_t creator)
{
    int64_t percent = is_user(creator) ? limits->percent_per_user_max : limits->percent_per_ip_max;
    struct usage quota = {0};
    if (creator != 0 && percent < 100) {
        quota.groups = (int32_t)limits_percent(limits->groups_max, percent);
        quota.topics = (int32_t)limits_percent(limits->topics_max, percent);
        quota.partitions = limits_percent(limits->partitions_max, percent);
        quota.stored_size = limits_percent(limits->state_bytes_max, percent);
    }
    if (is_user(creator) && limits->groups_per_user_max > 0) {
        quota.groups = limits->groups_per_user_max;
    }
    if (creator != 0) {
        quota.offsets =
            is_user(creator) ? limits->offsets_per_user_max : limits->offsets_per_ip_max;
    }
    return quota;
}

/* Returns the configuration key of the exceeded limit, or NULL. */
static const char *find_excess(const struct coordinator *c, const struct claim *claim)
{
    const struct usage *more = &claim->more;
    struct usage quota = state_quota_of(&c->limits, claim->creator);
    struct usage used = state_usage(c->state, claim->creator);
    struct usage asked = usage_ledger_find(&c->reservations.by_creator, claim->caller);
    usage_add(&asked, *more, 1);
    if (more->groups > 0 && quota.groups > 0 && used.groups + asked.groups > quota.groups) {
        return "coordinator.max.groups";
    }
    if (more->topics > 0 && quota.topics > 0 && used.topics + asked.topics > quota.topics) {
        return "coordinator.max.topics";
    }
    if (more->partitions > 0 && quota.partitions > 0 &&
        used.partitions + asked.partitions > quota.partitions) {
        return "coordinator.max.partitions";
    }
    if (more->offsets > 0 && quota.offsets > 0 && used.offsets + asked.offsets > quota.offsets) {
        return "coordinator.max.offsets";
    }
    int64_t bytes = quota.stored_size;
    int64_t taken = taken_from(bytes, claim->use, used.stored_size, used.members_size);
    bool fits = bytes == 0 || taken + asked.stored_size <= ceiling_of(bytes, claim->use);
    return fits ? NULL : "coordinator.max.state.bytes";
}

#define EXCESS(creator, key)                                                 \
    {                                                                        \
        key, "The groups and topics that one " creator                       \
             " has created exceed its quota: delete some, or raise " key "." \
    }

static struct request_error check_quota(struct coordinator *c,
                                        const struct request *req,
                                        const struct claim *claim)
{
    static const struct excess {
        const char *key;
        const char *text;
    } of_address = EXCESS("address", "coordinator.max.percent.per.ip"),
      of_address_offsets = EXCESS("address", "coordinator.max.offsets.per.ip"),
      of_user = EXCESS("user", "coordinator.max.percent.per.user"),
      of_groups = EXCESS("user", "coordinator.max.groups.per.user"),
      of_offsets = EXCESS("user", "coordinator.max.offsets.per.user");
    const char *limit = claim->creator != 0 ? find_excess(c, claim) : NULL;
    if (limit == NULL) {
        return REQUEST_ERROR_NONE;
    }
    bool is_groups =
        c->limits.groups_per_user_max > 0 && strcmp(limit, "coordinator.max.groups") == 0;
    bool is_offsets = strcmp(limit, "coordinator.max.offsets") == 0;
    const struct excess *excess = !is_user(claim->creator)
                                      ? (is_offsets ? &of_address_offsets : &of_address)
                                  : is_groups  ? &of_groups
                                  : is_offsets ? &of_offsets
                                               : &of_user;
    ++*(is_user(claim->creator) ? &c->counters.limit_per_user : &c->counters.limit_per_ip);
    bool has_user = req != NULL && principal_is_user(req->principal);
    effects_log(&c->effects, EFFECT_WARN,
                "state_quota_exceeded limit=%s of=%s name=%s client_id=%s host=%s%s%s", excess->key,
                limit, effect_text(&c->effects, claim->name),
                req == NULL ? "-" : effect_text(&c->effects, req->client_id),
                req == NULL ? "-" : effect_host(&c->effects, req->client_host),
                has_user ? " user=" : "",
                has_user ? effect_text(&c->effects, req->principal->name) : "");
    return (struct request_error){KAFKA_POLICY_VIOLATION, span_from_cstr(excess->text)};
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
        .use = use, .name = group, .caller = state_quota_creator(c, req), .more = more};
    claim.creator = slot == NULL ? claim.caller : slot->committed->creator;
    if (slot == NULL && req->reserved.usage.groups == 0) {
        claim.more.groups = 1;
        claim.more.stored_size += state_size_of_group(group);
    }
    return claim.more.stored_size <= 0 ? REQUEST_ERROR_NONE : reserve(c, req, &claim);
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
    struct usage more = {.offsets = use == STATE_QUOTA_NEW, .stored_size = size};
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
        .use = STATE_QUOTA_NEW, .name = name, .caller = state_quota_creator(c, req)};
    claim.creator = topic == NULL ? claim.caller : topic->creator;
    claim.more.topics = topic == NULL;
    claim.more.partitions = partitions;
    claim.more.stored_size =
        topic == NULL ? state_size_of_topic(name, partitions) : partitions * STATE_SIZE_PARTITION;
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
    return reserve_for_group(c, NULL, STATE_QUOTA_NEW, group, more).error == KAFKA_NONE;
}

void state_quota_force_reserve(struct coordinator *c, struct reservation *reservation, int64_t size)
{
    if (size > 0) {
        reservation_add(&c->reservations, reservation, 0, (struct usage){.stored_size = size});
    }
}
