#include "server/core/group/consumer/plan.h"

#include <stdlib.h>

#include "server/core/containers/cow.h"
#include "server/core/containers/key_hash.h"
#include "server/core/state/group/member.h"

struct plan *plan_new(int32_t members_count)
{
    struct plan *plan = memory_new(sizeof *plan);
    arena_init(&plan->arena, SIZE_MAX);
    plan->references = 1;
    plan->warmup_due_ms = PLAN_NEVER;
    plan->members = arena_alloc(&plan->arena, (size_t)members_count * sizeof *plan->members);
    plan->members_count = members_count;
    return plan;
}

void plan_release(struct plan *plan)
{
    if (plan != NULL && --plan->references == 0) {
        arena_close(&plan->arena);
        free(plan);
    }
}

struct plan_member plan_identify(const struct member *member)
{
    struct span name = span_is_null(member->instance_id) ? member->member_id : member->instance_id;
    return (struct plan_member){.place = member->place, .name_hash = key_hash(name)};
}

static int by_place(const void *left, const void *right)
{
    const struct plan_member *a = left;
    const struct plan_member *b = right;
    return (a->place > b->place) - (a->place < b->place);
}

const struct plan_member *plan_find(const struct plan *plan, const struct plan_member *key)
{
    if (plan == NULL || plan->members_count == 0) {
        return NULL;
    }
    const struct plan_member *found =
        bsearch(key, plan->members, (size_t)plan->members_count, sizeof *key, by_place);
    return found != NULL && found->name_hash == key->name_hash ? found : NULL;
}

int64_t plan_due_ms(const struct plan *plan, int32_t delay_ms)
{
    int64_t first_ms = plan->warmup_due_ms;
    for (int32_t i = 0; i < plan->members_count; i++) {
        const struct plan_member *member = &plan->members[i];
        int64_t due_ms = member->role == PLAN_SPARE    ? member->joined_ms + delay_ms
                         : member->role == PLAN_ACTIVE ? member->drain_ms
                                                       : PLAN_NEVER;
        first_ms = due_ms < first_ms ? due_ms : first_ms;
    }
    return first_ms;
}
