#include "server/core/call/room.h"

#include <inttypes.h>

#include "server/core/call/internal.h"

static const char *const use_names[] = {"new", "metadata", "members", "shares"};

static int64_t ceiling_of(const struct coordinator *c, enum room_use use)
{
    int64_t limit = c->limits.state_bytes_max;
    return limit + limit / LIMIT_STATE_RESERVE_PART * use;
}

/* An operator may have lowered the limit below what is stored. That excess does not count against
 * members, or no group could rebalance any more. */
static int64_t taken_from(const struct coordinator *c, enum room_use use)
{
    const struct state_totals *totals = state_totals(c->state);
    int64_t most = use >= ROOM_MEMBERS ? ceiling_of(c, ROOM_METADATA) : INT64_MAX;
    int64_t stored = totals->stored_weight < most ? totals->stored_weight : most;
    return stored + totals->members_weight + c->promised;
}

bool room_take(struct coordinator *c,
               struct call *call,
               enum room_use use,
               struct span name,
               int64_t weight)
{
    if (weight <= 0) {
        return true;
    }
    int64_t taken = taken_from(c, use);
    if (taken + weight <= ceiling_of(c, use)) {
        if (call != NULL) {
            room_keep(c, &call->promised, weight);
        }
        return true;
    }
    c->counters.limit_state_bytes++;
    effects_log(&c->effects, EFFECT_WARN,
                "state_full limit=coordinator.max.state.bytes refused=%s name=%s wanted=%" PRId64
                " taken=%" PRId64 " allowed=%" PRId64 " client_id=%s host=%s",
                use_names[use], effect_text(&c->effects, name), weight, taken, ceiling_of(c, use),
                call == NULL ? "-" : effect_text(&c->effects, call->client_id),
                call == NULL ? "-" : effect_text(&c->effects, call->client_host));
    return false;
}

bool room_take_group(struct coordinator *c, struct call *call, struct span name)
{
    return room_take(c, call, ROOM_NEW, name, weight_of_group(name));
}

void room_keep(struct coordinator *c, int64_t *promised, int64_t weight)
{
    if (weight > 0) {
        *promised += weight;
        c->promised += weight;
    }
}

int64_t room_release(struct coordinator *c, int64_t *promised)
{
    int64_t weight = *promised;
    c->promised -= weight;
    *promised = 0;
    return weight;
}
