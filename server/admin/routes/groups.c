/* GET /v1/groups: a page of groups, in the order of their creation. A group that is created between
 * two pages comes last. */
#include "rpc/base/yield.h"
#include "server/admin/routes/group_summary.h"
#include "server/http/json/json_writer.h"

#include <string.h>
#include <strings.h>

#include "rpc/kafka/errors.h"
#include "server/admin/group_topics.h"
#include "server/admin/handlers.h"
#include "server/admin/health/report.h"
#include "server/admin/limits.h"
#include "server/core/coordinator.h"
#include "server/core/group/admin/group_state.h"
#include "server/core/state/consumer/consumer_group.h"
#include "server/core/state/group_routes.h"
#include "server/core/state/state.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/page.h"
#include "server/http/percent.h"
#include "server/http/respond.h"

const char *group_summary_type(const struct group *group)
{
    return group->consumer == NULL ? "classic" : "consumer";
}

void group_summary_write(struct exchange *exchange, const struct group_slot *slot)
{
    const struct group *group = slot->committed;
    struct buf *out = &exchange->text;
    json_writer_set_text(out, "group", group->name);
    json_writer_set_string(out, "path",
                           percent_encode(&exchange->arena, "/v1/groups/", group->name));
    json_writer_set_string(out, "type", group_summary_type(group));
    json_writer_set_text(out, "state", group_state_name(slot));
    json_writer_set_text(out, "protocol_type", group_protocol_type(group));
    json_writer_set_number(out, "epoch", group->generation);
    if (group->consumer != NULL) {
        json_writer_set_number(out, "assignment_epoch", group->consumer->assignment_epoch);
    } else {
        json_writer_set_null(out, "assignment_epoch");
    }
    json_writer_set_number(out, "member_count", group->members_count);
    json_writer_set_number(out, "offset_count", group->offsets.count);
    health_report_set(exchange, group);
}

void group_summary_set_coordinator(struct exchange *exchange, struct span name)
{
    const struct group_slot *slot = state_group(exchange_state(exchange), name);
    bool awaits_workers = slot != NULL && slot->committed->had_workers &&
                          group_cutover_of(slot->committed)->stage == CUTOVER_NONE;
    if (!awaits_workers && group_routes_is_upstream(exchange_state(exchange), name)) {
        json_writer_set_string(&exchange->text, "coordinator", "kafka");
    }
}

void group_summary_not_found(struct exchange *exchange)
{
    struct span name = exchange->parts[0];
    respond_error(
        exchange, 404, KAFKA_GROUP_ID_NOT_FOUND, "Group \"%.*s\" not found%s", (int)name.len,
        (const char *)name.data,
        group_routes_is_upstream(exchange_state(exchange), name)
            ? " in Roster. Kafka coordinates it: use Kafka's tools, or rosterctl gateway move."
            : ". rosterctl group list or GET /v1/groups lists all groups.");
}

const struct group_slot *group_summary_find(struct exchange *exchange)
{
    const struct group_slot *slot = state_group(exchange_state(exchange), exchange->parts[0]);
    if (slot == NULL) {
        group_summary_not_found(exchange);
    }
    return slot;
}

static bool equal_ignoring_case(struct span a, struct span b)
{
    return a.len == b.len && strncasecmp((const char *)a.data, (const char *)b.data, a.len) == 0;
}

static bool matches_filter(const struct exchange *exchange, const struct group_slot *slot)
{
    const struct query *query = &exchange->query;
    const struct group *group = slot->committed;
    if (!span_is_null(query->health) &&
        !equal_ignoring_case(query->health, span_from_cstr(health_verdict(
                                                health_of_group(health_of(exchange), group))))) {
        return false;
    }
    if (!span_is_null(query->prefix) &&
        (group->name.len < query->prefix.len ||
         memcmp(group->name.data, query->prefix.data, query->prefix.len) != 0)) {
        return false;
    }
    return (span_is_null(query->type) ||
            equal_ignoring_case(query->type, span_from_cstr(group_summary_type(group)))) &&
           (span_is_null(query->state) ||
            equal_ignoring_case(query->state, group_state_name(slot)));
}

/* Applies the `topic` filter and adds its cost to [*scanned]. May yield. */
static bool works_on_topic(struct exchange *exchange, const struct group *group, int64_t *scanned)
{
    if (span_is_null(exchange->query.topic)) {
        return true;
    }
    const struct topic *wanted = state_topic(exchange_state(exchange), exchange->query.topic);
    *scanned += (int64_t)(group->offsets.count + group->bytes / YIELD_STEP_BYTES);
    return wanted != NULL && group_topics_include(exchange, group->id, wanted->id);
}

void groups_respond(struct exchange *exchange, const void *response)
{
    const struct state *state = exchange_state(exchange);
    const struct query *query = &exchange->query;
    uint64_t at = query->after[0];
    int32_t count = 0;
    bool any = true;
    bool sees_all =
        authz_may_describe(exchange, ACL_CLUSTER, ACL_CLUSTER_NAME); /* as in ListGroups */
    (void)response;
    struct buf *out = respond_begin_json(exchange);
    json_writer_set_array(out, "groups");
    for (int64_t scanned = 0; any && scanned < ADMIN_SCAN_ITEMS; scanned++) {
        yield_steps(exchange->yield, 1);
        const struct group_slot *slot = state_next_group(state, &at);
        any = slot != NULL;
        uint64_t id = any ? slot->committed->id : 0;
        if (!any || !matches_filter(exchange, slot) ||
            !(sees_all || authz_may_describe(exchange, ACL_GROUP, slot->committed->name)) ||
            !query_finds(query, slot->committed->name, exchange->yield) ||
            !works_on_topic(exchange, slot->committed, &scanned) ||
            (slot = state_group_by_id(state, id)) == NULL) {
            continue;
        }
        if (count++ == query->limit) {
            at = id; /* this group begins the next page */
            break;
        }
        json_writer_begin_object(out);
        group_summary_write(exchange, slot);
        json_writer_end_object(out);
        page_yield(exchange);
    }
    page_respond(exchange, any, at, 0);
}
