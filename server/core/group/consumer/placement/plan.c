#include "server/core/group/consumer/placement/plan.h"

#include <stdlib.h>
#include <string.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/core/containers/key_hash.h"
#include "server/core/state/group/member.h"

struct placement_plan *plan_new(int32_t members_count)
{
    struct placement_plan *plan = memory_new(sizeof *plan);
    arena_init(&plan->arena, SIZE_MAX);
    plan->references = 1;
    plan->warmup_due_ms = PLAN_NEVER;
    plan->outgoing_due_ms = PLAN_NEVER;
    plan->members = arena_alloc(&plan->arena, (size_t)members_count * sizeof *plan->members);
    plan->members_count = members_count;
    return plan;
}

void plan_release(struct placement_plan *plan)
{
    if (plan == NULL) {
        return;
    }
    plan->references--;
    if (plan->references == 0) {
        arena_close(&plan->arena);
        free(plan);
    }
}

/* Copies [size] bytes to [*at], and advances it. Returns the copy, or NULL if it is empty. */
static void *put(uint8_t **at, const void *from, size_t size)
{
    if (size == 0) {
        return NULL;
    }
    void *copy = *at;
    memcpy(copy, from, size);
    *at += size;
    return copy;
}

static void put_set(uint8_t **at, struct range_set *set)
{
    set->ranges = put(at, set->ranges, (size_t)set->count * sizeof *set->ranges);
    set->cap = set->count;
}

static size_t due_bytes(const struct plan_member *member)
{
    return (size_t)range_set_partitions(&member->incoming) * sizeof *member->incoming_due_ms;
}

struct placement_plan *plan_compact(struct placement_plan *plan)
{
    size_t members_bytes = (size_t)plan->members_count * sizeof *plan->members;
    size_t bytes = sizeof *plan + members_bytes;
    for (int32_t i = 0; i < plan->members_count; i++) {
        const struct plan_member *member = &plan->members[i];
        bytes += (size_t)(member->shards.count + member->incoming.count) * sizeof(struct range) +
                 due_bytes(member);
    }

    uint8_t *at = memory_new(bytes);
    struct placement_plan *copy = put(&at, plan, sizeof *plan);
    copy->references = 1;
    copy->standbys = NULL;
    arena_init(&copy->arena, SIZE_MAX);
    copy->members = put(&at, plan->members, members_bytes);
    for (int32_t i = 0; i < copy->members_count; i++) {
        struct plan_member *member = &copy->members[i];
        put_set(&at, &member->shards);
        put_set(&at, &member->incoming);
        member->incoming_due_ms = put(&at, member->incoming_due_ms, due_bytes(member));
        member->ready = (struct range_set){0};
        member->old_former = (struct range_set){0};
        member->former = (struct range_set){0};
    }
    plan_release(plan);
    return copy;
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

const struct plan_member *plan_find(const struct placement_plan *plan,
                                    const struct plan_member *key)
{
    if (plan == NULL || plan->members_count == 0) {
        return NULL;
    }
    const struct plan_member *found =
        bsearch(key, plan->members, (size_t)plan->members_count, sizeof *key, by_place);
    if (found == NULL || found->name_hash != key->name_hash) {
        return NULL;
    }
    return found;
}

int64_t plan_member_due_ms(const struct plan_member *member, int32_t delay_ms)
{
    if (member->role == PLAN_SPARE) {
        return member->joined_ms + delay_ms;
    }
    return member->role == PLAN_ACTIVE ? member->drain_ms : PLAN_NEVER;
}

int64_t plan_due_ms(const struct placement_plan *plan, int32_t delay_ms)
{
    int64_t first_ms = plan->warmup_due_ms;
    for (int32_t i = 0; i < plan->members_count; i++) {
        first_ms = min(first_ms, plan_member_due_ms(&plan->members[i], delay_ms));
    }
    return first_ms;
}
