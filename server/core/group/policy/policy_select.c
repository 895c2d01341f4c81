/* Resolves the names in a GroupPolicy request to rules. */
#include <stdlib.h>

#include "rpc/base/minmax.h"
#include "rpc/kafka/client_host.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/policy/policy_request.h"
#include "server/core/group/runtime/member_principal.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/request/authorize.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/group_routes.h"
#include "server/core/state/topic/shard_names.h"

struct selection {
    struct coordinator *c;
    struct request *req;
    const struct group_policy_request *request;
    const struct group_slot *slot;
    struct policy_rule common; /* the fields that all rules share */
    struct policy_rule *rules;
    int32_t count;
};

static void reserve(struct selection *s, int32_t count)
{
    s->rules = arena_alloc_raw(&s->c->effects.arena, (size_t)(count + 1) * sizeof *s->rules);
}

static void add(struct selection *s, uint64_t subject, int32_t partition)
{
    s->common.subject = subject;
    s->common.partition = partition;
    s->rules[s->count++] = s->common;
}

static void sort_unique(struct selection *s)
{
    int32_t kept = 0;
    qsort(s->rules, (size_t)s->count, sizeof *s->rules, group_policy_compare);
    for (int32_t i = 0; i < s->count; i++) {
        if (kept == 0 || group_policy_compare(&s->rules[kept - 1], &s->rules[i]) != 0) {
            s->rules[kept++] = s->rules[i];
        }
    }
    s->count = kept;
}

/* The name is not quoted, because it may be a worker's secret. */
static struct request_error no_member(void)
{
    return (struct request_error){
        KAFKA_RESOURCE_NOT_FOUND,
        SPAN_LITERAL("The group has no such member. rosterctl group "
                     "members -o wide lists their names, ids and hosts.")};
}

/* The value that a setting has once the request is applied. */
static int32_t value_after(const struct selection *s, enum group_setting key, int32_t fallback)
{
    for (int32_t i = 0; i < s->request->settings_count; i++) {
        const struct group_policy_request_setting *setting = &s->request->settings[i];
        if (setting->key == (int32_t)key) {
            return setting->value < 0 ? fallback : setting->value;
        }
    }
    return s->slot == NULL ? fallback : group_policy_setting(s->slot->committed, key, fallback);
}

static struct request_error out_of_bounds(struct selection *s,
                                          const char *key,
                                          int32_t min,
                                          int32_t max)
{
    return response_format_error(s->req, KAFKA_INVALID_CONFIG,
                                 "consumer.%s must be from %d to %d; group.consumer.min.%s and "
                                 "group.consumer.max.%s on Roster's nodes set this range.",
                                 key, min, max, key, key);
}

static struct request_error check_timing(struct selection *s,
                                         struct group_policy_request_setting setting)
{
    const struct coordinator_limits *limits = &s->c->limits;
    bool is_session = setting.key == GROUP_SETTING_SESSION_TIMEOUT_MS;
    if (!is_session && setting.key != GROUP_SETTING_HEARTBEAT_INTERVAL_MS) {
        return REQUEST_ERROR_NONE;
    }
    int32_t min = is_session ? limits->consumer_session_min_ms : limits->consumer_heartbeat_min_ms;
    int32_t max = is_session ? limits->consumer_session_max_ms : limits->consumer_heartbeat_max_ms;
    if (setting.value >= 0 && (setting.value < min || setting.value > max)) {
        return out_of_bounds(s, is_session ? "session.timeout.ms" : "heartbeat.interval.ms", min,
                             max);
    }
    int32_t session_ms =
        value_after(s, GROUP_SETTING_SESSION_TIMEOUT_MS, limits->consumer_session_timeout_ms);
    int32_t heartbeat_ms =
        value_after(s, GROUP_SETTING_HEARTBEAT_INTERVAL_MS, limits->consumer_heartbeat_interval_ms);
    if (session_ms <= heartbeat_ms || session_ms < 4 * limits->election_timeout_ms) {
        return response_format_error(
            s->req, KAFKA_INVALID_CONFIG,
            "The session timeout (%d ms) must exceed the heartbeat interval "
            "(%d ms), and be at least four times raft.election.timeout.ms.",
            session_ms, heartbeat_ms);
    }
    return REQUEST_ERROR_NONE;
}

static struct request_error select_settings(struct selection *s)
{
    reserve(s, s->request->settings_count);
    for (int32_t i = 0; i < s->request->settings_count; i++) {
        const struct group_policy_request_setting *setting = &s->request->settings[i];
        struct request_error failure = check_timing(s, *setting);
        if (failure.error != KAFKA_NONE) {
            return failure;
        }
        s->common.is_removed = setting->value < 0;
        s->common.value = max(setting->value, 0);
        s->common.text = setting->key == GROUP_SETTING_DISABLED_FINDINGS
                             ? s->request->disabled_findings
                             : SPAN_NULL;
        add(s, (uint64_t)setting->key, -1);
    }
    return REQUEST_ERROR_NONE;
}

/* ---- Pauses and pins ---- */

/* [name] is a topic, or with [is_shard] "topic/shard". */
static struct request_error add_named(struct selection *s, struct span name, bool is_shard)
{
    const uint8_t *slash = is_shard && name.len > 0 ? memchr(name.data, '/', name.len) : NULL;
    struct span topic = slash == NULL ? name : span_of(name.data, (size_t)(slash - name.data));
    /* Authorized before the lookup, so that the error does not reveal what exists: R27
     * (authorization). */
    struct request_error denial = authorize_item(s->c, s->req, ACL_READ, ACL_TOPIC, topic);
    if (denial.error != KAFKA_NONE) {
        return denial;
    }
    struct shard_id id = is_shard ? shard_id_read(s->c->state, name)
                                  : (struct shard_id){state_topic(s->c->state, name), -1};
    if (id.topic == NULL || (is_shard && shard_names_phase(id.topic, id.partition) != SHARD_LIVE)) {
        return response_format_error(
            s->req, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
            "The %s \"%.*s\" was not found. Nothing was changed.%s", is_shard ? "shard" : "topic",
            RESPONSE_SPAN(name),
            is_shard && slash == NULL ? " Specify a shard as topic/name." : "");
    }
    add(s, id.topic->id, id.partition);
    return REQUEST_ERROR_NONE;
}

static struct request_error select_named(struct selection *s)
{
    const struct group_policy_request *request = s->request;
    struct request_error failure = REQUEST_ERROR_NONE;
    reserve(s, request->shards_count + request->topics_count + 1 +
                   group_policy_rules(s->slot->committed, POLICY_PAUSE).count);
    for (int32_t i = 0; i < request->shards_count && failure.error == KAFKA_NONE; i++) {
        failure = add_named(s, request->shards[i], true);
    }
    for (int32_t i = 0; i < request->topics_count && failure.error == KAFKA_NONE; i++) {
        failure = add_named(s, request->topics[i], false);
    }
    if (request->all) {
        add(s, 0, -1);
    }
    return failure;
}

/* Whether one of the first [count] rules, which are sorted, covers the whole topic. */
static bool has_topic(const struct selection *s, int32_t count, uint64_t topic)
{
    struct policy_rule key = {.kind = POLICY_PAUSE, .subject = topic, .partition = -1};
    return s->request->all ||
           bsearch(&key, s->rules, (size_t)count, sizeof key, group_policy_compare) != NULL;
}

/* A resume removes the pauses within its scope, and fails if a wider one would remain. */
static struct request_error extend_resume(struct selection *s)
{
    sort_unique(s);
    int32_t named = s->count;
    for (int32_t i = 0; i < named; i++) {
        const struct policy_rule *wider =
            group_policy_pause(s->slot->committed, s->rules[i].subject, -1);
        if (wider != NULL && !has_topic(s, named, wider->subject)) {
            return response_format_error(
                s->req, KAFKA_OPERATION_NOT_ATTEMPTED,
                "The whole %s is paused, and can only be resumed as a whole.",
                wider->subject == 0 ? "group" : "topic");
        }
    }
    struct policy_rules pauses = group_policy_rules(s->slot->committed, POLICY_PAUSE);
    for (int32_t i = 0; i < pauses.count; i++) {
        const struct topic *topic = state_topic_by_id(s->c->state, pauses.at[i].subject);
        if (topic == NULL || !has_topic(s, named, topic->id)) {
            continue;
        }
        if (!authorize_allows(s->c, s->req, ACL_READ, ACL_TOPIC, topic->name)) {
            return (struct request_error){
                KAFKA_TOPIC_AUTHORIZATION_FAILED,
                SPAN_LITERAL("Resuming all requires READ on each topic that has a pause.")};
        }
        add(s, topic->id, pauses.at[i].partition);
    }
    return REQUEST_ERROR_NONE;
}

struct request_error policy_check_standalone(struct coordinator *c,
                                             struct request *req,
                                             const struct group_slot *slot)
{
    int64_t left_s =
        slot == NULL || slot->committed->members_count > 0
            ? 0
            : standalone_commits_left_s(&slot->standalone, state_totals(c->state)->stamp_ms);
    if (left_s == 0) {
        return REQUEST_ERROR_NONE;
    }
    return response_format_error(
        req, KAFKA_NON_EMPTY_GROUP,
        "The group gets commits without a member, the last one %lld s ago. Consumers that use "
        "assign(), as Flink does, ignore a pause or a seek, and must be stopped. If they are, wait "
        "%lld s or use --force.",
        (long long)(state_totals(c->state)->stamp_ms / 1000 - slot->standalone.last_s),
        (long long)left_s);
}

static struct request_error select_pauses(struct selection *s)
{
    if (s->request->reason.len > LIMIT_PAUSE_REASON_BYTES) {
        return response_format_error(s->req, KAFKA_INVALID_REQUEST,
                                     "A reason must be at most %d bytes.",
                                     LIMIT_PAUSE_REASON_BYTES);
    }
    s->common.text = s->request->reason;
    if (!s->request->removes) {
        s->common.value = s->request->wall_ms;
        s->common.user = principal_user_name(s->req->principal);
    }
    struct request_error failure = select_named(s);
    if (failure.error != KAFKA_NONE) {
        return failure;
    }
    return s->request->removes ? extend_resume(s)
           : s->request->force ? REQUEST_ERROR_NONE
                               : policy_check_standalone(s->c, s->req, s->slot);
}

static struct request_error select_pins(struct selection *s)
{
    s->common.text = s->request->member;
    if (!s->request->removes && group_policy_member(s->slot->committed, s->common.text) == NULL) {
        return no_member();
    }
    return select_named(s);
}

/* ---- Drains ---- */

/* [host] is the client's address, or the host name in a worker's "HOST:PID". */
static bool is_on_host(const struct member *member, struct span host)
{
    struct span process =
        consumer_is_worker(member) ? consumer_worker_of(member)->process : SPAN_NULL;
    return span_equal(client_host_address(member->client_host), client_host_address(host)) ||
           (process.len > host.len && process.data[host.len] == ':' &&
            span_equal(span_of(process.data, host.len), host));
}

static bool is_in_rack(const struct group *group, const struct member *member, struct span rack)
{
    if (member->consumer != NULL) {
        return span_equal(member->consumer->subscription->rack_id, rack);
    }
    struct consumer_protocol_subscription subscription;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    bool is_in = consumer_protocol_read_subscription(group_member_metadata(group, member), &arena,
                                                     &subscription) &&
                 span_equal(subscription.rack_id, rack);
    arena_close(&arena);
    return is_in;
}

static struct request_error select_drains(struct selection *s)
{
    const struct group_policy_request *request = s->request;
    const struct group *group = s->slot->committed;
    const struct member *named =
        request->member.len > 0 ? group_policy_member(group, request->member) : NULL;
    int32_t count = request->member.len > 0 ? named != NULL : group->members_count;
    int32_t delay_ms = group_policy_setting(group, GROUP_SETTING_REBALANCE_DELAY_MS, 0);
    bool has_other_user = false;
    s->common.value = request->wall_ms + (request->wait_for_spare ? delay_ms : 0);
    reserve(s, count);
    ready_charge(s->c, count, group->consumer == NULL ? group->bytes : 0);
    for (int32_t i = 0; i < count; i++) {
        const struct member *member = named != NULL ? named : group->members[i];
        if (named != NULL || (request->host.len > 0 && is_on_host(member, request->host)) ||
            (request->rack.len > 0 && is_in_rack(group, member, request->rack))) {
            has_other_user = has_other_user || member_principal_is_other(s->req, s->slot, member);
            add(s, member->id, -1);
        }
    }
    if (has_other_user && !request->removes) {
        return authorize_item(s->c, s->req, ACL_DELETE, ACL_GROUP, request->group_id);
    }
    return s->count == 0 ? no_member() : REQUEST_ERROR_NONE;
}

/* Whether a rule would have no effect. A name that is merely not in gateway.groups may be meant for
 * workers on Roster's own topics. */
static bool is_for_kafka(const struct selection *s)
{
    const struct state *state = s->c->state;
    const struct group *group = s->slot == NULL ? NULL : s->slot->committed;
    if (s->request->removes || !group_routes_is_upstream(state, s->request->group_id)) {
        return false;
    }
    return group_routes_kind(state, s->request->group_id) != GROUP_ROUTE_NONE ||
           (group != NULL && group_cutover_of(group)->stage != CUTOVER_NONE) ||
           (s->request->kind != POLICY_SETTING && (group == NULL || !group->had_workers));
}

/* Every member has READ, so that permits only a drain. Ending one could overrule an operator. */
static struct request_error authorize(const struct selection *s)
{
    const struct group_policy_request *request = s->request;
    enum acl_operation operation = request->kind == POLICY_SETTING ? ACL_ALTER_CONFIGS
                                   : request->kind == POLICY_DRAIN && !request->removes ? ACL_READ
                                                                                        : ACL_ALTER;
    return s->req->is_authorized
               ? REQUEST_ERROR_NONE
               : authorize_item(s->c, s->req, operation, ACL_GROUP, request->group_id);
}

struct request_error policy_select(struct coordinator *c,
                                   struct request *req,
                                   const struct group_slot *slot,
                                   struct policy_rules *selected)
{
    const struct group_policy_request *request = req->body;
    struct selection s = {c, req, request, slot,
                          .common = {.kind = request->kind, .is_removed = request->removes}};
    struct request_error denial = authorize(&s);
    if (denial.error != KAFKA_NONE) {
        return denial;
    }
    if (is_for_kafka(&s)) {
        return response_format_error(
            req, KAFKA_INVALID_GROUP_ID,
            "Kafka coordinates this group. Use Kafka's tools, or rosterctl "
            "gateway move %.*s --to roster.",
            RESPONSE_SPAN(request->group_id));
    }
    if (slot == NULL && request->kind != POLICY_SETTING) {
        return response_format_error(req, KAFKA_GROUP_ID_NOT_FOUND, "Group \"%.*s\" not found.",
                                     RESPONSE_SPAN(request->group_id));
    }
    struct request_error failure = request->kind == POLICY_SETTING ? select_settings(&s)
                                   : request->kind == POLICY_PAUSE ? select_pauses(&s)
                                   : request->kind == POLICY_PIN   ? select_pins(&s)
                                                                   : select_drains(&s);
    if (failure.error == KAFKA_NONE) {
        sort_unique(&s);
        *selected = (struct policy_rules){s.rules, s.count};
        failure.error = group_policy_are_valid(*selected) ? KAFKA_NONE : KAFKA_INVALID_REQUEST;
    }
    return failure;
}
