/* Lets large calls reach the coordinator only as fast as the log takes their records away.
 *
 * Every node applies a batch of the log in one turn, and to apply a decision costs about as much as
 * to make it. So large calls get a fixed time for each batch, and the others wait here in order.
 * Small calls pass them, and do not wait in the log's queue behind their records either. But a
 * small commit waits here, too, if it comes while that queue is long (server/dispatch.c). */
#ifndef SERVER_ADMISSION_H
#define SERVER_ADMISSION_H

#include "server/core/call/call.h"
#include "server/system/alarm.h"

enum {
    ADMISSION_BATCH_US = 500, /* after this time no further call is decided for a batch */
    /* If the log stands still for so long, calls go on, to meet their deadlines: R11 (deadlines).
     */
    ADMISSION_PATIENCE_MS = 100
};

struct admission_events {
    void (*decide)(void *ctx, struct call *call);
    /* The number of the batch that is being gathered; 0: no proposal waits for one. */
    uint64_t (*batch)(void *ctx);
    /* Whether this turn of the loop is too long already, as after it has applied the last batch. */
    bool (*puts_off)(void *ctx);
    int64_t (*monotonic_us)(void);
    void *ctx;
};

struct admission {
    struct admission_events events;
    struct call_list waiting;
    struct alarm alarm;
    uint64_t batch; /* the one that [spent_us] went into */
    int64_t spent_us;
    int64_t began_us; /* when the first call was decided for it */
};

void admission_init(struct admission *admission, uv_loop_t *loop, struct admission_events events);
/* Gives all calls that wait to decide(). */
void admission_close(struct admission *admission);
/* Gives the call to decide(), now or later. */
void admission_add(struct admission *admission, struct call *call);

#endif
