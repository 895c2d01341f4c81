/* Replaces the state by a snapshot. The new state is built separately and then swapped in, so an
 * invalid snapshot changes nothing. */

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/state/consumer/owners_change.h"
#include "server/core/state/snapshot/restore.h"

static void drop_ahead(struct state *state)
{
    if (state->ahead != NULL) {
        restore_end(state->ahead);
        state_free(state->ahead->state);
        free(state->ahead);
        state->ahead = NULL;
    }
}

bool state_read_ahead(struct state *state, struct span snapshot, size_t bytes)
{
    if (span_is_null(snapshot)) {
        drop_ahead(state);
        return false;
    }
    if (state->ahead == NULL) {
        state->ahead = memory_new(sizeof *state->ahead);
        struct state *next = state_new();
        /* The new rows will end up under this state's copy-on-write context. */
        next->cow.current = state->cow.current;
        restore_begin(state->ahead, next, snapshot);
    }
    ensure(state->ahead->before.data == snapshot.data);
    return restore_step(state->ahead, bytes);
}

/* Swaps the contents of two states. [to] keeps its copy-on-write context and its callbacks. */
static void exchange_rows(struct state *to, struct state *from)
{
    struct state rows = *from;
    *from = *to;
    *to = rows;

    to->cow = from->cow;
    to->events = from->events;
    to->events_ctx = from->events_ctx;
    to->observer = from->observer;

    /* The tail pointer of an empty list still points into the other struct. */
    if (to->staged == NULL) {
        to->staged_last = &to->staged;
    }
    cow_close(&rows.cow);
}

int state_restore(struct state *state, struct span snapshot)
{
    state_read_ahead(state, snapshot, SIZE_MAX);
    struct snapshot_reader *ahead = state->ahead;
    if (ahead == NULL) {
        return -1;
    }
    enum snapshot_status status = restore_end(ahead);
    if (status != SNAPSHOT_OK) {
        drop_ahead(state);
        return -1;
    }
    struct state *other = ahead->state;
    free(ahead);
    state->ahead = NULL;

    /* Only one replaced state can wait to be freed. */
    state_sweep_former(state, SIZE_MAX);
    /* The new rows must not point into the intern table of a context that is discarded. */
    intern_close(&other->cow);
    exchange_rows(state, other);
    owners_change_notify_all(state, NULL);

    /* [other] now has the old rows. */
    state_retire(state, other);
    return 0;
}
