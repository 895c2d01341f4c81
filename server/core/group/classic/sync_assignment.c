#include "server/core/group/classic/sync_assignment.h"

#include "rpc/base/ensure.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/classic/rebalance.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/request/response.h"
#include "server/core/request/state_quota.h"

/* ---- After apply ---- */

void sync_assignment_respond(struct coordinator *c,
                             const struct group_slot *slot,
                             const struct member *member,
                             struct request *req)
{
    const struct group *group = slot->committed;
    struct sync_group_response *response = response_new(req, sync_group_response_schema());
    response->protocol_type = arena_copy(req->arena, group_protocol_type(group));
    response->protocol_name = arena_copy(req->arena, group_protocol_name(group));
    response->assignment = arena_copy(req->arena, member_assignment(member));
    ready_response(c, req, response);
}

static void complete_syncs(struct coordinator *c, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct member *member = group->members[i];
        struct member_session *session = session_of(runtime, member);
        ensure(session != NULL);
        struct request *req = session_take_sync(session);
        if (req == NULL) {
            continue;
        }
        session_touch(c, session, member->session_timeout_ms);
        sync_assignment_respond(c, runtime->slot, member, req);
    }
}

static void fail_syncs(struct coordinator *c, struct group_runtime *runtime, int16_t error)
{
    struct member_session *session;
    TAILQ_FOREACH (session, &runtime->sessions, link) {
        session_fail_sync(c, session, error);
    }
}

static void assignment_done(struct coordinator *c,
                            struct group_runtime *runtime,
                            const struct write_result *outcome)
{
    if (outcome->error != KAFKA_NONE) {
        fail_syncs(c, runtime, outcome->error);
        return;
    }
    effects_log(&c->effects, EFFECT_INFO, "group_stable group=%s generation=%d members=%d",
                effect_text(&c->effects, runtime->slot->committed->name),
                runtime->slot->committed->generation, runtime->slot->committed->members_count);
    complete_syncs(c, runtime);
}

/* If the log has rejected the assignment, the group rebalances again. */
static void assignment_failed(struct coordinator *c,
                              struct group_runtime *runtime,
                              const struct write_result *outcome)
{
    fail_syncs(c, runtime, outcome->error);
    if (outcome->is_rejected) {
        rebalance_begin(c, runtime, CAUSE_SYNC, SPAN_EMPTY, SPAN_EMPTY);
    }
}

/* ---- The records ---- */

/* Assignments for unknown members are left out. */
static void propose(struct coordinator *c,
                    struct group_runtime *runtime,
                    const struct sync_group_request *request)
{
    const struct group *group = runtime->slot->committed;
    struct record_assignment record = {.group = group->id, .generation = group->generation};
    record.assignments = arena_alloc_raw(
        &c->effects.arena, (size_t)request->assignments_count * sizeof *record.assignments);
    for (int32_t i = 0; i < request->assignments_count; i++) {
        const struct sync_group_request_assignment *given = &request->assignments[i];
        const struct member *member = group_find_member(group, given->member_id);
        if (member != NULL) {
            record.assignments[record.assignments_count++] =
                (struct record_member_assignment){member->id, given->assignment};
        }
    }
    struct buf records = BUF_EMPTY;
    record_append(&records, RECORD_ASSIGNMENT, &record);
    pending_write_propose(c, runtime, &records, assignment_done, assignment_failed);
}

/* Returns the total size of the assignments, or -1 if it exceeds a limit. */
static int64_t measure(const struct coordinator *c, const struct sync_group_request *request)
{
    int64_t bytes = 0;
    for (int32_t i = 0; i < request->assignments_count; i++) {
        if (request->assignments[i].assignment.len > LIMIT_MEMBER_BYTES) {
            return -1;
        }
        bytes += (int64_t)request->assignments[i].assignment.len;
    }
    return bytes <= c->limits.group_metadata_bytes_max ? bytes : -1;
}

/* Reserves state quota for the assignments. Beyond a limit, logs that and returns false. */
static bool reserve_quota(struct coordinator *c, struct member_session *leader)
{
    const struct group *group = leader->runtime->slot->committed;
    int64_t bytes = measure(c, leader->sync->body);
    if (bytes < 0) {
        c->counters.limit_group_metadata++;
        effects_log(&c->effects, EFFECT_WARN,
                    "assignment_rejected group=%s limit=group.max.metadata.bytes member=%s",
                    effect_text(&c->effects, group->name),
                    effect_text(&c->effects, session_id(leader)));
        return false;
    }
    struct request_error failure =
        state_quota_reserve(c, leader->sync, STATE_QUOTA_ASSIGNMENTS, group->name, bytes);
    return failure.error == KAFKA_NONE;
}

void sync_assignment_propose(struct coordinator *c, struct member_session *leader)
{
    if (!reserve_quota(c, leader)) {
        /* Kafka responds in the same way to an assignment that is too large to store. The rebalance
         * releases the members that are waiting for it. */
        struct request *sync = session_take_sync(leader);
        response_send_error(c, sync, KAFKA_UNKNOWN_SERVER_ERROR);
        rebalance_begin(c, leader->runtime, CAUSE_SYNC, session_id(leader), SPAN_EMPTY);
        return;
    }
    propose(c, leader->runtime, leader->sync->body);
}
