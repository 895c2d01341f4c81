/* SyncGroup (14), v0-5, at a classic group (docs/PROTOCOL.md, SyncGroup).
 *
 * The leader's call brings the assignment of all members. The calls of all members, the leader's
 * too, are answered when the assignment has been applied. */
#include "rpc/ensure.h"
#include "rpc/errors.h"
#include "server/core/call/confirm.h"
#include "server/core/call/reply.h"
#include "server/core/call/room.h"
#include "server/core/classic/classic_calls.h"
#include "server/core/classic/rebalance.h"
#include "server/core/live/gate.h"
#include "server/core/live/refusal_log.h"

static void answer(struct coordinator *c,
                   const struct group *group,
                   const struct member *member,
                   struct call *call)
{
    struct sync_group_response *response = reply_new(call, sync_group_response_schema());
    response->protocol_type = group->protocol_type;
    response->protocol_name = group->protocol_name;
    response->assignment = member->assignment;
    reply_send(c, call, response);
}

static void answer_all(struct coordinator *c, struct live_group *live)
{
    const struct group *group = live->slot->facts;
    for (int32_t i = 0; i < group->members_count; i++) {
        struct seat *seat = seat_find(live, group->members[i]->member_id);
        ensure(seat != NULL);
        struct call *call = seat_take_sync(seat);
        if (call != NULL) {
            seat_touch(c, seat, group->members[i]->session_timeout_ms);
            answer(c, group, group->members[i], call);
        }
    }
}

static void refuse_all(struct coordinator *c, struct live_group *live, int16_t error)
{
    for (struct seat *seat = live->seats; seat != NULL; seat = seat->next) {
        seat_answer_sync(c, seat, error);
    }
}

/* ---- The assignment ---- */

static void assignment_done(struct coordinator *c,
                            struct live_group *live,
                            const struct decision *decision)
{
    if (decision->error != KAFKA_NONE) {
        refuse_all(c, live, decision->error);
        return;
    }
    effects_log(&c->effects, EFFECT_INFO, "group_stable group=%s generation=%d members=%d",
                effect_text(&c->effects, live->slot->facts->name), live->slot->facts->generation,
                live->slot->facts->members_count);
    answer_all(c, live);
}

/* If the log had no room for all of it, chunks may have been applied. They name this generation, so
 * the group needs another one (R8, large decisions). */
static void assignment_given_up(struct coordinator *c,
                                struct live_group *live,
                                const struct decision *decision)
{
    refuse_all(c, live, decision->error);
    if (decision->is_void) {
        rebalance_begin(c, live, CAUSE_SYNC, SPAN_EMPTY, SPAN_EMPTY);
    }
}

/* What does not fit into one log entry is proposed ahead, in chunks (R8, large decisions). [record]
 * gets the rest. */
static void stage_assignments(struct coordinator *c,
                              struct live_group *live,
                              struct record_assignment *record)
{
    int32_t total = record->assignments_count;
    size_t bytes = 0;
    record->assignments_count = 0;
    for (int32_t i = 0; i < total; i++) {
        size_t more = 32 + record->assignments[record->assignments_count].assignment.len;
        if (bytes > 0 && bytes + more > LIMIT_CHUNK_BYTES) {
            struct record_assignments_staged staged = {
                .group = record->group,
                .generation = record->generation,
                .assignments = record->assignments,
                .assignments_count = record->assignments_count,
            };
            struct buf records = BUF_EMPTY;
            record_append(&records, RECORD_ASSIGNMENTS_STAGED, &staged);
            gate_propose(c, live, &records, NULL, NULL);
            record->assignments += record->assignments_count;
            record->assignments_count = 0;
            bytes = 0;
        }
        bytes += more;
        record->assignments_count++;
    }
}

/* Reads what the leader assigns to members of the group. False: it is too much. */
static bool read_assignments(struct coordinator *c,
                             const struct group *group,
                             const struct sync_group_request *request,
                             struct record_assignment *record)
{
    size_t room = (size_t)request->assignments_count * sizeof *record->assignments;
    int64_t bytes = 0;
    record->assignments = arena_alloc(&c->effects.arena, room);
    for (int32_t i = 0; i < request->assignments_count; i++) {
        const struct sync_group_request_assignment *given = &request->assignments[i];
        const struct member *member = group_find_member(group, given->member_id);
        bytes += (int64_t)given->assignment.len;
        if (given->assignment.len > LIMIT_MEMBER_BYTES) {
            return false;
        }
        if (member != NULL) {
            record->assignments[record->assignments_count++] = (struct record_member_assignment){
                .member = member->id,
                .assignment = given->assignment,
            };
        }
    }
    return bytes <= c->limits.group_metadata_bytes_max;
}

static int64_t weight_of(const struct record_assignment *record)
{
    int64_t weight = 0;
    for (int32_t i = 0; i < record->assignments_count; i++) {
        weight += (int64_t)record->assignments[i].assignment.len;
    }
    return weight;
}

static void assign(struct coordinator *c, struct seat *leader)
{
    struct live_group *live = leader->live;
    const struct group *group = live->slot->facts;
    struct record_assignment record = {.group = group->id, .generation = group->generation};
    bool fits = read_assignments(c, group, leader->sync->request, &record);
    if (!fits) {
        c->counters.limit_group_metadata++;
        effects_log(&c->effects, EFFECT_WARN,
                    "assignment_refused group=%s limit=group.max.metadata.bytes member=%s",
                    effect_text(&c->effects, group->name),
                    effect_text(&c->effects, seat_id(leader)));
    }
    if (!fits || room_take(c, leader->sync, ROOM_SHARES, group->name, weight_of(&record)).error !=
                     KAFKA_NONE) {
        reply_error(c, seat_take_sync(leader), KAFKA_UNKNOWN_SERVER_ERROR);
        rebalance_begin(c, live, CAUSE_SYNC, seat_id(leader), SPAN_EMPTY);
        return;
    }
    stage_assignments(c, live, &record);
    struct buf records = BUF_EMPTY;
    record_append(&records, RECORD_ASSIGNMENT, &record);
    gate_propose(c, live, &records, assignment_done, assignment_given_up);
}

/* ---- The request ---- */

static int16_t check(const struct call *call, const struct group *group)
{
    const struct sync_group_request *request = call->request;
    if (request->generation_id != group->generation) {
        return KAFKA_ILLEGAL_GENERATION;
    }
    bool has_other_type = !span_is_null(request->protocol_type) &&
                          span_compare(request->protocol_type, group->protocol_type) != 0;
    /* A member that joined while the group was server-assigned was told the first of its own
     * protocols. Since then the group has changed, and another generation is due. */
    bool has_other_name = !span_is_null(request->protocol_name) && !group->is_changed &&
                          span_compare(request->protocol_name, group->protocol_name) != 0;
    return has_other_type || has_other_name ? KAFKA_INCONSISTENT_GROUP_PROTOCOL : KAFKA_NONE;
}

static void sync_member(struct coordinator *c,
                        struct group_slot *slot,
                        struct seat *seat,
                        struct call *call)
{
    const struct group *group = slot->facts;
    const struct member *member = group_member_by_id(group, seat->member);
    ensure(member != NULL);
    seat_touch(c, seat, member->session_timeout_ms);
    switch (live_phase(slot)) {
        case GROUP_EMPTY:
            refuse(c, call, KAFKA_UNKNOWN_MEMBER_ID);
            break;
        case GROUP_PREPARING:
            refuse(c, call, KAFKA_REBALANCE_IN_PROGRESS);
            break;
        case GROUP_COMPLETING:
            seat_park_sync(c, seat, call);
            if (member->id == group->leader) {
                assign(c, seat);
            }
            break;
        case GROUP_STABLE:
            seat->has_synced = true;
            answer(c, group, member, call);
            break;
    }
}

/* Renews the session, and notes that the SyncGroup has come: only our decision is late. */
static void wait_for_gate(struct coordinator *c, struct group_slot *slot, struct call *call)
{
    const struct sync_group_request *request = call->request;
    const struct member *member = group_find_member(slot->facts, request->member_id);
    bool is_own = member != NULL && (span_is_null(request->group_instance_id) ||
                                     span_equal(request->group_instance_id, member->instance_id));
    if (is_own && check(call, slot->facts) == KAFKA_NONE) {
        live_touch(c, slot, member);
        seat_find(slot->live, request->member_id)->has_synced = true;
    }
    gate_wait(c, slot->live, call);
}

void sync_group(struct coordinator *c, struct group_slot *slot, struct call *call)
{
    const struct sync_group_request *request = call->request;
    if (gate_is_closed(slot, NULL)) {
        wait_for_gate(c, slot, call);
        return;
    }
    struct seat *seat = NULL;
    int16_t error = seat_identify(c, slot, request->group_instance_id, request->member_id, &seat);
    if (error == KAFKA_NONE && seat->removal != CAUSE_NONE) {
        gate_wait(c, seat->live, call);
        return;
    }
    if (error == KAFKA_NONE) {
        error = check(call, slot->facts);
        refusal_log_sync(c, call, error);
    }
    if (error == KAFKA_NONE && seat->kind != SEAT_MEMBER) {
        error = KAFKA_REBALANCE_IN_PROGRESS;
    }
    if (error != KAFKA_NONE) {
        refuse(c, call, error);
    } else {
        sync_member(c, slot, seat, call);
    }
}
