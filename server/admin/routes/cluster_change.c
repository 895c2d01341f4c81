/* POST /v1/cluster/nodes changes membership, and POST /v1/cluster/leader transfers leadership. Each
 * request advances the change by one step, and the client repeats it while the status is 202. A
 * read barrier keeps a deposed leader from reporting success from stale state. */
#include <stdio.h>
#include <string.h>

#include "rpc/kafka/errors.h"
#include "server/admin/handlers.h"
#include "server/core/group/admin/linearizable_read.h"
#include "server/core/state/state.h"
#include "server/http/exchange.h"
#include "server/http/json/body.h"
#include "server/http/json/json_writer.h"
#include "server/http/reject.h"
#include "server/http/respond.h"
#include "server/server.h"

enum { MESSAGE_BYTES = 600 };

/* The members, as a value for cluster.nodes. */
static void write_members(struct buf *out, const char *name, const struct raftlog *log)
{
    struct raftlog_node nodes[RAFTLOG_NODES_MAX];
    struct buf text = BUF_EMPTY;
    size_t count = raftlog_nodes(log, nodes);
    for (size_t i = 0; i < count && nodes[i].is_member; i++) {
        char item[MESSAGE_BYTES];
        const char *comma = i == 0 ? "" : ",";
        unsigned long long id = nodes[i].id;
        bool is_ipv6 = strchr(nodes[i].host, ':') != NULL;
        int len;
        if (is_ipv6) {
            len = snprintf(item, sizeof item, "%s%llu@[%s]:%d", comma, id, nodes[i].host,
                           nodes[i].port);
        } else {
            len = snprintf(item, sizeof item, "%s%llu@%s:%d", comma, id, nodes[i].host,
                           nodes[i].port);
        }
        buf_append(&text, item, (size_t)len);
    }
    json_writer_set_text(out, name, buf_span(&text));
    buf_close(&text);
}

static void respond(struct exchange *exchange, enum raftlog_outcome outcome, const char *message)
{
    if (outcome == RAFTLOG_REJECTED) {
        respond_error(exchange, 409, KAFKA_OPERATION_NOT_ATTEMPTED, "%s", message);
        return;
    }
    struct buf *out = respond_begin_json(exchange);
    json_writer_set_bool(out, "done", outcome == RAFTLOG_DONE);
    json_writer_set_string(out, "message", message);
    write_members(out, "cluster_nodes", exchange->server->driver.log);
    respond_end_json(exchange, outcome == RAFTLOG_DONE ? 200 : 202);
}

/* ---- The nodes ---- */

/* Returns false unless [list] is a short enough array of valid ids. */
static bool parse_ids(yyjson_val *list, uint64_t ids[RAFTLOG_NODES_MAX])
{
    if (!yyjson_is_arr(list) || yyjson_arr_size(list) > RAFTLOG_NODES_MAX) {
        return false;
    }
    yyjson_arr_iter items = yyjson_arr_iter_with(list);
    for (size_t i = 0; i < yyjson_arr_size(list); i++) {
        ids[i] = (uint64_t)yyjson_get_sint(yyjson_arr_iter_next(&items)); /* 0: no integer */
        if (ids[i] < 1 || ids[i] > INT32_MAX) {
            return false;
        }
    }
    return true;
}

static bool read_ids(struct exchange *exchange,
                     const char *name,
                     const uint64_t **out,
                     size_t *count)
{
    yyjson_val *list = yyjson_obj_get(exchange->json, name);
    uint64_t *ids = arena_alloc(&exchange->arena, RAFTLOG_NODES_MAX * sizeof *ids);
    *out = ids;
    *count = yyjson_arr_size(list);
    if (list == NULL) {
        return true;
    }
    if (!parse_ids(list, ids)) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                      "\"%s\" must be an array of at most %d node ids, each from 1 to %d.", name,
                      RAFTLOG_NODES_MAX, INT32_MAX);
        return false;
    }
    return true;
}

void cluster_change_nodes_begin(struct exchange *exchange)
{
    struct raftlog_change *change = arena_alloc(&exchange->arena, sizeof *change);
    yyjson_val *force = yyjson_obj_get(exchange->json, "force");
    *change =
        (struct raftlog_change){.nodes_max = CONFIG_PEERS_MAX, .is_forced = yyjson_is_true(force)};
    if (force != NULL && !yyjson_is_bool(force)) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST, "\"force\" must be true or false.");
        return;
    }
    if (!body_has_only(exchange, exchange->json, "add remove force")) {
        return;
    }
    if (!read_ids(exchange, "add", &change->add, &change->add_count)) {
        return;
    }
    if (!read_ids(exchange, "remove", &change->remove, &change->remove_count)) {
        return;
    }
    exchange_call(exchange, REQUEST_READ, 0, change);
}

void cluster_change_nodes_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    const struct raftlog_change *change = exchange->req.body;
    char message[MESSAGE_BYTES];
    if (reject_if_follower(exchange)) {
        return;
    }
    enum raftlog_outcome outcome =
        raftlog_change(exchange->server->driver.log, change, message, sizeof message);
    respond(exchange, outcome, message);
}

/* ---- The leader ---- */

void cluster_change_leader_begin(struct exchange *exchange)
{
    int64_t *id = arena_alloc(&exchange->arena, sizeof *id);
    if (!body_has_only(exchange, exchange->json, "node_id")) {
        return;
    }
    if (!body_number(exchange, exchange->json, "node_id", 1, INT32_MAX, NULL, id)) {
        return;
    }
    exchange_call(exchange, REQUEST_READ, 0, id);
}

void cluster_change_leader_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    const int64_t *id = exchange->req.body;
    char message[MESSAGE_BYTES];
    if (reject_if_follower(exchange)) {
        return;
    }
    enum raftlog_outcome outcome =
        raftlog_transfer_to(exchange->server->driver.log, (uint64_t)*id, message, sizeof message);
    respond(exchange, outcome, message);
}
