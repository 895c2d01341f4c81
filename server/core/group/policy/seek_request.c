#include "server/core/group/policy/seek_request.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/member/consumer_session.h"
#include "server/core/group/consumer/wait.h"
#include "server/core/group/migration/migration.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/handlers.h"
#include "server/core/request/audit.h"
#include "server/core/request/authorize.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/state_quota.h"

/* ---- Checks ---- */

/* As in Kafka, READ suffices to set the offsets of a stopped group. */
static struct request_error authorize(struct coordinator *c,
                                      struct request *req,
                                      const struct group *group,
                                      const struct seek_state *seek)
{
    const struct group_seek_request *request = req->body;
    if (group->members_count == 0) {
        return REQUEST_ERROR_NONE;
    }
    struct request_error denial = authorize_item(c, req, ACL_ALTER, ACL_GROUP, group->name);
    for (int32_t i = 0; i < seek->shards_count && denial.error == KAFKA_NONE; i++) {
        if (request->remove_owner &&
            authorize_is_other_user(req, seek_owner(group, &seek->shards[i]))) {
            return authorize_item(c, req, ACL_DELETE, ACL_GROUP, group->name);
        }
    }
    return denial;
}

/* A seek may replace a waiting one if it would overwrite all of its offsets anyway. */
static struct request_error check_waiting(struct coordinator *c,
                                          struct request *req,
                                          const struct group *group,
                                          const struct seek_state *seek)
{
    const struct seek_state *other = group_seek_of(group);
    for (int32_t i = 0; group_seek_is_waiting(group) && i < other->shards_count; i++) {
        if (group_seek_topic(c->state, &other->shards[i]) != NULL &&
            !group_seek_has_shard(seek, &other->shards[i])) {
            return response_format_error(
                req, KAFKA_REASSIGNMENT_IN_PROGRESS,
                "A seek of other shards is in progress. Nothing was changed. "
                "Wait for it with rosterctl group seek %.*s --status, or end "
                "it with --cancel.",
                RESPONSE_SPAN(group->name));
        }
    }
    return REQUEST_ERROR_NONE;
}

/* The offsets count as in a commit. The seek itself may use the reserve of a running group. */
static struct request_error reserve_quota(struct coordinator *c,
                                          struct request *req,
                                          const struct group *group,
                                          const struct seek_state *seek)
{
    struct span name = ((const struct group_seek_request *)req->body)->group_id;
    struct request_error failure = shard_requests_check_group(c, req, name);
    int64_t offsets = (int64_t)state_totals(c->state)->offsets;
    for (int32_t i = 0; i < seek->shards_count && failure.error == KAFKA_NONE; i++) {
        const struct seek_shard *shard = &seek->shards[i];
        const struct offset_row *row =
            offsets_find(&group->offsets, shard->topic, shard->partition);
        int64_t more =
            state_size_of_offset(shard->metadata) - (row == NULL ? 0 : state_size_of_row(row));
        if (row == NULL && ++offsets > c->limits.offsets_max) {
            c->counters.limit_offsets++;
            return (struct request_error){
                KAFKA_POLICY_VIOLATION,
                SPAN_LITERAL("The offsets exceed coordinator.max.offsets. Nothing was changed.")};
        }
        failure = state_quota_reserve_offset(
            c, req, row == NULL ? STATE_QUOTA_NEW : STATE_QUOTA_METADATA, name, more);
    }
    const struct group_seek *old = group_ext(group)->seek;
    return failure.error != KAFKA_NONE
               ? failure
               : state_quota_reserve(
                     c, req, group->members_count > 0 ? STATE_QUOTA_MEMBERS : STATE_QUOTA_METADATA,
                     name, group_seek_size(seek) - (old == NULL ? 0 : old->size));
}

/* ---- Beginning a seek ---- */

/* By default a seek outlasts an owner that hangs: that learns of the revocation within one session,
 * is fenced after its rebalance timeout, and keeps the shard for another session.
 *
 * A seek always outlasts an owner that it removes, even if a failover restarts the session.
 * Otherwise the next owner would get the record on which this one hangs. */
static int32_t timeout_of(const struct coordinator *c,
                          struct group_runtime *runtime,
                          const struct seek_state *seek,
                          bool removes_owner)
{
    int64_t longest_ms = seek->timeout_ms > 0 ? seek->timeout_ms : LIMIT_SEEK_MARGIN_MS;
    for (int32_t i = 0; (removes_owner || seek->timeout_ms == 0) && i < seek->shards_count; i++) {
        const struct member *owner = seek_owner(runtime->slot->committed, &seek->shards[i]);
        if (owner != NULL) {
            int64_t session_ms = consumer_session_timeout_ms(c, session_of(runtime, owner), owner);
            int64_t ms = 2 * session_ms + LIMIT_SEEK_MARGIN_MS +
                         (removes_owner ? 0 : owner->rebalance_timeout_ms);
            longest_ms = max(longest_ms, ms);
        }
    }
    return longest_ms < LIMIT_SEEK_MS ? (int32_t)longest_ms : LIMIT_SEEK_MS;
}

static struct audit *audit_of(struct coordinator *c,
                              struct request *req,
                              const struct record_seek_begun *record)
{
    const struct group_seek_request *request = req->body;
    const struct seek_shard *first = record->shards;
    struct shard_id id = {state_topic_by_id(c->state, first->topic), first->partition};
    struct audit *audit = audit_new(c, req, NULL);
    if (record->group == 0) {
        struct record_group_created created = {request->group_id, state_quota_creator(c, req)};
        record_append(&audit->records, RECORD_GROUP_CREATED, &created);
    }
    audit_add(audit, 0, RECORD_SEEK_BEGUN, record,
              "group_seek group=%s id=%s changes=%d shard=%s offset=%lld remove_owner=%s",
              effect_text(&c->effects, request->group_id), effect_text(&c->effects, record->id),
              record->shards_count, effect_text(&c->effects, shard_id_write(req->arena, id)),
              (long long)first->offset, request->remove_owner ? "yes" : "no");
    return audit;
}

static void set_at_once(struct coordinator *c,
                        struct proposal *proposal,
                        const struct apply_result *apply_results,
                        int count)
{
    const struct apply_result *result = &apply_results[count - 1];
    if (count > 1 && apply_results[0].id != 0) {
        c->counters.groups_created++;
    }
    audit_settle(proposal->data, result->error);
    audit_free(proposal->data);
    if (result->error == KAFKA_NONE) {
        seek_end_applied(c, state_group_by_id(c->state, result->group));
    }
    if (proposal->req != NULL) { /* it finds its seek, or a member that has joined meanwhile */
        request_dispatch(c, proposal->req);
    }
}

/* The owners are removed as by an operator's LeaveGroup (group/consumer/member/fencing.h), in the
 * same proposal, so that no failover separates the two. */
static void propose_waiting(struct coordinator *c,
                            struct group_runtime *runtime,
                            struct request *req,
                            const struct seek_state *seek,
                            struct record_seek_begun *record)
{
    if (record->removes_owner && runtime->rejoin_batch != 0) {
        pending_write_wait(c, runtime, req); /* a removal would name the previous incarnation */
        return;
    }
    record->epoch = batch_next_epoch(runtime);
    record->timeout_ms = timeout_of(c, runtime, seek, record->removes_owner);
    if (!policy_add_record(c, runtime, req, RECORD_SEEK_BEGUN, record, CAUSE_PAUSE)) {
        return;
    }
    for (int32_t i = 0; record->removes_owner && i < seek->shards_count; i++) {
        const struct member *owner = seek_owner(runtime->slot->committed, &seek->shards[i]);
        if (owner != NULL && !consumer_is_fenced(owner) &&
            session_of(runtime, owner)->removal == CAUSE_NONE) {
            effects_log(&c->effects, EFFECT_INFO,
                        "member_left group=%s member=%s client_id=%s by=%s host=%s reason=seek",
                        effect_text(&c->effects, runtime->slot->committed->name),
                        effect_text(&c->effects, owner->member_id),
                        effect_text(&c->effects, owner->client_id),
                        effect_text(&c->effects, req->client_id),
                        effect_host(&c->effects, req->client_host));
            session_schedule_removal(c, session_of(runtime, owner), CAUSE_OPERATOR);
        }
    }
    if (record->removes_owner && runtime->removals != NULL) {
        consumer_session_remove(c, runtime);
    }
    batch_propose(c, runtime, audit_of(c, req, record));
}

/* Responds to the request or delays it, unless this returns an error. */
static struct request_error begin(struct coordinator *c,
                                  struct request *req,
                                  struct group_slot *slot,
                                  const struct group *group,
                                  const struct seek_state *seek)
{
    const struct group_seek_request *request = req->body;
    struct record_seek_begun record = {.group = group->id,
                                       .id = seek->id,
                                       .user = principal_user_name(req->principal),
                                       .removes_owner = request->remove_owner,
                                       .shards = seek->shards,
                                       .shards_count = seek->shards_count};
    /* An owner's next commit would undo the seek, so its shards are paused and released first. Only
     * if nobody can own them are the offsets set at once: R31 (seeks). */
    bool waits =
        group_seek_is_waiting(group) || group_seek_progress(c->state, group, seek) != SEEK_DONE;
    struct request_error failure = waits            ? upgrade_check_policy(c, slot, req)
                                   : request->force ? REQUEST_ERROR_NONE
                                                    : policy_check_standalone(c, req, slot);
    if (failure.error != KAFKA_NONE) {
        return failure;
    }
    if (request->validate_only) {
        seek_respond(c, req, group, seek);
    } else if (!waits && !wait_is_allowed(c, req, LIMIT_PROPOSAL_TIMEOUT_MS)) {
        respond_timed_out(c, req);
    } else if (!waits) {
        audit_propose(c, audit_of(c, req, &record), req, set_at_once);
    } else if (group->consumer == NULL) {
        return upgrade_for_policy(c, slot, req);
    } else {
        propose_waiting(c, runtime_of(c, slot), req, seek, &record);
    }
    return REQUEST_ERROR_NONE;
}

/* ---- Retries ---- */

static bool is_same_seek(const struct coordinator *c,
                         const struct group_seek_request *request,
                         const struct seek_state *seek)
{
    bool is_same = request->offsets_count == seek->shards_count &&
                   request->remove_owner == seek->removes_owner;
    for (int32_t i = 0; is_same && i < seek->shards_count; i++) {
        const struct group_seek_request_offset *item = &request->offsets[i];
        const struct topic *topic = group_seek_topic(c->state, &seek->shards[i]);
        is_same = topic == NULL ||
                  (span_equal(item->topic, topic->name) && item->offset == seek->shards[i].offset &&
                   seek_partition(item, topic) == seek->shards[i].partition);
    }
    return is_same;
}

static struct request_error respond_to_retry(struct coordinator *c,
                                             struct request *req,
                                             struct group_slot *slot)
{
    const struct group_seek_request *request = req->body;
    const struct seek_state *seek = group_seek_of(slot->committed);
    if (!span_equal(seek->id, request->id)) {
        return (struct request_error){
            KAFKA_DUPLICATE_RESOURCE,
            SPAN_LITERAL("The seek with this id has begun, and another has replaced or followed "
                         "it. Its outcome is unknown: check the offsets.")};
    }
    if (!is_same_seek(c, request, seek)) {
        return (struct request_error){
            KAFKA_DUPLICATE_RESOURCE,
            SPAN_LITERAL(
                "The group's latest seek has this id, but differs from this one. Use a new id.")};
    }
    seek_respond(c, req, slot->committed, seek);
    return REQUEST_ERROR_NONE;
}

/* ---- The request ---- */

static struct request_error decide(struct coordinator *c, struct request *req)
{
    static const struct group missing;
    const struct group_seek_request *request = req->body;
    struct group_slot *slot = state_group(c->state, request->group_id);
    const struct group *group = slot == NULL ? &missing : slot->committed;
    /* Setting the offsets again would discard the progress made since the first attempt. The
     * request itself also ends here, when it is dispatched after its record. */
    if (!request->validate_only && group_seek_has_id(group, request->id)) {
        return respond_to_retry(c, req, slot);
    }
    struct seek_state seek;
    struct request_error failure = seek_select(c, req, &seek);
    if (failure.error == KAFKA_NONE) {
        failure = authorize(c, req, group, &seek);
    }
    if (failure.error == KAFKA_NONE) {
        failure = check_waiting(c, req, group, &seek);
    }
    if (failure.error == KAFKA_NONE) {
        failure = reserve_quota(c, req, group, &seek);
    }
    return failure.error == KAFKA_NONE ? begin(c, req, slot, group, &seek) : failure;
}

void seek_request_handle(struct coordinator *c, struct request *req)
{
    if (read_barrier_delays(c, req)) {
        return; /* a deposed leader must not report old offsets, or miss the seek of a retry */
    }
    struct request_error failure = decide(c, req);
    if (failure.error != KAFKA_NONE) {
        shard_requests_reject(c, req, failure);
    }
}

void *seek_request_error(struct request *req, int16_t error)
{
    return group_policy_error(req, error);
}
