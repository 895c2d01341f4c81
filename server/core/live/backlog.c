#include "server/core/live/backlog.h"

#include <stdlib.h>

#include "rpc/ensure.h"
#include "rpc/errors.h"
#include "server/core/call/reply.h"
#include "server/core/live/live.h"
#include "server/core/store/editions.h"

/* Calls of one group that have come together. They get an answer about one generation, or each gets
 * its call->error. */
struct bundle {
    struct bundle *next;
    uint64_t group;
    int32_t generation;
    backlog_fn *answer; /* NULL: the calls are refused */
    int32_t answered;
    int32_t count;
    struct waiter {
        struct call *call;
        uint64_t member;
    } *waiters;
    size_t leader_len;
    uint8_t leader[];
};

struct backlog {
    struct bundle *first;
    struct bundle *last;
    struct deadline due;
    int64_t refused_ms;      /* the last millisecond in which calls were refused at once, ... */
    int32_t refused_at_once; /* ... and how many */
};

static void push(struct backlog *backlog, struct bundle *bundle)
{
    bundle->next = NULL;
    *(backlog->first == NULL ? &backlog->first : &backlog->last->next) = bundle;
    backlog->last = bundle;
}

/* Returns how many bytes of an assignment the answer has. */
static size_t answer_next(struct coordinator *c, struct bundle *bundle)
{
    struct waiter waiter = bundle->waiters[bundle->answered++];
    if (bundle->answer == NULL) {
        reply_error(c, waiter.call, waiter.call->error);
        return 0;
    }
    struct group_slot *slot = state_group_by_id(c->state, bundle->group);
    bool is_current = slot != NULL && slot->facts->generation == bundle->generation &&
                      slot->facts->consumer == NULL;
    const struct member *member =
        is_current ? group_member_by_id(slot->facts, waiter.member) : NULL;
    if (member == NULL) {
        reply_error(c, waiter.call, KAFKA_REBALANCE_IN_PROGRESS);
        return 0;
    }
    if (c->role == ROLE_LEADING) {
        live_touch(c, slot, member); /* its session runs from the answer */
    }
    bundle->answer(c, slot, member, span_of(bundle->leader, bundle->leader_len), waiter.call);
    return member_assignment(member).len;
}

bool backlog_has_calls(const struct coordinator *c)
{
    return c->backlog->first != NULL;
}

void backlog_answer_some(struct coordinator *c)
{
    struct backlog *backlog = c->backlog;
    size_t bytes = 0;
    for (int n = 0; n < LIMIT_SLICE_ANSWERS && bytes < LIMIT_SLICE_BYTES && backlog_has_calls(c);
         n++) {
        struct bundle *bundle = backlog->first;
        backlog->first = bundle->next;
        bytes += answer_next(c, bundle);
        if (bundle->answered < bundle->count) {
            push(backlog, bundle);
        } else {
            free(bundle->waiters);
            free(bundle);
        }
    }
    if (backlog_has_calls(c)) {
        deadline_set(&c->deadlines, &backlog->due, c->now_ms + 1);
    } else {
        deadline_clear(&c->deadlines, &backlog->due);
    }
}

static void slice_due(void *ctx, struct deadline *deadline)
{
    (void)deadline;
    backlog_answer_some(ctx);
}

void backlog_init(struct coordinator *c)
{
    c->backlog = calloc(1, sizeof *c->backlog);
    ensure(c->backlog != NULL);
    deadline_init(&c->backlog->due, slice_due);
}

void backlog_close(struct coordinator *c)
{
    ensure(!backlog_has_calls(c));
    free(c->backlog);
}

bool backlog_is_needed(const struct group *group)
{
    return group->members_count > LIMIT_SLICE_ANSWERS || group->bytes > LIMIT_SLICE_BYTES;
}

static void add(struct coordinator *c,
                const struct group *group,
                struct span leader,
                backlog_fn *answer,
                struct waiter waiter)
{
    struct backlog *backlog = c->backlog;
    struct bundle *bundle = backlog->last;
    if (backlog->first == NULL) {
        deadline_set(&c->deadlines, &backlog->due, c->now_ms + 1);
    }
    if (backlog->first == NULL || bundle->answered > 0 || bundle->group != group->id ||
        bundle->generation != group->generation || bundle->answer != answer) {
        bundle = memory_resize(NULL, sizeof *bundle + leader.len);
        *bundle =
            (struct bundle){.group = group->id, .generation = group->generation, .answer = answer};
        bundle->leader_len = leader.len;
        memcpy(bundle->leader, leader.data, leader.len);
        push(backlog, bundle);
    }
    bundle->waiters = memory_grow(bundle->waiters, bundle->count, sizeof waiter);
    bundle->waiters[bundle->count++] = waiter;
}

void backlog_add(struct coordinator *c,
                 const struct group *group,
                 const struct member *member,
                 struct span leader,
                 struct call *call,
                 backlog_fn *answer)
{
    add(c, group, leader, answer, (struct waiter){call, member->id});
}

void backlog_refuse(struct coordinator *c,
                    const struct group *group,
                    struct call *call,
                    int16_t error)
{
    struct backlog *backlog = c->backlog;
    if (backlog->refused_ms != c->now_ms) {
        backlog->refused_ms = c->now_ms;
        backlog->refused_at_once = 0;
    }
    if (backlog->refused_at_once < LIMIT_SLICE_ANSWERS) {
        backlog->refused_at_once++;
        reply_error(c, call, error);
        return;
    }
    call->error = error;
    add(c, group, SPAN_EMPTY, NULL, (struct waiter){.call = call});
}

void backlog_time_out(struct coordinator *c, const struct group *group, struct call *call)
{
    c->counters.proposals_timed_out++;
    backlog_refuse(c, group, call, call->kind->timeout);
}
