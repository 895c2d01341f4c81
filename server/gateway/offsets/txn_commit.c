/* TxnOffsetCommit (28), v0-5: R30 (transactions). Only Kafka learns a transaction's outcome, so the
 * offsets are stored there.
 *
 *   1. The coordinator validates the member.
 *   2. The mirror flushes dirty offsets, since an abort falls back to them in Kafka.
 *   3. A log entry starts a series (see ledger.h) for each partition that has none.
 *   4. The offsets are sent, without a member id, to the ledger and then to the group in Kafka,
 *      where they are now pending. Roster reads the first; the second lets clients move back to
 *      Kafka.
 *   5. A log entry revalidates the member and the series, and marks the partitions as pending.
 *
 * A series is a run of transactional commits to a partition, which a plain commit ends. Steps 3 and
 * 5 use the same request: a partition that names no series gets one.
 *
 * Success is reported only after step 5. A client that gets an error there aborts. */
#include "rpc/base/ensure.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/gateway/offsets/ledger.h"
#include "server/gateway/offsets/offset_sync_state.h"
#include "server/kafka/txn_offset_commit.h"

enum { WAIT_POLL_MS = 2 };

struct commit {
    struct request *req;
    offset_sync_done *done;
    struct fair_share_holder share; /* of OFFSET_SYNC_COMMITS */
};

/* Converts the request for offset_sync_requests.h. find_blocker() fills in the series. */
static struct offset_commit_request *plain_of(struct sync_task *task,
                                              const struct txn_offset_commit_request *from)
{
    struct offset_commit_request *plain =
        codec_new(&task->arena, offset_commit_request_schema(), 1);
    plain->group_id = from->group_id;
    plain->generation_id_or_member_epoch = from->generation_id_or_member_epoch;
    plain->member_id = from->member_id;
    plain->group_instance_id = from->group_instance_id;
    plain->topics_count = from->topics_count;
    plain->topics =
        codec_new(&task->arena, offset_commit_request_topic_schema(), from->topics_count);
    for (int32_t i = 0; i < from->topics_count; i++) {
        struct offset_commit_request_topic *topic = &plain->topics[i];
        topic->name = from->topics[i].name;
        topic->partitions_count = from->topics[i].partitions_count;
        topic->partitions = codec_new(&task->arena, offset_commit_request_partition_schema(),
                                      topic->partitions_count);
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            topic->partitions[k].partition_index = from->topics[i].partitions[k].partition_index;
        }
    }
    return plain;
}

/* What must be resolved before forwarding, in ascending priority. */
enum blocker { BLOCKER_NONE, BLOCKER_NO_SERIES, BLOCKER_DIRTY };

/* Also stores each partition's series, or 0, in the committed_offset field of [plain]. */
static enum blocker find_blocker(const struct sync_task *task,
                                 const struct group *group,
                                 struct offset_commit_request *plain)
{
    enum blocker blocker = BLOCKER_NONE;
    for (int32_t i = 0; i < plain->topics_count; i++) {
        const struct topic *topic =
            state_topic(offset_sync_state(task->sync), plain->topics[i].name);
        for (int32_t k = 0; k < plain->topics[i].partitions_count; k++) {
            struct offset_commit_request_partition *requested = &plain->topics[i].partitions[k];
            const struct offset_row *row = NULL;
            if (topic != NULL) {
                row = offsets_find(&group->offsets, topic->id, requested->partition_index);
            }
            if (group_cutover_needs_mirror(group, row)) {
                return BLOCKER_DIRTY;
            }
            requested->committed_offset = row == NULL ? 0 : (int64_t)offset_row_series(row);
            if (requested->committed_offset == 0) {
                blocker = BLOCKER_NO_SERIES;
            }
        }
    }
    return blocker;
}

/* The arrays still belong to the client's request, so they are copied before they are tagged. */
static void redirect_to_ledger(struct kafka_request *req, const struct offset_commit_request *plain)
{
    struct txn_offset_commit_request *request = req->request;
    const struct txn_offset_commit_request_topic *from = request->topics;
    request->group_id = ledger_name(&req->arena, request->group_id);
    request->topics = arena_alloc(&req->arena, (size_t)request->topics_count * sizeof *from);
    for (int32_t i = 0; i < request->topics_count; i++) {
        struct txn_offset_commit_request_topic *topic = &request->topics[i];
        *topic = from[i];
        topic->partitions =
            arena_alloc(&req->arena, (size_t)topic->partitions_count * sizeof *topic->partitions);
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            uint64_t series = (uint64_t)plain->topics[i].partitions[k].committed_offset;
            topic->partitions[k] = from[i].partitions[k];
            topic->partitions[k].committed_metadata =
                ledger_tag(&req->arena, series, from[i].partitions[k].committed_metadata);
        }
    }
}

/* Returns whether this node was the leader recently enough to write to Kafka. */
static bool refresh_leadership(struct sync_task *task)
{
    if (sync_task_is_fresh(task)) {
        return true;
    }
    if (!sync_task_confirm_leadership(task)) {
        return false;
    }
    return sync_task_is_fresh(task); /* the confirmation itself may have been slow */
}

/* Stores the name of that error's topic in [topic_name]. */
static int16_t first_error(const struct txn_offset_commit_response *response,
                           struct span *topic_name)
{
    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct txn_offset_commit_response_topic *topic = &response->topics[i];
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            if (topic->partitions[k].error_code != KAFKA_NONE) {
                *topic_name = topic->name;
                return topic->partitions[k].error_code;
            }
        }
    }
    return KAFKA_NONE;
}

/* The client gets this error too, but it is the gateway's user that lacks the permission. */
static void report_if_denied(struct sync_task *task,
                             const struct txn_offset_commit_request *request,
                             int16_t error,
                             struct span topic)
{
    if (error == KAFKA_TOPIC_AUTHORIZATION_FAILED) {
        denial_report(task, DENIAL_READ_TOPIC, topic);
    } else if (error == KAFKA_GROUP_AUTHORIZATION_FAILED) {
        denial_report(task, DENIAL_READ_GROUP, request->group_id);
    } else if (error == KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED) {
        denial_report(task, DENIAL_WRITE_TRANSACTIONAL_ID, request->transactional_id);
    }
}

/* Sends the offsets to the ledger, or to the group itself if [series] is NULL. Returns Kafka's
 * first error. Uses the client's version, because v5 also adds the group to the transaction
 * (KIP-890). */
static int16_t relay(struct sync_task *task,
                     const struct request *req,
                     const struct offset_commit_request *series)
{
    if (!refresh_leadership(task)) {
        return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
    }
    struct kafka_request *sent = kafka_request_new(task->sync->kafka, API_TxnOffsetCommit);
    struct txn_offset_commit_request *request = sent->request;
    *request = *(const struct txn_offset_commit_request *)req->body;
    /* Kafka does not know Roster's members, and would reject them. The member is fenced in step 5
     * instead. */
    request->generation_id_or_member_epoch = -1;
    request->member_id = SPAN_EMPTY;
    request->group_instance_id = SPAN_NULL;
    if (series != NULL) {
        redirect_to_ledger(sent, series);
    }
    sent->min_version = req->api_version;
    sent->max_version = req->api_version;
    sent->timeout_ms = LIMIT_IMPORT_TOTAL_MS;

    const struct txn_offset_commit_response *response = sync_task_send(task, sent);
    int16_t error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
    if (response != NULL) {
        struct span topic = SPAN_EMPTY;
        error = first_error(response, &topic);
        report_if_denied(task, request, error, topic);
    } else if (sent->error == UPSTREAM_ERROR_DENIED) {
        denial_report(task, DENIAL_READ_GROUP, task->group_sync->name);
    }
    kafka_request_free(sent);
    return error;
}

static int16_t relay_and_mark(struct sync_task *task,
                              const struct request *req,
                              const struct offset_commit_request *plain)
{
    ensure(!task->group_sync->is_writing);

    /* Until the rows are marked, the mirror cannot tell that it must skip them. It waits while this
     * count is above zero. */
    task->group_sync->relays++;
    int16_t error = relay(task, req, plain);
    if (error == KAFKA_GROUP_AUTHORIZATION_FAILED) { /* the gateway's ACLs, not the client's */
        group_sync_warn(task, "transaction_rejected", kafka_error_name(error),
                        "grant the gateway's user Read in Kafka on the group's ledger");
    }
    if (error == KAFKA_NONE) {
        error = relay(task, req, NULL);
    }
    /* The mark comes last. If it came first, Kafka could be asked in between and report no open
     * transaction. That would clear the mark, and the next owner would read the old offset. */
    if (error == KAFKA_NONE) {
        error = sync_task_call(task, REQUEST_OFFSET_SYNC_TXN_MARK, plain).error_code;
    }
    task->group_sync->relays--;
    return error;
}

static bool flush(struct sync_task *task)
{
    if (!group_sync_lock(task)) {
        return false;
    }
    bool ok = mirror_write(task, MIRROR_FORCED);
    group_sync_unlock(task);
    return ok;
}

/* Each iteration removes one blocker or does steps 4 and 5. It then starts over, since the member,
 * the rows and the group's coordinator may all change during a wait. The result after a timeout is
 * retriable. */
static int16_t commit_offsets(struct sync_task *task, const struct request *req)
{
    struct offset_commit_request *plain = plain_of(task, req->body);
    int64_t until_ms = sync_tasks_now_ms(task->sync) + LIMIT_IMPORT_TOTAL_MS;
    while (!req->gone && sync_tasks_now_ms(task->sync) < until_ms) {
        int16_t error = sync_task_call(task, REQUEST_OFFSET_SYNC_TXN_CHECK, plain).error_code;
        if (error != KAFKA_NONE) {
            return error;
        }

        /* A mirror write in flight could reach Kafka after the transaction's offsets, and replace
         * them. Nothing yields between this check and relay_and_mark(), which keeps the mirror
         * out. [group] is NULL if it is missing or not imported. */
        const struct group *group = sync_task_owned_group(task);
        if (group == NULL || task->group_sync->is_writing) {
            if (!sync_task_sleep(task, WAIT_POLL_MS)) {
                break;
            }
            continue;
        }

        enum blocker blocker = find_blocker(task, group, plain);
        if (blocker == BLOCKER_DIRTY) { /* step 2 */
            if (!flush(task)) {
                break;
            }
            continue;
        }
        if (blocker == BLOCKER_NO_SERIES) { /* step 3 */
            error = sync_task_call(task, REQUEST_OFFSET_SYNC_TXN_MARK, plain).error_code;
            if (error == KAFKA_NONE) {
                continue;
            }
        } else { /* steps 4 and 5 */
            error = relay_and_mark(task, req, plain);
        }

        /* UNSTABLE_OFFSET_COMMIT means that a plain commit or a deletion has ended the series, so
         * the offsets must be sent again. */
        if (error != KAFKA_UNSTABLE_OFFSET_COMMIT) {
            return error;
        }
    }
    return task->is_cancelled ? KAFKA_NOT_COORDINATOR : KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
}

static void run(struct sync_task *task)
{
    struct commit *commit = task->data;
    int16_t error = commit_offsets(task, commit->req);
    if (error == KAFKA_STALE_MEMBER_EPOCH || error == KAFKA_GROUP_ID_NOT_FOUND) {
        error = KAFKA_ILLEGAL_GENERATION; /* as Kafka does before v6 */
    }
    fair_share_remove(&task->sync->commits, &commit->share);
    if (error == KAFKA_NONE) {
        task->sync->counters.transactions++;
    }
    commit->done(commit->req, txn_offset_commit_error(commit->req, error));
}

/* Transactions need Kafka topics, and both import and mirroring enabled. Returns a hint for the
 * operator if one of these is missing, or else NULL. */
static const char *why_unsupported(const struct offset_sync *sync,
                                   const struct txn_offset_commit_request *request)
{
    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct topic *topic = state_topic(offset_sync_state(sync), request->topics[i].name);
        if (topic != NULL && !topic->is_upstream) {
            return "a client commits offsets of Roster's own topic in a transaction: commit them "
                   "without one";
        }
    }
    const struct config_gateway *config = &sync->server->config->gateway;
    if (!config->imports || !config->mirrors) {
        return "a client commits offsets in a transaction: set "
               "gateway.offsets.import and gateway.offsets.mirror to true";
    }
    return NULL;
}

static int16_t validate(struct offset_sync *sync, const struct txn_offset_commit_request *request)
{
    const char *why = why_unsupported(sync, request);
    if (why != NULL) {
        log_hint_write(&sync->hints, sync_tasks_now_ms(sync), "transaction_rejected",
                       request->transactional_id, why);
        return KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    }
    if (request->group_id.len > LIMIT_GROUP_ID_BYTES || ledger_is_name(request->group_id)) {
        return KAFKA_INVALID_GROUP_ID;
    }
    if (sync->term == 0) {
        return KAFKA_NOT_COORDINATOR;
    }
    return KAFKA_NONE;
}

void txn_commit_begin(struct offset_sync *sync, struct request *req, offset_sync_done *done)
{
    const struct txn_offset_commit_request *request = req->body;
    uint64_t account = principal_account(req->principal, req->client_host);
    int16_t error = validate(sync, request);
    if (error == KAFKA_NONE && !fair_share_admits(&sync->commits, account, OFFSET_SYNC_COMMITS)) {
        error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
    }
    if (error != KAFKA_NONE || request->topics_count <= 0) {
        done(req, txn_offset_commit_error(req, error));
        return;
    }

    struct group_sync *group_sync = group_sync_hold(sync, request->group_id);
    struct sync_task *task = sync_task_new(sync, group_sync, run);
    struct commit *commit = arena_alloc(&task->arena, sizeof *commit);
    *commit = (struct commit){.req = req, .done = done};
    task->data = commit;
    task->req.principal = principal_hold(req->principal);
    task->req.client_id = req->client_id;
    task->req.client_host = req->client_host;
    fair_share_add_request(&sync->commits, &commit->share, account);
}
