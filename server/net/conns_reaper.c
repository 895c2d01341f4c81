#include "server/net/conns_reaper.h"

#include "rpc/base/minmax.h"
#include "server/net/conn.h"
#include "server/net/conn_unauth.h"

enum { SWEEP_MS_MAX = 1000, SWEEP_MS_MIN = 50, SWEEPS_PER_IDLE_TIMEOUT = 8 };

static int64_t now_of(const struct conns *conns)
{
    return (int64_t)uv_now(conns->loop);
}

/* ---- Idle connections ---- */

static bool is_idle(const struct conn *conn, int64_t now_ms)
{
    bool has_running = conn->first != conn->todo;
    return !has_running && now_ms - conn->active_ms >= conn->conns->limits.idle_ms;
}

/* Returns false if the loop budget ran out. Scanning 10,000 connections takes a
 * millisecond, so the scan runs only if one may be idle. */
static bool close_idle(struct conns *conns)
{
    int64_t now_ms = now_of(conns);
    int64_t active_ms = now_ms;
    if (now_ms - conns->active_ms < conns->limits.idle_ms) {
        return true;
    }

    for (struct conn *conn = LIST_FIRST(&conns->all), *next; conn != NULL; conn = next) {
        next = LIST_NEXT(conn, link);
        if (!is_idle(conn, now_ms)) {
            active_ms = min(active_ms, conn->active_ms);
            continue;
        }
        if (!loop_budget_has_time(&conns->loop_budget, LOOP_WORK_CLOSE)) {
            return false;
        }
        loop_budget_count(&conns->loop_budget, LOOP_WORK_CLOSE);
        conns->counters.limit_idle++;
        log_limited(&conns->rates.limit_idle, LOG_LEVEL_INFO,
                    "limit key=connections.max.idle.ms effect=closed client=%s", conn->client_host);
        conn_close(conn);
    }
    conns->active_ms = active_ms;
    return true;
}

/* ---- Unauthenticated connections ---- */

static void close_timed_out(void *ctx)
{
    struct conns *conns = ctx;
    struct conn *conn;
    while ((conn = TAILQ_FIRST(&conns->unauth.all)) != NULL) {
        int64_t due_ms = conn->accepted_ms + conns->limits.unauth_timeout_ms;
        if (due_ms > now_of(conns) || !loop_budget_has_time(&conns->loop_budget, LOOP_WORK_CLOSE)) {
            alarm_schedule(&conns->unauth.alarm, max(due_ms, now_of(conns) + 1));
            return;
        }

        loop_budget_count(&conns->loop_budget, LOOP_WORK_CLOSE);
        conns->counters.limit_unauthenticated_ms++;
        log_limited(&conns->rates.limit_unauthenticated_ms, LOG_LEVEL_INFO,
                    "limit key=connections.max.unauthenticated.ms effect=closed client=%s",
                    conn->client_host);
        conn_close(conn);
    }
}

/* [conn] may be NULL. */
static void evict(struct conn *conn, const char *key)
{
    if (conn != NULL) {
        struct conns *conns = conn->conns;
        conns->counters.limit_unauthenticated++;
        log_limited(&conns->rates.limit_unauthenticated, LOG_LEVEL_WARN,
                    "limit key=%s effect=closed client=%s unauthenticated=%zu", key,
                    conn->client_host, conns->unauth.count);
        conn_close(conn);
    }
}

void conns_reaper_make_room(struct conn *conn)
{
    struct conns *conns = conn->conns;
    if (conns->unauth.count == 0) {
        return;
    }
    if (conn->source->conns_count > conns->limits.connections_per_ip_max) {
        evict(conn_unauth_oldest_of_address(conn), "max.connections.per.ip");
    } else if (conns->count > conns->limits.connections_max) {
        evict(conn_unauth_victim(conns), "max.connections");
    }
}

void conns_reaper_watch(struct conn *unauth)
{
    struct conns *conns = unauth->conns;
    conn_unauth_add(unauth);
    alarm_schedule(&conns->unauth.alarm, unauth->accepted_ms + conns->limits.unauth_timeout_ms);
    if (conns->unauth.count > conns->limits.unauth_max) {
        evict(conn_unauth_victim(conns), "max.connections.unauthenticated");
    }
}

/* ---- The budget ---- */

static struct conn *find_largest(const struct conns *conns)
{
    struct conn *largest = NULL;
    size_t most_bytes = MEMORY_BUDGET_ALLOWANCE_BYTES; /* smaller connections are never closed */
    struct conn *conn;
    LIST_FOREACH (conn, &conns->all, link) {
        if (conn->charged > most_bytes) {
            largest = conn;
            most_bytes = conn->charged;
        }
    }
    return largest;
}

/* Requests of closed connections give their memory back later. Nobody else is closed for that. */
static void close_largest(struct conns *conns)
{
    while (conns->budget.used - conns->budget.abandoned > conns->budget.max) {
        struct conn *conn = find_largest(conns);
        if (conn == NULL) {
            return;
        }
        conns->counters.limit_budget_closed++;
        log_limited(&conns->rates.limit_budget_closed, LOG_LEVEL_WARN,
                    "limit key=queued.max.bytes effect=closed client=%s holds=%zu used=%zu",
                    conn->client_host, conn->charged, conns->budget.used);
        conn_close(conn);
    }
}

void conns_reaper_shed(struct conns *conns)
{
    /* The network with the most connections may be a load balancer, and hold none of this memory.
     */
    while (conn_unauth_is_over_budget(conns)) {
        evict(TAILQ_FIRST(&conns->unauth.large), "queued.max.bytes");
    }
    if (memory_budget_is_far_over(&conns->budget)) {
        close_largest(conns);
    }
}

/* ---- Periodic checks ---- */

static void schedule_sweep(struct conns *conns)
{
    int64_t wait_ms = conns->limits.idle_ms / SWEEPS_PER_IDLE_TIMEOUT;
    wait_ms = min(wait_ms, SWEEP_MS_MAX);
    wait_ms = max(wait_ms, SWEEP_MS_MIN);
    alarm_schedule(&conns->sweep_alarm, now_of(conns) + wait_ms);
}

static void sweep(void *ctx)
{
    struct conns *conns = ctx;
    if (!close_idle(conns)) {
        alarm_schedule(&conns->sweep_alarm, now_of(conns) + 1);
        return;
    }
    /* If the budget was exceeded at the last check, too, clients have had time to free memory, and
     * have not. */
    if (conns->is_over) {
        close_largest(conns);
    }
    conns->is_over = memory_budget_is_over(&conns->budget);
    schedule_sweep(conns);
}

void conns_reaper_begin(struct conns *conns)
{
    alarm_init(&conns->unauth.alarm, conns->loop, close_timed_out, conns);
    alarm_init(&conns->sweep_alarm, conns->loop, sweep, conns);
    schedule_sweep(conns);
}
