#include "server/gateway/offsets/activity.h"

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

/* Both notices begin with the query's id. The keys or their results follow. */
void activity_on_notice(struct offset_sync *sync, enum notice_kind kind, struct span bytes)
{
    struct reader in = reader_of(bytes);
    uint64_t id = reader_be64(&in);
    if (kind == NOTICE_ACTIVITY_QUERY) {
        struct buf out = BUF_EMPTY;
        buf_put_be64(&out, id);
        while (reader_left(&in) > 0) {
            buf_put_u8(&out, (uint8_t)look_up(sync, reader_be64(&in)));
        }
        notify(sync, sync->server->driver.leader_id, NOTICE_ACTIVITY_RESULT, buf_span(&out));
        buf_close(&out);
        return;
    }
    for (struct activity_query *query = LIST_FIRST(&sync->activity.queries); query != NULL;
         query = LIST_NEXT(query, link)) {
        if (query->id == id && query->count == reader_left(&in)) {
            for (size_t i = 0; i < query->count; i++) {
                query->results[i] = (uint8_t)max(query->results[i], in.at[i]);
            }
            query->nodes_left--;
        }
    }
}

const uint8_t *activity_query(struct sync_task *task, struct span keys)
{
    if (task->is_cancelled) {
        return NULL;
    }
    struct offset_sync *sync = task->sync;
    struct activity_query *query = arena_alloc(&task->arena, sizeof *query);
    query->id = hash_word(hash_begin(sync->term), ++sync->activity.last_query);
    query->count = keys.len / sizeof(uint64_t);
    query->results = arena_alloc(&task->arena, query->count);
    LIST_INSERT_HEAD(&sync->activity.queries, query, link);
    struct buf body = BUF_EMPTY;
    buf_put_be64(&body, query->id);
    buf_append(&body, keys.data, keys.len);
    struct raftlog_node nodes[RAFTLOG_NODES_MAX];
    struct raftlog *log = sync->server->driver.log;
    for (size_t i = 0, count = log == NULL ? 0 : raftlog_nodes(log, nodes); i < count; i++) {
        if (nodes[i].is_member) {
            query->nodes_left++;
            notify(sync, nodes[i].id, NOTICE_ACTIVITY_QUERY, buf_span(&body));
        }
    }
    buf_close(&body);
    int64_t until_ms = sync_tasks_now_ms(sync) + OFFSET_SYNC_NODES_MS;
    while (query->nodes_left > 0 && sync_tasks_now_ms(sync) < until_ms &&
           sync_task_sleep(task, RESULT_POLL_MS)) {
    }
    LIST_REMOVE(query, link);
    return query->nodes_left == 0 ? query->results : NULL;
}
