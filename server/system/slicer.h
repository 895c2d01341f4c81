/* Does work of unknown length on the loop, in slices, so that no turn takes long.
 *
 * A piece of such work is a chore. It is a plain function that counts its steps (rpc/pace.h), and
 * runs as a coroutine that pauses after each slice. Chores wait in three lanes, by the steps that
 * they have taken: new, short and long. The lanes take turns, and in each lane only the first chore
 * runs. So a chore never waits for much longer ones, and only one at a time fills much memory.
 *
 * One client can bring thousands of chores at once. So clients are divided into parties by their
 * addresses, and only a few chores of each party are in the lanes. */
#ifndef SERVER_SLICER_H
#define SERVER_SLICER_H

#include <sys/queue.h>
#include <uv.h>

#include "rpc/network.h"
#include "rpc/pace.h"

enum {
    SLICER_SLICE_STEPS = 512,  /* a step that waits for memory takes over a microsecond */
    SLICER_NEW_STEPS = 2048,   /* after so many a chore is not new any more */
    SLICER_TURN_US = 500,      /* after this time a turn begins no further slice */
    SLICER_SHORT_CHORES = 64,  /* while so many wait with their memory, no new one begins */
    SLICER_PARTY_CHORES = 16,  /* of a party, and as many long ones; its further ones queue */
    SLICER_PARTIES = 256,      /* a hash of the client's network chooses one */
    SLICER_LANES = 3
};

struct chore_kind {
    /* Does the work, on a small stack. */
    void (*work)(void *data, struct pace *pace);
    /* The chore has moved to the end of the next lane, and keeps its memory while it waits. */
    void (*waits)(void *data);
    /* The chore is over. [is_whole]: work() has returned; otherwise the chore was cancelled. */
    void (*done)(void *data, bool is_whole);
};

struct chore;

struct slicer_party {
    TAILQ_HEAD(, chore) queued;
    int count;      /* of its chores in the lanes, without the following */
    int long_count; /* of those that have made room for others */
};

struct slicer {
    TAILQ_HEAD(, chore) lanes[SLICER_LANES];
    int lane; /* the one whose chore ran last */
    size_t count;
    int short_count; /* of these, in the short lane */
    int64_t (*monotonic_us)(void);
    uv_idle_t idle;    /* keeps the loop from waiting for events while there are chores */
    void *spare_stack; /* of a chore that is over; NULL: none */
    int64_t began_us;  /* when the running chore would have begun, had it never paused */
    uint64_t pauses;   /* of all chores so far */
    struct slicer_party parties[SLICER_PARTIES];
};

void slicer_init(struct slicer *slicer, uv_loop_t *loop, int64_t (*monotonic_us)(void));
/* Ends all chores as cancelled. */
void slicer_close(struct slicer *slicer);

/* These two call nobody back, so they may be called at any time. The chore is valid until done() is
 * called. */
struct chore *slicer_add(struct slicer *slicer, const struct chore_kind *kind, void *data);
void slicer_cancel(struct slicer *slicer, struct chore *chore);
/* Like slicer_add(), for the client at [address]. */
struct chore *slicer_add_for(struct slicer *slicer,
                             const uint8_t address[NETWORK_BYTES],
                             const struct chore_kind *kind,
                             void *data);

/* The time that a chore has taken in all its slices. Only its done() may ask. */
int64_t slicer_used_us(const struct slicer *slicer);

/* Runs some slices. Call this once in each turn of the loop. */
void slicer_turn(struct slicer *slicer);

#endif
