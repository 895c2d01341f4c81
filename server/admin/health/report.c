#include "server/admin/health/report.h"

#include <stdio.h>

#include "server/admin/admin.h"
#include "server/admin/handlers.h"
#include "server/admin/routes/group_summary.h"
#include "server/core/state/group/rebalance_history.h"
#include "server/core/state/topic/shard_names.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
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

static void write_message(struct buf *out,
                          const char *name,
                          const struct exchange *exchange,
                          const struct finding *finding)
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
    json_writer_set_string(out, name, text);
}

static void write_finding(struct buf *out,
                          struct exchange *exchange,
                          const struct group *group,
                          const struct finding *finding)
{
    const struct finding_kind *kind = &finding_kinds[finding->code];
    json_writer_begin_object(out);
    json_writer_set_string(out, "code", kind->code);
    json_writer_set_string(out, "severity", finding_severities[kind->severity]);
    write_message(out, "message", exchange, finding);
    json_writer_set_string(out, "advice", kind->advice);
    json_writer_set_number(out, "count", finding->count);
    json_writer_set_array(out, "shards");
    for (int32_t i = 0; i < finding->shards_count; i++) {
        struct shard_id id = health_report_shard(exchange, finding->shards[i]);
        if (id.topic != NULL) {
            json_writer_text(out, shard_id_write(&exchange->arena, id));
        }
    }
    json_writer_end_array(out);
    json_writer_set_array(out, "members");
    for (int32_t i = 0; i < finding->members_count; i++) {
        const struct member *member = group_member_by_id(group, finding->members[i]);
        if (member != NULL) {
            json_writer_text(out, rebalance_history_name(member));
        }
    }
    json_writer_end_array(out);
    json_writer_end_object(out);
}

void health_report_set(struct exchange *exchange, const struct group *group)
{
    struct buf *out = &exchange->text;
    const struct group_health *health = health_of_group(health_of(exchange), group->id);
    bool may_describe = authz_may_describe(exchange, ACL_GROUP, group->name);
    if (driver_is_leading(&exchange->server->driver)) {
        json_writer_set_bool(out, "healthy", health_report_is_healthy(exchange, group));
    } else {
        json_writer_set_null(out, "healthy");
    }
    json_writer_set_array(out, "findings");
    for (int32_t i = 0; health != NULL && i < health->findings_count; i++) {
        struct finding finding = health->findings[i];
        if (!may_describe) {
            finding = (struct finding){.code = finding.code, .count = finding.count};
        }
        write_finding(out, exchange, group, &finding);
    }
    json_writer_end_array(out);
}

void group_health_respond(struct exchange *exchange, const void *response)
{
    const struct group_slot *slot = group_summary_find(exchange);
    (void)response;
    if (slot != NULL) {
        struct buf *out = respond_begin_json(exchange);
        json_writer_set_text(out, "group", slot->committed->name);
        health_report_set(exchange, slot->committed);
        respond_end_json(exchange, 200);
    }
}
