#include "server/core/groups/reading.h"

#include "server/core/call/internal.h"

void reading_run(struct coordinator *c,
                 struct call *call,
                 struct span name,
                 int64_t *bytes,
                 reading_fn *fill,
                 void *out)
{
    struct reading reading = {.is_spoiled = true};
    for (struct pace *pace = call->pace; reading.is_spoiled; pace = NULL) {
        const struct group_slot *slot = state_group(c->state, name);
        reading = (struct reading){
            .state = c->state,
            .access = &c->access,
            .call = call,
            .pace = pace,
            .bytes = *bytes,
            .group = slot == NULL ? 0 : slot->facts->id,
            .hash = slot == NULL ? 0 : slot->facts->hash,
        };
        fill(&reading, slot, out);
    }
    pace_step(call->pace, (size_t)(reading.bytes - *bytes));
    *bytes = reading.bytes;
}

const struct group_slot *reading_step(struct reading *reading, size_t bytes)
{
    reading->bytes += (int64_t)bytes;
    pace_step(reading->pace, bytes);
    const struct group_slot *slot = state_group_by_id(reading->state, reading->group);
    reading->is_spoiled = reading->is_spoiled || slot == NULL || slot->facts->hash != reading->hash;
    return reading->is_spoiled ? NULL : slot;
}

struct span reading_copy(struct reading *reading, struct span text)
{
    reading->bytes += (int64_t)text.len;
    if (reading->pace != NULL) {
        reading->pace->steps += (int64_t)(text.len / PACE_STEP_BYTES);
    }
    return arena_copy(reading->call->arena, text);
}
