#include "server/core/gateway/offset_sync_requests.h"

#include "rpc/base/ensure.h"
#include "rpc/kafka/errors.h"
#include "server/core/gateway/import_waits.h"
#include "server/core/group/runtime/deletable.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/handlers.h"
#include "server/core/request/response.h"
#include "server/core/request/state_quota.h"
#include "server/core/state/kafka_cluster.h"

#define BODY(name_) HEAD(name_, 0, 9, 0)
#define SCHEMA_ROWS "server/core/state/records/offset_sync_requests.def"
#include "rpc/kafka/schema_tables.h"
#include "server/core/request/change_set.h"
#include "server/core/state/group_routes.h"
#undef BODY

static void applied(struct coordinator *c,
                    struct proposal *proposal,
                    const struct apply_result *apply_results,
                    int count)
{
    const struct apply_result *last = &apply_results[count - 1];
    const struct group_slot *slot = state_group_by_id(c->state, last->group);
    /* Only a copy has two records, of which the first creates the group. */
    if (count > 1 && apply_results[0].id != 0) {
        c->counters.groups_created++;
    }
    if (proposal->req != NULL) {
        struct offset_sync_response *response = offset_sync_error(proposal->req, last->error);
        response->group = (int64_t)last->group;
        response_send(c, proposal->req, response);
    }
    if (slot != NULL && group_cutover_of(slot->committed)->stage == CUTOVER_TAKEN) {
        import_waits_imported(c, slot->committed);
    }
}

static void propose(struct coordinator *c,
                    struct request *req,
                    struct buf *records,
                    enum record_type type,
                    const void *record)
{
    record_append(records, type, record);
    proposal_submit(c, req, records, applied);
}

/* Reserves what one offset adds to the state, and counts it in [added] if it is new. Returns false
 * beyond a quota. */
static bool reserve_offset(struct coordinator *c,
                           struct request *req,
                           const struct offset_row *old,
                           const struct record_offset *offset,
                           int64_t *added)
{
    const struct offset_sync_request *request = req->body;
    if (offset->offset < 0) {
        return true; /* "no offset" */
    }

    int64_t growth = state_size_of_offset(offset->metadata);
    if (old == NULL) {
        (*added)++;
    } else {
        growth -= state_size_of_row(old);
    }
    if (growth <= 0) {
        return true;
    }
    enum state_quota_use use = old == NULL ? STATE_QUOTA_NEW : STATE_QUOTA_METADATA;
    struct request_error failure =
        state_quota_reserve_offset(c, req, use, request->group_id, growth);
    return failure.error == KAFKA_NONE;
}

/* Reserves state quota for the offsets. Returns false at a limit. [group] may be NULL. */
static bool reserve_quota(struct coordinator *c, struct request *req, const struct group *group)
{
    const struct offset_sync_request *request = req->body;
    int64_t added = 0;
    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct record_topic_offsets *topic = &request->topics[i];
        for (int32_t k = 0; k < topic->offsets_count; k++) {
            const struct record_offset *offset = &topic->offsets[k];
            const struct offset_row *old = NULL;
            if (group != NULL) {
                old = offsets_find(&group->offsets, topic->topic, (int32_t)offset->partition);
            }
            if (!reserve_offset(c, req, old, offset, &added)) {
                return false;
            }
        }
    }

    const struct state_totals *totals = state_totals(c->state);
    if (group == NULL && totals->groups >= (uint64_t)c->limits.groups_max) {
        return false;
    }
    if (added > 0 && (int64_t)totals->offsets + added > c->limits.offsets_max) {
        return false;
    }

    /* A new group needs quota for itself, even if it has no offsets. */
    struct request_error failure =
        state_quota_reserve(c, req, STATE_QUOTA_NEW, request->group_id, 0);
    return failure.error == KAFKA_NONE;
}

static void copy(struct coordinator *c, struct request *req, const struct group *group)
{
    const struct offset_sync_request *request = req->body;
    /* A later batch must not recreate a group that was deleted after the first one. */
    uint64_t id = group == NULL ? 0 : group->id;
    if (request->known_id != 0 && (uint64_t)request->known_id != id) {
        response_send_error(c, req, KAFKA_RESOURCE_NOT_FOUND);
        return;
    }
    if (!reserve_quota(c, req, group)) {
        response_send_error(c, req, KAFKA_POLICY_VIOLATION);
        return;
    }

    struct buf records = BUF_EMPTY;
    if (group == NULL) {
        struct record_group_created created = {request->group_id, state_quota_account(c, req)};
        record_append(&records, RECORD_GROUP_CREATED, &created);
    }
    struct record_offsets_copied record = {.group = id,
                                           .is_final = request->takes,
                                           .merges = request->merges,
                                           .topics = request->topics,
                                           .topics_count = request->topics_count};
    propose(c, req, &records, RECORD_OFFSETS_COPIED, &record);
}

static void start(struct coordinator *c, struct request *req, const struct group *group)
{
    const struct offset_sync_request *request = req->body;
    ensure(request->topics_count == 1);
    if (!reserve_quota(c, req, group)) {
        response_send_error(c, req, KAFKA_POLICY_VIOLATION);
        return;
    }

    struct record_topic_start topic = {.topic = request->topics->topic,
                                       .first = (uint64_t)request->first,
                                       .is_latest = request->start == GROUP_START_LATEST,
                                       .offsets = request->topics->offsets,
                                       .offsets_count = request->topics->offsets_count};
    struct record_topics_started record = {.group = group->id, .topics = &topic, .topics_count = 1};
    struct buf records = BUF_EMPTY;
    propose(c, req, &records, RECORD_TOPICS_STARTED, &record);
}

/* Holds back the group's requests until the next proposal is applied, or responds with an error.
 */
static bool begin_release(struct coordinator *c, struct request *req, const struct group_slot *slot)
{
    if (!deletable_group(slot)) {
        response_send_error(c, req, KAFKA_NON_EMPTY_GROUP);
        return false;
    }
    /* The coordinator tracks only one release in flight. */
    if (import_waits_releasing_group(c) != 0) {
        response_send_error(c, req, KAFKA_CONCURRENT_TRANSACTIONS);
        return false;
    }

    c->released = slot->committed->id;
    c->released_by = c->next_number;
    released_groups_add(&c->releases, slot->committed->name, c->released_by);
    return true;
}

static void release(struct coordinator *c, struct request *req, const struct group_slot *slot)
{
    const struct offset_sync_request *request = req->body;
    struct record_group_released record = {slot->committed->id, (uint64_t)request->index,
                                           request->deletes};
    struct buf records = BUF_EMPTY;
    if (begin_release(c, req, slot)) {
        propose(c, req, &records, RECORD_GROUP_RELEASED, &record);
    }
}

static void reject_route(struct request *req, void *response, int32_t item, int16_t error)
{
    (void)req;
    (void)item;
    ((struct offset_sync_response *)response)->error_code = error;
}

static void route(struct coordinator *c, struct request *req, const struct group_slot *slot)
{
    const struct offset_sync_request *request = req->body;
    struct record_group_routed record = {request->group_id, (uint64_t)request->route,
                                         (uint64_t)request->index, request->starts};
    enum group_route_kind kind = (enum group_route_kind)request->route;
    /* R32 (moves): the entry that routes a group to Kafka also releases it. */
    if (slot != NULL && group_routes_leads_to_kafka(kind)) {
        if (!begin_release(c, req, slot)) {
            return;
        }
    }

    struct change_set *change_set = change_set_new(c, req, offset_sync_error(req, KAFKA_NONE));
    struct change_event event = {AUDIT_UPDATE, "group_routed", "group", request->group_id};
    change_set_add(change_set, 0, RECORD_GROUP_ROUTED, &record, event, "group=%s route=%s",
                   effect_text(&c->effects, request->group_id), group_routes_kind_name(kind));
    change_set->awaits_propagation = true;
    change_set_propose_items(c, change_set, req, reject_route);
}

static void mark_mirrored(struct coordinator *c, struct request *req, const struct group *group)
{
    const struct offset_sync_request *request = req->body;
    struct record_group_mirrored record = {group->id, (uint64_t)request->index};
    struct buf records = BUF_EMPTY;
    propose(c, req, &records, RECORD_GROUP_MIRRORED, &record);
}

static void resolve_transactions(struct coordinator *c,
                                 struct request *req,
                                 const struct group *group)
{
    const struct offset_sync_request *request = req->body;
    struct record_offsets_resolved record = {group->id, (uint64_t)request->index,
                                             request->is_stable, request->topics,
                                             request->topics_count};
    struct buf records = BUF_EMPTY;
    propose(c, req, &records, RECORD_OFFSETS_RESOLVED, &record);
}

/* Handles the requests of offset_sync_requests.h, except TXN_CHECK and TXN_MARK (txn_commit.c).
 * One that proposes a record gets its response after the apply, which may still reject it. */
void offset_sync_handle(struct coordinator *c, struct request *req)
{
    const struct offset_sync_request *request = req->body;
    /* This writes nothing, and must resume the waiting requests even if the checks below fail. */
    if (req->api_key == REQUEST_OFFSET_SYNC_IMPORT_DONE) {
        respond_ok(c, req);
        import_waits_finish(c, (uint64_t)request->import_id, request->has_failed, request->message);
        return;
    }
    /* No leader has reached Kafka yet, or an operator has removed its metadata (kafka_forget.c). */
    if (kafka_cluster_of(c->state) == NULL) {
        response_send_error(c, req, KAFKA_INCONSISTENT_CLUSTER_ID);
        return;
    }

    const struct group_slot *slot = state_group(c->state, request->group_id);
    const struct group *group = slot == NULL ? NULL : slot->committed;
    /* A route needs only a name, and a copy creates its group. */
    bool needs_group =
        req->api_key != REQUEST_OFFSET_SYNC_ROUTE && req->api_key != REQUEST_OFFSET_SYNC_COPY;
    if (needs_group && group == NULL) {
        response_send_error(c, req, KAFKA_RESOURCE_NOT_FOUND);
        return;
    }

    switch (req->api_key) {
        case REQUEST_OFFSET_SYNC_ROUTE:
            route(c, req, slot);
            break;
        case REQUEST_OFFSET_SYNC_COPY:
            copy(c, req, group);
            break;
        case REQUEST_OFFSET_SYNC_START:
            start(c, req, group);
            break;
        case REQUEST_OFFSET_SYNC_RELEASE:
            release(c, req, slot);
            break;
        case REQUEST_OFFSET_SYNC_MIRRORED:
            mark_mirrored(c, req, group);
            break;
        default: /* REQUEST_OFFSET_SYNC_TXN_OUTCOME */
            resolve_transactions(c, req, group);
            break;
    }
}

void *offset_sync_error(struct request *req, int16_t error)
{
    struct offset_sync_response *response = response_new(req, offset_sync_response_schema());
    response->error_code = error;
    return response;
}
