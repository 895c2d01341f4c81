#include "server/core/group/runtime/rebalance_limiter.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/containers/hash.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/request/response.h"

enum { MINUTE_S = 60, MINUTE_MS = MINUTE_S * 1000 };

/* A member or an address, with its leaky bucket. */
struct limited_client {
    uint32_t key;
    int64_t drained_ms; /* when the bucket will be empty; a minute ahead means full */
    int64_t backoff_end_ms;
    int32_t backoff_ms; /* 0: within the limit when last counted */
    uint32_t backoff_start_s;
    bool is_logged; /* during the current backoff */
};

struct rebalance_limiter {
    struct group_runtime *runtime;
    int32_t generation; /* the last one that was charged to a client; -1: none */
    struct limited_client clients[LIMIT_BACKOFF_CLIENTS];
    struct request_list delayed;
    struct deadline delayed_due; /* a backoff ends, or a request times out */
    struct deadline idle_due;    /* all buckets are empty, so the limiter is freed */
};

/* ---- Clients ---- */

/* Address keys are odd and member keys even, so they never collide. */
static uint32_t key_of_address(struct span host)
{
    return (uint32_t)hash_of_span(host) | 1;
}

/* A static member gets a new member id with each start, but keeps its instance id. */
static uint32_t key_of_member(const struct member *member)
{
    struct span id = span_is_null(member->instance_id) ? member->member_id : member->instance_id;
    return (uint32_t)hash_of_span(id) << 1;
}

static bool is_less_active(const struct limited_client *a, const struct limited_client *b)
{
    if (a->backoff_end_ms != b->backoff_end_ms) {
        return a->backoff_end_ms < b->backoff_end_ms;
    }
    return a->drained_ms < b->drained_ms;
}

/* Finds the client with this key, or else the least active one, which untracked clients share. */
static struct limited_client *find(struct rebalance_limiter *limiter, uint32_t key)
{
    struct limited_client *least_active = &limiter->clients[0];
    for (int i = 0; i < LIMIT_BACKOFF_CLIENTS; i++) {
        struct limited_client *client = &limiter->clients[i];
        if (client->key == key) {
            return client;
        }
        if (is_less_active(client, least_active)) {
            least_active = client;
        }
    }
    return least_active;
}

/* How long one count takes to leak out of a bucket. */
static int32_t leak_ms(const struct coordinator *c)
{
    return MINUTE_MS / c->limits.rebalances_per_minute_max;
}

static bool was_limited_recently(const struct coordinator *c, const struct limited_client *client)
{
    return client->backoff_ms > 0 && c->now_ms < client->backoff_end_ms + leak_ms(c);
}

/* ---- Lifecycle ---- */

void rebalance_limiter_release(struct coordinator *c, struct group_runtime *runtime)
{
    struct rebalance_limiter *limiter = runtime->limiter;
    if (limiter == NULL || limiter->delayed.count == 0) {
        return;
    }
    deadline_clear(&c->deadlines, &limiter->delayed_due);
    struct request *req;
    while ((req = request_list_pop(&limiter->delayed)) != NULL) {
        req->deadline_ms = INT64_MAX;
        pending_write_wait(c, runtime, req);
    }
    runtime_mark_dirty(c, runtime);
}

void rebalance_limiter_free(struct coordinator *c, struct group_runtime *runtime)
{
    if (runtime->limiter != NULL) {
        ensure(runtime->limiter->delayed.count == 0);
        deadline_clear(&c->deadlines, &runtime->limiter->idle_due);
        free(runtime->limiter);
        runtime->limiter = NULL;
    }
}

static void delayed_due(void *ctx, struct deadline *deadline)
{
    rebalance_limiter_release(
        ctx, container_of(deadline, struct rebalance_limiter, delayed_due)->runtime);
}

static void idle_due(void *ctx, struct deadline *deadline)
{
    struct group_runtime *runtime =
        container_of(deadline, struct rebalance_limiter, idle_due)->runtime;
    rebalance_limiter_release(ctx, runtime);
    rebalance_limiter_free(ctx, runtime);
}

static struct rebalance_limiter *limiter_of(struct group_runtime *runtime)
{
    if (runtime->limiter == NULL) {
        runtime->limiter = memory_new(sizeof *runtime->limiter);
        runtime->limiter->runtime = runtime;
        runtime->limiter->generation = -1;
        request_list_init(&runtime->limiter->delayed);
        deadline_init(&runtime->limiter->delayed_due, delayed_due);
        deadline_init(&runtime->limiter->idle_due, idle_due);
    }
    return runtime->limiter;
}

/* ---- Counting ---- */

static uint32_t now_s(const struct coordinator *c)
{
    return (uint32_t)(c->now_ms / 1000);
}

static void start_backoff(const struct coordinator *c,
                          struct limited_client *client,
                          int32_t backoff_ms)
{
    client->backoff_ms = min(backoff_ms, LIMIT_BACKOFF_MAX_MS);
    client->backoff_end_ms = c->now_ms + client->backoff_ms;
    client->backoff_start_s = now_s(c);
    client->is_logged = false;
}

/* Charges the group's next generation to the client [key], and backs it off if its bucket has no
 * room for another. [event_s] is the time of the event that is counted. */
static void count(struct coordinator *c,
                  struct group_runtime *runtime,
                  uint32_t key,
                  uint32_t event_s)
{
    if (c->limits.rebalances_per_minute_max == 0) {
        return;
    }
    struct rebalance_limiter *limiter = limiter_of(runtime);
    struct limited_client *client = find(limiter, key);
    if (c->now_ms < client->backoff_end_ms) {
        return;
    }
    /* Changes that share a generation disturb the group only once. */
    int32_t generation = runtime->slot->committed->generation;
    if (limiter->generation == generation) {
        return;
    }
    limiter->generation = generation;

    /* An untracked client inherits the bucket as it is, so that clients gain nothing by taking
     * turns. A bucket's level is the time that it takes to drain. */
    bool is_known = client->key == key;
    int64_t level_ms = max(client->drained_ms - c->now_ms, 0) + leak_ms(c);
    client->key = key;
    client->drained_ms = c->now_ms + min(level_ms, MINUTE_MS);

    if (client->backoff_ms > 0 && event_s <= client->backoff_start_s) {
        /* The last backoff covers this event, but the client still counts as recently limited. */
        if (was_limited_recently(c, client)) {
            client->backoff_end_ms = c->now_ms;
        }
    } else if (is_known && was_limited_recently(c, client)) {
        /* The client has caused another rebalance right after its backoff. */
        start_backoff(c, client, 2 * client->backoff_ms);
    } else if (level_ms + leak_ms(c) > MINUTE_MS) {
        start_backoff(c, client, LIMIT_BACKOFF_INITIAL_MS);
    } else {
        client->backoff_ms = 0;
        client->backoff_end_ms = 0;
    }
    deadline_set(&c->deadlines, &limiter->idle_due, c->now_ms + MINUTE_MS);
}

void rebalance_limiter_count_change(struct coordinator *c,
                                    struct group_runtime *runtime,
                                    const struct member *member)
{
    count(c, runtime, key_of_member(member), now_s(c));
}

void rebalance_limiter_record_join(const struct coordinator *c,
                                   struct member_session *session,
                                   struct span host)
{
    session->joined_from = key_of_address(host);
    session->joined_s = now_s(c);
}

void rebalance_limiter_count_leave(struct coordinator *c, struct member_session *session)
{
    /* Only short-lived members count, so that scaling down is not limited. A static member that is
     * replaced has not left. */
    bool is_short_lived = session->joined_from != 0 && now_s(c) - session->joined_s < MINUTE_S;
    if (is_short_lived && !session->is_replaced) {
        count(c, session->runtime, session->joined_from, session->joined_s);
        session->joined_from = 0;
    }
}

void rebalance_limiter_shorten(const struct coordinator *c, struct group_runtime *runtime)
{
    if (runtime->limiter == NULL) {
        return;
    }
    for (int i = 0; i < LIMIT_BACKOFF_CLIENTS; i++) {
        struct limited_client *client = &runtime->limiter->clients[i];
        if (client->backoff_ms > LIMIT_BACKOFF_INITIAL_MS) {
            start_backoff(c, client, LIMIT_BACKOFF_INITIAL_MS);
        }
    }
}

/* ---- Delaying requests ---- */

static void log_backoff(struct coordinator *c,
                        const struct group_runtime *runtime,
                        const struct member *member,
                        const struct request *req,
                        int32_t backoff_ms)
{
    struct span member_id = SPAN_EMPTY;
    const char *symptom = "members from this host leave soon after they have joined";
    if (member != NULL) {
        member_id = member->member_id;
        symptom = "this member keeps rejoining or changing its subscription";
    }
    effects_log(&c->effects, EFFECT_WARN,
                "rebalance_storm group=%s member=%s client_id=%s host=%s held_ms=%d "
                "limit=group.max.rebalances.per.minute advice=\"find out why %s\"",
                effect_text(&c->effects, runtime->slot->committed->name),
                effect_text(&c->effects, member_id), effect_text(&c->effects, req->client_id),
                effect_host(&c->effects, req->client_host), backoff_ms, symptom);
}

/* Requests that time out within this interval fail together. Otherwise each timeout would dispatch
 * all other delayed requests again. */
enum { COALESCE_MS = 500 };

static void delay_request(struct coordinator *c,
                          struct rebalance_limiter *limiter,
                          struct request *req,
                          int64_t backoff_end_ms)
{
    int64_t last_ms = req->arrived_ms + LIMIT_BACKOFF_WAIT_MS;
    bool may_wait = !req->gone && c->now_ms + COALESCE_MS <= last_ms;
    if (!may_wait || limiter->delayed.count >= LIMIT_BACKOFF_REQUESTS) {
        response_send_error(c, req, KAFKA_COORDINATOR_NOT_AVAILABLE);
        return;
    }

    int64_t due_ms = min(backoff_end_ms, last_ms);
    if (limiter->delayed.count == 0 ||
        due_ms < deadline_at_ms(&c->deadlines, &limiter->delayed_due)) {
        deadline_set(&c->deadlines, &limiter->delayed_due, due_ms);
    }
    request_list_push(&limiter->delayed, req);
}

static void extend(struct coordinator *c, struct deadline *deadline, int64_t at_ms)
{
    if (deadline_at_ms(&c->deadlines, deadline) < at_ms) {
        deadline_set(&c->deadlines, deadline, at_ms);
    }
}

bool rebalance_limiter_delays(struct coordinator *c,
                              struct group_runtime *runtime,
                              const struct member *member,
                              struct request *req)
{
    /* An empty group has no members to protect. */
    if (runtime->limiter == NULL || runtime->slot->committed->members_count == 0) {
        return false;
    }
    uint32_t key = member == NULL ? key_of_address(req->client_host) : key_of_member(member);
    struct limited_client *client = find(runtime->limiter, key);
    if (c->now_ms >= client->backoff_end_ms) {
        return false;
    }

    if (!client->is_logged) {
        client->is_logged = true;
        c->counters.limit_rebalances++;
        log_backoff(c, runtime, member, req, client->backoff_ms);
    }
    if (member != NULL) {
        struct member_session *session = session_of(runtime, member);
        /* The member cannot be expected to send heartbeats while its request is held, and its
         * expiry would cause the rebalance that the delay is meant to prevent. */
        extend(c, &session->expiry, c->now_ms + LIMIT_BACKOFF_WAIT_MS + member->session_timeout_ms);
        if (session->consumer != NULL && !session->consumer->is_revoke_extended) {
            session->consumer->is_revoke_extended = true;
            extend(c, &session->consumer->revoke_due, client->backoff_end_ms + LIMIT_WAITS_MS);
        }
    }
    delay_request(c, runtime->limiter, req, client->backoff_end_ms);
    return true;
}

bool rebalance_limiter_was_limited(const struct coordinator *c,
                                   const struct group_runtime *runtime,
                                   const struct member *member)
{
    if (runtime->limiter == NULL || member == NULL) {
        return false;
    }
    uint32_t key = key_of_member(member);
    const struct limited_client *client = find(runtime->limiter, key);
    return client->key == key && was_limited_recently(c, client);
}
