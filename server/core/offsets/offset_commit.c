/* OffsetCommit (8), v1-10: protocol.md, "OffsetCommit".
 *
 * Version notes: v1 a commit time per partition; v2-4 a retention per request; v6 leader epochs; v7
 * instance ids; v9 GROUP_ID_NOT_FOUND for a missing group, before that ILLEGAL_GENERATION; v10
 * topics by id.
 *
 * offset_commit_handle() validates the partitions, then the group, and proposes an offsets record.
 * Once Raft has committed it, apply_offsets() validates member and generation again and stores the
 * offsets, and commit_done() responds. Because of that second check, R4 (checked commits), a commit
 * need not wait for its group's other writes in flight. */
#include "rpc/base/ensure.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/handlers.h"
#include "server/core/offsets/commit.h"
#include "server/core/request/group_claim.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"
#include "server/core/state/topic/lineage.h"

static bool has_topic_ids(const struct request *req)
{
    return req->api_version >= COMMIT_TOPIC_IDS_SINCE;
}

static int16_t unknown_topic(const struct request *req)
{
    return has_topic_ids(req) ? KAFKA_UNKNOWN_TOPIC_ID : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

static const struct topic *find_topic(struct coordinator *c,
                                      const struct request *req,
                                      const struct offset_commit_response_topic *named)
{
    if (!has_topic_ids(req)) {
        return state_topic(c->state, named->name);
    }
    const struct topic *topic = state_topic_by_uuid(c->state, &named->topic_id);
    if (topic == NULL) {
        return NULL;
    }
    /* Kafka has not decided on a topic whose id was unknown when the request arrived. It stays
     * unknown for this request, because most clients treat a denial as fatal. */
    enum access_decision decision =
        access_decide(&c->access, req->principal, ACL_READ, ACL_TOPIC, topic->name);
    return decision == ACCESS_UNDECIDED ? NULL : topic;
}

/* An unknown topic id has no name to authorize. */
static bool is_denied(struct coordinator *c,
                      struct request *req,
                      const struct topic *topic,
                      struct span requested)
{
    if (topic == NULL && has_topic_ids(req)) {
        return false;
    }
    struct span name = topic != NULL ? topic->name : requested;
    return !access_check(&c->access, req->principal, ACL_READ, ACL_TOPIC, name);
}

/* Rejects unauthorized and unknown partitions. Returns how many remain. */
static int32_t check_partitions(struct coordinator *c, struct request *req, struct commit *commit)
{
    const struct offset_commit_request *request = req->body;
    int32_t remaining = 0;
    for (int32_t i = 0; i < request->topics_count; i++) {
        struct offset_commit_response_topic *response = &commit->response->topics[i];
        const struct topic *topic = find_topic(c, req, response);
        bool is_rejected = is_denied(c, req, topic, response->name);
        bool is_usable = topic != NULL && !is_rejected;
        commit->topics[i] = is_usable ? topic->id : 0;

        /* The denial comes first, so that it does not reveal whether the topic exists. */
        for (int32_t k = 0; k < response->partitions_count; k++) {
            int32_t partition = response->partitions[k].partition_index;
            if (is_rejected) {
                response->partitions[k].error_code = KAFKA_TOPIC_AUTHORIZATION_FAILED;
            } else if (topic == NULL) {
                response->partitions[k].error_code = unknown_topic(req);
                c->counters.topics_missed++;
            } else if (partition < 0 || partition >= topic->partitions_count) {
                c->counters.topics_missed++;
                response->partitions[k].error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
            } else {
                remaining++;
            }
        }
    }
    return remaining;
}

/* Sets [error] on each partition that has no error yet. */
static void reject_topic(struct offset_commit_response_topic *response, int16_t error)
{
    for (int32_t i = 0; i < response->partitions_count; i++) {
        if (response->partitions[i].error_code == KAFKA_NONE) {
            response->partitions[i].error_code = error;
        }
    }
}

static void reject_rest(struct offset_commit_response *response, int16_t error)
{
    for (int32_t i = 0; i < response->topics_count; i++) {
        reject_topic(&response->topics[i], error);
    }
}

static int32_t count_entries(const struct offset_commit_request *request)
{
    int32_t count = 0;
    for (int32_t i = 0; i < request->topics_count; i++) {
        count += request->topics[i].partitions_count;
    }
    return count;
}

/* ---- After apply ---- */

static uint64_t count_accepted(const struct offset_commit_response *response)
{
    uint64_t count = 0;
    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct offset_commit_response_topic *topic = &response->topics[i];
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            if (topic->partitions[k].error_code == KAFKA_NONE) {
                count++;
            }
        }
    }
    return count;
}

/* An accepted commit renews the session of a classic member. */
static void renew_member(struct coordinator *c, uint64_t group_id, uint64_t member_id)
{
    struct group_slot *slot = state_group_by_id(c->state, group_id);
    if (slot == NULL || member_id == 0) {
        return;
    }
    const struct member *member = group_member_by_id(slot->committed, member_id);
    if (member == NULL) {
        return;
    }
    bool is_classic = member->consumer == NULL || member->consumer->is_classic;
    if (!is_classic) {
        return;
    }
    enum group_phase phase = runtime_phase(slot);
    if (phase == GROUP_STABLE || phase == GROUP_PREPARING) {
        runtime_renew_session(c, slot, member);
    }
}

/* Rejects topics that were deleted while the commit was in flight. */
static void reject_deleted(struct coordinator *c,
                           const struct request *req,
                           const struct commit *commit)
{
    int16_t error = unknown_topic(req);
    for (int32_t i = 0; i < commit->response->topics_count; i++) {
        if (commit->topics[i] != 0 && state_topic_by_id(c->state, commit->topics[i]) == NULL) {
            reject_topic(&commit->response->topics[i], error);
        }
    }
}

static void log_protected_cursor(struct coordinator *c, const struct request *req)
{
    const struct offset_commit_request *request = req->body;
    effects_log(&c->effects, EFFECT_WARN,
                "commit_rejected group=%s by=%s host=%s "
                "advice=\"it would erase a worker's cursor; use rosterctl group seek\"",
                effect_text(&c->effects, request->group_id),
                effect_text(&c->effects, req->client_id),
                effect_host(&c->effects, req->client_host));
}

static void commit_done(struct coordinator *c,
                        struct proposal *proposal,
                        const struct apply_result *apply_results,
                        int count)
{
    struct request *req = proposal->req;
    if (req == NULL) {
        return; /* already responded; the request's arena may be freed */
    }
    struct commit *commit = proposal->data;
    bool creates = commit->group == 0;
    if (!creates && state_group_by_id(c->state, commit->group) == NULL) {
        request_dispatch(c, req); /* The group was deleted first. The commit may create it again. */
        return;
    }

    /* The offsets are the last record. One that creates the group precedes it. */
    ensure(count >= (creates ? 2 : 1));
    const struct apply_result *apply_result = &apply_results[count - 1];
    /* The id is 0 if another request has created the group first. */
    if (creates && apply_results[0].id != 0) {
        c->counters.groups_created++;
    }
    reject_rest(commit->response, apply_result->error);
    reject_deleted(c, req, commit);

    uint64_t accepted = count_accepted(commit->response);
    if (accepted - apply_result->ignored < (uint64_t)count_entries(req->body)) {
        commit_faults_note_entries(c, req, commit, apply_result);
    }
    if (accepted > 0) {
        /* An ignored entry, such as a rewind, is acknowledged but not stored. */
        c->counters.commits += accepted - apply_result->ignored;
        c->counters.commits_ignored += apply_result->ignored;
        renew_member(c, apply_result->group, commit->member);
    } else if (apply_result->error == KAFKA_POLICY_VIOLATION && commit->member == 0) {
        log_protected_cursor(c, req);
    } else if (apply_result->error == KAFKA_POLICY_VIOLATION) {
        c->counters.rewinds_rejected++;
        commit_check_log_limit(c, req, "offsets.rewind.policy");
    } else {
        commit_check_log_fenced(c, req, apply_result->error);
    }
    response_items(c, req, commit->response);
}

/* ---- The request ---- */

static bool is_error_of_fenced_member(int16_t error)
{
    switch (error) {
        case KAFKA_ILLEGAL_GENERATION:
        case KAFKA_STALE_MEMBER_EPOCH:
        case KAFKA_UNKNOWN_MEMBER_ID:
        case KAFKA_FENCED_INSTANCE_ID:
            return true;
        default:
            return false;
    }
}

static void reject_commit(struct coordinator *c,
                          struct request *req,
                          const struct commit *commit,
                          int16_t error)
{
    if (read_barrier_delays_error(c, req, error)) {
        return;
    }
    if (is_error_of_fenced_member(error)) {
        commit_check_log_fenced(c, req, error);
    }
    reject_rest(commit->response, error);
    commit_faults_note_entries(c, req, commit, NULL);
    response_items(c, req, commit->response);
}

/* R12 (order on a connection): a commit that is handled again must not overwrite a later one.
 * Groups share hash buckets, so false positives are possible; the client then retries. */
static int16_t check_order(struct coordinator *c, const struct request *req, uint64_t group)
{
    uint64_t *last = &c->last_commits[group % (sizeof c->last_commits / sizeof *last)];
    if (req->sequence < *last) {
        return req->attempts > 1 ? KAFKA_COORDINATOR_NOT_AVAILABLE : KAFKA_NONE;
    }
    *last = req->sequence;
    return KAFKA_NONE;
}

static bool is_too_large(const struct offset_commit_request *request)
{
    return count_entries(request) > LIMIT_COMMIT_PARTITIONS ||
           request->topics_count > LIMIT_COMMIT_PARTITIONS;
}

/* Whether an offset of the commit lies before the end of a sealed shard. */
static bool may_reopen_shard(const struct coordinator *c,
                             const struct offset_commit_request *request,
                             const struct commit *commit)
{
    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct topic *topic = state_topic_by_id(c->state, commit->topics[i]);
        if (topic == NULL || topic->lineage == NULL) {
            continue;
        }
        const struct offset_commit_request_topic *requested = &request->topics[i];
        for (int32_t k = 0; k < requested->partitions_count; k++) {
            const struct offset_commit_request_partition *entry = &requested->partitions[k];
            if (entry->partition_index < 0 || entry->partition_index >= topic->partitions_count) {
                continue;
            }
            const struct shard *shard = lineage_shard(topic, entry->partition_index);
            if (shard->state == SHARD_SEALED &&
                !lineage_is_at_end(shard, entry->committed_offset)) {
                return true;
            }
        }
    }
    return false;
}

/* A commit that rewinds a sealed shard makes apply search the group's grants. Whether it does
 * depends on the commits in flight. Returns true if the request is delayed for that cost. */
static bool waits_for_apply(struct coordinator *c,
                            struct request *req,
                            const struct group *group,
                            const struct commit *commit)
{
    bool may_rewind = commit->member == 0 || commit_records_rewind_policy(c, req) == REWIND_ALLOW;
    if (!may_rewind || group == NULL || group_shards_of(group)->granted.count == 0) {
        return false;
    }
    if (!may_reopen_shard(c, req->body, commit)) {
        return false;
    }
    return costly_writes_delay(c, req, group_shards_search_cost(c->state, group));
}

/* Checks the group and the member, and proposes the partitions that have no error yet. */
static void commit_to_group(struct coordinator *c, struct request *req, struct commit *commit)
{
    const struct offset_commit_request *request = req->body;
    struct group_slot *slot = state_group(c->state, request->group_id);
    const struct group *group = NULL;
    const struct member *member = NULL;
    int16_t error;
    if (slot == NULL) {
        error = commit_check_missing_group(c, req);
    } else {
        error = commit_check_group(c, req, slot, &member);
        group = slot->committed;
        commit->group = group->id;
    }
    if (member != NULL) {
        if (runtime_waits_for_removal(c, slot, member, req)) {
            return; /* R6 (removal in flight) */
        }
        commit->member = member->id;
        if (error == KAFKA_NONE) {
            group_claim_by_member(c, req, group);
        }
    }

    struct buf records = BUF_EMPTY;
    if (error == KAFKA_NONE) {
        if (waits_for_apply(c, req, group, commit)) {
            return;
        }
        error = check_order(c, req, commit->group);
    }
    if (error == KAFKA_NONE) {
        error = commit_records_append(c, req, group, commit, &records);
    }
    /* There is no record if each partition has got an error of its own. */
    if (error != KAFKA_NONE || records.len == 0) {
        buf_close(&records);
        reject_commit(c, req, commit, error);
        return;
    }

    struct proposal *proposal = proposal_submit(c, req, &records, commit_done);
    proposal->data = commit;
}

void offset_commit_handle(struct coordinator *c, struct request *req)
{
    const struct offset_commit_request *request = req->body;
    if (span_is_null(request->group_id) || request->group_id.len > LIMIT_GROUP_ID_BYTES) {
        request_reject(c, req, KAFKA_INVALID_GROUP_ID);
        return;
    }
    if (is_too_large(request)) {
        c->counters.limit_proposal_bytes++;
        commit_check_log_limit(c, req, "partitions");
        commit_faults_note_error(c, req, KAFKA_INVALID_COMMIT_OFFSET_SIZE);
        request_reject(c, req, KAFKA_INVALID_COMMIT_OFFSET_SIZE);
        return;
    }

    req->attempts++;
    struct commit *commit = arena_alloc(req->arena, sizeof *commit);
    commit->response = offset_commit_error(req, KAFKA_NONE);
    commit->topics =
        arena_alloc(req->arena, sizeof *commit->topics * (size_t)request->topics_count);
    int32_t remaining = check_partitions(c, req, commit);
    if (remaining == 0) {
        commit_faults_note_entries(c, req, commit, NULL);
        response_items(c, req, commit->response);
        return;
    }
    commit_to_group(c, req, commit);
}

void *offset_commit_error(struct request *req, int16_t error)
{
    const struct offset_commit_request *request = req->body;
    struct offset_commit_response *response = response_new(req, offset_commit_response_schema());
    response->topics_count = request->topics_count;
    response->topics =
        response_elements(req, offset_commit_response_topic_schema(), request->topics_count);
    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct offset_commit_request_topic *requested = &request->topics[i];
        struct offset_commit_response_topic *topic = &response->topics[i];
        topic->name = requested->name;
        topic->topic_id = requested->topic_id;
        topic->partitions_count = requested->partitions_count;
        topic->partitions = response_elements(req, offset_commit_response_partition_schema(),
                                              requested->partitions_count);
        for (int32_t k = 0; k < requested->partitions_count; k++) {
            topic->partitions[k].partition_index = requested->partitions[k].partition_index;
            topic->partitions[k].error_code = error;
        }
    }
    return response;
}
