/* The lists under /v1/gateway: hidden topics, imported or moved groups, Kafka's groups, and
 * groups with mirror lag. */
#include "rpc/base/reader.h"
#include "server/admin/gateway_status.h"
#include "server/admin/handlers.h"
#include "server/admin/limits.h"
#include "server/core/state/group_routes.h"
#include "server/core/state/state.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/http/json/page.h"
#include "server/http/respond.h"

static void write_hidden(struct buf *out, const struct hidden_topic *topic)
{
    json_writer_begin_object(out);
    json_writer_set_text(out, "topic", topic->name);
    json_writer_set_string(out, "reason", hidden_topics_reason_name(topic->reason));
    json_writer_set_string(out, "advice", hidden_topics_advice(topic->reason));
    json_writer_end_object(out);
}

/* A metadata refresh may replace the list during a yield. */
void gateway_lists_hidden(struct exchange *exchange, const void *response)
{
    (void)response;
    const struct hidden_topics *hidden = &gateway_status_refresh(exchange->server)->hidden;
    uint64_t at = exchange->query.after[0];
    struct buf *out = respond_begin_json(exchange);
    json_writer_set_array(out, "topics");
    for (int32_t count = 0; count < exchange->query.limit && at < (uint64_t)hidden->named_count;
         count++) {
        const struct hidden_topic *topic = &hidden->named[at++];
        if (authz_may_describe(exchange, ACL_TOPIC, topic->name)) {
            write_hidden(out, topic);
            page_yield(exchange);
        }
    }
    page_respond(exchange, at < (uint64_t)hidden->named_count, at, 0);
}

static void write_group(struct buf *out, const struct state *state, struct span name)
{
    static const char *const stages[] = {"none", "copied", "imported"};
    static const struct group_cutover none;
    const struct group_slot *slot = state_group(state, name);
    const struct group_cutover *cutover = slot == NULL ? &none : group_cutover_of(slot->committed);

    json_writer_begin_object(out);
    json_writer_set_text(out, "group", name);
    json_writer_set_string(out, "coordinator",
                           group_routes_is_upstream(state, name) ? "kafka" : "roster");
    json_writer_set_string(out, "route", group_routes_kind_name(group_routes_kind(state, name)));
    json_writer_set_string(out, "stage", stages[cutover->stage]);
    json_writer_set_bool(out, "has_transactions", cutover->transacts);
    if (cutover->stage == CUTOVER_TAKEN) {
        json_writer_set_bool(out, "mirrored", group_cutover_is_mirrored(cutover));
    } else {
        json_writer_set_null(out, "mirrored");
    }
    json_writer_set_time(out, "mirrored_at", cutover->mirrored_ms > 0 ? cutover->mirrored_ms : -1);
    json_writer_end_object(out);
}

/* Advances over groups and routes, whose ids come from one counter. Returns false at the end. Sets
 * [*name] if the row is to be listed. */
static bool next_name(const struct state *state, uint64_t *at, struct span *name)
{
    uint64_t after_group = *at;
    uint64_t after_route = *at;
    const struct group_slot *slot = state_next_group(state, &after_group);
    const struct group_route *route = group_routes_next(state, &after_route);
    uint64_t group_id = slot == NULL ? UINT64_MAX : slot->committed->id;
    if (route != NULL && route->id < group_id) {
        *at = route->id + 1;
        if (route->kind != GROUP_ROUTE_NONE) {
            *name = route->name;
        }
        return true;
    }
    if (slot == NULL) {
        return false;
    }

    /* A group with a route is listed at the route's id, and must not appear twice. */
    const struct group *group = slot->committed;
    bool is_from_kafka = group_cutover_of(group)->stage != CUTOVER_NONE;
    if (is_from_kafka && group_routes_kind(state, group->name) == GROUP_ROUTE_NONE) {
        *name = group->name;
    }
    *at = group->id + 1;
    return true;
}

void gateway_lists_groups(struct exchange *exchange, const void *response)
{
    (void)response;
    uint64_t at = exchange->query.after[0];
    bool has_more = true;
    struct buf *out = respond_begin_json(exchange);
    json_writer_set_array(out, "groups");
    int32_t count = 0;
    for (int32_t scanned = 0; scanned < ADMIN_SCAN_ITEMS && count < exchange->query.limit;
         scanned++) {
        yield_steps(exchange->yield, 1);
        struct span name = SPAN_NULL;
        has_more = next_name(exchange_state(exchange), &at, &name);
        if (!has_more) {
            break;
        }
        if (!span_is_null(name)) {
            write_group(out, exchange_state(exchange), name);
            page_yield(exchange);
            count++;
        }
    }
    page_respond(exchange, has_more, at, 0);
}

/* The names are from kafka_groups_begin(). ListGroups has no pages, so neither has this list. */
void gateway_lists_kafka_groups(struct exchange *exchange, const void *response)
{
    (void)response;
    struct reader names = reader_of(buf_span(&exchange->scratch));
    struct buf *out = respond_begin_json(exchange);
    json_writer_set_array(out, "groups");
    while (reader_left(&names) > 0) {
        struct span name = reader_span(&names);
        write_group(out, exchange_state(exchange), name);
        page_yield(exchange);
    }
    json_writer_end_array(out);
    respond_end_json(exchange, 200);
}

static void write_behind(struct buf *out, const struct offset_sync_group *group)
{
    json_writer_begin_object(out);
    json_writer_set_text(out, "group", group->name);
    json_writer_set_optional(out, "mirror_lag_ms", group->lag_ms);
    json_writer_set_string(out, "error", group->error);
    json_writer_set_number(out, "direct_member_count", group->direct_members);
    json_writer_set_text(out, "direct_client_id",
                         group->direct_members > 0 ? group->client_id : SPAN_NULL);
    json_writer_set_text(out, "direct_host",
                         group->direct_members > 0 ? group->client_host : SPAN_NULL);
    json_writer_end_object(out);
}

void gateway_lists_mirror(struct exchange *exchange, const void *response)
{
    (void)response;
    const struct gateway *gateway = exchange->server->to_kafka;
    uint64_t at = exchange->query.after[0];
    bool has_more = gateway != NULL;
    struct buf *out = respond_begin_json(exchange);
    json_writer_set_array(out, "groups");
    for (int32_t count = 0; has_more && count < exchange->query.limit; count++) {
        struct offset_sync_group group;
        has_more = offset_sync_next_group(gateway->offset_sync, &at, &group);
        if (!has_more) {
            break;
        }
        write_behind(out, &group);
        page_yield(exchange);
    }
    page_respond(exchange, has_more, at, 0);
}
