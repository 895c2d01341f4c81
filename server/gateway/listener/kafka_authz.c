#include "server/gateway/listener/kafka_authz.h"

#include "rpc/base/memory.h"
#include "rpc/base/utf8.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/containers/key_hash.h"
#include "server/core/containers/table.h"
#include "server/core/coordinator.h"
#include "server/core/request/access.h"
#include "server/core/request/request.h"
#include "server/core/state/state.h"
#include "server/gateway/rewrite/acl_probe.h"
#include "server/kafka/txn_offset_commit.h"
#include "server/net/conn_memory.h"
#include "server/net/conn_pipeline.h"
#include "server/net/conn_response.h"

/* ---- The permissions that a request needs ---- */

struct lookup {
    const struct access *access;
    const struct request *req;
    struct yield *yield;
};

/* The result is ignored. The check reaches decide(), which queues a probe if Kafka's decision is
 * missing. */
static void need(const struct lookup *lookup,
                 enum acl_operation operation,
                 enum acl_resource resource,
                 struct span name)
{
    access_decide(lookup->access, lookup->req->principal, operation, resource, name);
    yield_steps(lookup->yield, ACCESS_STEPS);
}

static void need_each(const struct lookup *lookup,
                      enum acl_operation operation,
                      enum acl_resource resource,
                      const struct span *names,
                      int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        need(lookup, operation, resource, names[i]);
    }
}

static void need_for_commit(const struct lookup *lookup,
                            const struct offset_commit_request *request)
{
    enum { OFFSET_COMMIT_WITH_TOPIC_IDS = 10 };
    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct offset_commit_request_topic *named = &request->topics[i];
        if (lookup->req->api_version < OFFSET_COMMIT_WITH_TOPIC_IDS) {
            need(lookup, ACL_READ, ACL_TOPIC, named->name);
        } else {
            const struct topic *topic =
                state_topic_by_uuid(lookup->access->state, &named->topic_id);
            if (topic != NULL) {
                need(lookup, ACL_READ, ACL_TOPIC, topic->name);
            }
        }
        yield_steps(lookup->yield, 1);
    }
}

static void need_for_leave(const struct lookup *lookup, const struct leave_group_request *request)
{
    const struct group_slot *slot = state_group(lookup->access->state, request->group_id);
    bool is_consumer_group = slot != NULL && slot->committed->consumer != NULL;
    if (is_consumer_group && slot->committed->consumer->workers_count > 0) {
        need(lookup, ACL_DELETE, ACL_GROUP, request->group_id);
    }
}

/* The permissions that a group request is known to need before it runs. For a write these must be
 * all that its handler checks, because the handler rejects what is undecided (kafka_authz.h).
 *
 * Calls access_decide() for each. [req] is a TxnOffsetCommit, or is for the coordinator. */
static void request_permissions_look_up(const struct access *access,
                                        const struct request *req,
                                        struct yield *yield)
{
    const struct lookup *lookup = &(struct lookup){access, req, yield};
    const struct request_handler *handler = coordinator_find_handler(req->api_key);
    bool has_fixed_permission = handler != NULL && !handler->permission.is_checked_by_handler;
    if (has_fixed_permission && handler->permission.resource == ACL_GROUP) {
        struct span group;
        memcpy(&group, (const uint8_t *)req->body + handler->permission.name_at, sizeof group);
        need(lookup, handler->permission.operation, ACL_GROUP, group);
    }

    if (req->api_key == API_OffsetCommit) {
        need_for_commit(lookup, req->body);
    } else if (req->api_key == API_LeaveGroup) {
        need_for_leave(lookup, req->body);
    } else if (req->api_key == API_ConsumerGroupHeartbeat) {
        const struct consumer_group_heartbeat_request *request = req->body;
        need_each(lookup, ACL_DESCRIBE, ACL_TOPIC, request->subscribed_topic_names,
                  request->subscribed_topic_names_count);
    } else if (req->api_key == API_DeleteGroups) {
        const struct delete_groups_request *request = req->body;
        need_each(lookup, ACL_DELETE, ACL_GROUP, request->groups_names,
                  request->groups_names_count);
    } else if (req->api_key == API_OffsetDelete) {
        const struct offset_delete_request *request = req->body;
        for (int32_t i = 0; i < request->topics_count; i++) {
            need(lookup, ACL_READ, ACL_TOPIC, request->topics[i].name);
        }
    } else if (req->api_key == API_TxnOffsetCommit) {
        const struct txn_offset_commit_request *request = req->body;
        need(lookup, ACL_READ, ACL_GROUP, request->group_id);
        for (int32_t i = 0; i < request->topics_count; i++) {
            need(lookup, ACL_READ, ACL_TOPIC, request->topics[i].name);
        }
    } else if (req->api_key == API_ListGroups) {
        /* With this permission, Kafka need not be asked about each group. */
        need(lookup, ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME);
    }
}

/* ---- The state of a connection ---- */

enum { ENTRY_BYTES = 128 }; /* with its part of the table, without the name */
enum { UNKNOWN = -1 };

/* Kafka's decision on one name. It is in the idle list, or in the queue of its kind. */
struct entry {
    enum acl_probe_kind kind;
    struct span name;
    int32_t allowed; /* as in acl_probe, or UNKNOWN */
    uint32_t login;  /* the login that got the decision */
    int64_t asked_ms;
    bool is_queued;
    TAILQ_ENTRY(entry) link;
};
TAILQ_HEAD(entry_list, entry);

struct kafka_authz {
    struct principal_delegate delegate; /* must be first */
    struct frontend *frontend;
    struct conn *conn;
    struct upstream_conn *upstream; /* NULL during a login */
    uint32_t login;                 /* counts the connection's logins */
    int64_t lifetime_ms;

    struct table entries;
    size_t bytes;
    struct entry_list idle; /* oldest first */
    struct entry_list queues[ACL_PROBE_KINDS];
    struct deadline send_due;
    enum acl_probe_kind sent_kind;
    int32_t sent_count; /* so many at the head of that queue are in flight */
    int64_t sent_ms;

    /* The latest request. */
    uint64_t arrival;
    int64_t began_ms;
    bool has_missing, has_expired, is_full; /* what its checks have met */
    struct conn_request *waiting;           /* NULL: it does not wait */
};

static struct kafka_authz *authz_of(const struct conn *conn)
{
    return (struct kafka_authz *)conn->principal->delegate;
}

static int64_t clock_ms(const struct kafka_authz *authz)
{
    return (int64_t)uv_now(authz->frontend->upstreams.loop);
}

static bool can_probe(const struct kafka_authz *authz)
{
    return authz->upstream != NULL && upstream_conn_is_open(authz->upstream);
}

static void schedule(struct kafka_authz *authz)
{
    struct upstream_conns *all = &authz->frontend->upstreams;
    if (!deadline_is_set(&authz->send_due)) {
        deadline_set(&all->deadlines, &authz->send_due, clock_ms(authz));
        alarm_schedule(&all->alarm, clock_ms(authz));
    }
}

/* ---- The cache ---- */

static bool is_same(const void *item, const void *key)
{
    const struct entry *a = item;
    const struct entry *b = key;
    return a->kind == b->kind && span_equal(a->name, b->name);
}

/* Ages count up to the start of the latest request. A decision of an earlier login is always too
 * old. */
static bool is_older(const struct kafka_authz *authz, const struct entry *entry, int64_t age_ms)
{
    return entry->login != authz->login || authz->began_ms - entry->asked_ms >= age_ms;
}

/* Returns NULL if the cache is full. */
static struct entry *add(struct kafka_authz *authz, enum acl_probe_kind kind, struct span name)
{
    if (authz->bytes + ENTRY_BYTES + name.len > KAFKA_AUTHZ_BYTES) {
        authz->is_full = true;
        return NULL;
    }
    struct entry *entry = memory_new(sizeof *entry + name.len);
    *entry = (struct entry){.kind = kind, .name = span_of(entry + 1, name.len), .allowed = UNKNOWN};
    memcpy(entry + 1, name.data, name.len);
    table_put(&authz->entries, key_hash(name), entry);
    TAILQ_INSERT_TAIL(&authz->idle, entry, link);
    authz->bytes += ENTRY_BYTES + name.len;
    conn_memory_add(authz->conn, ENTRY_BYTES + name.len);
    return entry;
}

static void drop_oldest(struct kafka_authz *authz)
{
    struct entry *entry = TAILQ_FIRST(&authz->idle);
    TAILQ_REMOVE(&authz->idle, entry, link);
    table_remove(&authz->entries, key_hash(entry->name), entry);
    authz->bytes -= ENTRY_BYTES + entry->name.len;
    conn_memory_subtract(authz->conn, ENTRY_BYTES + entry->name.len);
    free(entry);
}

/* Whether a probe can carry this question. */
static bool can_ask(enum acl_probe_kind kind, struct span name)
{
    if (kind == ACL_PROBE_KINDS || span_is_null(name)) {
        return false;
    }
    return name.len <= INT16_MAX && utf8_is_valid(name);
}

/* A decision is renewed at half its lifetime, so that a busy client never waits for it. */
static void queue_probe_if_due(struct kafka_authz *authz, struct entry *entry)
{
    bool is_due = !entry->is_queued && is_older(authz, entry, authz->lifetime_ms / 2);
    if (is_due && can_probe(authz)) {
        TAILQ_REMOVE(&authz->idle, entry, link);
        TAILQ_INSERT_TAIL(&authz->queues[entry->kind], entry, link);
        entry->is_queued = true;
        schedule(authz);
    }
}

static enum access_decision decide(struct principal_delegate *delegate,
                                   enum acl_operation operation,
                                   enum acl_resource resource,
                                   struct span name)
{
    struct kafka_authz *authz = (struct kafka_authz *)delegate;
    struct entry key = {.kind = acl_probe_kind_of(operation, resource), .name = name};
    struct entry *entry = table_find(&authz->entries, key_hash(name), is_same, &key);
    if (entry == NULL && !can_ask(key.kind, name)) {
        return ACCESS_DENIED;
    }
    if (entry == NULL && can_probe(authz)) {
        entry = add(authz, key.kind, name);
    }
    if (entry != NULL) {
        queue_probe_if_due(authz, entry);
    }

    /* kafka_authz_awaits() reads these flags, and holds the request back. */
    if (entry == NULL || entry->allowed == UNKNOWN) {
        authz->has_missing = true;
        return ACCESS_UNDECIDED;
    }
    if (is_older(authz, entry, authz->lifetime_ms)) {
        authz->has_expired = true;
    }
    return (entry->allowed & 1 << operation) != 0 ? ACCESS_ALLOWED : ACCESS_DENIED;
}

/* ---- Probes ---- */

static struct entry *dequeue(struct kafka_authz *authz, enum acl_probe_kind kind)
{
    struct entry *entry = TAILQ_FIRST(&authz->queues[kind]);
    TAILQ_REMOVE(&authz->queues[kind], entry, link);
    TAILQ_INSERT_TAIL(&authz->idle, entry, link);
    entry->is_queued = false;
    return entry;
}

static void cancel_probes(struct kafka_authz *authz)
{
    authz->sent_count = 0;
    for (enum acl_probe_kind kind = 0; kind < ACL_PROBE_KINDS; kind++) {
        while (!TAILQ_EMPTY(&authz->queues[kind])) {
            dequeue(authz, kind);
        }
    }
}

static struct acl_probe probe_of(const struct kafka_authz *authz,
                                 enum acl_probe_kind kind,
                                 int32_t max)
{
    struct acl_probe probe = {.kind = kind};
    for (const struct entry *entry = TAILQ_FIRST(&authz->queues[kind]);
         entry != NULL && probe.count < max; entry = TAILQ_NEXT(entry, link)) {
        probe.names[probe.count++] = entry->name;
    }
    return probe;
}

static struct conn_request *take_waiting(struct kafka_authz *authz)
{
    struct conn_request *request = authz->waiting;
    authz->waiting = NULL;
    conn_pipeline_hold(authz->conn, false);
    return request;
}

static void reject(struct kafka_authz *authz, struct conn_request *request, const char *why)
{
    struct log_text user;
    log_limited(&authz->frontend->undecided_log_rate, LOG_LEVEL_INFO,
                "access_undecided effect=closed user=\"%s\" client=%s why=%s",
                log_text(&user, authz->conn->principal->name), authz->conn->client_host, why);
    conn_response_reject(request);
}

static void on_response(void *ctx, struct buf *response)
{
    struct kafka_authz *authz = ctx;
    struct acl_probe probe = probe_of(authz, authz->sent_kind, authz->sent_count);
    authz->sent_count = 0;
    schedule(authz);
    if (response == NULL) {
        cancel_probes(authz);
        return;
    }
    if (!acl_probe_read(&probe, buf_span(response))) {
        cancel_probes(authz);
        if (authz->waiting != NULL) {
            struct conn_request *request = take_waiting(authz);
            reject(authz, request, "kafka-protocol-error");
        }
        return;
    }

    for (int32_t i = 0; i < probe.count; i++) {
        struct entry *entry = dequeue(authz, probe.kind);
        if (entry->allowed != probe.allowed[i]) {
            authz->delegate.version++;
            authz->has_expired = true; /* a running read must not mix both decisions */
        }
        entry->allowed = probe.allowed[i];
        entry->login = authz->login;
        entry->asked_ms = authz->sent_ms;
    }
}

/* Sends the next probe. After the last one, restarts the request that waits. */
static void on_send_due(void *ctx, struct deadline *deadline)
{
    (void)ctx;
    struct kafka_authz *authz = container_of(deadline, struct kafka_authz, send_due);
    struct server *server = authz->frontend->server;
    for (enum acl_probe_kind kind = 0; kind < ACL_PROBE_KINDS && authz->sent_count == 0; kind++) {
        struct acl_probe probe = probe_of(authz, kind, acl_probe_capacity(kind));
        if (probe.count > 0) {
            struct buf frame = BUF_EMPTY;
            acl_probe_write(&probe, &frame);
            authz->sent_kind = kind;
            authz->sent_count = probe.count;
            authz->sent_ms = clock_ms(authz);
            upstream_conn_send(authz->upstream, &frame, server->config->gateway_request_ms,
                               on_response, authz);
        }
    }
    if (authz->sent_count == 0 && authz->waiting != NULL) {
        struct conn_request *request = take_waiting(authz);
        dispatch_restart(&server->dispatch, request);
    }
}

/* ---- Requests ---- */

static struct kafka_authz *create(struct frontend *frontend, struct conn *conn)
{
    struct kafka_authz *authz = memory_alloc(sizeof *authz);
    *authz = (struct kafka_authz){.delegate = {decide, 1},
                                  .frontend = frontend,
                                  .conn = conn,
                                  .login = 1,
                                  .lifetime_ms = frontend->server->config->gateway_acl_cache_ms};
    TAILQ_INIT(&authz->idle);
    for (int i = 0; i < ACL_PROBE_KINDS; i++) {
        TAILQ_INIT(&authz->queues[i]);
    }
    deadline_init(&authz->send_due, on_send_due);
    conn->principal->delegate = &authz->delegate;
    return authz;
}

/* Shrinks the cache towards KAFKA_AUTHZ_KEPT entries, by a bounded number in each call. */
static void drop_expired(struct kafka_authz *authz)
{
    for (int i = 0; i < KAFKA_AUTHZ_KEPT && authz->entries.count > KAFKA_AUTHZ_KEPT; i++) {
        const struct entry *oldest = TAILQ_FIRST(&authz->idle);
        if (oldest == NULL || !is_older(authz, oldest, authz->lifetime_ms)) {
            return;
        }
        drop_oldest(authz);
    }
}

void kafka_authz_begin(struct frontend *frontend,
                       struct upstream_conn *upstream,
                       struct conn_request *request)
{
    struct conn *conn = request->conn;
    struct kafka_authz *authz = authz_of(conn);
    if (authz == NULL) {
        authz = create(frontend, conn);
    }
    authz->upstream = upstream;
    authz->has_missing = false;
    authz->has_expired = false;
    authz->is_full = false;
    if (authz->arrival == request->arrival) {
        return; /* a restart, during which no further decision expires */
    }
    /* No request checks the matches of a regex, so have them checked again periodically. */
    int64_t period_ms = authz->lifetime_ms / 2;
    if (clock_ms(authz) / period_ms != authz->began_ms / period_ms) {
        authz->delegate.version++;
    }
    authz->arrival = request->arrival;
    authz->began_ms = clock_ms(authz);

    /* An earlier commit may still need its decisions, and without a probe none can be replaced. */
    if (conn->first == request && can_probe(authz)) {
        drop_expired(authz);
    }
}

void kafka_authz_look_up(struct conn_request *request, struct yield *yield)
{
    struct driver *driver = &authz_of(request->conn)->frontend->server->driver;
    request_permissions_look_up(driver_access(driver), &request->req, yield);
}

/* Keeps the connection, since the client could not log in again. */
static void respond_retriable(struct conn_request *request)
{
    struct request *req = &request->req;
    int16_t error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
    buf_close(&request->encoded);
    conn_memory_subtract(request->conn, request->charged);
    request->charged = 0;
    if (req->api_key == API_TxnOffsetCommit) {
        conn_response(request, txn_offset_commit_error(req, error));
    } else {
        conn_response(request, coordinator_find_handler(req->api_key)->error(req, error));
    }
}

bool kafka_authz_awaits(struct conn_request *request)
{
    struct kafka_authz *authz = authz_of(request->conn);
    if (!authz->has_missing && !authz->has_expired) {
        return false;
    }
    struct endpoint broker;
    if (!kafka_client_pick(authz->frontend->kafka, &broker)) {
        /* While no broker is reachable, expired decisions remain valid. */
        if (!authz->has_missing) {
            return false;
        }
        /* The error response to a large request would take too long to build here. */
        if (request->req.is_large) {
            reject(authz, request, "kafka-unreachable");
        } else {
            respond_retriable(request);
        }
        return true;
    }

    int64_t waited_ms = clock_ms(authz) - authz->began_ms;
    if (!can_probe(authz)) {
        reject(authz, request, "login-lost");
    } else if (authz->is_full) {
        reject(authz, request, "too-many-names");
    } else if (waited_ms > authz->frontend->server->config->gateway_request_ms) {
        reject(authz, request, "timeout");
    } else {
        authz->waiting = request;
        conn_memory_charge(request);
        conn_pipeline_hold(request->conn, true);
        schedule(authz);
    }
    return true;
}

void kafka_authz_expire(struct conn *conn)
{
    struct kafka_authz *authz = authz_of(conn);
    if (authz != NULL) {
        cancel_probes(authz);
        authz->upstream = NULL;
        authz->login++;
    }
}

void kafka_authz_close(struct conn *conn)
{
    struct kafka_authz *authz = authz_of(conn);
    if (authz == NULL) {
        return;
    }
    conn->principal->delegate = NULL;
    deadline_clear(&authz->frontend->upstreams.deadlines, &authz->send_due);
    cancel_probes(authz);
    while (!TAILQ_EMPTY(&authz->idle)) {
        drop_oldest(authz);
    }
    table_close(&authz->entries);
    if (authz->waiting != NULL) {
        conn_response(authz->waiting, NULL);
    }
    free(authz);
}
