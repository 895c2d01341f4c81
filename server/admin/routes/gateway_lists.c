/* The lists under /v1/gateway: hidden topics, imported or moved groups, and groups with mirror
 * lag. */
#include "server/admin/gateway_status.h"
#include "server/admin/handlers.h"
#include "server/admin/limits.h"
#include "server/core/state/group_routes.h"
#include "server/core/state/state.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/page.h"
#include "server/http/json/to_json.h"

static json_t *show_hidden(const struct hidden_topic *topic)
{
    json_t *json = to_json_object();
    to_json_set(json, "topic", to_json_text(topic->name));
    to_json_set(json, "reason", json_string(hidden_topics_reason_name(topic->reason)));
    to_json_set(json, "remedy", json_string(hidden_topics_remedy(topic->reason)));
    return json;
}

/* A metadata refresh may replace the list during a yield. */
void gateway_lists_hidden(struct exchange *exchange, const void *response)
{
    const struct hidden_topics *hidden = &gateway_status_refresh(exchange->server)->hidden;
    uint64_t at = exchange->query.after[0];
    (void)response;
    page_begin_object(exchange, to_json_object());
    page_begin_list(exchange, "topics");
    for (int32_t n = 0; n < exchange->query.limit && at < (uint64_t)hidden->named_count; n++) {
        const struct hidden_topic *topic = &hidden->named[at++];
        if (authz_may_describe(exchange, ACL_TOPIC, topic->name)) {
            page_add(exchange, show_hidden(topic));
        }
    }
    page_respond(exchange, at < (uint64_t)hidden->named_count, at, 0);
}

static json_t *show_group(const struct state *state, struct span name)
{
    static const char *const stages[] = {"none", "copied", "taken"};
    static const struct group_cutover none;
    const struct group_slot *slot = state_group(state, name);
    const struct group_cutover *cutover = slot == NULL ? &none : group_cutover_of(slot->committed);
    json_t *json = to_json_object();
    to_json_set(json, "group", to_json_text(name));
    to_json_set(json, "coordinator",
                json_string(group_routes_is_upstream(state, name) ? "kafka" : "roster"));
    to_json_set(json, "route", json_string(group_routes_kind_name(group_routes_kind(state, name))));
    to_json_set(json, "stage", json_string(stages[cutover->stage]));
    to_json_set(json, "transacts", json_boolean(cutover->transacts));
    to_json_set(json, "is_mirrored", json_boolean(group_cutover_is_mirrored(cutover)));
    to_json_set(json, "mirrored_at",
                to_json_time(cutover->mirrored_ms > 0 ? cutover->mirrored_ms : -1));
    return json;
}

/* Advances over groups and routes, whose ids come from one counter. Returns false at the end. Sets
 * [*name] if the row is to be listed. */
static bool next_name(const struct state *state, uint64_t *at, struct span *name)
{
    const struct group_slot *slot = state_next_group(state, &(uint64_t){*at});
    const struct group_route *route = group_routes_next(state, &(uint64_t){*at});
    if (route != NULL && (slot == NULL || route->id < slot->committed->id)) {
        *at = route->id + 1;
        *name = route->name;
    } else if (slot != NULL) {
        *at = slot->committed->id + 1;
        if (group_cutover_of(slot->committed)->stage != CUTOVER_NONE &&
            group_routes_kind(state, slot->committed->name) == GROUP_ROUTE_NONE) {
            *name = slot->committed->name;
        }
    }
    return slot != NULL || route != NULL;
}

void gateway_lists_groups(struct exchange *exchange, const void *response)
{
    uint64_t at = exchange->query.after[0];
    bool any = true;
    (void)response;
    page_begin_object(exchange, to_json_object());
    page_begin_list(exchange, "groups");
    for (int32_t n = 0, scanned = 0; any && n < exchange->query.limit && scanned < ADMIN_SCAN_ITEMS;
         scanned++) {
        yield_steps(exchange->yield, 1);
        struct span name = SPAN_NULL;
        any = next_name(exchange_state(exchange), &at, &name);
        if (!span_is_null(name)) {
            page_add(exchange, show_group(exchange_state(exchange), name));
            n++;
        }
    }
    page_respond(exchange, any, at, 0);
}

static json_t *show_behind(const struct offset_sync_group *group)
{
    json_t *json = to_json_object();
    to_json_set(json, "group", to_json_text(group->name));
    to_json_set(json, "lag_ms", to_json_optional(group->lag_ms));
    to_json_set(json, "error", group->error == NULL ? json_null() : json_string(group->error));
    to_json_set(json, "direct_members", json_integer(group->direct_members));
    to_json_set(json, "direct_client_id",
                to_json_text(group->direct_members > 0 ? group->client_id : SPAN_NULL));
    to_json_set(json, "direct_host",
                to_json_text(group->direct_members > 0 ? group->client_host : SPAN_NULL));
    return json;
}

void gateway_lists_mirror(struct exchange *exchange, const void *response)
{
    const struct gateway *gateway = exchange->server->to_kafka;
    uint64_t at = exchange->query.after[0];
    struct offset_sync_group group;
    bool any = gateway != NULL;
    (void)response;
    page_begin_object(exchange, to_json_object());
    page_begin_list(exchange, "groups");
    for (int32_t n = 0; any && n < exchange->query.limit &&
                        (any = offset_sync_next_group(gateway->offset_sync, &at, &group));
         n++) {
        page_add(exchange, show_behind(&group));
    }
    page_respond(exchange, any, at, 0);
}
