/* A coroutine on the main loop for one offset sync operation, which alternately waits for Kafka and
 * for the Raft log. The replicated state changes during a wait, so do not keep pointers into it.
 *
 * Losing leadership cancels all tasks. Their waits then fail immediately, and they exit through
 * their normal error paths. */
#ifndef SERVER_GATEWAY_OFFSETS_SYNC_TASK_H
#define SERVER_GATEWAY_OFFSETS_SYNC_TASK_H

#include <sys/queue.h>

#include "server/core/containers/deadline.h"
#include "server/core/gateway/offset_sync_requests.h"
#include "server/gateway/client/kafka_request.h"
#include "server/system/tasks/coroutine.h"
#include "server/system/tasks/stack_pool.h"

struct offset_sync;
struct group_sync;

struct sync_task {
    struct offset_sync *sync;
    struct group_sync *group_sync; /* holds a reference; may be NULL */
    struct arena arena;            /* lives as long as the task */
    void *data;
    struct request req; /* the creator may set the principal and client */
    bool is_cancelled;
    bool is_share_or_streams; /* set by kafka_group_find_type() */
    bool holds_move;          /* set by move_hold_arm() */
    struct span caveat;       /* for the operator, if its move succeeds */
    struct span warning;      /* the reason and remedy of its last group_sync_warn() */
    const char *note;         /* sentences that group_sync_warn() appends, or NULL */
    int32_t *slot_count;      /* decremented on exit; may be NULL */
    int64_t called_ms;        /* start of its last coordinator request (monotonic) */

    /* Set by denial_report(), until the next request to Kafka. */
    const char *denied; /* such as "topic-denied topic=orders"; NULL: nothing */
    struct span grant;

    void (*run)(struct sync_task *task);
    LIST_ENTRY(sync_task) link;
    struct deadline wake;
    struct coroutine coroutine;
    struct task_stack stack;
    struct arena call_arena;
    bool is_waiting; /* for the coordinator or for Kafka */
    const void *response;
};

struct sync_tasks {
    LIST_HEAD(, sync_task) all;
    struct deadlines deadlines; /* their context is the offset_sync */
    struct alarm alarm;
    struct stack_pool stacks;
    bool is_running;
};

void sync_tasks_init(struct offset_sync *sync);
void sync_tasks_cancel(struct offset_sync *sync);
/* Cancels all tasks and runs them to completion. No coordinator request may be in flight. The
 * caller closes the alarm. */
void sync_tasks_close(struct offset_sync *sync);
/* Fires [deadline] after [ms], never from inside the coordinator. */
void sync_tasks_schedule(struct offset_sync *sync, struct deadline *deadline, int64_t ms);
int64_t sync_tasks_now_ms(const struct offset_sync *sync);

/* [run] starts asynchronously. The task takes ownership of the caller's reference to
 * [group_sync]. */
struct sync_task *sync_task_new(struct offset_sync *sync,
                                struct group_sync *group_sync,
                                void (*run)(struct sync_task *task));

/* Like sprintf(). The string lives as long as the task. */
const char *sync_task_format(struct sync_task *task, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Returns [sentences] followed by the task's grant, if any. The command comes last, so that it can
 * be copied. */
const char *sync_task_with_grant(struct sync_task *task, const char *sentences);
/* Appends sentences to task->caveat. */
void sync_task_add_caveat(struct sync_task *task, const char *text);

/* ---- Waits ---- */

/* Gives up the slot before a long wait; see OFFSET_SYNC_STALLED. */
void sync_task_mark_stalled(struct sync_task *task);
/* Returns false if the task is cancelled. */
bool sync_task_sleep(struct sync_task *task, int64_t ms);
/* Lets the event loop run, so that a long scan does not delay heartbeats. Returns false if the task
 * is cancelled. */
bool sync_task_yield(struct sync_task *task);
/* The same, but only if the number of items [scanned] so far is a multiple of [period]. */
bool sync_task_yield_every(struct sync_task *task, int64_t scanned, int64_t period);
/* Sends a request of offset_sync_requests.h to the coordinator, and waits for the response. */
struct offset_sync_response sync_task_call(struct sync_task *task,
                                           int16_t key,
                                           const void *request);
/* Confirms leadership (Raft thesis, section 6.4). Returns an applied index that covers all
 * previously completed requests, or -1 on failure. */
int64_t sync_task_read_barrier(struct sync_task *task);
/* The same, for a caller that needs no index. A write to Kafka must follow it closely. */
bool sync_task_confirm_leadership(struct sync_task *task);
/* Whether the last coordinator request started within OFFSET_SYNC_FRESH_MS. Its completion time
 * would prove nothing: a paused leader finds old acknowledgements when it resumes. */
bool sync_task_is_fresh(const struct sync_task *task);
/* Send [req] to the group's coordinator in Kafka, or to a given broker, and return the response.
 * After NULL the caller must free the request before yielding. */
const void *sync_task_send(struct sync_task *task, struct kafka_request *req);
const void *sync_task_send_to_broker(struct sync_task *task,
                                     struct kafka_request *req,
                                     int32_t broker_id);

#endif
