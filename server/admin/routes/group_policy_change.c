/* The routes that change a group's settings, pauses, pins and drains. */
#include <stdio.h>

#include "rpc/kafka/errors.h"
#include "server/admin/handlers.h"
#include "server/admin/health/finding.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/limits.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/topics/shard_requests.h"
#include "server/http/exchange.h"
#include "server/http/json/body.h"
#include "server/http/json/json_writer.h"
#include "server/http/reject.h"
#include "server/http/respond.h"
#include "server/system/clock.h"

enum rule_change { ADD_RULES, REMOVE_RULES };

static struct group_policy_request *request_new(struct exchange *exchange,
                                                enum policy_kind kind,
                                                enum rule_change change)
{
    struct group_policy_request *request = arena_alloc(&exchange->arena, sizeof *request);
    request->group_id = exchange->parts[0];
    request->kind = (int8_t)kind;
    request->removes = change == REMOVE_RULES;
    request->wall_ms = clock_wall_ms();
    return request;
}

enum { FINDINGS_BYTES = POLICY_TEXT_BYTES };
#define FINDING(id_, code_, ...) "," code_
static_assert(FINDINGS_BYTES >= sizeof
#include "server/admin/health/findings.def"
              ,
              "a rule's text holds all codes");
#undef FINDING

/* Without these two, a group that was not checked would be healthy. */
static bool can_disable(const char *code)
{
    return strcmp(code, "not_observed") != 0 && strcmp(code, "not_monitored") != 0;
}

/* Appends to a comma-separated list. */
static void append_code(char list[FINDINGS_BYTES], const char *code)
{
    size_t len = strlen(list);
    snprintf(list + len, FINDINGS_BYTES - len, "%s%s", len > 0 ? "," : "", code);
}

static int32_t count_matches(const struct span *given, int32_t count, const char *code)
{
    int32_t matches = 0;
    for (int32_t i = 0; i < count; i++) {
        if (span_equal(given[i], span_from_cstr(code))) {
            matches++;
        }
    }
    return matches;
}

/* Joins the given codes in the order of findings.def, without duplicates. Returns NULL if one of
 * them is unknown, or cannot be disabled. */
static const char *join_findings(struct arena *arena, const struct span *given, int32_t count)
{
    char *list = arena_alloc(arena, FINDINGS_BYTES);
    int32_t valid_count = 0;
    for (enum finding_code i = 0; i < FINDING_CODES; i++) {
        const char *code = finding_kinds[i].code;
        int32_t matches = count_matches(given, count, code);
        if (matches > 0 && can_disable(code)) {
            append_code(list, code);
            valid_count += matches;
        }
    }
    return valid_count == count ? list : NULL;
}

static void reject_findings(struct exchange *exchange)
{
    char *list = arena_alloc(&exchange->arena, FINDINGS_BYTES);
    for (enum finding_code i = 0; i < FINDING_CODES; i++) {
        if (can_disable(finding_kinds[i].code)) {
            append_code(list, finding_kinds[i].code);
        }
    }
    respond_error(exchange, 400, KAFKA_INVALID_REQUEST, "Only these findings can be disabled: %s.",
                  list);
}

static bool read_setting(struct exchange *exchange,
                         const struct group_setting_info *info,
                         struct group_policy_request *request,
                         int64_t *value)
{
    if (info->type == SETTING_NUMBER) {
        return body_number(exchange, exchange->json, info->name, info->min, info->max, NULL, value);
    }
    if (info->type == SETTING_BOOLEAN) {
        bool is_on = false;
        bool is_valid = body_flag(exchange, exchange->json, info->name, &is_on);
        *value = is_on;
        return is_valid;
    }

    struct span *codes;
    int32_t count;
    if (!body_texts(exchange, exchange->json, info->name, FINDING_CODES, &codes, &count)) {
        return false;
    }
    if (count == 0) {
        return true; /* an empty list is the same as null */
    }

    const char *list = join_findings(&exchange->arena, codes, count);
    if (list == NULL) {
        reject_findings(exchange);
        return false;
    }
    request->disabled_findings = span_from_cstr(list);
    *value = 0;
    return true;
}

void group_settings_begin(struct exchange *exchange)
{
    static const char names[] = "dry_run"
#define SETTING(id_, name_, ...) " " name_
#include "server/core/state/group/group_settings.def"
#undef SETTING
        ;
    struct group_policy_request *request = request_new(exchange, POLICY_SETTING, ADD_RULES);
    request->settings = arena_alloc(&exchange->arena, GROUP_SETTINGS * sizeof *request->settings);
    if (!body_has_only(exchange, exchange->json, names)) {
        return;
    }
    if (!body_flag(exchange, exchange->json, "dry_run", &request->validate_only)) {
        return;
    }

    for (int32_t key = 0; key < GROUP_SETTINGS; key++) {
        const struct group_setting_info *info = &GROUP_SETTING_INFO[key];
        yyjson_val *given = yyjson_obj_get(exchange->json, info->name);
        if (given == NULL) {
            continue; /* the setting stays as it is */
        }

        int64_t value = -1; /* null restores the default */
        if (!yyjson_is_null(given)) {
            if (!read_setting(exchange, info, request, &value)) {
                return;
            }
        }
        request->settings[request->settings_count++] =
            (struct group_policy_request_setting){key, (int32_t)value};
    }
    exchange_call(exchange, SHARD_REQUEST_GroupPolicy, 0, request);
}

static void change_pauses(struct exchange *exchange, enum rule_change change)
{
    struct group_policy_request *request = request_new(exchange, POLICY_PAUSE, change);
    yyjson_val *json = exchange->json;
    const char *fields = "shards topics all reason force";
    const char *reason_field = "reason";
    if (change == REMOVE_RULES) {
        fields = "shards topics all only_reason";
        reason_field = "only_reason";
    }

    if (!body_has_only(exchange, json, fields)) {
        return;
    }
    if (!body_texts(exchange, json, "shards", LIMIT_PAUSES, &request->shards,
                    &request->shards_count)) {
        return;
    }
    if (!body_texts(exchange, json, "topics", LIMIT_PAUSES, &request->topics,
                    &request->topics_count)) {
        return;
    }
    if (!body_flag(exchange, json, "all", &request->all)) {
        return;
    }
    if (!body_flag(exchange, json, "force", &request->force)) {
        return;
    }
    if (!body_optional_text(exchange, json, reason_field, &request->reason)) {
        return;
    }

    bool has_names = request->shards_count + request->topics_count > 0;
    bool has_both_or_neither = request->all == has_names;
    if (has_both_or_neither) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                      "Specify either \"shards\" and \"topics\", or \"all\": true.");
        return;
    }
    exchange_call(exchange, SHARD_REQUEST_GroupPolicy, 0, request);
}

void group_pause_begin(struct exchange *exchange)
{
    change_pauses(exchange, ADD_RULES);
}

void group_resume_begin(struct exchange *exchange)
{
    change_pauses(exchange, REMOVE_RULES);
}

/* In how many ways a drain selects its members. */
static int count_selectors(const struct group_policy_request *request)
{
    const struct span selectors[] = {request->member, request->rack, request->host};
    int count = 0;
    for (size_t i = 0; i < sizeof selectors / sizeof *selectors; i++) {
        if (selectors[i].len > 0) {
            count++;
        }
    }
    return count;
}

static void change_drains(struct exchange *exchange, enum rule_change change)
{
    struct group_policy_request *request = request_new(exchange, POLICY_DRAIN, change);
    if (!body_has_only(exchange, exchange->json, "member rack host wait_for_spare")) {
        return;
    }
    if (!body_optional_text(exchange, exchange->json, "member", &request->member)) {
        return;
    }
    if (!body_optional_text(exchange, exchange->json, "rack", &request->rack)) {
        return;
    }
    if (!body_optional_text(exchange, exchange->json, "host", &request->host)) {
        return;
    }
    if (!body_flag(exchange, exchange->json, "wait_for_spare", &request->wait_for_spare)) {
        return;
    }

    if (count_selectors(request) != 1) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                      "Specify exactly one of \"member\", \"rack\" and \"host\".");
        return;
    }
    exchange_call(exchange, SHARD_REQUEST_GroupPolicy, 0, request);
}

void group_drain_begin(struct exchange *exchange)
{
    change_drains(exchange, ADD_RULES);
}

void group_undrain_begin(struct exchange *exchange)
{
    change_drains(exchange, REMOVE_RULES);
}

void group_pin_begin(struct exchange *exchange)
{
    /* PUT has a body, and DELETE has none. */
    enum rule_change change = route_has_body(exchange->route) ? ADD_RULES : REMOVE_RULES;
    struct group_policy_request *request = request_new(exchange, POLICY_PIN, change);
    request->shards = arena_alloc(&exchange->arena, sizeof *request->shards);
    request->shards[request->shards_count++] =
        shard_id_join(&exchange->arena, exchange->parts[1], exchange->parts[2]);
    if (change == ADD_RULES) {
        if (!body_has_only(exchange, exchange->json, "member")) {
            return;
        }
        if (!body_text(exchange, exchange->json, "member", &request->member)) {
            return;
        }
    }
    exchange_call(exchange, SHARD_REQUEST_GroupPolicy, 0, request);
}

static void respond_progress(struct exchange *exchange,
                             const struct group_policy_response *result,
                             bool is_pause)
{
    struct buf *out = respond_begin_json(exchange);
    json_writer_set_array(out, is_pause ? "waiting_for" : "members");
    for (int32_t i = 0; i < result->members_count; i++) {
        json_writer_begin_object(out);
        json_writer_set_text(out, "member", result->members[i].member);
        if (is_pause) {
            json_writer_set_text(out, "shard", result->members[i].shard);
        } else {
            json_writer_set_number(out, "shard_count", result->members[i].shards);
        }
        json_writer_end_object(out);
    }
    json_writer_end_array(out);
    respond_end_json(exchange, result->is_done ? 200 : 202);
}

void group_policy_change_respond(struct exchange *exchange, const void *response)
{
    const struct group_policy_request *request = exchange->req.body;
    const struct group_policy_response *result = response;
    if (result->error_code != KAFKA_NONE) {
        reject_with_error(exchange, result->error_code, result->error_message);
        return;
    }

    /* Only a new pause or drain has to wait for members to release shards. */
    bool is_immediate = request->kind == POLICY_SETTING || request->kind == POLICY_PIN;
    if (request->removes || is_immediate) {
        respond_no_content(exchange);
    } else {
        respond_progress(exchange, result, request->kind == POLICY_PAUSE);
    }
}
