#include "server/core/consumer/consumer_reply.h"

#include "rpc/errors.h"
#include "rpc/schema.h"
#include "rpc/uuid.h"
#include "server/core/call/audit.h"
#include "server/core/call/confirm.h"
#include "server/core/call/reply.h"
#include "server/core/calls.h"
#include "server/core/consumer/applicant.h"
#include "server/core/consumer/consumer_live.h"
#include "server/core/consumer/consumer_report.h"
#include "server/core/consumer/screen.h"

enum { COPIED_AT_ONCE = 1024 }; /* runs */

/* ---- Partitions ---- */

/* An answer that lists a share: consumer_reply_share(). */
struct telling {
    struct consumer_group_heartbeat_response *response;
    struct consumer_reply_share share;
    bool is_screened;
};

/* NULL: the answer leaves the topic out. */
static const struct topic *told_topic(struct coordinator *c,
                                      const struct call *call,
                                      const struct telling *telling,
                                      uint64_t id,
                                      size_t *place)
{
    pace_steps(call->pace, telling->is_screened ? ACCESS_STEPS : 1);
    const struct topic *topic = state_topic_in_order(c->state, id, place);
    bool is_hidden = topic != NULL && telling->is_screened &&
                     screen_hides(c, call, telling->response->member_id, topic);
    return is_hidden ? NULL : topic;
}

/* How many runs from [at] on are of one topic, and how many partitions they have. */
static int32_t same_topic(struct held_runs owned, int32_t at, int32_t *partitions)
{
    int32_t n = 0;
    *partitions = 0;
    while (at + n < owned.count && owned.at[at + n].topic == owned.at[at].topic) {
        *partitions += owned.at[at + n].count;
        n++;
    }
    return n;
}

static int32_t count_topics(struct held_runs owned, struct pace *pace)
{
    int32_t topics = 0;
    for (; owned.count > 0; held_runs_next_topic(&owned)) {
        topics++;
        pace_steps(pace, 1);
    }
    return topics;
}

static void fill_topic(struct call *call,
                       struct consumer_group_heartbeat_response_topic *out,
                       const struct held_run *runs,
                       int32_t count,
                       int32_t partitions)
{
    out->partitions = arena_alloc(call->arena, (size_t)partitions * sizeof *out->partitions);
    for (int32_t i = 0; i < count; i++) {
        for (int32_t k = 0; k < runs[i].count; k++) {
            out->partitions[out->partitions_count++] = runs[i].first + k;
        }
        pace_step(call->pace, (size_t)runs[i].count * sizeof *out->partitions);
    }
}

/* The ownership epoch of each partition: R15 (ownership epochs). */
static void fill_owner_epochs(struct coordinator *c,
                              struct call *call,
                              const struct telling *telling)
{
    struct consumer_group_heartbeat_response *response = telling->response;
    struct held_runs owned = telling->share.owned;
    int32_t most = telling->share.partitions;
    size_t place = 0;
    response->owner_epochs =
        reply_elements(call, consumer_group_heartbeat_response_owner_epoch_schema(), most);
    for (int32_t i = 0; i < owned.count; i++) {
        const struct topic *topic = told_topic(c, call, telling, owned.at[i].topic, &place);
        for (int32_t k = 0; topic != NULL && k < owned.at[i].count; k++) {
            response->owner_epochs[response->owner_epochs_count++] =
                (struct consumer_group_heartbeat_response_owner_epoch){
                    .topic_id = topic->uuid,
                    .partition = owned.at[i].first + k,
                    .owner_epoch = (int64_t)owned.at[i].position,
                };
        }
        pace_steps(call->pace, owned.at[i].count);
    }
}

static void fill_assignment(struct coordinator *c, struct call *call, const struct telling *telling)
{
    struct held_runs owned = telling->share.owned;
    struct consumer_group_heartbeat_response_assignment *assignment =
        reply_elements(call, consumer_group_heartbeat_response_assignment_schema(), 1);
    int32_t partitions;
    size_t place = 0;
    telling->response->assignment = assignment;
    assignment->topic_partitions = reply_elements(
        call, consumer_group_heartbeat_response_topic_schema(), count_topics(owned, call->pace));
    for (int32_t at = 0; at < owned.count;) {
        int32_t n = same_topic(owned, at, &partitions);
        const struct topic *topic = told_topic(c, call, telling, owned.at[at].topic, &place);
        if (topic != NULL) {
            struct consumer_group_heartbeat_response_topic *out =
                &assignment->topic_partitions[assignment->topic_partitions_count++];
            out->topic_id = topic->uuid;
            fill_topic(call, out, owned.at + at, n, partitions);
        }
        at += n;
    }
}

static const void *tell(struct coordinator *c, struct call *call)
{
    const struct consumer_group_heartbeat_request *request = call->request;
    struct telling *telling = (struct telling *)(uintptr_t)call->response;
    if (!consumer_reply_fetch(c, call, &telling->share)) {
        return consumer_group_heartbeat_error(call, KAFKA_COORDINATOR_NOT_AVAILABLE);
    }
    fill_assignment(c, call, telling);
    if (request->include_owner_epochs) {
        fill_owner_epochs(c, call, telling);
    }
    return telling->response;
}

void consumer_reply_share(struct coordinator *c,
                          struct call *call,
                          struct span group,
                          const struct member *member,
                          struct consumer_reply_share *share,
                          call_maker *make)
{
    struct held_runs owned = consumer_owned(member);
    share->partitions = (int32_t)held_runs_partitions(owned);
    if (owned.count > LIMIT_CHEAP_STEPS) {
        *share = (struct consumer_reply_share){{.count = owned.count},
                                               share->partitions,
                                               state_group(c->state, group)->facts->id,
                                               member->id,
                                               member->consumer->holding->hash};
        reply_make(c, call, make);
    } else if (share->partitions > LIMIT_CHEAP_STEPS) {
        struct held_run *copy = arena_alloc_raw(call->arena, (size_t)owned.count * sizeof *copy);
        share->owned = (struct held_runs){.at = copy, .count = owned.count};
        held_runs_copy(&owned, owned.count, copy);
        reply_make(c, call, make);
    } else {
        share->owned = held_runs_flat(owned, call->arena);
        reply_send(c, call, make(c, call));
    }
}

bool consumer_reply_fetch(struct coordinator *c,
                          struct call *call,
                          struct consumer_reply_share *share)
{
    int32_t count = share->owned.count;
    if (share->owned.at != NULL || count == 0) {
        return true;
    }
    struct held_run *copy = arena_alloc_raw(call->arena, (size_t)count * sizeof *copy);
    for (int32_t at = 0; at < count; at += COPIED_AT_ONCE) {
        const struct group_slot *slot = state_group_by_id(c->state, share->group);
        const struct member *member =
            slot == NULL ? NULL : group_member_by_id(slot->facts, share->member);
        const struct consumer_holding *holding =
            member == NULL || member->consumer == NULL ? NULL : member->consumer->holding;
        if (holding == NULL || holding->hash != share->hash) {
            return false;
        }
        int32_t some = count - at < COPIED_AT_ONCE ? count - at : COPIED_AT_ONCE;
        struct held_runs rest = held_runs_from(consumer_owned(member), at);
        held_runs_copy(&rest, some, copy + at);
        pace_step(call->pace, (size_t)some * sizeof *copy);
    }
    share->owned.at = copy;
    return true;
}

/* Whether the client says in this very call that it has exactly what the member owns. To compare
 * very many runs would cost more than it saves. */
static bool is_known(struct coordinator *c, struct call *call, const struct member *member)
{
    const struct consumer_group_heartbeat_request *request = call->request;
    struct held_runs held = consumer_owned(member);
    if (request->topic_partitions_count < 0 || held.count > LIMIT_CHEAP_STEPS ||
        (request->topic_partitions_count == 0 && held.count > 0)) {
        return false;
    }
    struct run_set owned = run_set_of_held(call->arena, held);
    struct run_set reported = consumer_report_of(c, call);
    return run_set_is_within(&owned, &reported) && run_set_is_within(&reported, &owned);
}

/* ---- Answers ---- */

static struct consumer_group_heartbeat_response *new_response(struct call *call)
{
    return reply_new(call, consumer_group_heartbeat_response_schema());
}

void consumer_reply(struct coordinator *c,
                    struct call *call,
                    const struct member *member,
                    bool has_assignment)
{
    if (has_assignment && confirm_is_due(c) && !is_known(c, call, member) &&
        confirm_facts(c, call)) {
        return;
    }
    struct consumer_group_heartbeat_response *response = new_response(call);
    response->member_id = MEMBER_ID(member);
    response->member_epoch = member->consumer->epoch;
    response->heartbeat_interval_ms = c->limits.consumer_heartbeat_interval_ms;
    bool is_screened = screen_hear(c, call, member);
    c->counters.heartbeats++;
    if (has_assignment) {
        struct telling *telling = arena_alloc_raw(call->arena, sizeof *telling);
        *telling = (struct telling){.response = response, .is_screened = is_screened};
        response->member_id = member_id_copy(member, call->arena);
        call->response = telling;
        consumer_reply_share(c, call, applicant_of(call).group_id, member, &telling->share, tell);
    } else {
        reply_send(c, call, response);
    }
}

void consumer_reply_left(struct coordinator *c, struct call *call)
{
    const struct consumer_group_heartbeat_request *request = call->request;
    struct consumer_group_heartbeat_response *response = new_response(call);
    response->member_id = request->member_id;
    response->member_epoch = request->member_epoch;
    reply_send(c, call, response);
}

/* ---- Errors ---- */

static void delete_created_group(struct coordinator *c, const struct call *call)
{
    struct applicant applicant = applicant_of(call);
    const struct group_slot *slot = state_group(c->state, applicant.group_id);
    if ((call->done & (STEP_CREATED | STEP_JOINED)) != STEP_CREATED || slot == NULL) {
        return;
    }
    struct audit *audit = audit_new(c, call, NULL);
    struct record_group_deleted record = {.group = slot->facts->id, .only_without_offsets = true};
    audit->counter = &c->counters.groups_deleted;
    audit_add(audit, 0, RECORD_GROUP_DELETED, &record, "group_deleted group=%s reason=join_refused",
              effect_text(&c->effects, applicant.group_id));
    audit_propose_items(c, audit, NULL, NULL);
}

/* Logs what a client's user has to mend. Other errors belong to the life of a group, and limits
 * have a line of their own. */
static void log_error(struct coordinator *c,
                      const struct call *call,
                      int16_t error,
                      struct span text)
{
    struct applicant applicant = applicant_of(call);
    bool is_limit = error == KAFKA_GROUP_MAX_SIZE_REACHED || error == KAFKA_POLICY_VIOLATION;
    if (span_is_null(text) || reply_sends_away(error) || is_limit) {
        return;
    }
    effects_log(
        &c->effects, EFFECT_WARN,
        "heartbeat_refused group=%s member=%s client_id=%s host=%s error=%s reason=%s",
        effect_text(&c->effects, applicant.group_id), effect_text(&c->effects, applicant.member_id),
        effect_text(&c->effects, call->client_id), effect_text(&c->effects, call->client_host),
        kafka_error_name(error), effect_text(&c->effects, text));
}

void consumer_reply_error(struct coordinator *c, struct call *call, int16_t error, struct span text)
{
    if (confirm_first(c, call, error)) {
        return;
    }
    log_error(c, call, error, text);
    delete_created_group(c, call);
    reply_send(c, call, applicant_of(call).refusal(call, error, text));
}
