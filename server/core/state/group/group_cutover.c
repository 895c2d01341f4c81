#include "server/core/state/group/group_cutover.h"

#include "rpc/base/memory.h"
#include "server/core/containers/hash.h"
#include "server/core/state/restore_fence.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/state_edit.h"

uint64_t group_cutover_hash(uint64_t group, const struct group_cutover *cutover)
{
    if (cutover->stage == CUTOVER_NONE) {
        return 0;
    }
    uint64_t hash = hash_begin(ROW_HASH_CUTOVER);
    hash = hash_word(hash, group);
    hash = hash_word(hash, (uint64_t)cutover->stage << 1 | cutover->transacts);
    hash = hash_word(hash, cutover->since);
    hash = hash_word(hash, cutover->changed);
    hash = hash_word(hash, cutover->erased);
    hash = hash_word(hash, cutover->mirrored);
    if (cutover->reset != 0) {
        hash = hash_word(hash, cutover->reset);
    }
    hash = hash_word(hash, (uint64_t)cutover->mirrored_ms);
    return hash_end(hash);
}

bool group_cutover_is_restored(const struct group_cutover *cutover, uint64_t index)
{
    return cutover->stage == CUTOVER_TAKEN &&
           fence_restores(cutover->since) < fence_restores(index);
}

bool group_cutover_is_stale(const struct group *group, const struct state_totals *totals)
{
    const struct group_cutover *cutover = group_cutover_of(group);
    bool predates_outage = cutover->stage == CUTOVER_TAKEN && cutover->since < totals->outage;
    return predates_outage && !group_cutover_is_restored(cutover, totals->index);
}

bool group_cutover_accepts(const struct group *group,
                           const struct state_totals *totals,
                           const struct offset_row *row,
                           int64_t offset)
{
    /* Kafka may still have the offset from before a deletion or a reset. */
    if (group_cutover_must_overwrite(group_cutover_of(group)) &&
        group_cutover_needs_mirror(group, row)) {
        return false;
    }
    if (row == NULL) {
        return true;
    }

    /* An existing offset yields only to progress that clients made in Kafka during an outage. */
    if (!group_cutover_is_stale(group, totals)) {
        return false;
    }
    return offset > row->offset && offset_row_authority(row) != AUTHORITY_PENDING;
}

bool group_cutover_needs_mirror(const struct group *group, const struct offset_row *row)
{
    if (row == NULL) {
        return group_cutover_of(group)->erased > group_cutover_of(group)->mirrored;
    }
    return offset_row_authority(row) == AUTHORITY_ROSTER &&
           offset_row_version(row) > group_cutover_of(group)->mirrored;
}

void group_cutover_set(struct group *group, struct group_cutover cutover)
{
    if (group_ext(group)->cutover != NULL) {
        *group->ext->cutover = cutover;
    } else if (cutover.stage != CUTOVER_NONE) {
        group_edit_ext(group)->cutover = memory_copy(&cutover, sizeof cutover);
    }
}
