#include "server/workers/owner.h"

#include "server/core/group/worker/shard_id.h"
#include "server/http/json/json_writer.h"

const struct group *owner_group(const struct state *state, struct span name)
{
    const struct group_slot *slot = state_group(state, name);
    if (slot == NULL || slot->committed->consumer == NULL) {
        return NULL;
    }
    return slot->committed;
}

bool owner_write(struct buf *out,
                 const struct state *state,
                 struct span group_name,
                 struct span shard)
{
    const struct group *group = owner_group(state, group_name);
    struct shard_id id = shard_id_read(state, shard);
    if (group == NULL || id.topic == NULL) {
        return false;
    }

    const struct member *member = consumer_owner(group, id.topic->id, id.partition);
    if (member == NULL) {
        return false;
    }

    const struct assigned_range *range = consumer_assigned_range(group, id.topic->id, id.partition);
    json_writer_name(out, shard);
    json_writer_begin_object(out);
    json_writer_set_number(out, "owner_epoch", (int64_t)range->owner_epoch);
    json_writer_set_text(out, "member_id", member->member_id);
    json_writer_set_text(out, "name", member->instance_id);
    json_writer_set_text(out, "address", consumer_worker_of(member)->address);
    json_writer_end_object(out);
    return true;
}
