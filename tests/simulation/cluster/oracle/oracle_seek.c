#include "tests/simulation/cluster/oracle/oracle_seek.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "rpc/kafka/errors.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/group_seek.h"
#include "tests/simulation/cluster/oracle/oracle_excuses.h"
#include "tests/simulation/cluster/oracle/oracle_owners.h"

/* Returns whether the seek or its status has changed since the last call. */
static bool is_new(struct sim *sim, const struct group *group, int64_t first)
{
    char key[TEXT];
    snprintf(key, sizeof key, "seek/%" PRIu64, group->id);
    int64_t was = dict_number(sim->oracle->dict, key, 0);
    int64_t now = first * SEEK_STATUSES + group_seek_of(group)->status;
    dict_set_number(sim->oracle->dict, key, now);
    return now != was;
}

static void check_offsets(struct sim *sim, const struct group *group, const struct seek_state *seek)
{
    const struct state *state = coordinator_state(sim->reference);
    char id[TEXT];
    char name[TEXT];
    char *count;
    oracle_text(id, seek->id);
    oracle_text(name, group->name);
    int64_t first = strtoll(id, &count, 10);
    bool is_done = seek->status == SEEK_DONE;
    if (!is_new(sim, group, first)) {
        return;
    }
    if (seek->shards_count != strtol(count, NULL, 10)) {
        sim_fail(sim, "seek %s has %d shards", id, seek->shards_count);
    }
    if (is_done && state_totals(state)->stamp_ms > seek->began_ms + seek->timeout_ms) {
        sim_fail(sim, "seek %s is done after its deadline", id);
    }
    for (int32_t i = 0; i < seek->shards_count; i++) {
        const struct seek_shard *shard = &seek->shards[i];
        const struct topic *topic = state_topic_by_id(state, shard->topic);
        const struct offset_row *row =
            offsets_find(&group->offsets, shard->topic, shard->partition);
        bool is_stored = row != NULL && row->offset == first + i;
        if (topic != NULL && is_stored != is_done) {
            sim_fail(sim, "seek %s has status %d, but offset %d is %s", id, seek->status, i,
                     is_stored ? "stored" : "missing");
        }
        if (topic != NULL && is_stored) { /* its undo is a read of the replaced offset */
            oracle_check_read(sim, name, topic->name, shard->partition, shard->previous,
                              shard->previous_metadata, sim->position, sim->position);
            oracle_offset_written(sim, group, topic, shard->partition, offset_row_metadata(row));
        }
    }
}

void oracle_seek_applied(struct sim *sim)
{
    const struct state *state = coordinator_state(sim->reference);
    uint64_t at = 0;
    for (const struct group_slot *slot; (slot = state_next_group(state, &at)) != NULL;) {
        const struct group *group = slot->committed;
        if (group_seek_of(group) != NULL) {
            check_offsets(sim, group, group_seek_of(group));
        }
        struct policy_rules pauses = group_policy_rules(group, POLICY_PAUSE);
        for (int32_t i = 0; i < pauses.count && !group_seek_is_waiting(group); i++) {
            if (pauses.at[i].is_for_seek) {
                sim_fail(sim, "a pause of group %" PRIu64 " has outlasted its seek", group->id);
            }
        }
    }
}

void oracle_seek_on_response(struct sim *sim,
                             const struct message *message,
                             const struct group_seek_response *response)
{
    const struct group_seek_request *request = message->req.body;
    if (response->error_code == KAFKA_DUPLICATE_RESOURCE) {
        return; /* it has begun, and another seek has followed it */
    }
    for (int32_t i = 0; response->error_code != KAFKA_NONE && i < request->offsets_count; i++) {
        struct op *op = oracle_op(sim, request->offsets[i].offset);
        op->is_rejected = true;
        if (op->position != 0) {
            sim_fail(sim, "the seek to %" PRIu64 " took effect and got %d", op->id,
                     response->error_code);
        }
    }
    for (int32_t i = 0; response->status == SEEK_DONE && i < response->offsets_count; i++) {
        if (oracle_op(sim, response->offsets[i].offset)->position == 0) {
            sim_fail(sim, "the seek to %" PRId64 " is reported as done, and took no effect",
                     response->offsets[i].offset);
        }
    }
}

/* ---- Positions of consumers ---- */

/* Its value is the position in the log of the shard's latest seek. */
static void stored_key(char key[TEXT], struct span group, uint64_t topic, int32_t partition)
{
    snprintf(key, TEXT, "seek stored/%.*s/%" PRIu64 "/%d", (int)group.len, (const char *)group.data,
             topic, partition);
}

void oracle_seek_stored(struct sim *sim,
                        const struct group *group,
                        const struct topic *topic,
                        int32_t partition)
{
    char key[TEXT];
    stored_key(key, group->name, topic->id, partition);
    dict_set_number(sim->oracle->dict, key, (int64_t)sim->position);
}

void oracle_seek_check_resume(struct sim *sim,
                              const struct subscriber *subscriber,
                              struct uuid topic_id,
                              int32_t partition)
{
    const struct kept_positions *kept = &subscriber->classic.kept;
    const struct topic *topic = state_topic_by_uuid(coordinator_state(sim->reference), &topic_id);
    char group[TEXT];
    char key[TEXT];
    subscriber_group_name(subscriber, group);
    stored_key(key, span_from_cstr(group), topic->id, partition);
    if (dict_number(sim->oracle->dict, key, 0) <= (int64_t)kept->log_position) {
        return;
    }

    bool was_removed = kept->member == 0 || kept->member != owners_member_number(sim, subscriber);
    if (was_removed) {
        oracle_excuse(sim, EXCUSE_POSITION_AFTER_REMOVAL, subscriber->member_id);
    } else {
        sim_fail(sim, "%s keeps its position in %.*s-%d, and so undoes a seek",
                 subscriber->member_id, (int)topic->name.len, (const char *)topic->name.data,
                 partition);
    }
}
