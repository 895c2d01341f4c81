/* Members and pending ids of a group come and go here. */
#include <stdlib.h>

#include "rpc/ensure.h"
#include "server/core/facts/consumer_edit.h"
#include "server/core/store/hash.h"

uint64_t pending_hash(const struct pending_member *pending, uint64_t group)
{
    uint64_t hash = hash_begin(3);
    hash = hash_word(hash, group);
    hash = hash_span(hash, pending->member_id);
    hash = hash_word(hash, (uint32_t)pending->session_timeout_ms);
    return hash_end(hash);
}

void group_add_member(struct group *group, struct member *member)
{
    group->members = memory_grow(group->members, group->members_count, sizeof(struct member *));
    group->members[group->members_count++] = member;
    group->parts += member->hash;
    group->bytes += member->bytes;
    group_index_add_member(group, member);
}

static void forget_member(struct editions *editions, struct group *group, struct member *member)
{
    group_index_remove_member(group, member);
    group->parts -= member->hash;
    group->bytes -= member->bytes;
    editions_drop(editions, member, member->made);
}

int32_t group_position(const struct group *group, const struct member *member)
{
    int32_t low = 0;
    int32_t high = group->members_count - 1;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        if (group->members[middle]->place < member->place) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    ensure(group->members[low] == member);
    return low;
}

void group_replace_member(struct editions *editions,
                          struct group *group,
                          const struct member *old,
                          struct member *member)
{
    int32_t at = group_position(group, old);
    forget_member(editions, group, group->members[at]);
    group->members[at] = member;
    group->parts += member->hash;
    group->bytes += member->bytes;
    if (group->index != NULL) {
        group_index_add_member(group, member);
    }
}

/* Moves members together. The array stays as large as it is. */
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

int32_t group_remove_members(struct editions *editions,
                             struct group *group,
                             const uint64_t *ids,
                             int32_t count)
{
    /* Finds all of them before the first one goes, because the search needs an array without gaps.
     */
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
        if (*place != NULL) {
            forget_member(editions, group, *place);
            *place = NULL;
            first_gap = positions[i] < first_gap ? positions[i] : first_gap;
        }
    }
    close_gaps(group, first_gap);
    free(positions);
    return before - group->members_count;
}

void group_clear_members(struct editions *editions, struct group *group)
{
    for (int32_t i = 0; i < group->members_count; i++) {
        forget_member(editions, group, group->members[i]);
    }
    group->members_count = 0;
}

void group_take_members(struct group *group)
{
    for (int32_t i = 0; i < group->members_count; i++) {
        group_index_remove_member(group, group->members[i]);
        group->parts -= group->members[i]->hash;
        group->bytes -= group->members[i]->bytes;
    }
    group->members_count = 0;
}

void group_add_pending(struct editions *editions,
                       struct group *group,
                       struct span member_id,
                       int32_t session_timeout_ms)
{
    group->pending = memory_grow(group->pending, group->pending_count, sizeof *group->pending);
    int32_t at = group->pending_count++;
    group->pending[at] = (struct pending_member){
        .member_id = blob_span(blob_new(editions, member_id)),
        .session_timeout_ms = session_timeout_ms,
    };
    group->parts += pending_hash(&group->pending[at], group->id);
    group->bytes += member_id.len;
    group_index_add_pending(group, at);
}

/* The last pending id takes the place of the one that goes. Their order means nothing, but is equal
 * on all nodes. */
bool group_remove_pending(struct editions *editions, struct group *group, struct span member_id)
{
    const struct pending_member *found = group_pending(group, member_id);
    if (found == NULL) {
        return false;
    }
    int32_t at = (int32_t)(found - group->pending);
    int32_t last = group->pending_count - 1;
    group->parts -= pending_hash(found, group->id);
    group->bytes -= found->member_id.len;
    group_index_remove_pending(group, at);
    blob_drop(editions, blob_of(found->member_id));
    if (at != last) {
        group_index_remove_pending(group, last);
        group->pending[at] = group->pending[last];
        group->pending_count--;
        group_index_add_pending(group, at);
    } else {
        group->pending_count--;
    }
    if (group->pending_count == 0) {
        free(group->pending);
        group->pending = NULL;
    }
    return true;
}

void group_set_text(struct editions *editions, struct span *field, struct span value)
{
    if (!span_equal(*field, value)) {
        struct blob *old = blob_of(*field);
        *field = blob_span(blob_new(editions, value));
        blob_drop(editions, old);
    }
}
