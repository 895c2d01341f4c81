#include "server/workers/owner.h"

#include "server/core/group/worker/shard_id.h"
#include "server/http/json/json_writer.h"

const struct group *owner_group(const struct state *state, struct span name)
{
    const struct group_slot *slot = state_group(state, name);
    return slot == NULL || slot->committed->consumer == NULL ? NULL : slot->committed;
}

bool owner_write(struct buf *out,
                 const struct state *state,
                 struct span group_name,
                 struct span shard)
{
    const struct group *group = owner_group(state, group_name);
    struct shard_id id = shard_id_read(state, shard);
    const struct member *member = group == NULL || id.topic == NULL
                                      ? NULL
                                      : consumer_owner(group, id.topic->id, id.partition);
    if (member == NULL) {
        return false;
    }
    json_writer_name(out, shard);
    json_writer_begin_object(out);
    json_writer_set_number(
        out, "owner_epoch",
        (int64_t)consumer_assigned_range(group, id.topic->id, id.partition)->owner_epoch);
    json_writer_set_text(out, "member", member->member_id);
    json_writer_set_text(out, "name", member->instance_id);
    json_writer_set_text(out, "address", consumer_worker_of(member)->address);
    json_writer_end_object(out);
    return true;
}
