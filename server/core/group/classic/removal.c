/* Removes departed or expired members and unused member ids from a classic group. Scheduled
 * removals are batched, so they cost one rebalance, and one record per LIMIT_REMOVED_SESSIONS. */
#include "rpc/base/ensure.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/classic/rebalance.h"
#include "server/core/group/runtime/pending_leaves.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/rebalance_cause.h"

static bool is_still_there(const struct member_session *session)
{
    const struct group *group = session->runtime->slot->committed;
    return session->kind == SESSION_MEMBER ? group_member_by_id(group, session->member) != NULL
                                           : group_pending(group, session_id(session)) != NULL;
}

static void removal_done(struct coordinator *c,
                         struct group_runtime *runtime,
                         const struct write_result *outcome)
{
    (void)outcome;
    struct member_session *next = runtime->removals;
    for (int32_t n = 0; next != NULL && n < LIMIT_REMOVED_SESSIONS; n++) {
        struct member_session *session = next;
        next = session->next_removal;
        /* The list may have grown while the record was in flight. */
        if (!is_still_there(session)) {
            session_fail_requests(c, session, KAFKA_UNKNOWN_MEMBER_ID);
            session_free(c, session);
        }
    }
    pending_leaves_complete_proposed(c, &runtime->leaves, KAFKA_NONE);
    if (runtime->slot->committed->members_count == 0 && runtime->slot->committed->generation > 0 &&
        runtime->cause != CAUSE_NONE) {
        rebalance_cause_log_empty(c, runtime);
    }
}

static void removal_failed(struct coordinator *c,
                           struct group_runtime *runtime,
                           const struct write_result *outcome)
{
    pending_leaves_complete_proposed(c, &runtime->leaves, outcome->error);
    if (outcome->is_rejected) {
        pending_write_retry(c, runtime); /* the removals are still scheduled */
    }
}

/* Lists as many removals as fit into one log entry. Returns whether that is all of them. */
static bool list_removals(const struct group_runtime *runtime,
                          struct record_members_removed *members,
                          struct record_pending_removed *pending)
{
    size_t bytes = 0;
    for (const struct member_session *session = runtime->removals; session != NULL;
         session = session->next_removal) {
        bytes += session->member_id_len + 16;
        if (bytes > LIMIT_PART_BYTES ||
            members->members_count + pending->member_ids_count == LIMIT_REMOVED_SESSIONS) {
            return false;
        }
        if (session->kind == SESSION_MEMBER) {
            members->members[members->members_count++] = session->member;
        } else {
            pending->member_ids[pending->member_ids_count++] = session_id(session);
        }
    }
    return true;
}

void removal_propose(struct coordinator *c, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    size_t count = 0;
    for (const struct member_session *session = runtime->removals;
         session != NULL && count < LIMIT_REMOVED_SESSIONS; session = session->next_removal) {
        count++;
    }
    ensure(count > 0);
    struct record_members_removed members = {.group = group->id};
    struct record_pending_removed pending = {.group = group->id};
    members.members = arena_alloc(&c->effects.arena, count * sizeof *members.members);
    pending.member_ids = arena_alloc(&c->effects.arena, count * sizeof *pending.member_ids);
    bool is_all = list_removals(runtime, &members, &pending);
    enum rebalance_cause cause = runtime->removals->removal; /* of the first removal */
    struct buf records = BUF_EMPTY;
    if (pending.member_ids_count > 0) {
        record_append(&records, RECORD_PENDING_REMOVED, &pending);
    }
    /* Nobody is left to rebalance, so the empty generation begins at once. As in Kafka, becoming
     * Empty takes a generation number. */
    if (members.members_count > 0 && members.members_count == group->members_count) {
        struct record_generation empty = {
            .group = group->id,
            .generation = runtime_next_generation(runtime),
            .protocol_type = group_protocol_type(group),
            .cause = (int8_t)cause,
        };
        rebalance_cause_fill_record(c, runtime, &empty);
        if (empty.cause_member.len > 0) { /* must match the record's cause */
            empty.cause_member = session_id(runtime->removals);
        }
        record_append(&records, RECORD_GENERATION, &empty);
    } else if (members.members_count > 0) {
        members.cause = (int8_t)cause;
        record_append(&records, RECORD_MEMBERS_REMOVED, &members);
    }
    if (is_all) { /* else LeaveGroups wait for the rest, too */
        pending_leaves_mark_proposed(c, &runtime->leaves);
    }
    pending_write_propose(c, runtime, &records, removal_done, removal_failed);
}
