/* Which members and transactions of Kafka's groups have used an endpoint in the last minute. Kafka
 * reports neither whether a member bypasses the gateway, nor a transaction that has ended.
 *
 * Each node has a table of fixed size, in which a key replaces another in the same slot. It only
 * serves to reject a move early; R32 (moves) does not depend on it. */
#ifndef SERVER_GATEWAY_OFFSETS_ACTIVITY_H
#define SERVER_GATEWAY_OFFSETS_ACTIVITY_H

#include "server/driver/leader_call.h"
#include "server/gateway/offsets/sync_task.h"

enum { ACTIVITY_SLOTS = 16384, ACTIVITY_MS = 60000 };
/* Of several nodes' results, the highest counts. */
enum activity_result { ACTIVITY_NONE, ACTIVITY_UNKNOWN, ACTIVITY_SEEN };

struct activity {
    struct activity_slot {
        uint64_t key;
        int64_t until_ms;
    } slots[ACTIVITY_SLOTS];
    LIST_HEAD(, activity_query) queries;
    uint64_t last_query;
};

/* An empty [member_id] stands for the group's transactions. */
uint64_t activity_key(struct span group_id, struct span member_id);
/* Records a decoded request that has arrived at an endpoint. */
void activity_note(struct offset_sync *sync, const struct request *req);
/* Asks all nodes about the big-endian [keys]. Returns an enum activity_result for each, in the
 * task's arena, or NULL if a node has not responded. */
const uint8_t *activity_query(struct sync_task *task, struct span keys);
void activity_on_notice(struct offset_sync *sync, enum notice_kind kind, struct span bytes);

#endif
