#include "server/admin/gateway_check.h"

#include "rpc/kafka/errors.h"
#include "rpc/kafka/limits.h"
#include "server/admin/admin.h"
#include "server/admin/gateway_status.h"
#include "server/admin/handlers.h"
#include "server/gateway/client/broker_session.h"
#include "server/gateway/client/kafka_client.h"
#include "server/gateway/listener/txn_authz.h"
#include "server/gateway/offsets/denial.h"
#include "server/gateway/offsets/ledger.h"
#include "server/gateway/rewrite/acl_probe.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/http/reject.h"
#include "server/http/respond.h"

/* Probed in place of a name that was not given. Only a wildcard ACL should match it. */
#define UNUSED_NAME SPAN_LITERAL("unused.6f1c0b7e.roster-check")

enum {
    TOPICS_MAX = 32,
    /* Two for each topic, three for the group, two for its ledger, and the transactional id. */
    PERMISSIONS_MAX = 2 * TOPICS_MAX + 6,
    TXN_VERSION = 3, /* of TxnOffsetCommit */
};

struct permission {
    enum acl_operation operation;
    enum acl_resource resource;
    struct span name; /* empty: the wildcard */
    const char *purpose;
    bool is_decided, is_allowed;
};

/* A broker that is checked. */
struct target {
    struct check *check;
    struct endpoint at;
    struct broker_session *session; /* NULL: finished */
    enum upstream_error error;
};

/* Lives in the arena of its exchange. */
struct check {
    struct exchange *exchange;
    struct target *targets;
    struct target *prober; /* the first that was usable; NULL: none yet */
    size_t targets_count, targets_left;
    struct permission permissions[PERMISSIONS_MAX];
    size_t permissions_count;
    size_t probed; /* they are probed one at a time, and this many are done */
    struct acl_probe probe;

    /* The request that probes the transactional id. */
    struct txn_offset_commit_request_topic txn_topic;
    struct txn_offset_commit_request txn_body;
    struct request txn;
};

/* ---- The response ---- */

static void write_target(struct buf *out, const struct target *target)
{
    bool is_ok = target->error == UPSTREAM_ERROR_NONE;
    json_writer_begin_object(out);
    json_writer_set_string(out, "host", target->at.host);
    json_writer_set_number(out, "port", target->at.port);
    json_writer_set_string(out, "error", is_ok ? NULL : upstream_error_name(target->error));
    json_writer_set_string(out, "advice", is_ok ? NULL : upstream_error_advice(target->error));
    json_writer_end_object(out);
}

static const char *result_of(const struct permission *permission)
{
    if (!permission->is_decided) {
        return "untested";
    }
    return permission->is_allowed ? "ok" : "failed";
}

static void write_permission(struct buf *out, const struct permission *permission)
{
    static const char *const operations[] = {[ACL_READ] = "Read",
                                             [ACL_WRITE] = "Write",
                                             [ACL_DELETE] = "Delete",
                                             [ACL_DESCRIBE] = "Describe"};
    static const char *const resources[] = {
        [ACL_TOPIC] = "topic", [ACL_GROUP] = "group", [ACL_TRANSACTIONAL_ID] = "transactional-id"};
    json_writer_begin_object(out);
    json_writer_set_string(out, "operation", operations[permission->operation]);
    json_writer_set_string(out, "resource", resources[permission->resource]);
    json_writer_set_text(out, "name",
                         permission->name.len > 0 ? permission->name : SPAN_LITERAL("*"));
    json_writer_set_string(out, "purpose", permission->purpose);
    json_writer_set_string(out, "result", result_of(permission));
    json_writer_end_object(out);
}

static void write_listener(struct buf *out, const struct server *server, size_t index)
{
    const struct config_listener *listener = &server->config->listener[index];
    bool is_shared = config_listener_has_shared_host(listener);
    json_writer_begin_object(out);
    json_writer_set_string(out, "name", listener->name);
    json_writer_set_string(out, "shared_host", is_shared ? listener->shared_host : NULL);
    json_writer_set_number(out, "first_port", server->config->gateway.ports[index].advertised);
    json_writer_set_bool(out, "has_tls", listener->has_tls);
    json_writer_set_bool(out, "certificate_lacks_shared_host",
                         server->tls.listener[index].info.lacks_shared_host);
    json_writer_end_object(out);
}

static void respond(const struct check *check)
{
    const struct server *server = check->exchange->server;
    struct buf *out = respond_begin_json(check->exchange);
    json_writer_set_unsigned(out, "node_id", server->driver.node_id);
    json_writer_set_string(out, "user", denial_user(server->config));
    json_writer_set_bool(out, "has_sasl", server->config->listener[CONFIG_LISTENER_KAFKA].has_sasl);
    json_writer_set_array(out, "listeners");
    for (size_t i = 0; i < server->config->listeners_count; i++) {
        if (server->config->gateway.ports[i].count > 0) {
            write_listener(out, server, i);
        }
    }
    json_writer_end_array(out);
    json_writer_set_array(out, "brokers");
    for (size_t i = 0; i < check->targets_count; i++) {
        write_target(out, &check->targets[i]);
    }
    json_writer_end_array(out);
    json_writer_set_array(out, "permissions");
    for (size_t i = 0; i < check->permissions_count; i++) {
        write_permission(out, &check->permissions[i]);
    }
    json_writer_end_array(out);
    respond_end_json(check->exchange, 200);
}

/* ---- Ending ---- */

/* Finds the exchange's slot among the running checks. With NULL, finds an unused one. */
static struct exchange **slot_of(struct admin *admin, const struct exchange *exchange)
{
    for (size_t i = 0; i < ADMIN_GATEWAY_CHECKS; i++) {
        if (admin->gateway_checks[i] == exchange) {
            return &admin->gateway_checks[i];
        }
    }
    return NULL;
}

/* Also called before all targets have finished, if the client hangs up or the node stops. */
static void end_check(struct exchange *exchange)
{
    struct check *check = exchange->context;
    for (size_t i = 0; i < check->targets_count; i++) {
        if (check->targets[i].session != NULL) {
            broker_session_free(check->targets[i].session);
        }
    }
    if (check->targets_left == 0) {
        respond(check);
    } else {
        reject_shutting_down(exchange);
    }

    struct exchange **slot = slot_of(exchange->port->options.owner, exchange);
    *slot = NULL;
    exchange->on_disconnect = NULL;
    exchange_resume(exchange);
}

void gateway_check_stop(struct admin *admin)
{
    for (size_t i = 0; i < ADMIN_GATEWAY_CHECKS; i++) {
        if (admin->gateway_checks[i] != NULL) {
            end_check(admin->gateway_checks[i]);
        }
    }
}

static void end_session(struct broker_session *session, enum upstream_error error)
{
    struct target *target = session->ctx;
    broker_session_free(session);
    target->session = NULL;
    target->error = error;
    target->check->targets_left--;
    if (target->check->targets_left == 0) {
        end_check(target->check->exchange);
    }
}

/* ---- Probing ---- */

static struct span probed_name(struct span name)
{
    return name.len > 0 ? name : UNUSED_NAME;
}

static void send_probe(struct check *check)
{
    struct broker_session *session = check->prober->session;
    if (check->probed == check->permissions_count) {
        end_session(session, UPSTREAM_ERROR_NONE);
        return;
    }

    const struct permission *permission = &check->permissions[check->probed];
    struct buf frame = BUF_EMPTY;
    if (permission->resource == ACL_TRANSACTIONAL_ID) {
        txn_authz_write(&check->txn, &frame);
    } else {
        check->probe = (struct acl_probe){
            .kind = acl_probe_kind_of(permission->operation, permission->resource),
            .correlation_id = ++session->last_id,
            .count = 1,
            .names = {probed_name(permission->name)}};
        acl_probe_write(&check->probe, &frame);
    }
    broker_session_send(session, &frame, session->conns->config->gateway_request_ms);
}

static void on_responded(struct broker_session *session, struct buf *frame)
{
    struct check *check = ((struct target *)session->ctx)->check;
    struct permission *permission = &check->permissions[check->probed++];
    if (permission->resource == ACL_TRANSACTIONAL_ID) {
        int16_t error = txn_authz_read(&check->txn, buf_span(frame));
        permission->is_allowed = error == KAFKA_NONE;
        permission->is_decided =
            permission->is_allowed || error == KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    } else {
        permission->is_decided = acl_probe_read(&check->probe, buf_span(frame));
        permission->is_allowed = (check->probe.allowed[0] & (1 << permission->operation)) != 0;
    }
    send_probe(check);
}

/* Kafka 2.8 and all later releases have these versions. */
static bool has_versions(const struct broker_session_versions *versions)
{
    static const struct {
        int16_t key, version;
    } needed[] = {
        {API_Metadata, 10},    {API_ListOffsets, 1},    {API_FindCoordinator, 3},
        {API_ListGroups, 4},   {API_DescribeGroups, 5}, {API_Heartbeat, 4},
        {API_OffsetFetch, 7},  {API_OffsetCommit, 6},   {API_OffsetDelete, 0},
        {API_DeleteGroups, 0},
    };
    for (size_t i = 0; i < sizeof needed / sizeof *needed; i++) {
        int row = api_find(needed[i].key)->row;
        if (!versions->of[row].is_supported || versions->of[row].max < needed[i].version) {
            return false;
        }
    }
    return true;
}

static void on_ready(struct broker_session *session)
{
    struct target *target = session->ctx;
    if (!has_versions(&session->versions)) {
        end_session(session, UPSTREAM_ERROR_VERSION);
    } else if (target->check->prober != NULL) {
        /* All brokers share the ACLs, so one session probes them. */
        end_session(session, UPSTREAM_ERROR_NONE);
    } else {
        target->check->prober = target;
        send_probe(target->check);
    }
}

/* ---- Starting ---- */

static void need(struct check *check,
                 enum acl_operation operation,
                 enum acl_resource resource,
                 struct span name,
                 const char *purpose)
{
    check->permissions[check->permissions_count++] =
        (struct permission){operation, resource, name, .purpose = purpose};
}

static void need_topic(struct check *check, struct span topic)
{
    need(check, ACL_DESCRIBE, ACL_TOPIC, topic, "read metadata");
    need(check, ACL_READ, ACL_TOPIC, topic, "mirror offsets");
    check->txn_topic.name = probed_name(topic);
}

/* Returns false if the query exceeds a limit. */
static bool list_permissions(struct check *check, const struct query *query, struct arena *arena)
{
    struct span topics = query->topic;
    struct span topic = SPAN_EMPTY;
    int topics_count = 0;
    while (endpoint_next_item(&topics, &topic)) {
        if (topics_count == TOPICS_MAX) {
            return false;
        }
        need_topic(check, topic);
        topics_count++;
    }
    if (topics_count == 0) {
        need_topic(check, topic); /* it is empty, which stands for the wildcard */
    }

    struct span group = query->group;
    need(check, ACL_DESCRIBE, ACL_GROUP, group, "import offsets");
    need(check, ACL_READ, ACL_GROUP, group, "mirror offsets");
    need(check, ACL_DELETE, ACL_GROUP, group, "delete groups and offsets");
    if (query->transactional_id.len > 0) {
        if (group.len > 0) {
            need(check, ACL_DESCRIBE, ACL_GROUP, ledger_name(arena, group), "read the ledger");
            need(check, ACL_READ, ACL_GROUP, ledger_name(arena, group), "write the ledger");
        }
        need(check, ACL_WRITE, ACL_TRANSACTIONAL_ID, query->transactional_id,
             "commit in transactions");
        check->txn_body =
            (struct txn_offset_commit_request){.transactional_id = query->transactional_id,
                                               .group_id = probed_name(group),
                                               .producer_id = -1,
                                               .member_id = SPAN_EMPTY,
                                               .topics = &check->txn_topic,
                                               .topics_count = 1};
        check->txn =
            (struct request){.api_version = TXN_VERSION, .body = &check->txn_body, .arena = arena};
    }

    /* Each name must fit into a Kafka string, and none is longer than the URL that it came from. */
    return check->exchange->target.len + LEDGER_PREFIX.len <= RPC_STRING_BYTES_MAX;
}

static void add_target(struct check *check, const struct endpoint *at)
{
    static const struct broker_session_callbacks callbacks = {on_ready, on_responded, end_session};
    struct broker_conns *conns = kafka_client_conns(check->exchange->server->to_kafka->kafka);
    struct target *target = &check->targets[check->targets_count++];
    *target = (struct target){.check = check, .at = *at};
    target->session = broker_session_new(conns, at, &callbacks, target);
    check->targets_left++;
}

/* The listed brokers, or until those are known the bootstrap servers. */
static void add_targets(struct check *check, const struct server *server)
{
    const struct config_gateway *config = &server->config->gateway;
    const struct broker_map *map = gateway_status_frontend(server)->broker_map;
    size_t known = map == NULL ? 0 : (size_t)map->brokers_count;
    check->targets = arena_alloc(&check->exchange->arena,
                                 (known + config->servers_count) * sizeof *check->targets);
    for (size_t i = 0; i < known; i++) {
        if (map->brokers[i].is_listed) {
            add_target(check, &map->brokers[i].at);
        }
    }
    if (check->targets_count > 0) {
        return;
    }
    for (size_t i = 0; i < config->servers_count; i++) {
        add_target(check, &config->servers[i]);
    }
}

void gateway_check_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    struct exchange **slot = slot_of(exchange->port->options.owner, NULL);
    struct check *check = arena_alloc(&exchange->arena, sizeof *check);
    check->exchange = exchange;
    if (!list_permissions(check, &exchange->query, &exchange->arena)) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                      "A name is too long, or there are more than %d topics.", TOPICS_MAX);
    } else if (exchange->server->stop_phase != STOP_RUNNING) {
        reject_shutting_down(exchange);
    } else if (exchange->server->to_kafka == NULL) {
        respond(check);
    } else if (slot == NULL) {
        exchange->retry_later = true;
        respond_error(exchange, 503, KAFKA_THROTTLING_QUOTA_EXCEEDED,
                      "%d other checks are running. Try again.", ADMIN_GATEWAY_CHECKS);
    } else {
        *slot = exchange;
        exchange->context = check;
        exchange->on_disconnect = end_check;
        exchange->is_suspended = true;
        add_targets(check, exchange->server);
    }
}
