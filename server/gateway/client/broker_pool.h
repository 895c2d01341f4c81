/* The session pool for one broker, with its wait queue and health status. */
#ifndef SERVER_GATEWAY_CLIENT_BROKER_POOL_H
#define SERVER_GATEWAY_CLIENT_BROKER_POOL_H

#include "server/gateway/client/broker_session.h"
#include "server/gateway/client/kafka_client.h"

/* A request's claim on a session, embedded in the caller's struct. The caller sets the callbacks,
 * which must not reenter a pool. */
struct pool_waiter {
    /* The waiter may send one request on the session. Return false to release it immediately. */
    bool (*granted)(struct pool_waiter *waiter, struct broker_session *session);
    /* The claim has ended. On success [frame] is as in broker_conn_callbacks.responded(). */
    void (*ended)(struct pool_waiter *waiter, enum upstream_error error, struct buf *frame);

    struct broker_pool *pool; /* NULL: inactive */
    TAILQ_ENTRY(pool_waiter) link;
};

struct broker_pool {
    struct broker_conns *conns;
    int32_t id; /* -1: an address of gateway.bootstrap.servers */
    struct endpoint at;
    struct kafka_client_status status;
    bool keeps_alive;   /* keep one session open when idle */
    bool has_responded; /* since its last failure */
    int64_t backoff_ms; /* 0 after a success */
    int64_t next_try_ms;
    int64_t last_response_ms; /* on any session */
    struct broker_pool_slot {
        struct broker_session *session; /* NULL: free slot */
        struct pool_waiter *waiter;     /* its current user, or NULL */
    } slots[KAFKA_CLIENT_POOL_SIZE];
    TAILQ_HEAD(, pool_waiter) waiting;
};

struct broker_pool *broker_pool_new(struct broker_conns *conns,
                                    int32_t id,
                                    const struct endpoint *at);
/* Fails all waiters with UPSTREAM_ERROR_NO_BROKER. */
void broker_pool_free(struct broker_pool *pool);

/* Opens, health-checks and closes sessions. Call it several times a second. */
void broker_pool_maintain(struct broker_pool *pool, bool keeps_alive);

/* Whether no session is idle and none has had a response for KAFKA_CLIENT_STUCK_MS. */
bool broker_pool_is_unresponsive(const struct broker_pool *pool);

/* Queues [waiter], or fails it if the broker is failing. Callbacks may run before this returns. */
void broker_pool_acquire(struct broker_pool *pool, struct pool_waiter *waiter);
/* Ends the claim without a callback, discarding any response. Safe on an inactive waiter. */
void broker_pool_release(struct pool_waiter *waiter);

#endif
