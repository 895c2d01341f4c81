#include "server/core/gateway/offset_sync_requests.h"

#include "rpc/kafka/errors.h"
#include "server/core/gateway/import_waits.h"
#include "server/core/group/runtime/deletable.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/handlers.h"
#include "server/core/request/reply.h"
#include "server/core/request/state_quota.h"
#include "server/core/state/kafka_cluster.h"

#define BODY(name_) HEAD(name_, 0, 9, 0)
#define SCHEMA_ROWS "server/core/state/records/offset_sync_requests.def"
#include "rpc/kafka/schema_tables.h"
#undef BODY

static void applied(struct coordinator *c,
                    struct proposal *proposal,
                    const struct apply_result *apply_results,
                    int count)
{
    const struct apply_result *last = &apply_results[count - 1];
    const struct group_slot *slot = state_group_by_id(c->state, last->group);
    c->counters.groups_created += count > 1 && apply_results[0].id != 0;
    if (proposal->req != NULL) {
        struct offset_sync_response *response = offset_sync_error(proposal->req, last->error);
        response->group = (int64_t)last->group;
        reply_send(c, proposal->req, response);
    }
    if (slot != NULL && group_cutover_of(slot->committed)->stage == CUTOVER_TAKEN) {
        import_waits_taken_over(c, slot->committed);
    }
}

static uint64_t propose(struct coordinator *c,
                        struct request *req,
                        struct buf *records,
                        enum record_type type,
                        const void *record)
{
    record_append(records, type, record);
    return proposal_submit(c, req, records, applied)->number;
}

/* Reserves state quota for the offsets. Returns false at a limit. [group] may be NULL. */
static bool reserve_quota(struct coordinator *c, struct request *req, const struct group *group)
{
    const struct offset_sync_request *request = req->body;
    const struct state_totals *totals = state_totals(c->state);
    int64_t added = 0;
    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct record_topic_offsets *topic = &request->topics[i];
        for (int32_t k = 0; k < topic->offsets_count; k++) {
            const struct record_offset *from = &topic->offsets[k];
            const struct offset_row *row =
                group == NULL
                    ? NULL
                    : offsets_find(&group->offsets, topic->topic, (int32_t)from->partition);
            int64_t more =
                state_size_of_offset(from->metadata) - (row == NULL ? 0 : state_size_of_row(row));
            enum state_quota_use use = row == NULL ? STATE_QUOTA_NEW : STATE_QUOTA_METADATA;
            if (from->offset >= 0 && more > 0 &&
                state_quota_reserve_offset(c, req, use, request->group_id, more).error !=
                    KAFKA_NONE) {
                return false;
            }
            added += row == NULL && from->offset >= 0;
        }
    }
    return (group != NULL || totals->groups < (uint64_t)c->limits.groups_max) &&
           (added == 0 || (int64_t)totals->offsets + added <= c->limits.offsets_max) &&
           state_quota_reserve(c, req, STATE_QUOTA_NEW, request->group_id, 0).error == KAFKA_NONE;
}

static void copy(struct coordinator *c, struct request *req, const struct group *group)
{
    const struct offset_sync_request *request = req->body;
    if (!reserve_quota(c, req, group)) {
        reply_error(c, req, KAFKA_POLICY_VIOLATION);
        return;
    }
    struct buf records = BUF_EMPTY;
    if (group == NULL) {
        struct record_group_created created = {request->group_id, state_quota_creator(c, req)};
        record_append(&records, RECORD_GROUP_CREATED, &created);
    }
    struct record_offsets_copied record = {.group = group == NULL ? 0 : group->id,
                                           .takes = request->takes,
                                           .merges = request->merges,
                                           .topics = request->topics,
                                           .topics_count = request->topics_count};
    propose(c, req, &records, RECORD_OFFSETS_COPIED, &record);
}

static void release(struct coordinator *c, struct request *req, const struct group_slot *slot)
{
    const struct offset_sync_request *request = req->body;
    struct record_group_released record = {slot->committed->id, (uint64_t)request->index,
                                           request->deletes};
    if (!deletable_group(slot)) {
        reply_error(c, req, KAFKA_NON_EMPTY_GROUP);
    } else if (import_waits_releasing_group(c) != 0) {
        reply_error(c, req, KAFKA_CONCURRENT_TRANSACTIONS);
    } else {
        struct buf records = BUF_EMPTY;
        c->released = record.group;
        c->released_by = propose(c, req, &records, RECORD_GROUP_RELEASED, &record);
        released_groups_add(&c->releases, request->group_id, c->released_by);
    }
}

void offset_sync_handle(struct coordinator *c, struct request *req)
{
    const struct offset_sync_request *request = req->body;
    const struct group_slot *slot = state_group(c->state, request->group_id);
    const struct group *group = slot == NULL ? NULL : slot->committed;
    uint64_t id = group == NULL ? 0 : group->id;
    struct buf records = BUF_EMPTY;
    if (req->api_key == REQUEST_OFFSET_SYNC_IMPORT_DONE) {
        reply_ok(c, req);
        import_waits_finish(c, (uint64_t)request->import_id, request->has_failed);
    } else if (kafka_cluster_of(c->state) == NULL) {
        reply_error(c, req, KAFKA_INCONSISTENT_CLUSTER_ID);
    } else if (req->api_key == REQUEST_OFFSET_SYNC_COPY &&
               (request->known_id == 0 || (uint64_t)request->known_id == id)) {
        copy(c, req, group);
    } else if (req->api_key == REQUEST_OFFSET_SYNC_COPY || group == NULL) {
        reply_error(c, req, KAFKA_RESOURCE_NOT_FOUND);
    } else if (req->api_key == REQUEST_OFFSET_SYNC_RELEASE) {
        release(c, req, slot);
    } else if (req->api_key == REQUEST_OFFSET_SYNC_MIRRORED) {
        struct record_group_mirrored record = {id, (uint64_t)request->index};
        propose(c, req, &records, RECORD_GROUP_MIRRORED, &record);
    } else {
        struct record_offsets_resolved record = {id, (uint64_t)request->index, request->is_stable,
                                                 request->topics, request->topics_count};
        propose(c, req, &records, RECORD_OFFSETS_RESOLVED, &record);
    }
}

void *offset_sync_error(struct request *req, int16_t error)
{
    struct offset_sync_response *response = reply_new(req, offset_sync_response_schema());
    response->error_code = error;
    return response;
}
