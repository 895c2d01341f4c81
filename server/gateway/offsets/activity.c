#include "server/gateway/offsets/activity.h"

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/core/containers/hash.h"
#include "server/gateway/offsets/offset_sync_state.h"

enum { RESULT_POLL_MS = 5 };

struct activity_query {
    LIST_ENTRY(activity_query) link;
    uint64_t id;
    uint8_t *results;
    size_t count, nodes_left;
};

uint64_t activity_key(struct span group_id, struct span member_id)
{
    return hash_end(hash_span(hash_span(hash_begin(0), group_id), member_id));
}

static void note(struct offset_sync *sync, struct span group_id, struct span member_id)
{
    uint64_t key = activity_key(group_id, member_id);
    sync->activity.slots[key % ACTIVITY_SLOTS] =
        (struct activity_slot){key, sync_tasks_now_ms(sync) + ACTIVITY_MS};
}

void activity_note(struct offset_sync *sync, const struct request *req)
{
    const struct heartbeat_request *classic = req->body;
    const struct sync_group_request *synced = req->body;
    const struct consumer_group_heartbeat_request *consumer = req->body;
    const struct txn_offset_commit_request *commit = req->body;
    if (req->api_key == API_Heartbeat && classic->member_id.len > 0) {
        note(sync, classic->group_id, classic->member_id);
    } else if (req->api_key == API_SyncGroup && synced->member_id.len > 0) {
        note(sync, synced->group_id, synced->member_id);
    } else if (req->api_key == API_ConsumerGroupHeartbeat && consumer->member_id.len > 0) {
        note(sync, consumer->group_id, consumer->member_id);
    } else if (req->api_key == API_TxnOffsetCommit) {
        note(sync, commit->group_id, SPAN_EMPTY);
    }
}

static enum activity_result look_up(const struct offset_sync *sync, uint64_t key)
{
    const struct activity_slot *slot = &sync->activity.slots[key % ACTIVITY_SLOTS];
    if (slot->until_ms <= sync_tasks_now_ms(sync)) {
        return ACTIVITY_NONE;
    }
    /* Another key in the slot may have replaced this one. */
    return slot->key == key ? ACTIVITY_SEEN : ACTIVITY_UNKNOWN;
}

static void notify(struct offset_sync *sync, uint64_t node, enum notice_kind kind, struct span body)
{
    if (node == sync->server->driver.node_id) {
        activity_on_notice(sync, kind, body);
    } else {
        leader_call_notice(&sync->server->driver, node, kind, body);
    }
}

static void respond_to_query(struct offset_sync *sync, uint64_t id, struct reader *keys)
{
    struct buf out = BUF_EMPTY;
    buf_put_be64(&out, id);
    while (reader_left(keys) > 0) {
        uint64_t key = reader_be64(keys);
        buf_put_u8(&out, (uint8_t)look_up(sync, key));
    }
    notify(sync, sync->server->driver.leader_id, NOTICE_ACTIVITY_RESULT, buf_span(&out));
    buf_close(&out);
}

/* Adds one node's results to the query, unless that has timed out. */
static void merge_results(struct offset_sync *sync, uint64_t id, const struct reader *results)
{
    for (struct activity_query *query = LIST_FIRST(&sync->activity.queries); query != NULL;
         query = LIST_NEXT(query, link)) {
        if (query->id == id && query->count == reader_left(results)) {
            for (size_t i = 0; i < query->count; i++) {
                query->results[i] = (uint8_t)max(query->results[i], results->at[i]);
            }
            query->nodes_left--;
        }
    }
}

/* Both notices begin with the query's id. The keys or their results follow. */
void activity_on_notice(struct offset_sync *sync, enum notice_kind kind, struct span bytes)
{
    struct reader in = reader_of(bytes);
    uint64_t id = reader_be64(&in);
    if (kind == NOTICE_ACTIVITY_QUERY) {
        respond_to_query(sync, id, &in);
    } else {
        merge_results(sync, id, &in);
    }
}

static void ask_all_nodes(struct offset_sync *sync, struct activity_query *query, struct span keys)
{
    struct buf body = BUF_EMPTY;
    buf_put_be64(&body, query->id);
    buf_append(&body, keys.data, keys.len);

    struct raftlog_node nodes[RAFTLOG_NODES_MAX];
    size_t count = 0;
    if (sync->server->driver.log != NULL) {
        count = raftlog_nodes(sync->server->driver.log, nodes);
    }
    for (size_t i = 0; i < count; i++) {
        if (nodes[i].is_member) {
            /* Counted first, since this node responds before notify() returns. */
            query->nodes_left++;
            notify(sync, nodes[i].id, NOTICE_ACTIVITY_QUERY, buf_span(&body));
        }
    }
    buf_close(&body);
}

const uint8_t *activity_query(struct sync_task *task, struct span keys)
{
    ensure(keys.len % sizeof(uint64_t) == 0);
    if (task->is_cancelled) {
        return NULL;
    }
    struct offset_sync *sync = task->sync;
    struct activity_query *query = arena_alloc(&task->arena, sizeof *query);
    sync->activity.last_query++;
    query->id = hash_word(hash_begin(sync->term), sync->activity.last_query);
    query->count = keys.len / sizeof(uint64_t);
    query->results = arena_alloc(&task->arena, query->count);
    LIST_INSERT_HEAD(&sync->activity.queries, query, link);
    ask_all_nodes(sync, query, keys);

    int64_t until_ms = sync_tasks_now_ms(sync) + OFFSET_SYNC_NODES_MS;
    while (query->nodes_left > 0 && sync_tasks_now_ms(sync) < until_ms) {
        if (!sync_task_sleep(task, RESULT_POLL_MS)) {
            break;
        }
    }
    LIST_REMOVE(query, link);
    return query->nodes_left == 0 ? query->results : NULL;
}
