/* Removes departed or expired members and unused member ids from a classic group. Scheduled
 * removals are batched, so they cost one rebalance, and one record per LIMIT_REMOVED_SESSIONS. */
#include "rpc/base/ensure.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/classic/rebalance.h"
#include "server/core/group/runtime/pending_leaves.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/rebalance_cause.h"

/* An upper bound of what a removal takes in a record, besides its member id. */
enum { REMOVAL_OVERHEAD_BYTES = 16 };

static bool is_still_there(const struct member_session *session)
{
    const struct group *group = session->runtime->slot->committed;
    if (session->kind == SESSION_MEMBER) {
        return group_member_by_id(group, session->member) != NULL;
    }
    return group_pending(group, session_id(session)) != NULL;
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

    const struct group *group = runtime->slot->committed;
    bool has_become_empty = group->members_count == 0 && group->generation > 0;
    if (has_become_empty && runtime->cause != CAUSE_NONE) {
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
        bytes += session->member_id_len + REMOVAL_OVERHEAD_BYTES;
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

/* Nobody is left to rebalance, so the empty generation begins at once. As in Kafka, becoming Empty
 * takes a generation number. */
static void append_empty_generation(const struct coordinator *c,
                                    const struct group_runtime *runtime,
                                    struct buf *records)
{
    const struct group *group = runtime->slot->committed;
    const struct member_session *first = runtime->removals;
    struct record_generation empty = {
        .group = group->id,
        .generation = runtime_next_generation(runtime),
        .protocol_type = group_protocol_type(group),
        .cause = (int8_t)first->removal,
    };
    rebalance_cause_fill_record(c, runtime, &empty);
    /* The member must match the record's cause, and the runtime's cause may be an earlier one. */
    if (empty.cause_member.len > 0) {
        empty.cause_member = session_id(first);
    }
    record_append(records, RECORD_GENERATION, &empty);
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

    struct buf records = BUF_EMPTY;
    if (pending.member_ids_count > 0) {
        record_append(&records, RECORD_PENDING_REMOVED, &pending);
    }
    if (members.members_count > 0 && members.members_count == group->members_count) {
        append_empty_generation(c, runtime, &records);
    } else if (members.members_count > 0) {
        members.cause = (int8_t)runtime->removals->removal; /* of the first removal */
        record_append(&records, RECORD_MEMBERS_REMOVED, &members);
    }

    if (is_all) { /* else LeaveGroups wait for the rest, too */
        pending_leaves_mark_proposed(c, &runtime->leaves);
    }
    pending_write_propose(c, runtime, &records, removal_done, removal_failed);
}
