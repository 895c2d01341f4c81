/* Adds, replaces and removes the members and pending member ids of a group. */

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/core/containers/hash.h"
#include "server/core/limits.h"
#include "server/core/state/consumer/consumer_edit.h"
#include "server/core/state/row_hash.h"

uint64_t pending_hash(const struct pending_member *pending, uint64_t group)
{
    uint64_t hash = hash_begin(ROW_HASH_PENDING_MEMBER);
    hash = hash_word(hash, group);
    hash = hash_span(hash, pending->member_id);
    hash = hash_word(hash, (uint32_t)pending->session_timeout_ms);
    return hash_end(hash);
}

struct group_ext *group_edit_ext(struct group *group)
{
    if (group->ext == NULL) {
        group->ext = memory_copy(group_ext(group), sizeof *group->ext);
    }
    return group->ext;
}

/* Adds the member to the group's sums, or subtracts it ([sign] -1). */
static void count_member(struct group *group, const struct member *member, int sign)
{
    uint64_t times = (uint64_t)(int64_t)sign;
    group_edit_ext(group)->members_hash += times * member_hash(member);
    group->bytes += (uint32_t)(times * member_bytes(member));
    group->members_changes++;
}

void group_add_member(struct group *group, struct member *member)
{
    group->members = memory_grow(group->members, group->members_count, sizeof(struct member *));
    group->members[group->members_count++] = member;
    count_member(group, member, 1);
    group_index_add_member(group, member);
}

static void unlink_member(struct cow *cow, struct group *group, struct member *member)
{
    group_index_remove_member(group, member);
    count_member(group, member, -1);
    member_drop(cow, member);
}

void group_replace_member(struct cow *cow,
                          struct group *group,
                          const struct member *old,
                          struct member *member)
{
    int32_t at = group_position(group, old);
    unlink_member(cow, group, group->members[at]);
    group->members[at] = member;
    count_member(group, member, 1);
    if (group->index != NULL) {
        group_index_add_member(group, member);
    }
}

void group_assign_member(struct cow *cow,
                         struct group *group,
                         struct member *member,
                         struct span assignment)
{
    ensure(span_is_null(member_assignment(member)));
    count_member(group, member, -1);
    member_assign(cow, member, assignment);
    count_member(group, member, 1);
}

/* Compacts the member array without shrinking its allocation. */
static void close_gaps(struct group *group, int32_t first_gap)
{
    int32_t kept = first_gap;
    for (int32_t i = first_gap; i < group->members_count; i++) {
        if (group->members[i] != NULL) {
            group->members[kept++] = group->members[i];
        }
    }
    group->members_count = kept;
}

int32_t group_remove_members(struct cow *cow,
                             struct group *group,
                             const uint64_t *ids,
                             int32_t count)
{
    /* Look up all positions first: the binary search needs an array without gaps. */
    int32_t *positions = memory_new(((size_t)count + 1) * sizeof *positions);
    int32_t found = 0;
    for (int32_t i = 0; i < count; i++) {
        const struct member *member = group_member_by_id(group, ids[i]);
        if (member != NULL) {
            positions[found++] = group_position(group, member);
        }
    }

    int32_t first_gap = group->members_count;
    int32_t before = group->members_count;
    for (int32_t i = 0; i < found; i++) {
        struct member **place = &group->members[positions[i]];
        if (*place != NULL) { /* an id may be listed twice */
            unlink_member(cow, group, *place);
            *place = NULL;
            first_gap = min(first_gap, positions[i]);
        }
    }
    close_gaps(group, first_gap);
    free(positions);
    return before - group->members_count;
}

void group_clear_members(struct cow *cow, struct group *group)
{
    /* Freeing the members of a large group at once would stall the event loop. */
    cow->is_deferring = group->members_count > LIMIT_SCAN_BATCH;
    for (int32_t i = 0; i < group->members_count; i++) {
        count_member(group, group->members[i], -1);
        member_drop(cow, group->members[i]);
    }
    cow->is_deferring = false;

    group_index_clear_members(group);
    group->members_count = 0;
}

void group_adopt_members(struct cow *cow, struct group *group, struct group *from)
{
    group_clear_members(cow, group);
    free(group->members);
    group->members = from->members;
    group->members_count = from->members_count;
    group_edit_ext(group)->members_hash += group_ext(from)->members_hash;
    group->bytes += from->bytes;
    group->members_changes++;
    group_index_adopt(group, from);
    free(from->ext);
    *from = (struct group){0};
}

void group_add_pending(struct cow *cow,
                       struct group *group,
                       struct span member_id,
                       int32_t session_timeout_ms)
{
    struct group_ext *ext = group_edit_ext(group);
    ext->pending = memory_grow(ext->pending, group->pending_count, sizeof *ext->pending);
    int32_t at = group->pending_count++;
    ext->pending[at] = (struct pending_member){
        .member_id = blob_span(blob_new(cow, member_id)),
        .session_timeout_ms = session_timeout_ms,
    };
    ext->members_hash += pending_hash(&ext->pending[at], group->id);
    group->bytes += (uint32_t)member_id.len;
    group_index_add_pending(group, at);
}

/* Swaps in the last entry. The order is arbitrary, but the same on all nodes. */
bool group_remove_pending(struct cow *cow, struct group *group, struct span member_id)
{
    const struct pending_member *found = group_pending(group, member_id);
    if (found == NULL) {
        return false;
    }

    struct group_ext *ext = group->ext;
    int32_t at = (int32_t)(found - ext->pending);
    int32_t last = group->pending_count - 1;
    ext->members_hash -= pending_hash(found, group->id);
    group->bytes -= (uint32_t)found->member_id.len;
    group_index_remove_pending(group, at);
    blob_drop(cow, blob_of(found->member_id));

    if (at != last) {
        /* The index stores positions, so the entry that moves is indexed again. */
        group_index_remove_pending(group, last);
        ext->pending[at] = ext->pending[last];
        group->pending_count--;
        group_index_add_pending(group, at);
    } else {
        group->pending_count--;
    }
    if (group->pending_count == 0) {
        free(ext->pending);
        ext->pending = NULL;
    }
    return true;
}

static void replace_blob(struct cow *cow, struct blob **blob, struct span value)
{
    struct blob *old = *blob;
    *blob = blob_new(cow, value);
    blob_drop(cow, old);
}

void group_set_text(struct cow *cow, struct span *field, struct span value)
{
    if (!span_equal(*field, value)) {
        struct blob *blob = blob_of(*field);
        replace_blob(cow, &blob, value);
        *field = blob_span(blob);
    }
}

void group_set_protocol_type(struct cow *cow, struct group *group, struct span type)
{
    if (!span_equal(group_protocol_type(group), type)) {
        replace_blob(cow, &group_edit_ext(group)->protocol_type, type);
    }
}

void group_set_protocol_name(struct cow *cow, struct group *group, struct span name)
{
    if (!span_equal(group_protocol_name(group), name)) {
        replace_blob(cow, &group_edit_ext(group)->protocol_name, name);
    }
}
