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

static struct group_policy_request *request_new(struct exchange *exchange,
                                                enum policy_kind kind,
                                                bool removes)
{
    struct group_policy_request *request = arena_alloc(&exchange->arena, sizeof *request);
    request->group_id = exchange->parts[0];
    request->kind = (int8_t)kind;
    request->removes = removes;
    request->wall_ms = clock_wall_ms();
    return request;
}

static bool is_given(const struct exchange *exchange, const char *name)
{
    const json_t *value = json_object_get(exchange->json, name);
    return value != NULL && !json_is_null(value);
}

enum { FINDINGS_BYTES = POLICY_TEXT_BYTES };
#define FINDING(id_, code_, ...) "," code_
_Static_assert(FINDINGS_BYTES >= sizeof
#include "server/admin/health/findings.def"
               ,
               "a rule's text holds all codes");
#undef FINDING

/* Without these two, a group that was not checked would be healthy. */
static bool can_disable(const char *code)
{
    return strcmp(code, "not_observed") != 0 && strcmp(code, "not_monitored") != 0;
}

/* Joins the valid codes among [given], or all valid ones if it is NULL. Subtracts the matches from
 * [*count]. */
static char *join_findings(struct arena *arena, const struct span *given, int32_t *count)
{
    char *list = arena_alloc(arena, FINDINGS_BYTES);
    int32_t given_count = given == NULL ? 0 : *count;
    for (enum finding_code i = 0; i < FINDING_CODES; i++) {
        const char *code = finding_kinds[i].code;
        int32_t matches = 0;
        for (int32_t k = 0; k < given_count; k++) {
            matches += span_equal(given[k], span_from_cstr(code));
        }
        if (can_disable(code) && (given == NULL || matches > 0)) {
            size_t len = strlen(list);
            snprintf(list + len, FINDINGS_BYTES - len, "%s%s", len > 0 ? "," : "", code);
            *count -= matches;
        }
    }
    return list;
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
    int32_t left;
    if (!body_texts(exchange, exchange->json, info->name, FINDING_CODES, &codes, &left)) {
        return false;
    }
    if (left > 0) {
        request->disabled_findings = span_from_cstr(join_findings(&exchange->arena, codes, &left));
        *value = 0;
    }
    if (left > 0) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                      "Only these findings can be disabled: %s.",
                      join_findings(&exchange->arena, NULL, &left));
    }
    return left == 0;
}

void group_settings_begin(struct exchange *exchange)
{
    static const char names[] = "dry_run"
#define SETTING(id_, name_, ...) " " name_
#include "server/core/state/group/group_settings.def"
#undef SETTING
        ;
    struct group_policy_request *request = request_new(exchange, POLICY_SETTING, false);
    request->settings = arena_alloc(&exchange->arena, GROUP_SETTINGS * sizeof *request->settings);
    if (!body_has_only(exchange, exchange->json, names) ||
        !body_flag(exchange, exchange->json, "dry_run", &request->validate_only)) {
        return;
    }
    for (int32_t key = 0; key < GROUP_SETTINGS; key++) {
        const struct group_setting_info *info = &GROUP_SETTING_INFO[key];
        int64_t value = -1;
        if (is_given(exchange, info->name) && !read_setting(exchange, info, request, &value)) {
            return;
        }
        if (json_object_get(exchange->json, info->name) != NULL) {
            request->settings[request->settings_count++] =
                (struct group_policy_request_setting){key, (int32_t)value};
        }
    }
    exchange_call(exchange, SHARD_REQUEST_GroupPolicy, 0, request);
}

static void change_pauses(struct exchange *exchange, bool removes)
{
    struct group_policy_request *request = request_new(exchange, POLICY_PAUSE, removes);
    const json_t *json = exchange->json;
    if (!body_has_only(
            exchange, json,
            removes ? "shards topics all reason only_reason" : "shards topics all reason force") ||
        !body_texts(exchange, json, "shards", LIMIT_PAUSES, &request->shards,
                    &request->shards_count) ||
        !body_texts(exchange, json, "topics", LIMIT_PAUSES, &request->topics,
                    &request->topics_count) ||
        !body_flag(exchange, json, "all", &request->all) ||
        !body_flag(exchange, json, "force", &request->force) ||
        !body_optional_text(exchange, exchange->json, removes ? "only_reason" : "reason",
                            &request->reason)) {
        return;
    }
    if (request->all == (request->shards_count + request->topics_count > 0)) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                      "Specify either \"shards\" and \"topics\", or \"all\": true.");
        return;
    }
    exchange_call(exchange, SHARD_REQUEST_GroupPolicy, 0, request);
}

void group_pause_begin(struct exchange *exchange)
{
    change_pauses(exchange, false);
}

void group_resume_begin(struct exchange *exchange)
{
    change_pauses(exchange, true);
}

static void change_drains(struct exchange *exchange, bool removes)
{
    struct group_policy_request *request = request_new(exchange, POLICY_DRAIN, removes);
    if (!body_has_only(exchange, exchange->json, "member rack host wait_for_spare") ||
        !body_optional_text(exchange, exchange->json, "member", &request->member) ||
        !body_optional_text(exchange, exchange->json, "rack", &request->rack) ||
        !body_optional_text(exchange, exchange->json, "host", &request->host) ||
        !body_flag(exchange, exchange->json, "wait_for_spare", &request->wait_for_spare)) {
        return;
    }
    if ((request->member.len > 0) + (request->rack.len > 0) + (request->host.len > 0) != 1) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                      "Specify exactly one of \"member\", \"rack\" and \"host\".");
        return;
    }
    exchange_call(exchange, SHARD_REQUEST_GroupPolicy, 0, request);
}

void group_drain_begin(struct exchange *exchange)
{
    change_drains(exchange, false);
}

void group_undrain_begin(struct exchange *exchange)
{
    change_drains(exchange, true);
}

void group_pin_begin(struct exchange *exchange)
{
    struct group_policy_request *request =
        request_new(exchange, POLICY_PIN, !route_has_body(exchange->route));
    request->shards = arena_alloc(&exchange->arena, sizeof *request->shards);
    request->shards[request->shards_count++] =
        shard_id_join(&exchange->arena, exchange->parts[1], exchange->parts[2]);
    if (request->removes || (body_has_only(exchange, exchange->json, "member") &&
                             body_text(exchange, exchange->json, "member", &request->member))) {
        exchange_call(exchange, SHARD_REQUEST_GroupPolicy, 0, request);
    }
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
            json_writer_set_number(out, "shards", result->members[i].shards);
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
    } else if (request->removes || request->kind == POLICY_SETTING || request->kind == POLICY_PIN) {
        respond_no_content(exchange);
    } else {
        respond_progress(exchange, result, request->kind == POLICY_PAUSE);
    }
}
