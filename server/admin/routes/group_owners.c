/* GET /v1/groups/{group}/owners: a page of the partitions of a consumer group, each with its
 * owner and its owner epoch, R15 (owner epochs). */
#include "server/admin/group_topics.h"
#include "server/admin/handlers.h"
#include "server/admin/routes/group_summary.h"
#include "server/admin/routes/topic_page.h"
#include "server/core/group/consumer/placement/failures.h"
#include "server/core/state/consumer/consumer_group.h"
#include "server/core/state/state.h"
#include "server/http/exchange.h"
#include "server/http/json/page.h"
#include "server/http/json/to_json.h"

static json_t *show_owner(const struct state *state,
                          const struct group_slot *slot,
                          const struct group_topics_cursor *cursor)
{
    const struct group *group = slot->committed;
    const struct assigned_range *range =
        consumer_assigned_range(group, cursor->topic, cursor->partition);
    const struct member *member = consumer_owner(group, cursor->topic, cursor->partition);
    struct assigned_ranges revoking = consumer_revoking(member);
    bool is_revoking = assigned_ranges_find(revoking, cursor->topic, cursor->partition) != NULL;
    json_t *json = to_json_object();
    const struct topic *topic = state_topic_by_id(state, cursor->topic);
    to_json_set(json, "topic", to_json_text(topic->name));
    topic_page_set_partition(json, topic, cursor->partition);
    to_json_set(json, "member_id", to_json_text(member->member_id));
    to_json_set(json, "instance_id", to_json_text(member->instance_id));
    to_json_set(json, "owner_epoch", to_json_number(range->owner_epoch));
    to_json_set(json, "member_epoch", json_integer(range->epoch));
    to_json_set(json, "is_revoking", json_boolean(is_revoking));
    if (!span_is_null(consumer_worker_of(member)->process)) {
        to_json_set(json, "process", to_json_text(consumer_worker_of(member)->process));
    }
    const struct failure_report *failure = failures_of(slot, cursor->topic, cursor->partition);
    if (failure != NULL) {
        to_json_set(json, "failures", json_integer(failure->count));
        to_json_set(json, "last_error", to_json_text(failure->error));
    }
    return json;
}

void group_owners_respond(struct exchange *exchange, const void *response)
{
    const struct state *state = exchange_state(exchange);
    const struct group_slot *slot = group_summary_find(exchange);
    (void)response;
    if (slot == NULL) {
        return;
    }
    page_begin_object(exchange, to_json_object());
    page_set(exchange, "group", to_json_text(slot->committed->name));
    page_set(exchange, "type", json_string(group_summary_type(slot->committed)));
    page_set(exchange, "epoch", json_integer(slot->committed->generation));
    page_begin_list(exchange, "owners");
    struct group_topics topics = group_topics_of_page(exchange, slot->committed->id);
    if (slot->committed->consumer != NULL) {
        group_topics_add_assigned(&topics);
    }
    struct group_topics_cursor cursor = {0};
    for (int32_t count = 0; group_topics_next(&topics, &cursor); yield_steps(exchange->yield, 1)) {
        slot = state_group_by_id(state, topics.group);
        if (slot == NULL || slot->committed->consumer == NULL ||
            consumer_owner(slot->committed, cursor.topic, cursor.partition) == NULL) {
            continue;
        }
        if (count++ == exchange->query.limit) {
            break;
        }
        page_add(exchange, show_owner(state, slot, &cursor));
    }
    page_respond(exchange, cursor.topic != 0, cursor.topic, (uint64_t)cursor.partition);
}
