#include "server/core/group/consumer/subscription/regex_acl.h"

#include "rpc/kafka/api.h"
#include "rpc/kafka/schema.h"
#include "server/core/containers/ids.h"
#include "server/core/group/consumer/consumer_runtime.h"

static bool is_same(const struct principal *a, const struct principal *b)
{
    if (a->is_relayed) {
        return a == b; /* each connection has its own decisions */
    }
    return span_equal(a->name, b->name) && memcmp(a->address, b->address, sizeof a->address) == 0;
}

static bool is_enabled(const struct coordinator *c)
{
    return access_is_on(&c->access) || c->access.has_relayed_logins;
}

static enum access_decision may_describe(const struct coordinator *c,
                                         struct principal *principal,
                                         const struct topic *topic)
{
    return access_decide(&c->access, principal, ACL_DESCRIBE, ACL_TOPIC, topic->name);
}

/* ---- Heartbeats ---- */

bool regex_acl_on_heartbeat(struct coordinator *c, struct request *req, const struct member *member)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    if (span_is_null(member->consumer->subscription->regex) || !is_enabled(c) ||
        req->principal == NULL) {
        return false;
    }
    struct group_runtime *runtime = runtime_of(c, state_group(c->state, request->group_id));
    struct member_session *session = session_of(runtime, member);
    const struct consumer_runtime *cg = runtime->consumer;
    if (session->consumer->principal == NULL ||
        !is_same(session->consumer->principal, req->principal)) {
        const struct job_pattern *last =
            job_pattern_of(cg->patterns, member->consumer->subscription->regex);
        session_forget_principal(session);
        session->consumer->principal = principal_hold(req->principal);
        if (last == NULL || !last->has_member) {
            runtime->sample_changes++;
        }
    }
    const struct principal_delegate *delegate = req->principal->delegate;
    if (delegate != NULL && delegate->version != session->consumer->delegate_version) {
        session->consumer->delegate_version = delegate->version;
        if (session->consumer->is_sample) {
            runtime->sample_changes++;
        }
    }
    if (cg->patterns_job == 0 && !deadline_is_set(&cg->patterns_due) &&
        regex_acl_is_stale(c, runtime, cg->patterns)) {
        runtime_mark_dirty(c, runtime);
    }
    return true;
}

/* NULL if the member is gone or this node is no longer the leader. */
static struct member_session *find_session(struct coordinator *c,
                                           const struct request *req,
                                           struct span member_id)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    const struct group_slot *slot = state_group(c->state, request->group_id);
    bool has_runtime = slot != NULL && slot->runtime != NULL;
    struct member_session *session = has_runtime ? session_find(slot->runtime, member_id) : NULL;
    const struct member *member = session == NULL ? NULL : session_member(session);
    return member != NULL && member->consumer != NULL && session->consumer != NULL ? session : NULL;
}

bool regex_acl_hides(struct coordinator *c,
                     const struct request *req,
                     struct span member_id,
                     const struct topic *topic)
{
    if (may_describe(c, req->principal, topic) != ACCESS_DENIED) {
        return false;
    }
    struct member_session *session = find_session(c, req, member_id);
    if (session != NULL && consumer_subscribes_by_name(session_member(session), topic->name)) {
        return false;
    }
    if (session != NULL && !session->consumer->is_sample) {
        session->consumer->is_sample = true;
        session->runtime->sample_changes++;
        runtime_mark_dirty(c, session->runtime);
    }
    return true;
}

/* ---- Jobs ---- */

bool regex_acl_is_stale(const struct coordinator *c,
                        const struct group_runtime *runtime,
                        const struct job *job)
{
    return is_enabled(c) && (job == NULL || job->access_version != access_version(&c->access) ||
                             job->sample_changes != runtime->sample_changes);
}

static void add_sample(struct job_pattern *pattern, struct principal *principal)
{
    for (int32_t i = 0; i < pattern->samples_count; i++) {
        if (is_same(pattern->samples[i], principal)) {
            return;
        }
    }
    if (pattern->samples_count < LIMIT_SAMPLE_PRINCIPALS) {
        pattern->samples[pattern->samples_count++] = principal_hold(principal);
    }
}

/* Adds the existing samples or, if not [are_samples], picks one for each regex without any. */
static void add_members(struct group_runtime *runtime, struct job *job, bool are_samples)
{
    struct member_session *session;
    TAILQ_FOREACH (session, &runtime->sessions, link) {
        struct consumer_session *consumer = session->consumer;
        if (consumer == NULL || consumer->principal == NULL || consumer->is_sample != are_samples) {
            continue;
        }
        const struct member *member = session_member(session);
        struct job_pattern *pattern =
            member == NULL ? NULL : job_pattern_of(job, member->consumer->subscription->regex);
        if (pattern != NULL && (are_samples || !pattern->has_member)) {
            consumer->is_sample = pattern->has_member = true;
            add_sample(pattern, consumer->principal);
        }
    }
}

void regex_acl_prepare(struct coordinator *c, struct group_runtime *runtime, struct job *job)
{
    if (!is_enabled(c)) {
        return;
    }
    job->is_acl_filtered = true;
    job->access_version = access_version(&c->access);
    job->sample_changes = runtime->sample_changes;
    add_members(runtime, job, true);
    add_members(runtime, job, false);
    for (struct request *req = runtime->consumer->for_target.first; req != NULL; req = req->next) {
        const struct consumer_group_heartbeat_request *request = req->body;
        struct job_pattern *pattern = req->api_key == API_ConsumerGroupHeartbeat
                                          ? job_pattern_of(job, request->subscribed_topic_regex)
                                          : NULL;
        if (pattern != NULL && pattern->samples_count == 0 && req->principal != NULL) {
            add_sample(pattern, req->principal);
        }
    }
}

static bool is_matched(const struct group *group, struct span regex, uint64_t id)
{
    const struct consumer_pattern *stored = consumer_pattern(group, regex);
    return stored != NULL && ids_find(stored->topics, stored->topics_count, id) >= 0;
}

/* While Kafka's decision is missing, a topic is neither added nor removed. */
static bool passes(struct coordinator *c,
                   const struct group *group,
                   const struct job_pattern *pattern,
                   uint64_t id)
{
    const struct topic *topic = state_topic_by_id(c->state, id);
    bool is_allowed = topic != NULL;
    for (int32_t i = 0; i < pattern->samples_count && is_allowed; i++) {
        enum access_decision decision = may_describe(c, pattern->samples[i], topic);
        is_allowed = decision == ACCESS_UNDECIDED ? is_matched(group, pattern->text, id)
                                                  : decision == ACCESS_ALLOWED;
        c->runtime.named += ACCESS_STEPS;
    }
    return is_allowed;
}

bool regex_acl_filter(struct coordinator *c, struct group_runtime *runtime, struct job *job)
{
    for (; job->is_acl_filtered && job->filtered < job->patterns_count; job->filtered++) {
        struct job_pattern *pattern = &job->patterns[job->filtered];
        while (pattern->samples_count > 0 && pattern->filtered < pattern->topics_count) {
            if (c->runtime.named >= LIMIT_SCAN_BATCH) {
                deadline_set(&c->deadlines, &runtime->consumer->resume, c->now_ms + 1);
                return false;
            }
            uint64_t id = pattern->topics[pattern->filtered++];
            pattern->topics[pattern->kept] = id;
            if (passes(c, runtime->slot->committed, pattern, id)) {
                pattern->kept++;
            }
        }
        pattern->topics_count = pattern->kept;
    }
    return true;
}
