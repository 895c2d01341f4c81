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
            const char *event = is_reachable ? "broker_reachable" : "broker_unreachable";
            log_event(is_reachable ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, "%s id=%d error=%s", event,
                      pool->id, upstream_error_name(error));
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
    bool is_unclaimed = slot->session != NULL && slot->waiter == NULL;
    return is_unclaimed && broker_session_is_idle(slot->session);
}

/* A stuck session does not show whether the broker is slow or down. */
static bool is_stuck(const struct broker_pool *pool, const struct broker_pool_slot *slot)
{
    const struct broker_session *session = slot->session;
    if (session == NULL || !session->is_ready) {
        return false;
    }
    bool is_probing = session->own.api != NULL;
    if (is_probing || broker_session_is_idle(session)) {
        return false;
    }
    return clock_ms(pool) - session->last_response_ms >= KAFKA_CLIENT_STUCK_MS;
}

bool broker_pool_is_unresponsive(const struct broker_pool *pool)
{
    for (const struct broker_pool_slot *slot = pool->slots; slot < end_of(pool); slot++) {
        if (is_idle(slot)) {
            return false;
        }
    }
    return clock_ms(pool) - pool->last_response_ms >= KAFKA_CLIENT_STUCK_MS;
}

/* Offers the slot's session, if it is idle, to the waiters in turn until one takes it. */
static void grant_slot(struct broker_pool *pool, struct broker_pool_slot *slot)
{
    if (is_idle(slot) && clock_ms(pool) > slot->session->stale_ms) {
        close_slot(slot, UPSTREAM_ERROR_NONE); /* its login is about to expire */
    }
    while (is_idle(slot) && !TAILQ_EMPTY(&pool->waiting)) {
        struct pool_waiter *next = TAILQ_FIRST(&pool->waiting);
        TAILQ_REMOVE(&pool->waiting, next, link);
        slot->waiter = next;
        if (!next->granted(next, slot->session)) {
            broker_pool_release(next);
        }
    }
}

/* Whether some session is ready and not stuck. */
static bool has_working_session(const struct broker_pool *pool)
{
    for (const struct broker_pool_slot *slot = pool->slots; slot < end_of(pool); slot++) {
        bool is_ready = slot->session != NULL && slot->session->is_ready;
        if (is_ready && !is_stuck(pool, slot)) {
            return true;
        }
    }
    return false;
}

/* Does nothing during a backoff, while another session is being opened, or if the pool is full. */
static void try_open_session(struct broker_pool *pool)
{
    struct broker_pool_slot *vacant = NULL;
    for (struct broker_pool_slot *slot = pool->slots; slot < end_of(pool); slot++) {
        if (slot->session != NULL && !slot->session->is_ready) {
            return;
        }
        if (slot->session == NULL && vacant == NULL) {
            vacant = slot;
        }
    }
    if (vacant != NULL && clock_ms(pool) >= pool->next_try_ms) {
        vacant->session = broker_session_new(pool->conns, &pool->at, &session_callbacks, pool);
    }
}

/* Assigns idle sessions to waiters, and opens another session if needed. */
static void dispatch_waiters(struct broker_pool *pool)
{
    for (struct broker_pool_slot *slot = pool->slots; slot < end_of(pool); slot++) {
        grant_slot(pool, slot);
    }
    bool lacks_keep_alive = pool->keeps_alive && !has_working_session(pool);
    if (!TAILQ_EMPTY(&pool->waiting) || lacks_keep_alive) {
        try_open_session(pool);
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

static void close_idle_slots(struct broker_pool *pool, enum upstream_error error)
{
    for (struct broker_pool_slot *slot = pool->slots; slot < end_of(pool); slot++) {
        if (is_idle(slot)) {
            close_slot(slot, error);
        }
    }
}

/* Brokers close connections for many reasons, so only a failed new session or a timeout changes the
 * broker's status. */
static void on_failed(struct broker_session *session, enum upstream_error error)
{
    struct broker_pool *pool = session->ctx;
    bool is_reachable = session->has_versions && error != UPSTREAM_ERROR_TIMEOUT;
    bool was_opening = !session->is_ready;
    close_slot(slot_of(session), error); /* frees the session */
    back_off(pool);

    bool is_conclusive;
    if (error == UPSTREAM_ERROR_TIMEOUT) {
        close_idle_slots(pool, error);
        is_conclusive = true;
    } else {
        is_conclusive = was_opening && !has_working_session(pool);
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
    pool->last_response_ms = clock_ms(pool);
    pool->status.since_ms = clock_ms(pool);
    TAILQ_INIT(&pool->waiting);
    return pool;
}

void broker_pool_maintain(struct broker_pool *pool, bool keeps_alive)
{
    pool->keeps_alive = keeps_alive;
    /* Quiet sessions are closed, except for one that is kept to check the broker's health. */
    bool needs_one = keeps_alive;
    for (struct broker_pool_slot *slot = pool->slots; slot < end_of(pool); slot++) {
        bool is_quiet = is_idle(slot) &&
                        clock_ms(pool) - slot->session->last_response_ms >= KAFKA_CLIENT_PROBE_MS;
        bool can_probe = is_quiet && clock_ms(pool) <= slot->session->stale_ms;
        if (can_probe && needs_one) {
            pool->backoff_ms = 0;
            broker_session_probe(slot->session);
        } else if (is_quiet) {
            close_slot(slot, UPSTREAM_ERROR_NONE);
        }
        if (slot->session != NULL && !is_stuck(pool, slot)) {
            needs_one = false;
        }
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
