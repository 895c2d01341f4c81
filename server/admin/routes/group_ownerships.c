/* GET /v1/groups/{group}/ownerships: a page of the partitions of a consumer group, each with its
 * owner and its owner epoch, R15 (owner epochs). */
#include "server/admin/group_topics.h"
#include "server/admin/handlers.h"
#include "server/admin/routes/group_summary.h"
#include "server/admin/routes/topic_page.h"
#include "server/core/state/consumer/consumer_group.h"
#include "server/core/state/state.h"
#include "server/core/view/shard_view.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/http/json/page.h"
#include "server/http/respond.h"

static void write_owner(struct buf *out,
                        const struct state *state,
                        const struct group_slot *slot,
                        const struct group_topics_cursor *cursor)
{
    const struct group *group = slot->committed;
    const struct assigned_range *range =
        consumer_assigned_range(group, cursor->topic, cursor->partition);
    const struct member *member = consumer_owner(group, cursor->topic, cursor->partition);
    struct assigned_ranges revoking = consumer_revoking(member);
    bool is_revoking = assigned_ranges_find(revoking, cursor->topic, cursor->partition) != NULL;

    json_writer_begin_object(out);
    const struct topic *topic = state_topic_by_id(state, cursor->topic);
    json_writer_set_text(out, "topic", topic->name);
    topic_page_set_partition(out, topic, cursor->partition);
    json_writer_set_text(out, "member_id", member->member_id);
    bool is_worker = consumer_is_worker(member);
    json_writer_set_text(out, "member_name", is_worker ? member->instance_id : SPAN_NULL);
    json_writer_set_text(out, "instance_id", is_worker ? SPAN_NULL : member->instance_id);
    json_writer_set_unsigned(out, "owner_epoch", range->owner_epoch);
    json_writer_set_number(out, "member_epoch", range->epoch);
    json_writer_set_bool(out, "revoking", is_revoking);
    if (!span_is_null(consumer_worker_of(member)->process)) {
        json_writer_set_text(out, "process", consumer_worker_of(member)->process);
    }

    struct failure_view failure = shard_view_failure(slot, cursor->topic, cursor->partition);
    if (failure.is_failing) {
        json_writer_set_number(out, "failure_count", failure.count);
        json_writer_set_text(out, "last_error", failure.error);
    }
    json_writer_end_object(out);
}

/* During a yield, the group may have been deleted or have become a classic one. */
static bool has_owner(const struct group_slot *slot, const struct group_topics_cursor *cursor)
{
    if (slot == NULL || slot->committed->consumer == NULL) {
        return false;
    }
    return consumer_owner(slot->committed, cursor->topic, cursor->partition) != NULL;
}

void group_ownerships_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    const struct state *state = exchange_state(exchange);
    const struct group_slot *slot = group_summary_find(exchange);
    if (slot == NULL) {
        return;
    }

    struct buf *out = respond_begin_json(exchange);
    json_writer_set_text(out, "group", slot->committed->name);
    json_writer_set_string(out, "type", group_summary_type(slot->committed));
    json_writer_set_number(out, "epoch", slot->committed->generation);
    json_writer_set_array(out, "ownerships");
    struct group_topics topics = group_topics_of_page(exchange, slot->committed->id);
    if (slot->committed->consumer != NULL) {
        group_topics_add_assigned(&topics);
    }

    struct group_topics_cursor cursor = {0};
    int32_t count = 0;
    while (group_topics_next(&topics, &cursor)) {
        slot = state_group_by_id(state, topics.group);
        if (has_owner(slot, &cursor)) {
            if (count == exchange->query.limit) {
                break; /* this partition begins the next page */
            }
            write_owner(out, state, slot, &cursor);
            count++;
            page_yield(exchange);
        }
        yield_steps(exchange->yield, 1);
    }
    page_respond(exchange, cursor.topic != 0, cursor.topic, (uint64_t)cursor.partition);
}
