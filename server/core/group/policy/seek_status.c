/* GroupSeekStatus, and the response that it shares with GroupSeek. */
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/batch.h"
#include "server/core/group/consumer/wait.h"
#include "server/core/group/policy/seek_request.h"
#include "server/core/handlers.h"
#include "server/core/request/authorize.h"
#include "server/core/request/change_set.h"
#include "server/core/request/read_barrier.h"
#include "server/core/state/group/position.h"
#include "server/core/state/group/rebalance_history.h"
#include "server/core/state/topic/shard_names.h"

const struct member *seek_owner(const struct group *group, const struct seek_shard *shard)
{
    if (group->consumer == NULL) {
        return NULL;
    }
    return consumer_owner(group, shard->topic, shard->partition);
}

static struct group_seek_response_offset describe_shard(struct arena *arena,
                                                        const struct group *group,
                                                        const struct seek_state *seek,
                                                        const struct topic *topic,
                                                        struct seek_shard shard)
{
    /* A seek that is done has stored what it replaced. For any other, that is still in
     * the group. */
    if (seek->status != SEEK_DONE) {
        group_seek_save_previous(group, topic, &shard, arena);
    }

    const struct policy_rule *pause = group_policy_pause(group, topic->id, shard.partition);
    struct group_seek_response_offset item = {
        .topic = arena_copy(arena, topic->name),
        .partition = shard.partition,
        .name = SPAN_NULL,
        .offset = shard.offset,
        .previous = shard.previous,
        .previous_metadata = arena_copy(arena, shard.previous_metadata),
        .previous_kind = shard.previous_kind,
        .cursor_metadata =
            arena_copy(arena, shard.kind == POSITION_CURSOR ? shard.metadata : SPAN_EMPTY),
        .is_finished = shard.is_finished,
        .previous_finished = shard.was_finished,
        .exceeded_end = seek_exceeded_end(topic, shard.partition, shard.previous, shard.offset),
        .owner = SPAN_NULL,
        .stays_paused = pause != NULL && !pause->is_for_seek,
    };
    struct span name = shard_names_label(topic, shard.partition).name;
    if (name.len > 0) {
        item.name = arena_copy(arena, name);
    }

    if (seek->status == SEEK_WAITING) {
        const struct member *owner = seek_owner(group, &shard);
        if (owner != NULL) {
            item.owner = arena_copy(arena, rebalance_history_recorded_name(owner));
        }
    }
    return item;
}

void seek_respond(struct coordinator *c,
                  struct request *req,
                  const struct group *group,
                  const struct seek_state *seek)
{
    struct group_seek_response *response = response_new(req, group_seek_response_schema());
    response->id = arena_copy(req->arena, seek->id);
    response->status = seek->status;
    response->began_ms = seek->began_ms;
    response->deadline_ms = seek->began_ms + seek->timeout_ms;
    response->is_new = group->id == 0;
    response->has_members = group->members_count > 0;
    response->offsets =
        response_elements(req, group_seek_response_offset_schema(), seek->shards_count);
    for (int32_t i = 0; i < seek->shards_count; i++) {
        struct seek_shard shard = seek->shards[i];
        const struct topic *topic = group_seek_topic(c->state, &shard);
        if (topic == NULL || !authorize_allows(c, req, ACL_DESCRIBE, ACL_TOPIC, topic->name)) {
            continue;
        }
        response->offsets[response->offsets_count++] =
            describe_shard(req->arena, group, seek, topic, shard);
    }
    response_send(c, req, response);
}

/* A batch_respond_fn. Handling the request again could cancel the next seek too. */
static bool respond_if_cancelled(struct coordinator *c,
                                 struct request *req,
                                 const struct group_slot *slot,
                                 int16_t error,
                                 const void *data)
{
    (void)data;
    if (error != KAFKA_NONE) {
        return false;
    }
    seek_respond(c, req, slot->committed, group_seek_of(slot->committed));
    return true;
}

static void cancel(struct coordinator *c, struct group_runtime *runtime, struct request *req)
{
    const struct group *group = runtime->slot->committed;
    struct record_seek_ended record = {group->id, batch_next_epoch(runtime), .cancels = true};
    if (policy_add_record(c, runtime, req, RECORD_SEEK_ENDED, &record, CAUSE_SEEK)) {
        struct change_set *change_set = change_set_new(c, req, NULL);
        struct change_event event = {AUDIT_UPDATE, "group_seek_cancel", "group", group->name};
        change_set_add(change_set, 0, RECORD_SEEK_ENDED, &record, event, "group=%s id=%s",
                       effect_text(&c->effects, group->name),
                       effect_text(&c->effects, group_seek_of(group)->id));
        struct batch_change change = {.change_set = change_set, .respond = respond_if_cancelled};
        batch_propose_change(c, runtime, change);
    }
}

void seek_status_handle(struct coordinator *c, struct request *req)
{
    const struct group_seek_request *request = req->body;
    struct group_slot *slot = state_group(c->state, request->group_id);
    if (read_barrier_delays(c, req)) {
        return; /* a deposed leader must not report an old status */
    }
    if (request->cancels) {
        if (authorize_rejects(c, req, ACL_ALTER, ACL_GROUP, request->group_id)) {
            return;
        }
    }

    if (slot == NULL || group_seek_of(slot->committed) == NULL) {
        struct request_error failure = response_format_error(
            req, KAFKA_RESOURCE_NOT_FOUND, "Group \"%.*s\" does not exist or has had no seek.",
            RESPONSE_SPAN(request->group_id));
        shard_requests_reject(c, req, failure);
    } else if (request->cancels && group_seek_is_waiting(slot->committed)) {
        cancel(c, runtime_of(c, slot), req);
    } else {
        seek_respond(c, req, slot->committed, group_seek_of(slot->committed));
    }
}

void *seek_status_error(struct request *req, int16_t error)
{
    return group_policy_error(req, error);
}
