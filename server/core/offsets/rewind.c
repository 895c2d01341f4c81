#include "server/core/offsets/rewind.h"

#include <inttypes.h>

#include "server/core/state/consumer/consumer_group.h"

static const char *topic_text(struct coordinator *c, const struct overwrite *overwrite)
{
    return effect_text(&c->effects, state_topic_by_id(c->state, overwrite->topic)->name);
}

static void log_reset(struct coordinator *c, const struct overwrite *overwrite)
{
    effects_log(&c->effects, EFFECT_INFO,
                "offset_reset_backward group=%s topic=%s partition=%d from=%" PRId64 " to=%" PRId64,
                effect_text(&c->effects, overwrite->group->name), topic_text(c, overwrite),
                overwrite->partition, overwrite->old_offset, overwrite->new_offset);
}

static void log_member_rewind(struct coordinator *c,
                              const struct overwrite *overwrite,
                              const char *event,
                              const char *hint)
{
    struct effects *effects = &c->effects;
    const struct member *member = group_member_by_id(overwrite->group, overwrite->member);
    effects_log(effects, EFFECT_WARN,
                "%s group=%s topic=%s partition=%d from=%" PRId64 " to=%" PRId64
                " client_id=%s host=%s advice=\"%s\"",
                event, effect_text(effects, overwrite->group->name), topic_text(c, overwrite),
                overwrite->partition, overwrite->old_offset, overwrite->new_offset,
                effect_text(effects, member->client_id), effect_host(effects, member->client_host),
                hint);
}

/* Returns true only once for each group and log entry. */
static bool take_log_line(struct coordinator *c, const struct group *group)
{
    uint64_t index = state_totals(c->state)->index;
    if (c->rewound_index == index && c->rewound_group == group->id) {
        return false;
    }
    c->rewound_index = index;
    c->rewound_group = group->id;
    return true;
}

/* A Kafka consumer that shares a group with workers commits no cursor. */
static void report_erased_cursor(struct coordinator *c, const struct overwrite *overwrite)
{
    const struct member *member = group_member_by_id(overwrite->group, overwrite->member);
    if (member == NULL || consumer_is_worker(member)) {
        return;
    }
    if (take_log_line(c, overwrite->group)) {
        log_member_rewind(c, overwrite, "cursor_erased",
                          "a Kafka consumer has replaced a worker's cursor; give it another group");
    }
}

/* Unless the policy allows all rewinds, an auto-commit that repeats its start is never stored. */
static const char *rewind_advice(const struct coordinator *c)
{
    if (c->limits.rewind_policy == REWIND_ALLOW) {
        return "if this is unintended, the client may auto-commit, or have retried an "
               "asynchronous commit after a later one; set its enable.auto.commit=false and "
               "commit synchronously, or set the nodes' offsets.rewind.policy=reject";
    }
    return "if this is unintended, the client may have retried an asynchronous commit after a "
           "later "
           "one, as librdkafka does after a failover; commit synchronously, or set the nodes' "
           "offsets.rewind.policy=reject";
}

void rewind_report(struct coordinator *c, const struct overwrite *overwrite)
{
    if (c->role == ROLE_FOLLOWING) {
        return;
    }
    if (overwrite->erases_cursor) {
        report_erased_cursor(c, overwrite);
    }
    if (overwrite->new_offset >= overwrite->old_offset) {
        return;
    }
    c->counters.offsets_rewound++;
    if (!take_log_line(c, overwrite->group)) {
        return;
    }
    if (overwrite->member == 0) {
        log_reset(c, overwrite);
    } else {
        log_member_rewind(c, overwrite, "offset_rewound", rewind_advice(c));
    }
}

void rewind_report_ignored(struct coordinator *c, const struct overwrite *overwrite)
{
    if (c->role == ROLE_FOLLOWING) {
        return;
    }
    c->counters.rewinds_ignored++;

    const struct member *member = group_member_by_id(overwrite->group, overwrite->member);
    struct rejected_commit ignored = {
        .fault = COMMIT_FAULT_LOWER_OFFSET,
        .member = member->id,
        .topic = overwrite->topic,
        .partition = overwrite->partition,
        .offset = overwrite->new_offset,
        .stored_offset = overwrite->old_offset,
    };
    rejected_commits_put(&c->rejected_commits, overwrite->group->id, &ignored, member->client_id,
                         member->client_host, c->now_ms);

    if (take_log_line(c, overwrite->group)) {
        log_member_rewind(c, overwrite, "offset_rewind_ignored",
                          "set the client's enable.auto.commit=false; to rewind on purpose, use "
                          "rosterctl group seek");
    }
}
