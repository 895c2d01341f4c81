#include "server/core/gateway/import_check.h"

#include "rpc/kafka/errors.h"
#include "server/core/gateway/import_waits.h"
#include "server/core/gateway/leaving_group.h"
#include "server/core/gateway/offset_sync_requests.h"
#include "server/core/group/admin/linearizable_read.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/member/consumer_heartbeat.h"
#include "server/core/group/policy/seek_request.h"
#include "server/core/group/runtime/deletable.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/group/worker/worker_requests.h"
#include "server/core/request/authorize.h"
#include "server/core/request/read_barrier.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/group_routes.h"
#include "server/core/state/kafka_cluster.h"

/* How many offsets a check looks up. The others count as missing, which only costs an import. */
enum { OFFSET_LOOKUPS = 100000 };

/* A request and the group of it that is being checked. */
struct import_check {
    struct coordinator *c;
    struct request *req;
    struct span name;
    const struct group_slot *slot; /* NULL: there is no such group */
    enum cutover_stage stage;
    int32_t lookups_left; /* budget for group and topic lookups */
    int32_t offset_lookups;
    struct buf *missing; /* for import_spec.topics */
};

/* ---- Topics ---- */

/* Whether the topic is known to be Roster's own. Unknown topics, and topics beyond the lookup
 * budget, may be Kafka's. */
static bool is_native(struct import_check *check, struct span name, const struct uuid *id)
{
    const struct state *state = check->c->state;
    const struct topic *topic = id != NULL && !uuid_is_zero(*id) ? state_topic_by_uuid(state, id)
                                                                 : state_topic(state, name);
    return check->lookups_left-- > -LIMIT_IMPORT_LOOKUPS && topic != NULL && !topic->is_upstream;
}

static bool are_native(struct import_check *check, const struct span *names, int32_t count)
{
    int32_t i = 0;
    while (i < count && is_native(check, names[i], NULL)) {
        i++;
    }
    return i >= count;
}

static bool subscribes_to_native(struct import_check *check,
                                 const struct join_group_request *request)
{
    struct consumer_protocol_subscription subscription;
    return span_equal(request->protocol_type, SPAN_LITERAL("consumer")) &&
           request->protocols_count > 0 && request->protocols[0].metadata.len <= LIMIT_PART_BYTES &&
           consumer_protocol_read_subscription(request->protocols[0].metadata, check->req->arena,
                                               &subscription) &&
           are_native(check, subscription.topics, subscription.topics_count);
}

/* Whether a write names only native topics. */
static bool writes_native_only(struct import_check *check)
{
    const void *request = check->req->body;
    const struct consumer_group_heartbeat_request *heartbeat = request;
    const struct worker_heartbeat_request *worker = request;
    const struct offset_commit_request *commit = request;
    const struct offset_delete_request *deletion = request;
    const struct group_seek_request *seek = request;
    int32_t i = 0;
    switch (check->req->api_key) {
        case API_JoinGroup:
            return subscribes_to_native(check, request);
        case API_ConsumerGroupHeartbeat:
            return span_is_empty(heartbeat->subscribed_topic_regex) &&
                   are_native(check, heartbeat->subscribed_topic_names,
                              heartbeat->subscribed_topic_names_count);
        case WORKER_REQUEST_WorkerHeartbeat:
            return are_native(check, worker->topics, worker->topics_count);
        case API_OffsetDelete:
            while (i < deletion->topics_count && is_native(check, deletion->topics[i].name, NULL)) {
                i++;
            }
            return i == deletion->topics_count;
        case SHARD_REQUEST_GroupSeek:
            while (i < seek->offsets_count && is_native(check, seek->offsets[i].topic, NULL)) {
                i++;
            }
            return i == seek->offsets_count;
        default:
            while (i < commit->topics_count &&
                   is_native(check, commit->topics[i].name, &commit->topics[i].topic_id)) {
                i++;
            }
            return i == commit->topics_count;
    }
}

/* Whether a commit has a partition that exists, with metadata that is not too long. */
static bool has_offset(const struct import_check *check,
                       const struct offset_commit_request *request)
{
    const struct state *state = check->c->state;
    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct offset_commit_request_topic *named = &request->topics[i];
        const struct topic *topic = check->req->api_version >= 10
                                        ? state_topic_by_uuid(state, &named->topic_id)
                                        : state_topic(state, named->name);
        for (int32_t k = 0; topic != NULL && k < named->partitions_count; k++) {
            const struct offset_commit_request_partition *part = &named->partitions[k];
            if (part->partition_index >= 0 && part->partition_index < topic->partitions_count &&
                part->committed_metadata.len <=
                    (size_t)check->c->limits.offset_metadata_bytes_max) {
                return true;
            }
        }
    }
    return false;
}

static bool has_row(struct import_check *check, const struct topic *topic, int32_t partition)
{
    return check->stage == CUTOVER_TAKEN && partition >= 0 && partition < topic->partitions_count &&
           check->offset_lookups++ < OFFSET_LOOKUPS &&
           offsets_find(&check->slot->committed->offsets, topic->id, partition) != NULL;
}

static void note_topic(struct import_check *check, struct span name)
{
    if (import_waits_has_observer(check->c) && topic_name_is_legal(name) &&
        authorize_allows(check->c, check->req, ACL_DESCRIBE, ACL_TOPIC, name)) {
        buf_append(check->missing, name.data, name.len);
        buf_append(check->missing, "", 1);
    }
}

/* Notes a topic for which the response might be "no offset" although Kafka has one. Kafka silently
 * omits from an import the topics that the gateway may not describe at that time, and the
 * partitions whose first offset is in an open transaction. A negative count names all partitions.
 */
static void note_if_missing(struct import_check *check,
                            const struct offset_fetch_request_topic *named)
{
    const struct state *state = check->c->state;
    const struct topic *topic = uuid_is_zero(named->topic_id)
                                    ? state_topic(state, named->name)
                                    : state_topic_by_uuid(state, &named->topic_id);
    check->lookups_left--;
    if (topic == NULL) {
        note_topic(check, named->name);
        return;
    }
    bool names_all = named->partition_indexes_count < 0;
    int32_t count = names_all ? topic->partitions_count : named->partition_indexes_count;
    for (int32_t i = 0; topic->is_upstream && i < count; i++) {
        if (!has_row(check, topic, names_all ? i : named->partition_indexes[i])) {
            note_topic(check, topic->name);
            return;
        }
    }
}

/* ---- Choosing the import ---- */

static void select_group(struct import_check *check, struct span name)
{
    check->lookups_left--;
    check->name = name;
    check->missing->len = 0;
    check->slot = state_group(check->c->state, name);
    check->stage =
        check->slot == NULL ? CUTOVER_NONE : group_cutover_of(check->slot->committed)->stage;
    if (check->slot != NULL &&
        check->slot->committed->id == import_waits_releasing_group(check->c)) {
        check->stage = CUTOVER_COPIED;
    }
}

/* Whether clients may have moved back to Kafka unnoticed: the group is idle here, and no offset
 * reset is waiting to be mirrored. */
static bool may_conflict(const struct import_check *check)
{
    const struct group *group = check->slot->committed;
    return !check->req->import.has_waited && import_waits_has_observer(check->c) &&
           group->members_count == 0 && group->pending_count == 0 && group->offsets.count > 0 &&
           !group_cutover_must_overwrite(group_cutover_of(group)) &&
           runtime_phase(check->slot) == GROUP_EMPTY;
}

static bool is_restored(const struct import_check *check)
{
    return check->stage == CUTOVER_TAKEN && import_waits_has_observer(check->c) &&
           group_cutover_is_restored(group_cutover_of(check->slot->committed),
                                     state_totals(check->c->state)->index);
}

/* For requests that return offsets. A Kafka consumer joins without waiting, since it gets
 * its offsets from a fetch. */
static bool must_adopt(const struct import_check *check)
{
    return check->stage == CUTOVER_TAKEN && import_waits_has_observer(check->c) &&
           group_cutover_is_stale(check->slot->committed, state_totals(check->c->state)) &&
           check->req->import.adopted_groups <= check->req->import.checked_groups &&
           !import_waits_is_adoption_overdue(check->c, check->name);
}

static enum import_kind import_for_write(struct import_check *check, bool joins, bool creates)
{
    if (is_restored(check) && !writes_native_only(check)) {
        return IMPORT_MERGE;
    }
    if (check->stage == CUTOVER_TAKEN) {
        return joins && may_conflict(check) && !writes_native_only(check) ? IMPORT_CONFLICT_CHECK
                                                                          : IMPORT_NONE;
    }
    bool is_full = state_totals(check->c->state)->groups >= (uint64_t)check->c->limits.groups_max;
    if (check->slot == NULL && (!creates || is_full)) {
        return IMPORT_NONE; /* the handler rejects it */
    }
    return writes_native_only(check) ? IMPORT_NONE : IMPORT_GROUP;
}

/* For a write that creates the group if need be, and returns its offsets. */
static enum import_kind import_for_read_write(struct import_check *check, bool joins)
{
    return must_adopt(check) && !writes_native_only(check) ? IMPORT_ADOPT
                                                           : import_for_write(check, joins, true);
}

/* For a read that names no topics. It needs an import unless Roster owns the group. */
static enum import_kind import_for_read(const struct import_check *check)
{
    bool is_known = check->slot != NULL && check->stage != CUTOVER_COPIED;
    return is_known || !import_waits_has_observer(check->c) ? IMPORT_NONE : IMPORT_COPY;
}

/* A description has no offsets, so a stale copy is sufficient. Otherwise a single copied group that
 * now has members in Kafka would fail every request that describes all groups. */
static enum import_kind import_for_description(const struct import_check *check)
{
    return check->slot != NULL ? IMPORT_NONE : import_for_read(check);
}

static enum import_kind import_for_fetch(struct import_check *check,
                                         const struct offset_fetch_request_topic *topics,
                                         int32_t count)
{
    int32_t native = 0;
    while (native < count && is_native(check, topics[native].name, &topics[native].topic_id)) {
        native++;
    }
    if (native == count) {
        return IMPORT_NONE;
    }
    if (must_adopt(check)) {
        return IMPORT_ADOPT;
    }
    for (int32_t i = native; i < count && i < LIMIT_IMPORT_LOOKUPS; i++) {
        note_if_missing(check, &topics[i]);
    }
    if (check->stage != CUTOVER_TAKEN) {
        return count < 0 ? import_for_read(check) : IMPORT_COPY;
    }
    if (count > 0 && may_conflict(check) && !is_restored(check)) {
        return IMPORT_CONFLICT_CHECK;
    }
    if (check->missing->len > 0 || is_restored(check)) {
        return IMPORT_MERGE;
    }
    return group_cutover_of(check->slot->committed)->transacts ? IMPORT_TXN_OUTCOME : IMPORT_NONE;
}

static enum import_kind import_for_deletion(const struct import_check *check)
{
    if (check->slot != NULL && !deletable_group(check->slot)) {
        return IMPORT_NONE; /* the handler rejects it */
    }
    return check->stage == CUTOVER_TAKEN || import_for_read(check) != IMPORT_NONE ? IMPORT_DELETE
                                                                                  : IMPORT_NONE;
}

/* Checks the request's group at index [at]. Returns false past the last group. */
static bool import_for_item(struct import_check *check, int32_t at, enum import_kind *kind)
{
    const struct request *req = check->req;
    const struct offset_fetch_request *fetch = req->body;
    const struct describe_groups_request *describe = req->body;
    const struct consumer_group_describe_request *consumers = req->body;
    const struct delete_groups_request *deletion = req->body;
    if (req->api_key == API_OffsetFetch && req->api_version < 8 && at == 0) {
        select_group(check, fetch->group_id);
        *kind = import_for_fetch(check, fetch->topics, fetch->topics_count);
    } else if (req->api_key == API_OffsetFetch && at < fetch->groups_count) {
        select_group(check, fetch->groups[at].group_id);
        *kind = import_for_fetch(check, fetch->groups[at].topics, fetch->groups[at].topics_count);
    } else if (req->api_key == API_DescribeGroups && at < describe->groups_count) {
        select_group(check, describe->groups[at]);
        *kind = import_for_description(check);
    } else if (req->api_key == API_ConsumerGroupDescribe && at < consumers->group_ids_count) {
        select_group(check, consumers->group_ids[at]);
        *kind = import_for_description(check);
    } else if (req->api_key == API_DeleteGroups && at < deletion->groups_names_count &&
               deletion->groups_names_count <= LIMIT_CHANGES) {
        select_group(check, deletion->groups_names[at]);
        *kind = import_for_deletion(check);
    } else if (req->api_key == REQUEST_READ && at == 0 && !span_is_null(req->about)) {
        select_group(check, req->about);
        *kind = must_adopt(check) ? IMPORT_ADOPT : import_for_read(check);
    } else {
        return false;
    }
    return true;
}

/* Queues the request if it needs an import. Returns whether it did. */
static bool wait_for_import(struct import_check *check, enum import_kind kind)
{
    if (kind == IMPORT_NONE || span_is_null(check->name) ||
        check->name.len > LIMIT_GROUP_ID_BYTES) {
        return false;
    }
    check->req->import.has_waited = true;
    import_waits_add(check->c, check->req, kind, check->name,
                     check->missing->len > 0 ? buf_span(check->missing) : SPAN_EMPTY);
    return true;
}

/* Imports a request's groups one at a time. The request stores how many are done. */
static bool intercept_groups(struct import_check *check)
{
    struct request *req = check->req;
    enum acl_operation operation = req->api_key == API_DeleteGroups ? ACL_DELETE : ACL_DESCRIBE;
    int32_t first = req->import.checked_groups;
    for (enum import_kind kind; import_for_item(check, req->import.checked_groups, &kind);) {
        if (check->lookups_left < 0 && req->import.checked_groups > first) {
            read_barrier_then(check->c, req, request_dispatch); /* continue in a later loop
                                                                 * iteration */
            return true;
        }
        if (group_routes_is_upstream(check->c->state, check->name)) {
            /* The admin API may read the name, but not a stale copy of its offsets. */
            if ((req->api_key != REQUEST_READ || check->stage == CUTOVER_COPIED) &&
                import_waits_redirect(check->c, req)) {
                return true;
            }
        } else if (kind != IMPORT_NONE &&
                   authorize_allows(check->c, req, operation, ACL_GROUP, check->name) &&
                   wait_for_import(check, kind)) {
            return true;
        }
        req->import.checked_groups++;
    }
    return false;
}

static bool intercept_write(struct import_check *check, struct span name, bool joins, bool creates)
{
    select_group(check, name);
    return wait_for_import(check, import_for_write(check, joins, creates));
}

/* A worker sends no fetch: it gets the offsets with its shards. The topics of the group's oldest
 * worker were merged at its join, so a running group admits more workers without Kafka. */
static bool intercept_worker(struct import_check *check,
                             const struct worker_heartbeat_request *request)
{
    select_group(check, request->group_id);
    enum import_kind kind = import_for_read_write(check, true);
    if (kind == IMPORT_ADOPT || check->stage != CUTOVER_TAKEN ||
        check->req->import.checked_groups > 0) {
        return wait_for_import(check, kind);
    }
    const struct group *group = check->slot->committed;
    const struct member *oldest = group->members_count > 0 ? group->members[0] : NULL;
    for (int32_t i = 0; i < request->topics_count && i < LIMIT_IMPORT_LOOKUPS; i++) {
        struct offset_fetch_request_topic topic = {.name = request->topics[i],
                                                   .partition_indexes_count = -1};
        if (oldest == NULL || !consumer_is_worker(oldest) ||
            !consumer_subscribes_by_name(oldest, topic.name)) {
            note_if_missing(check, &topic);
        }
    }
    if ((kind == IMPORT_NONE || kind == IMPORT_MERGE) && check->missing->len > 0) {
        enum group_start start = group_start_for_worker(group, request->starts_latest);
        kind = start == GROUP_START_LATEST ? IMPORT_START_LATEST : IMPORT_START_EARLIEST;
    }
    return wait_for_import(check, kind);
}

/* After a deletion the mirror removes from Kafka all visible offsets that Roster lacks. So the
 * group is merged first, and the topics must be visible, or a later merge would undo the deletion.
 */
static bool intercept_deletion(struct import_check *check,
                               const struct offset_delete_request *request)
{
    select_group(check, request->group_id);
    bool is_first = check->req->import.checked_groups == 0;
    if (check->slot == NULL && is_first) { /* imports only a group that exists in Kafka */
        return wait_for_import(check, import_for_read(check));
    }
    enum import_kind kind = import_for_write(check, true, false);
    if (check->stage != CUTOVER_TAKEN || !is_first || !import_waits_has_observer(check->c)) {
        return wait_for_import(check, kind);
    }
    for (int32_t i = 0; i < request->topics_count && i < LIMIT_IMPORT_LOOKUPS; i++) {
        const struct topic *topic = state_topic(check->c->state, request->topics[i].name);
        if (topic != NULL && topic->is_upstream) {
            note_topic(check, topic->name);
        }
    }
    return wait_for_import(check, kind == IMPORT_NONE ? IMPORT_MERGE : kind);
}

/* Validates a heartbeat first, so that an invalid one triggers no import. */
static bool intercept_heartbeat(struct import_check *check,
                                const struct consumer_group_heartbeat_request *request)
{
    select_group(check, request->group_id);
    enum import_kind kind = import_for_write(check, true, request->member_epoch == 0);
    if (kind == IMPORT_NONE) {
        return false;
    }
    if (consumer_heartbeat_check_rejects(check->c, check->req)) {
        return true;
    }
    if (check->slot == NULL) { /* a later error deletes the group, unless it has offsets */
        check->req->done |= STEP_CREATED;
    }
    return wait_for_import(check, kind);
}

/* A commit without any valid partition triggers no import. Before the first metadata sync,
 * however, Kafka's topics are unknown, so the import starts and waits for them. */
static bool intercept_commit(struct import_check *check,
                             const struct offset_commit_request *request)
{
    select_group(check, request->group_id);
    /* For a former member of a moving group, GROUP_ID_NOT_FOUND would be fatal. */
    bool creates = request->generation_id_or_member_epoch < 0 ||
                   group_routes_kind(check->c->state, check->name) == GROUP_ROUTE_MOVING_IN;
    enum import_kind kind = import_for_write(check, false, creates);
    return kind != IMPORT_NONE &&
           (kafka_cluster_of(check->c->state) == NULL || has_offset(check, request)) &&
           wait_for_import(check, kind);
}

/* Neither an invalid seek nor a dry run triggers an import. The latter shows Kafka's offsets. */
static bool intercept_seek(struct import_check *check, const struct group_seek_request *request)
{
    struct seek_state seek;
    select_group(check, request->group_id);
    enum import_kind kind = import_for_read_write(check, false);
    if (kind == IMPORT_GROUP && request->validate_only) {
        kind = check->req->import.checked_groups == 0 ? import_for_read(check) : IMPORT_NONE;
    }
    return kind != IMPORT_NONE && seek_select(check->c, check->req, &seek).error == KAFKA_NONE &&
           wait_for_import(check, kind);
}

/* Whether a request for a single group belongs to Kafka. HTTP clients need not be in gateway.groups
 * to use Roster's own topics. */
static bool is_for_kafka(struct import_check check, struct span name)
{
    const struct request *req = check.req;
    if (!group_routes_is_upstream(check.c->state, name)) {
        return false;
    }
    select_group(&check, name);
    bool may_create =
        req->api_key == WORKER_REQUEST_WorkerHeartbeat || req->api_key == SHARD_REQUEST_GroupSeek;
    return !may_create || check.stage != CUTOVER_NONE ||
           group_routes_kind(check.c->state, name) != GROUP_ROUTE_NONE ||
           !writes_native_only(&check);
}

static bool intercept(struct coordinator *c, struct request *req, struct buf *missing)
{
    struct import_check check = {
        .c = c, .req = req, .lookups_left = LIMIT_IMPORT_LOOKUPS, .missing = missing};
    const struct join_group_request *join = req->body;
    const struct consumer_group_heartbeat_request *heartbeat = req->body;
    const struct worker_heartbeat_request *worker = req->body;
    const struct offset_commit_request *commit = req->body;
    const struct offset_delete_request *deletion = req->body;
    if (!req->handler->permission.is_checked_by_handler) {
        struct span name;
        memcpy(&name, (const char *)req->body + req->handler->permission.name_at, sizeof name);
        if (is_for_kafka(check, name)) {
            return import_waits_redirect(c, req);
        }
        if (leaving_group_intercept(c, req, name)) {
            return true;
        }
    }
    switch (req->api_key) {
        case API_JoinGroup:
            return intercept_write(&check, join->group_id, true, join->member_id.len == 0);
        case API_ConsumerGroupHeartbeat:
            return (heartbeat->subscribed_topic_names_count > 0 ||
                    heartbeat->subscribed_topic_regex.len > 0) &&
                   intercept_heartbeat(&check, heartbeat);
        case WORKER_REQUEST_WorkerHeartbeat:
            return worker->version == 0 && intercept_worker(&check, worker);
        case API_OffsetCommit:
            return intercept_commit(&check, commit);
        case SHARD_REQUEST_GroupSeek:
            return intercept_seek(&check, req->body);
        case REQUEST_OFFSET_SYNC_TXN_CHECK:
            return intercept_write(&check, commit->group_id, false,
                                   commit->generation_id_or_member_epoch < 0);
        case API_OffsetDelete:
            return intercept_deletion(&check, deletion);
        default:
            return intercept_groups(&check);
    }
}

static bool is_intercepted(struct coordinator *c, struct request *req)
{
    struct buf missing = BUF_EMPTY;
    bool result = intercept(c, req, &missing);
    buf_close(&missing);
    return result;
}

void import_check_handle(struct coordinator *c, struct request *req)
{
    /* A gateway may see Kafka's topics before the upstream cluster is in the state. */
    bool has_kafka = import_waits_has_observer(c) || kafka_cluster_of(c->state) != NULL;
    if (!has_kafka || !is_intercepted(c, req)) {
        req->handler->guarded(c, req);
    }
}
