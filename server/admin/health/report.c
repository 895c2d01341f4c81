#include "server/admin/health/report.h"

#include <stdio.h>

#include "server/admin/admin.h"
#include "server/admin/handlers.h"
#include "server/admin/routes/group_summary.h"
#include "server/core/state/group/rebalance_history.h"
#include "server/core/state/topic/shard_names.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/to_json.h"
#include "server/http/respond.h"
#include "server/server.h"

const struct health *health_of(const struct exchange *exchange)
{
    const struct admin *admin = exchange->port->options.owner;
    return &admin->health;
}

bool health_report_is_healthy(const struct exchange *exchange, const struct group *group)
{
    const struct group_health *health = health_of_group(health_of(exchange), group->id);
    return health == NULL || health->severity == SEVERITY_INFO;
}

struct shard_id health_report_shard(const struct exchange *exchange, struct range shard)
{
    const struct topic *topic = state_topic_by_id(exchange_state(exchange), shard.topic);
    bool is_shown = topic != NULL && shard.first < topic->partitions_count &&
                    shard_names_phase(topic, shard.first) != SHARD_VACANT &&
                    authz_may_describe(exchange, ACL_TOPIC, topic->name);
    return (struct shard_id){is_shown ? topic : NULL, shard.first};
}

static json_t *show_message(const struct exchange *exchange, const struct finding *finding)
{
    const struct finding_kind *kind = &finding_kinds[finding->code];
    char count[48] = "";
    char text[2 * FINDING_DETAIL_BYTES];
    bool has_detail = finding->detail[0] != '\0' &&
                      (finding->shards_count == 0 ||
                       health_report_shard(exchange, finding->shards[0]).topic != NULL);
    if (strcmp(kind->unit, "group") != 0) {
        snprintf(count, sizeof count, " (%d %s%s)", finding->count, kind->unit,
                 finding->count == 1 ? "" : "s");
    }
    snprintf(text, sizeof text, "%s%s%s%s", kind->message, count, has_detail ? ": " : "",
             has_detail ? finding->detail : "");
    return to_json_text(span_from_cstr(text));
}

static json_t *show_finding(struct exchange *exchange,
                            const struct group *group,
                            const struct finding *finding)
{
    const struct finding_kind *kind = &finding_kinds[finding->code];
    json_t *shards = to_json_array();
    json_t *members = to_json_array();
    for (int32_t i = 0; i < finding->shards_count; i++) {
        struct shard_id id = health_report_shard(exchange, finding->shards[i]);
        if (id.topic != NULL) {
            to_json_add(shards, to_json_text(shard_id_write(&exchange->arena, id)));
        }
    }
    for (int32_t i = 0; i < finding->members_count; i++) {
        const struct member *member = group_member_by_id(group, finding->members[i]);
        if (member != NULL) {
            to_json_add(members, to_json_text(rebalance_history_name(member)));
        }
    }
    json_t *json = to_json_object();
    to_json_set(json, "code", json_string(kind->code));
    to_json_set(json, "severity", json_string(finding_severities[kind->severity]));
    to_json_set(json, "message", show_message(exchange, finding));
    to_json_set(json, "advice", json_string(kind->advice));
    to_json_set(json, "count", json_integer(finding->count));
    to_json_set(json, "shards", shards);
    to_json_set(json, "members", members);
    return json;
}

void health_report_set(struct exchange *exchange, const struct group *group, json_t *json)
{
    const struct group_health *health = health_of_group(health_of(exchange), group->id);
    bool may_describe = authz_may_describe(exchange, ACL_GROUP, group->name);
    json_t *findings = to_json_array();
    for (int32_t i = 0; health != NULL && i < health->findings_count; i++) {
        struct finding finding = health->findings[i];
        if (!may_describe) {
            finding = (struct finding){.code = finding.code, .count = finding.count};
        }
        to_json_add(findings, show_finding(exchange, group, &finding));
    }
    to_json_set(json, "healthy",
                driver_is_leading(&exchange->server->driver)
                    ? json_boolean(health_report_is_healthy(exchange, group))
                    : json_null());
    to_json_set(json, "findings", findings);
}

void group_health_respond(struct exchange *exchange, const void *response)
{
    const struct group_slot *slot = group_summary_find(exchange);
    (void)response;
    if (slot != NULL) {
        json_t *json = to_json_object();
        to_json_set(json, "group", to_json_text(slot->committed->name));
        health_report_set(exchange, slot->committed, json);
        respond_json(exchange, 200, json);
    }
}
