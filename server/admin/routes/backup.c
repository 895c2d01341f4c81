/* The routes of operations/backup.md. GET /v1/backup is the leader's state. Without a majority,
 * GET /node/log says how far a node's log goes, and GET /node/backup is the state at its end.
 * PUT /node/backup gives a backup to a node that waits for it. */
#include <string.h>

#include "rpc/build.h"
#include "rpc/kafka/errors.h"
#include "server/admin/handlers.h"
#include "server/backup/backup_job.h"
#include "server/backup/restore.h"
#include "server/core/request/access.h"
#include "server/http/auth/authn.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/http/respond.h"
#include "server/server.h"

/* A backup in transit is held in memory, so there is one at a time. */
static bool acquire_transfer(struct exchange *exchange)
{
    struct server *server = exchange->server;
    bool is_stopping = server->stop_phase != STOP_RUNNING;
    if (is_stopping || server->backups.is_in_transit) {
        const char *reason = is_stopping ? "is shutting down" : "is busy with another backup";
        exchange->retry_later = true;
        respond_error(exchange, 503, KAFKA_COORDINATOR_NOT_AVAILABLE, "This node %s. Try again.",
                      reason);
        return false;
    }
    server->backups.is_in_transit = true;
    exchange->has_backup = true;
    return true;
}

static void reject_mismatch(struct exchange *exchange)
{
    const struct server *server = exchange->server;
    struct raftlog_saved_hash required = raftlog_tail_required_hash(server->driver.log);
    char message[RAFTLOG_MISMATCH_MESSAGE_BYTES];
    raftlog_describe_replay_mismatch(&required, ROSTER_VERSION, server->datadir.raft, message,
                                     sizeof message);
    respond_error_text(exchange, 409, KAFKA_OPERATION_NOT_ATTEMPTED, span_from_cstr(message));
}

static void on_copied(void *ctx, enum backup_result result, struct buf file)
{
    struct exchange *exchange = ctx;
    exchange->text = file;
    if (result == BACKUP_MISMATCH) {
        reject_mismatch(exchange);
    } else if (result == BACKUP_UNREADABLE) {
        respond_error(exchange, 409, KAFKA_OPERATION_NOT_ATTEMPTED,
                      "This build cannot read all entries of this node's log. Try another node.");
    } else {
        log_event(LOG_LEVEL_INFO, "backup_made bytes=%zu client=%s", file.len,
                  exchange->client_host);
        respond_written(exchange, 200, "application/octet-stream");
    }
    exchange_resume(exchange);
}

enum copy_extent { APPLIED_STATE, WITH_LOG_TAIL };

static void send_copy(struct exchange *exchange, enum copy_extent extent)
{
    if (!acquire_transfer(exchange)) {
        return;
    }
    exchange->is_suspended = true;
    backup_job_start(exchange->env->config, exchange->env->driver, extent == WITH_LOG_TAIL,
                     on_copied, exchange);
}

void backup_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    send_copy(exchange, APPLIED_STATE);
}

static bool find_end(const struct server *server, uint64_t *term, uint64_t *index)
{
    if (server->stop_phase != STOP_RUNNING) {
        return false; /* the log may be closed already */
    }
    return raftlog_tail_end(server->driver.log, term, index);
}

static bool awaits_backup(const struct server *server)
{
    return server->stop_phase == STOP_RUNNING &&
           raftlog_awaits_initial_snapshot(server->driver.log);
}

static bool is_reachable(const struct driver *driver, uint64_t node_id)
{
    return node_id == driver->node_id || driver_is_peer_active(driver, node_id);
}

/* A non-voter never campaigns, so its leader id may refer to a dead node. */
static uint64_t reachable_leader(const struct driver *driver)
{
    return is_reachable(driver, driver->leader_id) ? driver->leader_id : 0;
}

static void write_nodes(struct buf *out, const struct driver *driver)
{
    struct raftlog_node nodes[RAFTLOG_NODES_MAX];
    size_t count = raftlog_nodes(driver->log, nodes);
    size_t members = 0;
    size_t voters = 0;
    json_writer_set_unsigned(out, "node_id", driver->node_id);
    json_writer_set_array(out, "hears");
    for (size_t i = 0; i < count; i++) {
        uint64_t id = nodes[i].id;
        if (!nodes[i].is_member) {
            continue;
        }
        members++;
        if (!is_reachable(driver, id)) {
            continue;
        }
        json_writer_number(out, (int64_t)id);

        struct raftlog_progress progress;
        bool is_known = raftlog_progress(driver->log, id, &progress);
        if (is_known && progress.may_vote) {
            voters++;
        }
    }
    json_writer_end_array(out);
    json_writer_set_bool(out, "hears_majority", 2 * voters > members);
}

void backup_log_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    const struct server *server = exchange->server;
    struct buf *out = respond_begin_json(exchange);
    uint64_t term = 0;
    uint64_t index = 0;
    uint64_t leader = reachable_leader(&server->driver);
    bool has_log = find_end(server, &term, &index);
    json_writer_set_string(out, "cluster_id", server->config->cluster_id);
    json_writer_set_optional(out, "leader_id", leader == 0 ? -1 : (int64_t)leader);
    json_writer_set_optional(out, "last_term", has_log ? (int64_t)term : -1);
    json_writer_set_optional(out, "last_index", has_log ? (int64_t)index : -1);
    write_nodes(out, &server->driver);
    json_writer_set_bool(out, "awaits_backup", awaits_backup(server));
    respond_end_json(exchange, 200);
}

/* A node without a leader may have missed a revocation in the log, where passwords and ACLs are.
 * The upload that follows in a recovery needs the same login, since a new node has neither. */
static bool is_trusted_without_log(const struct exchange *exchange)
{
    bool is_super = access_is_super(driver_access(exchange->env->driver), exchange->principal);
    return is_super && strcmp(authn_method(exchange), "password") != 0;
}

void backup_salvage_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    uint64_t term;
    uint64_t index;
    if (reachable_leader(&exchange->server->driver) != 0) {
        respond_error(
            exchange, 409, KAFKA_OPERATION_NOT_ATTEMPTED,
            "The cluster has a leader, and needs no recovery. rosterctl backup create or GET "
            "/v1/backup creates a backup.");
    } else if (!is_trusted_without_log(exchange)) {
        respond_error(exchange, 403, KAFKA_CLUSTER_AUTHORIZATION_FAILED,
                      "This node has no leader, so its passwords and ACLs may be outdated. Log in "
                      "with a token or certificate of one of super.users, such as the "
                      "recovery.token of rosterctl cluster init. http.tokens.file can add one.");
    } else if (!find_end(exchange->server, &term, &index)) {
        respond_error(exchange, 409, KAFKA_OPERATION_NOT_ATTEMPTED,
                      "This node has no log. Try another node.");
    } else {
        send_copy(exchange, WITH_LOG_TAIL);
    }
}

/* Returns true if it has rejected the request. */
static bool reject_unless_waiting(struct exchange *exchange)
{
    if (!awaits_backup(exchange->server)) {
        respond_error(
            exchange, 409, KAFKA_OPERATION_NOT_ATTEMPTED,
            "This node is not waiting for a backup. Only a new cluster can be restored; rosterctl "
            "backup restore prints its cluster.id.");
    }
    return exchange->has_responded;
}

void backup_restore_begin(struct exchange *exchange)
{
    if (!reject_unless_waiting(exchange)) {
        acquire_transfer(exchange);
    }
}

void backup_restore_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    /* The node may have stopped waiting during the upload. */
    if (reject_unless_waiting(exchange)) {
        return;
    }
    const char *problem =
        restore_install(exchange->env->config, exchange->env->driver, &exchange->body);
    if (problem == NULL) {
        respond_no_content(exchange);
    } else {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST, "The file %s.", problem);
    }
}
