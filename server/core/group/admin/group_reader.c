#include "server/core/group/admin/group_reader.h"

#include "server/core/request/coordinator_private.h"
#include "server/core/state/state_size.h"

static struct group_reader begin(struct coordinator *c,
                                 struct request *req,
                                 const struct group_slot *slot,
                                 int64_t bytes)
{
    struct group_reader reader = {
        .state = c->state,
        .access = &c->access,
        .req = req,
        .yield = req->yield,
        .bytes = bytes,
    };
    if (slot != NULL) {
        reader.group = slot->committed->id;
        reader.hash = slot->committed->hash;
    }
    return reader;
}

static bool is_large(const struct group *group)
{
    int64_t bytes = group->bytes;
    if (group->consumer != NULL) {
        bytes += state_size_of_assignments(group->consumer);
    }
    return bytes > LIMIT_READ_AT_ONCE_BYTES;
}

/* The group has changed during the first attempt. Another such attempt might never finish in a busy
 * group, so this one cannot fail: a large group is read from a pinned version, R17 (frozen
 * snapshots), and any other without yielding. */
static struct group_reader begin_again(struct coordinator *c,
                                       struct request *req,
                                       struct span name,
                                       int64_t bytes)
{
    const struct group_slot *slot = state_group(c->state, name);
    bool needs_pin = slot != NULL && is_large(slot->committed);
    if (needs_pin) {
        /* Become a long task, of which only one runs at a time. If pins overlapped continuously,
         * old versions would never be freed. */
        yield_steps(req->yield, YIELD_LONG_STEPS);
        slot = state_group(c->state, name);
    }

    struct group_reader reader = begin(c, req, slot, bytes);
    req->deferred.has_pin = false;
    if (needs_pin && slot != NULL) {
        req->deferred.has_pin = state_pin(c->state);
    }
    if (req->deferred.has_pin) {
        reader.pinned = arena_alloc(req->arena, sizeof *reader.pinned);
        reader.pinned->committed = slot->committed;
    } else {
        reader.yield = NULL;
    }
    return reader;
}

void group_reader_run(struct coordinator *c,
                      struct request *req,
                      struct span name,
                      int64_t *bytes,
                      group_reader_fn *fill,
                      void *out)
{
    const struct group_slot *slot = state_group(c->state, name);
    struct group_reader reader = begin(c, req, slot, *bytes);
    fill(&reader, slot, out);
    if (reader.is_stale) {
        reader = begin_again(c, req, name, *bytes);
        fill(&reader, state_group(c->state, name), out);
        request_unpin(c, req);
    }
    yield_step(req->yield, (size_t)(reader.bytes - *bytes));
    *bytes = reader.bytes;
}

const struct group_slot *group_reader_step(struct group_reader *reader, size_t bytes)
{
    reader->bytes += (int64_t)bytes;
    yield_step(reader->yield, bytes);
    const struct group_slot *slot = state_group_by_id(reader->state, reader->group);
    bool has_changed = slot == NULL || slot->committed->hash != reader->hash;
    if (has_changed && reader->pinned != NULL) {
        return reader->pinned;
    }
    reader->is_stale = reader->is_stale || has_changed;
    return reader->is_stale ? NULL : slot;
}

struct span group_reader_copy(struct group_reader *reader, struct span text)
{
    reader->bytes += (int64_t)text.len;
    if (reader->yield != NULL) {
        reader->yield->steps += (int64_t)(text.len / YIELD_STEP_BYTES);
    }
    return arena_copy(reader->req->arena, text);
}
