#include "server/core/group/runtime/rebalance_cause.h"

void rebalance_cause_set(struct group_runtime *runtime,
                         enum rebalance_cause cause,
                         struct span member_id,
                         struct span client_id)
{
    if (runtime->cause != CAUSE_NONE) {
        return;
    }
    runtime->cause = cause;
    runtime->cause_member.len = 0;
    runtime->cause_client.len = 0;
    buf_append(&runtime->cause_member, member_id.data, member_id.len);
    buf_append(&runtime->cause_client, client_id.data, client_id.len);
}

void rebalance_cause_clear(struct group_runtime *runtime)
{
    runtime->cause = CAUSE_NONE;
    buf_close(&runtime->cause_member);
    buf_close(&runtime->cause_client);
    buf_close(&runtime->cause_reason);
}

struct span rebalance_cause_reason(const struct group_runtime *runtime)
{
    if (runtime->cause_reason.len == 0) {
        return SPAN_NULL;
    }
    return buf_span(&runtime->cause_reason);
}

uint64_t rebalance_cause_awaited(const struct group_runtime *runtime)
{
    const struct member_session *at;
    TAILQ_FOREACH (at, &runtime->sessions, link) {
        if (at->kind == SESSION_MEMBER && at->join == NULL) {
            return at->member;
        }
    }
    return runtime->last_rejoined;
}

void rebalance_cause_fill_record(const struct coordinator *c,
                                 const struct group_runtime *runtime,
                                 struct record_generation *record)
{
    record->cause_member = buf_span(&runtime->cause_member);
    record->took_ms =
        runtime->stage == REBALANCE_IDLE ? 0 : (uint64_t)(c->now_ms - runtime->started_ms);
}

void rebalance_cause_log_empty(struct coordinator *c, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    effects_log(&c->effects, EFFECT_INFO, "group_empty group=%s epoch=%d cause=%s member=%s",
                effect_text(&c->effects, group->name), group->generation,
                rebalance_cause_name(runtime->cause),
                effect_text(&c->effects, buf_span(&runtime->cause_member)));
    if (runtime->stage == REBALANCE_IDLE) {
        rebalance_cause_clear(runtime);
    }
}
