#include "server/core/live/backlog.h"

#include <stdlib.h>

#include "rpc/ensure.h"
#include "rpc/errors.h"
#include "server/core/call/reply.h"
#include "server/core/live/live.h"

/* The calls of one generation of a group. */
struct bundle {
    struct bundle *next;
    uint64_t group;
    int32_t generation;
    backlog_fn *answer;
    int32_t answered;
    int32_t count;
    struct waiter {
        struct call *call;
        uint64_t member;
    } waiters[LIMIT_SLICE_ANSWERS];
    size_t leader_len;
    uint8_t leader[];
};

struct backlog {
    struct bundle *first;
    struct bundle *last;
    struct deadline due;
    struct call_list refused; /* each has its error */
    int64_t refused_ms;       /* the last millisecond in which calls were refused at once, ... */
    int32_t refused_at_once;  /* ... and how many */
};

/* Returns how many bytes of an assignment the answer has. */
static size_t answer_first(struct coordinator *c)
{
    struct bundle *bundle = c->backlog->first;
    struct waiter waiter = bundle->waiters[bundle->answered++];
    struct group_slot *slot = state_group_by_id(c->state, bundle->group);
    bool is_current = slot != NULL && slot->facts->generation == bundle->generation &&
                      slot->facts->consumer == NULL;
    const struct member *member =
        is_current ? group_member_by_id(slot->facts, waiter.member) : NULL;
    if (member != NULL && c->role == ROLE_LEADING) {
        live_touch(c, slot, member); /* its session runs from the answer */
    }
    if (member != NULL) {
        bundle->answer(c, slot, member, span_of(bundle->leader, bundle->leader_len), waiter.call);
    } else {
        reply_error(c, waiter.call, KAFKA_REBALANCE_IN_PROGRESS);
    }
    if (bundle->answered == bundle->count) {
        c->backlog->first = bundle->next;
        free(bundle);
    }
    return member == NULL ? 0 : member_assignment(member).len;
}

bool backlog_has_calls(const struct coordinator *c)
{
    return c->backlog->first != NULL || c->backlog->refused.count > 0;
}

void backlog_answer_some(struct coordinator *c)
{
    size_t bytes = 0;
    for (int n = 0; n < LIMIT_SLICE_ANSWERS && bytes < LIMIT_SLICE_BYTES && backlog_has_calls(c);
         n++) {
        struct call *call = c->backlog->first == NULL ? call_list_pop(&c->backlog->refused) : NULL;
        if (call == NULL) {
            bytes += answer_first(c);
        } else {
            reply_error(c, call, call->error);
        }
    }
    if (backlog_has_calls(c)) {
        deadline_set(&c->deadlines, &c->backlog->due, c->now_ms + 1);
    } else {
        deadline_clear(&c->deadlines, &c->backlog->due);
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
    call_list_init(&c->backlog->refused);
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

static struct bundle *bundle_for(struct coordinator *c,
                                 const struct group *group,
                                 struct span leader,
                                 backlog_fn *answer)
{
    struct backlog *backlog = c->backlog;
    struct bundle *last = backlog->first == NULL ? NULL : backlog->last;
    if (last != NULL && last->count < LIMIT_SLICE_ANSWERS && last->group == group->id &&
        last->generation == group->generation && last->answer == answer) {
        return last;
    }
    struct bundle *bundle = malloc(sizeof *bundle + leader.len);
    ensure(bundle != NULL);
    *bundle =
        (struct bundle){.group = group->id, .generation = group->generation, .answer = answer};
    bundle->leader_len = leader.len;
    memcpy(bundle->leader, leader.data, leader.len);
    if (last == NULL) {
        backlog->first = bundle;
        deadline_set(&c->deadlines, &backlog->due, c->now_ms + 1);
    } else {
        last->next = bundle;
    }
    backlog->last = bundle;
    return bundle;
}

void backlog_add(struct coordinator *c,
                 const struct group *group,
                 const struct member *member,
                 struct span leader,
                 struct call *call,
                 backlog_fn *answer)
{
    struct bundle *bundle = bundle_for(c, group, leader, answer);
    bundle->waiters[bundle->count++] = (struct waiter){call, member->id};
}

void backlog_refuse(struct coordinator *c, struct call *call, int16_t error)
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
    if (!backlog_has_calls(c)) {
        deadline_set(&c->deadlines, &backlog->due, c->now_ms + 1);
    }
    call->error = error;
    call_list_push(&backlog->refused, call);
}

void backlog_time_out(struct coordinator *c, struct call *call)
{
    c->counters.proposals_timed_out++;
    backlog_refuse(c, call, call->kind->timeout);
}
