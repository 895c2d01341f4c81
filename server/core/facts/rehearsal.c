#include "server/core/facts/rehearsal.h"

#include <stdlib.h>

#include "server/core/facts/consumer_edit.h"

struct rehearsal *rehearsal_new(const struct group *group, enum record_type type)
{
    struct rehearsal *rehearsal = memory_new(sizeof *rehearsal);
    rehearsal->members_changes = group->members_changes;
    rehearsal->next.id = group->id;
    if (type == RECORD_ASSIGNMENTS_STAGED) {
        rehearsal->shares_count = group->members_count;
        rehearsal->shares = memory_new((size_t)group->members_count * sizeof *rehearsal->shares);
    }
    return rehearsal;
}

void rehearsal_free(struct editions *editions, struct rehearsal *rehearsal)
{
    if (rehearsal == NULL) {
        return;
    }
    if (rehearsal->next.consumer != NULL) {
        consumer_drop(editions, &rehearsal->next);
        consumer_drop_version(editions, rehearsal->next.consumer, editions->current);
    }
    group_clear_members(editions, &rehearsal->next);
    group_index_free(&rehearsal->next);
    free(rehearsal->next.members);
    blob_drop(editions, group_annex(&rehearsal->next)->protocol_name);
    free(rehearsal->next.annex);
    for (int32_t i = 0; i < rehearsal->shares_count; i++) {
        member_share_drop(editions, rehearsal->shares[i]);
    }
    free(rehearsal->shares);
    free(rehearsal);
}

bool rehearsal_holds(const struct rehearsal *rehearsal, const struct group *group)
{
    return rehearsal != NULL && rehearsal->members_changes == group->members_changes;
}
