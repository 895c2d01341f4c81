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

/* Stores the principal in the session. If that changes the samples, the matches become stale. */
static void remember_principal(struct member_session *session,
                               struct principal *principal,
                               struct span regex)
{
    struct group_runtime *runtime = session->runtime;
    struct consumer_session *consumer = session->consumer;
    if (consumer->principal == NULL || !is_same(consumer->principal, principal)) {
        const struct job_pattern *last = job_pattern_of(runtime->consumer->patterns, regex);
        session_forget_principal(session);
        consumer->principal = principal_hold(principal);
        if (last == NULL || !last->has_member) {
            runtime->sample_changes++; /* no member is a sample for this regex yet */
        }
    }

    const struct principal_delegate *delegate = principal->delegate;
    if (delegate != NULL && delegate->version != consumer->delegate_version) {
        consumer->delegate_version = delegate->version;
        if (consumer->is_sample) {
            runtime->sample_changes++;
        }
    }
}

bool regex_acl_on_heartbeat(struct coordinator *c, struct request *req, const struct member *member)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    struct span regex = member->consumer->subscription->regex;
    if (span_is_null(regex)) {
        return false;
    }
    if (!is_enabled(c) || req->principal == NULL) {
        return false;
    }

    struct group_runtime *runtime = runtime_of(c, state_group(c->state, request->group_id));
    remember_principal(session_of(runtime, member), req->principal, regex);

    const struct consumer_runtime *cg = runtime->consumer;
    bool is_job_pending = cg->patterns_job != 0 || deadline_is_set(&cg->patterns_due);
    if (!is_job_pending && regex_acl_is_stale(c, runtime, cg->patterns)) {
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
    if (slot == NULL || slot->runtime == NULL) {
        return NULL;
    }
    struct member_session *session = session_find(slot->runtime, member_id);
    if (session == NULL || session->consumer == NULL) {
        return NULL;
    }
    const struct member *member = session_member(session);
    if (member == NULL || member->consumer == NULL) {
        return NULL;
    }
    return session;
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
    /* With this member as a sample, the next job removes the topic from the matches. */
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
    if (!is_enabled(c)) {
        return false;
    }
    if (job == NULL) {
        return true;
    }
    return job->access_version != access_version(&c->access) ||
           job->sample_changes != runtime->sample_changes;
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

/* The job's entry for the regex of the session's member. NULL: the member cannot be a sample. */
static struct job_pattern *pattern_of(const struct job *job, const struct member_session *session)
{
    if (session->consumer->principal == NULL) {
        return NULL;
    }
    const struct member *member = session_member(session);
    if (member == NULL) {
        return NULL;
    }
    return job_pattern_of(job, member->consumer->subscription->regex);
}

/* Adds the existing samples or, if not [are_samples], picks one for each regex without any. */
static void add_members(struct group_runtime *runtime, struct job *job, bool are_samples)
{
    struct member_session *session;
    TAILQ_FOREACH (session, &runtime->sessions, link) {
        struct consumer_session *consumer = session->consumer;
        if (consumer == NULL || consumer->is_sample != are_samples) {
            continue;
        }
        struct job_pattern *pattern = pattern_of(job, session);
        if (pattern == NULL) {
            continue;
        }
        if (are_samples || !pattern->has_member) {
            consumer->is_sample = true;
            pattern->has_member = true;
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
    add_members(runtime, job, /*are_samples=*/true);
    add_members(runtime, job, /*are_samples=*/false);

    /* A new regex has no member yet, so the request that waits for it provides the sample. */
    for (struct request *req = runtime->consumer->for_target.first; req != NULL; req = req->next) {
        if (req->api_key != API_ConsumerGroupHeartbeat || req->principal == NULL) {
            continue;
        }
        const struct consumer_group_heartbeat_request *request = req->body;
        struct job_pattern *pattern = job_pattern_of(job, request->subscribed_topic_regex);
        if (pattern != NULL && pattern->samples_count == 0) {
            add_sample(pattern, req->principal);
        }
    }
}

static bool is_matched(const struct group *group, struct span regex, uint64_t id)
{
    const struct consumer_pattern *stored = consumer_pattern(group, regex);
    return stored != NULL && ids_find(stored->topics, stored->topics_count, id) >= 0;
}

/* Whether all samples may describe the topic. */
static bool passes(struct coordinator *c,
                   const struct group *group,
                   const struct job_pattern *pattern,
                   uint64_t id)
{
    const struct topic *topic = state_topic_by_id(c->state, id);
    bool is_allowed = topic != NULL;
    for (int32_t i = 0; i < pattern->samples_count && is_allowed; i++) {
        enum access_decision decision = may_describe(c, pattern->samples[i], topic);
        if (decision == ACCESS_UNDECIDED) {
            /* While Kafka's decision is missing, a topic is neither added nor removed. */
            is_allowed = is_matched(group, pattern->text, id);
        } else {
            is_allowed = decision == ACCESS_ALLOWED;
        }
        c->runtime.named += ACCESS_STEPS;
    }
    return is_allowed;
}

bool regex_acl_filter(struct coordinator *c, struct group_runtime *runtime, struct job *job)
{
    if (!job->is_acl_filtered) {
        return true;
    }

    for (; job->filtered < job->patterns_count; job->filtered++) {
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
