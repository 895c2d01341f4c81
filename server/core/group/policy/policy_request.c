#include "server/core/group/policy/policy_request.h"

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/batch.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/wait.h"
#include "server/core/group/migration/migration.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/rebalance_cause.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/handlers.h"
#include "server/core/request/change_set.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/state_quota.h"
#include "server/core/state/topic/shard_names.h"

enum { AUDITED_RULES_MAX = 5 };

/* A repeated pause keeps its first reason and time. It replaces the pause of a seek, which would
 * end with that. */
static bool is_new_pause(const struct group *group, const struct policy_rule *pause)
{
    const struct policy_rule *widest = group_policy_pause(group, pause->subject, pause->partition);
    return widest == NULL || widest->is_for_seek;
}

/* Whether the request must write this rule, because the policy does not reflect it yet. */
static bool is_change(const struct group *group, const struct policy_rule *rule)
{
    const struct policy_rule *old =
        group_policy_find(group, (enum policy_kind)rule->kind, rule->subject, rule->partition);
    if (rule->is_removed) {
        if (old == NULL) {
            return false;
        }
        /* A removal that names a reason or a member applies only to a rule with that text. */
        return rule->text.len == 0 || span_equal(rule->text, old->text);
    }

    if (group->consumer == NULL && group_policy_rebalances(group, (struct policy_rules){rule, 1})) {
        return true; /* repeating a rule that a classic group ignores must not report success */
    }
    if (rule->kind == POLICY_PAUSE) {
        return is_new_pause(group, rule);
    }
    if (old == NULL) {
        return true;
    }
    if (rule->kind == POLICY_DRAIN) {
        return rule->value < old->value; /* a repeated drain may only shorten its wait */
    }
    return rule->value != old->value || !span_equal(rule->text, old->text);
}

/* ---- Responding ---- */

static void end_backoffs(struct coordinator *c,
                         const struct group_slot *slot,
                         struct policy_rules resumed)
{
    if (slot->runtime == NULL || slot->runtime->consumer == NULL) {
        return;
    }
    for (int32_t i = 0; i < resumed.count; i++) {
        failures_reset(c, slot->runtime, resumed.at[i].subject, resumed.at[i].partition);
        strikes_reset(c, slot->runtime, resumed.at[i].subject, resumed.at[i].partition);
    }
}

/* [slot] is NULL if the group does not exist. */
static const struct group *group_or_empty(const struct group_slot *slot)
{
    static const struct group missing;
    return slot == NULL ? &missing : slot->committed;
}

static void respond_with_progress(struct coordinator *c,
                                  struct request *req,
                                  const struct group_slot *slot,
                                  struct policy_rules selected)
{
    const struct group_policy_request *request = req->body;
    /* A resume also restarts shards that are not paused, but backing off. */
    bool is_resume = request->kind == POLICY_PAUSE && request->removes;
    if (is_resume && slot != NULL) {
        end_backoffs(c, slot, selected);
    }
    struct group_policy_response *response =
        policy_progress(c, req, group_or_empty(slot), selected);
    response_send(c, req, response);
}

/* A batch_respond_fn. [data] is the struct policy_rules that the request has selected. */
static bool respond_if_applied(struct coordinator *c,
                               struct request *req,
                               const struct group_slot *slot,
                               int16_t error,
                               const void *data)
{
    if (error != KAFKA_NONE) {
        return false;
    }
    const struct policy_rules *selected = data;
    respond_with_progress(c, req, slot, *selected);
    return true;
}

/* ---- Writing ---- */

static void put_field(struct coordinator *c, struct buf *line, const char *key, struct span value)
{
    const char *parts[] = {" ", key, "=", effect_text(&c->effects, value)};
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        buf_append(line, parts[i], strlen(parts[i]));
    }
}

/* The result may point into [digits]. */
static struct span setting_text(const struct policy_rule *rule, struct shard_digits *digits)
{
    if (rule->is_removed) {
        return SPAN_LITERAL("default");
    }
    if (rule->text.len > 0) {
        return rule->text;
    }
    return shard_names_number((int32_t)rule->value, digits);
}

static void describe_rule(struct coordinator *c,
                          const struct group *group,
                          const struct policy_rule *rule,
                          struct buf *line)
{
    struct shard_id id = {state_topic_by_id(c->state, rule->subject), rule->partition};
    struct shard_digits digits;
    if (rule->kind == POLICY_SETTING) {
        put_field(c, line, GROUP_SETTING_INFO[rule->subject].name, setting_text(rule, &digits));
    } else if (rule->kind == POLICY_DRAIN) {
        put_field(c, line, "member", group_member_by_id(group, rule->subject)->member_id);
    } else if (rule->partition < 0) {
        put_field(c, line, "topic", id.topic == NULL ? SPAN_LITERAL("*") : id.topic->name);
    } else {
        put_field(c, line, "shard", shard_id_write(&c->effects.arena, id));
    }
}

static struct change_set *change_set_of(struct coordinator *c,
                                        struct request *req,
                                        const struct group *group,
                                        const struct record_group_policy *record)
{
    static const char *const actions[] = {
        [CAUSE_SETTINGS] = "group_settings", [CAUSE_PAUSE] = "group_pause",
        [CAUSE_RESUME] = "group_resume",     [CAUSE_PIN] = "group_pin",
        [CAUSE_UNPIN] = "group_unpin",       [CAUSE_DRAIN] = "group_drain",
        [CAUSE_UNDRAIN] = "group_undrain",
    };
    ensure(record->rules_count > 0);
    const struct policy_rule *first = record->rules; /* all rules of a request have the same kind */
    struct change_set *change_set = change_set_new(c, req, NULL);
    struct buf line = BUF_EMPTY;
    int32_t described = record->rules_count;
    if (first->kind != POLICY_SETTING) {
        described = min(described, AUDITED_RULES_MAX);
    }

    for (int32_t i = 0; i < described; i++) {
        describe_rule(c, group, &record->rules[i], &line);
    }
    if (first->text.len > 0 && first->kind != POLICY_SETTING) {
        put_field(c, &line, first->kind == POLICY_PIN ? "member" : "reason", first->text);
    }

    struct change_event event = {AUDIT_UPDATE, actions[group_policy_cause(first)], "group",
                                 group->name};
    change_set_add(change_set, 0, RECORD_GROUP_POLICY, record, event, "group=%s changes=%d%.*s",
                   effect_text(&c->effects, group->name), record->rules_count, (int)line.len,
                   (const char *)line.data);
    buf_close(&line);
    return change_set;
}

bool policy_add_record(struct coordinator *c,
                       struct group_runtime *runtime,
                       struct request *req,
                       enum record_type type,
                       const void *record,
                       enum rebalance_cause cause)
{
    if (!batch_may_bump_epoch(runtime)) {
        wait_for_epoch(c, runtime, req);
        return false;
    }
    if (!batch_add(c, runtime, req, NULL, type, record)) {
        return false;
    }

    runtime->consumer->batch.cause = cause;
    /* This batch has no removals. If a target followed at once, it would lock the epoch again, and
     * queued controls could keep a dead member in the group. */
    if (runtime->removals != NULL) {
        runtime->consumer->yields = true;
    }
    req->is_audited = true;
    return true;
}

/* The rules' texts are borrowed from the request, and need no copy. */
static const struct policy_rules *copy_rules(struct arena *arena, struct policy_rules rules)
{
    size_t size = (size_t)rules.count * sizeof *rules.at;
    struct policy_rules *copy = arena_alloc(arena, sizeof *copy);
    copy->at = memcpy(arena_alloc_raw(arena, size), rules.at, size);
    copy->count = rules.count;
    return copy;
}

static void propose(struct coordinator *c,
                    struct group_runtime *runtime,
                    struct request *req,
                    struct record_group_policy *record,
                    struct policy_rules selected)
{
    ensure(runtime->consumer != NULL);
    record->epoch = batch_next_epoch(runtime);
    if (policy_add_record(c, runtime, req, RECORD_GROUP_POLICY, record,
                          group_policy_cause(record->rules))) {
        struct batch_change change = {
            .change_set = change_set_of(c, req, runtime->slot->committed, record),
            .respond = respond_if_applied,
            .data = copy_rules(req->arena, selected),
        };
        batch_propose_change(c, runtime, change);
    }
}

static void set_error(struct request *req, void *response, int32_t item, int16_t error)
{
    (void)req;
    (void)item;
    ((struct group_policy_response *)response)->error_code = error;
}

static void propose_without_epoch(struct coordinator *c,
                                  struct request *req,
                                  const struct group *group,
                                  const struct record_group_policy *record)
{
    if (costly_writes_delay(c, req, group_policy_all(group).count)) {
        return;
    }
    struct change_set *change_set = change_set_of(c, req, group, record);
    change_set->response = policy_progress(c, req, group, (struct policy_rules){0});
    change_set->awaits_propagation = true; /* any node may describe the settings next */
    change_set_propose_items(c, change_set, req, set_error);
}

static void created(struct coordinator *c,
                    struct proposal *proposal,
                    const struct apply_result *apply_results,
                    int count)
{
    if (apply_results[count - 1].id != 0) {
        c->counters.groups_created++;
    }
    if (proposal->req != NULL) {
        request_dispatch(c, proposal->req);
    }
}

static struct request_error check_limits(struct coordinator *c,
                                         struct request *req,
                                         const struct group *group,
                                         struct policy_rules changes)
{
    const struct group_policy_request *request = req->body;
    struct policy_rules merged = group_policy_merge(c->state, group, changes, &c->effects.arena);
    ready_charge(c, merged.count, 0);
    if (!group_policy_fits(merged)) {
        return response_format_error(
            req, KAFKA_POLICY_VIOLATION,
            "A group may have at most %d pauses, %d pins and %d draining members. A paused topic "
            "counts as one pause.",
            LIMIT_PAUSES, LIMIT_PINS, LIMIT_DRAINS);
    }

    const struct group_policy *old = group_ext(group)->policy;
    int64_t growth = old == NULL ? 0 : -old->size;
    for (int32_t i = 0; i < merged.count; i++) {
        growth += state_size_of_rule(&merged.at[i]);
    }
    if (growth <= 0) {
        return REQUEST_ERROR_NONE;
    }
    return state_quota_reserve(c, req, STATE_QUOTA_MEMBERS, request->group_id, growth);
}

/* Delays the request until the group exists, unless it returns an error. */
static struct request_error create_group(struct coordinator *c,
                                         struct request *req,
                                         struct span name)
{
    struct request_error failure = shard_requests_check_group(c, req, name);
    if (failure.error == KAFKA_NONE) {
        struct record_group_created record = {name, state_quota_account(c, req)};
        struct buf records = BUF_EMPTY;
        record_append(&records, RECORD_GROUP_CREATED, &record);
        proposal_submit(c, req, &records, created);
    }
    return failure;
}

/* Makes the next write that the changes need, and delays the request, unless it returns
 * an error. */
static struct request_error change(struct coordinator *c,
                                   struct request *req,
                                   struct group_slot *slot,
                                   struct record_group_policy *record,
                                   struct policy_rules selected)
{
    const struct group *group = slot->committed;
    struct policy_rules changes = {record->rules, record->rules_count};
    bool rebalances = group_policy_rebalances(group, changes);
    if (rebalances) {
        struct request_error obstacle = upgrade_check_policy(c, slot, req);
        if (obstacle.error != KAFKA_NONE) {
            return obstacle;
        }
    }

    struct request_error failure = check_limits(c, req, group, changes);
    if (failure.error != KAFKA_NONE) {
        return failure;
    }
    /* The write in flight may be an upgrade. The ignored rules would then be in effect, and their
     * removal would need a new epoch. */
    bool has_pending_write = slot->runtime != NULL && slot->runtime->pending_writes > 0;
    if (has_pending_write && group_policy_is_ignored(c->state, group)) {
        pending_write_wait(c, slot->runtime, req);
        return REQUEST_ERROR_NONE;
    }
    if (!rebalances) {
        propose_without_epoch(c, req, group, record);
        return REQUEST_ERROR_NONE;
    }

    if (group->consumer == NULL) {
        return upgrade_for_policy(c, slot, req);
    }
    propose(c, runtime_of(c, slot), req, record, selected);
    return REQUEST_ERROR_NONE;
}

/* ---- The request ---- */

/* Responds if the policy has all [selected] changes. Otherwise it starts a write, or fails. */
static struct request_error decide(struct coordinator *c,
                                   struct request *req,
                                   struct group_slot *slot,
                                   struct policy_rules selected)
{
    const struct group_policy_request *request = req->body;
    const struct group *group = group_or_empty(slot);
    struct record_group_policy record = {.group = group->id};
    record.rules = arena_alloc_raw(&c->effects.arena, (size_t)selected.count * sizeof *selected.at);
    ready_charge(c, selected.count, 0);
    for (int32_t i = 0; i < selected.count; i++) {
        if (is_change(group, &selected.at[i])) {
            record.rules[record.rules_count++] = selected.at[i];
        }
    }

    if (record.rules_count == 0 || request->validate_only) {
        respond_with_progress(c, req, slot, selected);
        return REQUEST_ERROR_NONE;
    }

    if (slot == NULL) {
        ensure(request->kind == POLICY_SETTING); /* policy_select() rejects the other kinds */
        return create_group(c, req, request->group_id);
    }
    return change(c, req, slot, &record, selected);
}

void group_policy_handle(struct coordinator *c, struct request *req)
{
    const struct group_policy_request *request = req->body;
    struct group_slot *slot = state_group(c->state, request->group_id);
    struct policy_rules selected = {0};
    if (read_barrier_delays(c, req)) {
        return; /* a deposed leader must not report that there is nothing to change */
    }
    struct request_error failure = policy_select(c, req, slot, &selected);
    if (failure.error == KAFKA_NONE) {
        failure = decide(c, req, slot, selected);
    }
    if (failure.error != KAFKA_NONE) {
        response_send(c, req, shard_requests_error(req, failure));
    }
}

void *group_policy_error(struct request *req, int16_t error)
{
    return shard_requests_error(req, (struct request_error){error, SPAN_NULL});
}
