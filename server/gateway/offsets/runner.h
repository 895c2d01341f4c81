/* An errand that waits for Kafka and for the log in turn, written as plain code: a coroutine on the
 * loop's thread. Facts change while it waits, so it keeps no pointer to them across a wait.
 *
 * When the node stops leading, its runners become void. Each of their waits then fails at once, so
 * they come to their end by their ordinary paths. */
#ifndef SERVER_GATEWAY_OFFSETS_RUNNER_H
#define SERVER_GATEWAY_OFFSETS_RUNNER_H

#include <sys/queue.h>

#include "server/core/gateway/move_calls.h"
#include "server/core/store/deadline.h"
#include "server/gateway/upstream/ask.h"
#include "server/system/coroutine.h"

struct mover;
struct ward;

struct runner {
    struct mover *mover;
    struct ward *ward;  /* NULL: none. The runner holds it */
    struct arena arena; /* lives as long as the runner */
    void *data;
    struct call call; /* the errand may set who makes its calls */
    bool is_void;
    int32_t *place;    /* the count of its kind, which it lowers at its end; NULL: none */
    int64_t called_ms; /* when its last call to the coordinator began, by the monotonic clock */

    void (*run)(struct runner *r);
    LIST_ENTRY(runner) link;
    struct deadline wake;
    struct coroutine coroutine;
    void *stack;
    struct arena call_arena;
    bool is_waiting; /* for the coordinator or for Kafka */
    const void *response;
};

struct runners {
    LIST_HEAD(, runner) all;
    struct deadlines deadlines; /* Their function gets the mover. */
    struct alarm alarm;
    bool is_ringing;
};

void runners_init(struct mover *mover);
/* Makes all runners void. */
void runners_void(struct mover *mover);
/* Lets them come to their end now. No call may be under way. The caller closes the alarm. */
void runners_close(struct mover *mover);
/* Has the deadline fire after [ms], in a turn in which no input of the coordinator is under way. */
void runners_set(struct mover *mover, struct deadline *deadline, int64_t ms);
int64_t runners_now_ms(const struct mover *mover);

/* [run] begins in a later turn. The runner takes over the caller's hold of [ward]. */
struct runner *runner_new(struct mover *mover, struct ward *ward, void (*run)(struct runner *r));

/* ---- Waits ---- */

/* Returns false if the runner is void. */
bool runner_rest(struct runner *r, int64_t ms);
/* Makes a call of move_calls.h. */
struct move_response runner_call(struct runner *r, int16_t key, const void *request);
/* Makes sure that this node still leads. Returns an index up to which all entries are applied,
 * those of the calls that were answered before among them; -1: it has failed. */
int64_t runner_confirm(struct runner *r);
/* Whether its last call began within MOVER_FRESH_MS. The time of the answer would prove nothing: a
 * leader that stands still finds the old votes of its followers when it wakes. */
bool runner_is_fresh(const struct runner *r);
/* Asks the coordinator of the ward's group, or a broker. Returns the response; NULL: there is none,
 * and the caller must free the ask at once. */
const void *runner_ask(struct runner *r, struct ask *ask);
const void *runner_ask_broker(struct runner *r, struct ask *ask, int32_t broker_id);

#endif
