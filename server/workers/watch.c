#include "server/workers/watch.h"

#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/coordinator.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/request/access.h"
#include "server/core/state/consumer/owner_epoch.h"
#include "server/core/state/topic/shard_names.h"
#include "server/http/auth/authn.h"
#include "server/http/auth/authz.h"
#include "server/http/conn/http_conn.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/http/reject.h"
#include "server/http/respond.h"
#include "server/server.h"
#include "server/workers/handlers.h"
#include "server/workers/limits.h"
#include "server/workers/owner.h"
#include "server/workers/workers.h"

enum {
    WATCHERS_AT_ONCE = 128,
    DEADLINES_AT_ONCE = 1000,
    SHORT_TOPICS_BYTES = 128, /* longer topic lists are authorized in a task */
    SWEEP_MS = 1000,
};

/* Lives in the exchange's arena. */
struct watcher {
    struct deadline deadline;
    struct exchange *exchange;
    struct watch_cache *cache;
    struct owners_response *listing; /* NULL while it waits for a change */
    uint64_t known;                  /* the version that the client has; 0: none */
    /* When a long poll may end with a change, and must end without one. Else both are 0. */
    int64_t earliest_ms;
    int64_t latest_ms;
    struct watchers *list; /* NULL: it is in none */
    TAILQ_ENTRY(watcher) link;
};

static struct watch *watch_of(const struct watch_cache *cache)
{
    return (struct watch *)cache->all;
}

/* With NULL, only takes the watcher out of its list. */
static void move(struct watcher *watcher, struct watchers *to)
{
    if (watcher->list != NULL) {
        TAILQ_REMOVE(watcher->list, watcher, link);
    }
    watcher->list = to;
    if (to != NULL) {
        TAILQ_INSERT_TAIL(to, watcher, link);
    }
}

/* ---- Responses ---- */

static void reject_unavailable(struct exchange *exchange, const char *message)
{
    exchange->retry_later = true;
    respond_error(exchange, 503, KAFKA_COORDINATOR_LOAD_IN_PROGRESS, "%s", message);
}

/* The value of "owners" comes next. */
static void begin_response(struct exchange *exchange,
                           uint64_t version,
                           uint64_t since,
                           int64_t behind_ms)
{
    json_writer_begin_object(&exchange->text);
    json_writer_set_number(&exchange->text, "version", (int64_t)version);
    json_writer_set_string(&exchange->text, "cluster",
                           exchange->server->driver.cluster_identity.text);
    if (since != 0) {
        json_writer_set_number(&exchange->text, "since", (int64_t)since);
    }
    json_writer_set_number(&exchange->text, "behind_ms", behind_ms);
    json_writer_name(&exchange->text, SPAN_LITERAL("owners"));
    respond_written(exchange, 200, "application/json");
}

/* Whether the path names a single shard. */
static bool asks_for_one(const struct exchange *exchange)
{
    return !span_is_null(exchange->parts[1]);
}

/* An unlisted or deleted shard gets no owner, so a router must not wait for one. */
static bool is_live(struct shard_id id)
{
    return id.topic != NULL && shard_names_phase(id.topic, id.partition) == SHARD_LIVE;
}

/* Responds with a single shard, or with an empty delta. */
static void respond_inline(const struct watcher *watcher)
{
    struct exchange *exchange = watcher->exchange;
    const struct watch_cache *cache = watcher->cache;
    uint64_t version = max(cache->version, watcher->known); /* the client's must never fall */
    uint64_t since = asks_for_one(exchange) ? 0 : watcher->known;
    begin_response(exchange, version, since, raftlog_lag_ms(exchange->server->driver.log));

    json_writer_begin_object(&exchange->text);
    bool is_missing = false;
    if (asks_for_one(exchange)) {
        const struct state *state = cache->all->state;
        struct buf *shard = &exchange->scratch;
        buf_append(shard, exchange->parts[1].data, exchange->parts[1].len);
        buf_put_u8(shard, '/');
        buf_append(shard, exchange->parts[2].data, exchange->parts[2].len);
        bool has_owner = owner_write(&exchange->text, state, cache->group, buf_span(shard));
        is_missing = !has_owner && !is_live(shard_id_read(state, buf_span(shard)));
    }
    json_writer_end_object(&exchange->text);
    if (is_missing) {
        json_writer_set_bool(&exchange->text, "missing", true);
    }
    json_writer_end_object(&exchange->text);
}

/* [topics] are each followed by '/'. Returns true if it has denied the request. May yield. */
static bool deny_topics(struct exchange *exchange, struct span topics)
{
    while (topics.len > 0) {
        const uint8_t *slash = memchr(topics.data, '/', topics.len);
        struct span topic = span_of(topics.data, (size_t)(slash - topics.data));
        if (authz_deny(exchange, ACL_DESCRIBE, ACL_TOPIC, topic)) {
            return true;
        }
        topics = span_of(slash + 1, topics.len - topic.len - 1);
        yield_steps(exchange->yield, ACCESS_STEPS);
    }
    return false;
}

/* How stale the listing may be. Until owners change again, it is as current as this node. */
static int64_t behind_ms_of(const struct owners_response *listing, const struct driver *driver)
{
    if (listing->version == listing->cache->version && driver->log != NULL) {
        return raftlog_lag_ms(driver->log);
    }
    return driver_now_ms(driver) - listing->current_ms;
}

/* May run as a task. */
static void show_listing(struct exchange *exchange, const void *unused)
{
    (void)unused;
    const struct watcher *watcher = exchange->context;
    const struct owners_response *listing = watcher->listing;
    if (deny_topics(exchange, buf_span(&listing->topics))) {
        return;
    }

    uint64_t since = listing->is_whole ? 0 : listing->since;
    begin_response(exchange, listing->version, since,
                   behind_ms_of(listing, &exchange->server->driver));
    exchange->tail = buf_span(&listing->text); /* the watcher's reference keeps it alive */
}

static void respond_listing(struct exchange *exchange, const struct owners_response *listing)
{
    if (listing->phase == LISTING_READY && listing->topics.len > SHORT_TOPICS_BYTES) {
        exchange->on_disconnect = NULL;
        exchange_run_task(exchange, show_listing);
    } else if (listing->phase == LISTING_READY) {
        show_listing(exchange, NULL);
    } else if (listing->phase == LISTING_TOO_LARGE) {
        reject_memory_limit(exchange);
    } else {
        reject_unavailable(exchange,
                           "The owners change faster than this node can list them. Try again.");
    }
}

/* ---- One watcher ---- */

static void await_listing(struct watcher *watcher)
{
    if (watcher->listing->phase < LISTING_READY) {
        move(watcher, &watcher->listing->waiting);
    } else {
        respond_listing(watcher->exchange, watcher->listing);
    }
}

/* For a watcher without a listing. While its long poll lasts, it waits, and process() calls this
 * again. Afterwards it gets a response, or the listing from which that will be made. */
static void respond_or_wait(struct watcher *watcher)
{
    struct exchange *exchange = watcher->exchange;
    struct watch_cache *cache = watcher->cache;
    struct watch *watch = watch_of(cache);
    watch_cache_update(cache);
    bool has_change = watcher->known == 0 || cache->version > watcher->known;

    /* Even with a change, a long poll lasts WORKERS_WATCH_PAUSE_MS. That limits its rate. */
    int64_t until_ms = has_change ? watcher->earliest_ms : watcher->latest_ms;
    if (driver_now_ms(&exchange->server->driver) < until_ms && !exchange->conn->has_hung_up) {
        move(watcher, has_change ? &watch->pausing : &cache->waiting);
        deadline_set(&watch->deadlines, &watcher->deadline, until_ms);
        alarm_schedule(&watch->deadlines_alarm, until_ms);
        return;
    }

    /* The client has its version from a node that is ahead, and must not be shown older owners.
     * This check follows the wait, during which this node may catch up. */
    if (owner_epoch_of_batch(state_totals(cache->all->state)) < watcher->known) {
        reject_unavailable(
            exchange,
            "This node has not reached your version yet. Try another node. Send \"cluster\" with "
            "the version, in case it is from another cluster.");
        return;
    }

    if (!has_change || asks_for_one(exchange)) {
        /* The group may have moved to another cluster, to which the client's address now leads. It
         * finds out only with a new connection. */
        bool is_long_poll = watcher->latest_ms != 0;
        if (is_long_poll && state_group(cache->all->state, cache->group) == NULL) {
            exchange->is_last = true;
        }
        respond_inline(watcher);
    } else {
        watcher->listing = owners_response_acquire(&watch->listings, cache, watcher->known);
        await_listing(watcher);
    }
}

/* Returns false after rejecting the request. */
static bool authorize_watcher(struct exchange *exchange)
{
    if (authn_reject_revoked(exchange)) {
        return false;
    }
    if (authz_deny_route(exchange)) {
        return false;
    }
    if (!asks_for_one(exchange)) {
        return true; /* show_listing() checks the topics, once they are known */
    }
    return !authz_deny(exchange, ACL_DESCRIBE, ACL_TOPIC, exchange->parts[1]);
}

static bool is_stale(const struct driver *driver)
{
    return raftlog_lag_ms(driver->log) > WORKERS_STALE_ELECTIONS * driver->election_timeout_ms;
}

/* Runs at the start and after each event. It responds, or makes the watcher wait again. */
static void process(struct watcher *watcher)
{
    struct exchange *exchange = watcher->exchange;
    move(watcher, NULL);
    deadline_clear(&watch_of(watcher->cache)->deadlines, &watcher->deadline);
    if (exchange->server->stop_phase != STOP_RUNNING) {
        reject_shutting_down(exchange);
    } else if (!driver_has_caught_up(&exchange->server->driver)) {
        reject_unavailable(exchange,
                           "This node has started and has not caught up yet. Try another node.");
    } else if (is_stale(&exchange->server->driver)) {
        reject_unavailable(exchange,
                           "This node has lost contact with the leader, so its owners may be "
                           "stale. Try another node.");
    } else if (authorize_watcher(exchange)) {
        if (watcher->listing == NULL) {
            respond_or_wait(watcher);
        } else {
            await_listing(watcher);
        }
    }
    if (exchange->has_responded) {
        exchange_resume(exchange);
    }
}

static void on_idle(uv_idle_t *idle)
{
    struct watch *watch = idle->data;
    for (int i = 0; i < WATCHERS_AT_ONCE && !TAILQ_EMPTY(&watch->due); i++) {
        process(TAILQ_FIRST(&watch->due));
    }
    if (TAILQ_EMPTY(&watch->due)) {
        uv_idle_stop(idle);
    }
}

static void make_due(struct watcher *watcher)
{
    struct watch *watch = watch_of(watcher->cache);
    move(watcher, &watch->due);
    int error = uv_idle_start(&watch->idle, on_idle);
    ensure(error == 0);
}

static void on_deadline(void *ctx, struct deadline *deadline)
{
    (void)ctx;
    make_due(container_of(deadline, struct watcher, deadline));
}

static void on_hung_up(struct exchange *exchange)
{
    make_due(exchange->context);
}

static void on_ended(struct exchange *exchange)
{
    struct watcher *watcher = exchange->context;
    if (watcher->listing != NULL) {
        owners_response_release(watcher->listing);
    }
    watch_cache_release(watcher->cache, driver_now_ms(&exchange->server->driver));
}

/* The version that the client has of this cluster's owners; 0: none. Those of another cluster are
 * not comparable: it would wait for a higher one for ever, or get a delta to the wrong base. */
static uint64_t known_version(const struct exchange *exchange)
{
    const struct query *query = &exchange->query;
    struct span own = span_from_cstr(exchange->server->driver.cluster_identity.text);
    bool is_of_other_cluster = !span_is_empty(query->cluster) && !span_equal(query->cluster, own);
    if (query->version < 0 || is_of_other_cluster) {
        return 0;
    }
    return (uint64_t)query->version;
}

void watch_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    struct watch *watch = &((struct workers *)exchange->port->options.owner)->watch;
    const struct query *query = &exchange->query;
    struct watcher *watcher = arena_alloc(&exchange->arena, sizeof *watcher);
    deadline_init(&watcher->deadline, on_deadline);
    watcher->exchange = exchange;
    watcher->cache = watch_cache_acquire(&watch->caches, exchange->parts[0]);
    watcher->known = known_version(exchange);
    if (watcher->known > 0 && query->wait_ms > 0) {
        int64_t wait_ms = min(query->wait_ms, WORKERS_WAIT_MS);
        watcher->earliest_ms = exchange->began_ms + WORKERS_WATCH_PAUSE_MS;
        watcher->latest_ms = exchange->began_ms + max(wait_ms, WORKERS_WATCH_PAUSE_MS);
    }

    exchange->context = watcher;
    exchange->on_disconnect = on_hung_up;
    exchange->ended = on_ended;
    exchange->is_suspended = true;
    alarm_schedule(&watch->alarm, exchange->began_ms + SWEEP_MS);
    process(watcher);
}

/* ---- All watchers ---- */

static void make_all_due(struct watchers *list)
{
    while (!TAILQ_EMPTY(list)) {
        make_due(TAILQ_FIRST(list));
    }
}

static void run_deadlines(void *ctx)
{
    struct watch *watch = ctx;
    deadlines_run(&watch->deadlines, NULL, driver_now_ms(&watch->server->driver),
                  DEADLINES_AT_ONCE);
    alarm_schedule(&watch->deadlines_alarm, deadlines_next(&watch->deadlines));
}

static void on_changed(struct watch_cache *cache)
{
    make_all_due(&cache->waiting);
}

/* Tells the followers of the commit at once, since the leader does not know whether they have
 * watchers. */
static void on_moved(struct watch_caches *all)
{
    struct raftlog *log = ((struct watch *)all)->server->driver.log;
    if (log != NULL) {
        raftlog_broadcast_commit(log);
    }
}

static void on_listed(struct owners_response *listing)
{
    make_all_due(&listing->waiting);
}

void watch_end_waits(struct watch *watch)
{
    for (struct watch_cache *cache = TAILQ_FIRST(&watch->caches.used); cache != NULL;
         cache = TAILQ_NEXT(cache, link)) {
        struct watcher *watcher;
        while ((watcher = TAILQ_FIRST(&cache->waiting)) != NULL) {
            watcher->latest_ms = watcher->earliest_ms;
            make_due(watcher);
        }
    }
}

/* Deletions are coalesced, since each sweep visits all watchers. */
static void on_topic_deleted(struct watch_caches *all)
{
    struct watch *watch = (struct watch *)all;
    if (!TAILQ_EMPTY(&all->used)) {
        alarm_schedule(&watch->alarm,
                       driver_now_ms(&watch->server->driver) + WORKERS_WATCH_PAUSE_MS);
    }
}

/* Wakes all watchers after an ACL change or a topic deletion. Unaffected ones resume waiting. */
static void recheck_watchers(struct watch *watch)
{
    uint64_t acl_version = access_version(driver_access(&watch->server->driver));
    if (acl_version == watch->acl_version && watch->caches.deletion == watch->deletion) {
        return;
    }
    for (struct watch_cache *cache = TAILQ_FIRST(&watch->caches.used); cache != NULL;
         cache = TAILQ_NEXT(cache, link)) {
        make_all_due(&cache->waiting);
    }
    watch->acl_version = acl_version;
    watch->deletion = watch->caches.deletion;
}

static void sweep(void *ctx)
{
    struct watch *watch = ctx;
    const struct driver *driver = &watch->server->driver;
    owners_response_expire(&watch->listings);
    watch_cache_expire(&watch->caches, driver_now_ms(driver) - WORKERS_IDLE_MS);
    if (watch->server->stop_phase != STOP_RUNNING || watch->caches.by_group.count == 0) {
        return; /* the next watcher restarts the sweep */
    }

    recheck_watchers(watch);
    if (driver_has_caught_up(driver) && is_stale(driver)) {
        watch_end_waits(watch); /* process() sends them to another node */
    }
    alarm_schedule(&watch->alarm, driver_now_ms(driver) + SWEEP_MS);
}

void watch_init(struct watch *watch, struct port *port)
{
    struct server *server = port->env.server;
    struct owners_observer observer =
        watch_cache_init_all(&watch->caches, driver_state(&server->driver),
                             (struct watch_cache_events){on_changed, on_moved, on_topic_deleted});
    coordinator_observe_owners(server->driver.coordinator, &observer);
    owners_response_init_all(&watch->listings, port, on_listed);
    watch->server = server;
    TAILQ_INIT(&watch->due);
    TAILQ_INIT(&watch->pausing);

    int error = uv_idle_init(&server->loop, &watch->idle);
    ensure(error == 0);
    watch->idle.data = watch;
    alarm_init(&watch->alarm, &server->loop, sweep, watch);
    deadlines_init(&watch->deadlines);
    alarm_init(&watch->deadlines_alarm, &server->loop, run_deadlines, watch);
}

void watch_finish(struct watch *watch)
{
    make_all_due(&watch->pausing);
    while (!TAILQ_EMPTY(&watch->due)) {
        on_idle(&watch->idle);
    }
}

void watch_close(struct watch *watch)
{
    owners_response_close_all(&watch->listings);
    watch_cache_close_all(&watch->caches);
    uv_close((uv_handle_t *)&watch->idle, NULL);
    alarm_close(&watch->alarm);
    alarm_close(&watch->deadlines_alarm);
    deadlines_close(&watch->deadlines);
}
