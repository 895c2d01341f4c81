#include "server/gateway/client/broker_pool.h"

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

static const struct broker_session_callbacks session_callbacks;

static int64_t clock_ms(const struct broker_pool *pool)
{
    return (int64_t)uv_now(pool->conns->loop);
}

static const struct broker_pool_slot *end_of(const struct broker_pool *pool)
{
    return pool->slots + KAFKA_CLIENT_POOL_SIZE;
}

static void set_status(struct broker_pool *pool, bool is_reachable, enum upstream_error error)
{
    pool->status.error = error;
    pool->has_responded = error == UPSTREAM_ERROR_NONE;
    if (pool->status.is_reachable != is_reachable) {
        pool->status.is_reachable = is_reachable;
        pool->status.since_ms = clock_ms(pool);
        if (pool->id >= 0) {
            log_event(is_reachable ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, "%s id=%d error=%s",
                      is_reachable ? "broker_reachable" : "broker_unreachable", pool->id,
                      upstream_error_name(error));
        }
    }
}

/* ---- Waiters ---- */

static void end_waiter(struct pool_waiter *waiter, enum upstream_error error, struct buf *frame)
{
    if (waiter != NULL) {
        broker_pool_release(waiter);
        waiter->ended(waiter, error, frame);
    }
}

static void end_waiting(struct broker_pool *pool, enum upstream_error error)
{
    while (!TAILQ_EMPTY(&pool->waiting)) {
        end_waiter(TAILQ_FIRST(&pool->waiting), error, NULL);
    }
}

static void close_slot(struct broker_pool_slot *slot, enum upstream_error error)
{
    end_waiter(slot->waiter, error, NULL);
    if (slot->session != NULL) {
        broker_session_free(slot->session);
        slot->session = NULL;
    }
}

static bool is_idle(const struct broker_pool_slot *slot)
{
    return slot->session != NULL && slot->waiter == NULL && broker_session_is_idle(slot->session);
}

/* A stuck session does not show whether the broker is slow or down. */
static bool is_stuck(const struct broker_pool *pool, const struct broker_pool_slot *slot)
{
    const struct broker_session *session = slot->session;
    return session != NULL && session->is_ready && session->own.api == NULL &&
           !broker_session_is_idle(session) &&
           clock_ms(pool) - session->last_response_ms >= KAFKA_CLIENT_STUCK_MS;
}

bool broker_pool_is_unresponsive(const struct broker_pool *pool)
{
    bool has_idle = false;
    for (const struct broker_pool_slot *slot = pool->slots; slot < end_of(pool); slot++) {
        has_idle |= is_idle(slot);
    }
    return !has_idle && clock_ms(pool) - pool->last_response_ms >= KAFKA_CLIENT_STUCK_MS;
}

/* Assigns idle sessions to waiters, and opens another session if needed. */
static void dispatch_waiters(struct broker_pool *pool)
{
    struct broker_pool_slot *vacant = NULL;
    int sessions = 0;
    bool is_opening = false;
    for (struct broker_pool_slot *slot = pool->slots; slot < end_of(pool); slot++) {
        if (is_idle(slot) && clock_ms(pool) > slot->session->stale_ms) {
            close_slot(slot, UPSTREAM_ERROR_NONE);
        }
        for (struct pool_waiter *next; is_idle(slot) && (next = TAILQ_FIRST(&pool->waiting));) {
            TAILQ_REMOVE(&pool->waiting, next, link);
            slot->waiter = next;
            if (!next->granted(next, slot->session)) {
                broker_pool_release(next);
            }
        }
        vacant = vacant == NULL && slot->session == NULL ? slot : vacant;
        if (slot->session != NULL && !is_stuck(pool, slot)) {
            sessions++;
        }
        is_opening |= slot->session != NULL && !slot->session->is_ready;
    }
    bool is_needed = !TAILQ_EMPTY(&pool->waiting) || (sessions == 0 && pool->keeps_alive);
    if (is_needed && vacant != NULL && !is_opening && clock_ms(pool) >= pool->next_try_ms) {
        vacant->session = broker_session_new(pool->conns, &pool->at, &session_callbacks, pool);
    }
}

void broker_pool_acquire(struct broker_pool *pool, struct pool_waiter *waiter)
{
    if (pool->status.error != UPSTREAM_ERROR_NONE) {
        waiter->ended(waiter, pool->status.error, NULL);
        return;
    }
    waiter->pool = pool;
    TAILQ_INSERT_TAIL(&pool->waiting, waiter, link);
    dispatch_waiters(pool);
}

void broker_pool_release(struct pool_waiter *waiter)
{
    struct broker_pool *pool = waiter->pool;
    if (pool == NULL) {
        return;
    }
    waiter->pool = NULL;
    for (struct broker_pool_slot *slot = pool->slots; slot < end_of(pool); slot++) {
        if (slot->waiter == waiter) {
            slot->waiter = NULL;
            return;
        }
    }
    TAILQ_REMOVE(&pool->waiting, waiter, link);
}

/* ---- Session callbacks ---- */

static struct broker_pool_slot *slot_of(const struct broker_session *session)
{
    struct broker_pool_slot *slot = ((struct broker_pool *)session->ctx)->slots;
    while (slot->session != session) {
        slot++;
    }
    return slot;
}

static void on_ready(struct broker_session *session)
{
    struct broker_pool *pool = session->ctx;
    pool->last_response_ms = clock_ms(pool);
    set_status(pool, true, UPSTREAM_ERROR_NONE);
    dispatch_waiters(pool);
}

static void on_responded(struct broker_session *session, struct buf *frame)
{
    struct broker_pool *pool = session->ctx;
    pool->backoff_ms = 0;
    end_waiter(slot_of(session)->waiter, UPSTREAM_ERROR_NONE, frame);
    on_ready(session);
}

static void back_off(struct broker_pool *pool)
{
    int64_t ms = pool->backoff_ms == 0 ? KAFKA_CLIENT_BACKOFF_MS_MIN : 2 * pool->backoff_ms;
    pool->backoff_ms = min(ms, KAFKA_CLIENT_BACKOFF_MS_MAX);
    pool->next_try_ms = clock_ms(pool) + pool->backoff_ms;
}

/* Brokers close connections for many reasons, so only a failed new session or a timeout changes the
 * broker's status. */
static void on_failed(struct broker_session *session, enum upstream_error error)
{
    struct broker_pool *pool = session->ctx;
    bool is_reachable = session->has_versions && error != UPSTREAM_ERROR_TIMEOUT;
    bool is_conclusive = !session->is_ready || error == UPSTREAM_ERROR_TIMEOUT;
    close_slot(slot_of(session), error);
    back_off(pool);
    for (struct broker_pool_slot *slot = pool->slots; slot < end_of(pool); slot++) {
        if (error == UPSTREAM_ERROR_TIMEOUT && is_idle(slot)) {
            close_slot(slot, error);
        }
        is_conclusive &= error == UPSTREAM_ERROR_TIMEOUT || slot->session == NULL ||
                         !slot->session->is_ready || is_stuck(pool, slot);
    }
    if (is_conclusive) {
        set_status(pool, is_reachable, error);
        end_waiting(pool, error);
    }
}

static const struct broker_session_callbacks session_callbacks = {on_ready, on_responded,
                                                                  on_failed};

/* ---- Lifecycle ---- */

struct broker_pool *broker_pool_new(struct broker_conns *conns,
                                    int32_t id,
                                    const struct endpoint *at)
{
    struct broker_pool *pool = memory_alloc(sizeof *pool);
    *pool = (struct broker_pool){.conns = conns, .id = id, .at = *at, .status.is_reachable = true};
    pool->last_response_ms = pool->status.since_ms = clock_ms(pool);
    TAILQ_INIT(&pool->waiting);
    return pool;
}

void broker_pool_maintain(struct broker_pool *pool, bool keeps_alive)
{
    bool needs_one = pool->keeps_alive = keeps_alive;
    for (struct broker_pool_slot *slot = pool->slots; slot < end_of(pool); slot++) {
        bool is_quiet = is_idle(slot) &&
                        clock_ms(pool) - slot->session->last_response_ms >= KAFKA_CLIENT_PROBE_MS;
        if (is_quiet && needs_one && clock_ms(pool) <= slot->session->stale_ms) {
            pool->backoff_ms = 0;
            broker_session_probe(slot->session);
        } else if (is_quiet) {
            close_slot(slot, UPSTREAM_ERROR_NONE);
        }
        needs_one &= slot->session == NULL || is_stuck(pool, slot);
    }
    dispatch_waiters(pool);
}

void broker_pool_free(struct broker_pool *pool)
{
    end_waiting(pool, UPSTREAM_ERROR_NO_BROKER);
    for (struct broker_pool_slot *slot = pool->slots; slot < end_of(pool); slot++) {
        close_slot(slot, UPSTREAM_ERROR_NO_BROKER);
    }
    free(pool);
}
