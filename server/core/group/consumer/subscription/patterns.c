#include "server/core/group/consumer/subscription/patterns.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/member/consumer_response.h"
#include "server/core/group/consumer/subscription/regex_acl.h"
#include "server/core/group/consumer/subscription/topic_changes.h"
#include "server/core/group/consumer/subscription/topic_names.h"
#include "server/core/group/consumer/target/job.h"
#include "server/core/group/consumer/wait.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/request/state_quota.h"

/* Retry intervals for topic_names_acquire(). Thousands of groups may wait for their account's slow
 * jobs, so those retry less often. */
enum { COPY_WAIT_MS = 5, JOBS_WAIT_MS = 100 };

/* ---- Starting a job ---- */

static bool is_new_pattern(const struct group *group, const struct request *req)
{
    if (req->api_key != API_ConsumerGroupHeartbeat) {
        return false; /* it is a JoinGroup that waits for a target */
    }
    const struct consumer_group_heartbeat_request *request = req->body;
    struct span regex = request->subscribed_topic_regex;
    if (req->api_version < 1 || regex.len == 0) {
        return false;
    }
    return (req->done & STEP_PATTERN_SEEN) == 0 && consumer_pattern(group, regex) == NULL;
}

/* Whether the regex was matched against the present topics. [last] is the last result, or NULL. */
static bool is_up_to_date(const struct coordinator *c,
                          const struct job *last,
                          const struct consumer_pattern *pattern)
{
    uint64_t version = state_totals(c->state)->topics_version;
    if (last != NULL && last->topics_version == version) {
        return job_pattern_of(last, pattern->regex) != NULL;
    }
    return pattern->is_resolved && pattern->topics_version == version;
}

/* The list of delayed requests, or NULL if none of them has a new regex. */
static const struct request *waiting_requests(const struct consumer_runtime *cg)
{
    return cg->has_new_pattern ? cg->for_target.first : NULL;
}

/* Whether a regex of the group or of a delayed request needs matching. */
static bool needs_job(const struct coordinator *c, const struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    const struct consumer_runtime *cg = runtime->consumer;
    if (group->consumer->patterns_count > 0 && regex_acl_is_stale(c, runtime, cg->patterns)) {
        return true;
    }

    for (int32_t i = 0; i < group->consumer->patterns_count; i++) {
        if (!is_up_to_date(c, cg->patterns, &group->consumer->patterns[i])) {
            return true;
        }
    }

    for (const struct request *req = waiting_requests(cg); req != NULL; req = req->next) {
        if (is_new_pattern(group, req)) {
            return true;
        }
    }
    return false;
}

/* Adds all regexes of the group, and as many new ones as the limit allows. */
static void add_patterns(const struct group_runtime *runtime, struct job *job)
{
    const struct group *group = runtime->slot->committed;
    const struct consumer_runtime *cg = runtime->consumer;
    for (int32_t i = 0; i < group->consumer->patterns_count; i++) {
        job_add_pattern(job, group->consumer->patterns[i].regex);
    }
    for (const struct request *req = waiting_requests(cg); req != NULL; req = req->next) {
        if (is_new_pattern(group, req) && job->patterns_count < LIMIT_PATTERNS) {
            const struct consumer_group_heartbeat_request *request = req->body;
            job_add_pattern(job, request->subscribed_topic_regex);
        }
    }
}

static void submit(struct coordinator *c, struct consumer_runtime *cg, struct job *job)
{
    job->number = ++c->next_job;
    job->term = c->term;
    cg->patterns_job = job->number;
    effects_compute(&c->effects, job);
}

void patterns_start_if_due(struct coordinator *c, struct group_runtime *runtime)
{
    struct consumer_runtime *cg = runtime->consumer;
    /* The last result must be filtered completely before another one may replace it. */
    if (cg->patterns != NULL) {
        if (!regex_acl_filter(c, runtime, cg->patterns)) {
            return;
        }
    }
    if (cg->patterns_job != 0 || !needs_job(c, runtime)) {
        cg->names_version = 0;
        return;
    }

    int64_t due_ms =
        cg->patterns_ms == INT64_MIN ? c->now_ms : cg->patterns_ms + LIMIT_PATTERNS_INTERVAL_MS;
    if (due_ms > c->now_ms) {
        deadline_set(&c->deadlines, &cg->patterns_due, due_ms);
        return;
    }
    if (cg->names_version == 0) { /* ignore later changes, or the job could starve */
        cg->names_version = state_totals(c->state)->topics_version;
    }

    uint64_t account = runtime->slot->committed->account;
    struct topic_names *topic_names = topic_names_acquire(c, account, cg->names_version);
    if (topic_names == NULL) {
        int64_t wait_ms = topic_names_in_use(c, account) ? JOBS_WAIT_MS : COPY_WAIT_MS;
        deadline_set(&c->deadlines, &cg->patterns_due, c->now_ms + wait_ms);
        return;
    }

    cg->names_version = 0;
    struct job *job = job_new_patterns(c->state, runtime->slot->committed, topic_names);
    add_patterns(runtime, job);
    regex_acl_prepare(c, runtime, job);
    submit(c, cg, job);
}

/* ---- Results ---- */

/* Wakes the requests with a valid regex, and rejects the others. */
static void wake_requests(struct coordinator *c, struct group_runtime *runtime)
{
    struct consumer_runtime *cg = runtime->consumer;
    for (size_t n = cg->for_target.count; n > 0; n--) {
        struct request *req = request_list_pop(&cg->for_target);
        const struct consumer_group_heartbeat_request *request = req->body;
        if (!is_new_pattern(runtime->slot->committed, req)) {
            request_list_push(&cg->for_target, req); /* it waits for a target */
            continue;
        }

        const struct job_pattern *pattern =
            job_pattern_of(cg->patterns, request->subscribed_topic_regex);
        if (pattern == NULL) {
            request_list_push(&cg->for_target, req); /* it waits for the next job */
            cg->has_new_pattern = true;
        } else if (pattern->is_valid) {
            req->done |= STEP_PATTERN_SEEN;
            wait_wake(c, runtime, req);
        } else {
            consumer_respond_error(c, req, KAFKA_INVALID_REGULAR_EXPRESSION,
                                   arena_copy(req->arena, pattern->message));
        }
    }
}

void patterns_computed(struct coordinator *c, struct group_runtime *runtime, struct job *job)
{
    struct consumer_runtime *cg = runtime->consumer;
    job_free(cg->patterns);
    cg->patterns = job;
    topic_names_release(job->topic_names, job->account);
    job->topic_names = NULL;
    cg->patterns_job = 0;
    cg->patterns_ms = c->now_ms;
    cg->has_new_pattern = false;
    wake_requests(c, runtime);
}

/* The records of all patterns fit into one entry. An id takes ten bytes at most. */
static_assert(LIMIT_PATTERNS * LIMIT_REGEX_BYTES + LIMIT_PATTERN_TOPICS * 10 < LIMIT_PROPOSAL_BYTES,
              "a record of matches fits into one entry");

/* Encodes the matches from the first difference on. New topics have the highest ids, so this is
 * short even if the regex matches all topics. Returns false if nothing has changed. */
static bool compare(const struct consumer_pattern *pattern,
                    const struct job_pattern *found,
                    struct record_pattern *out)
{
    int32_t both = min(pattern->topics_count, found->topics_count);
    int32_t at = 0;
    while (at < both && pattern->topics[at] == found->topics[at]) {
        at++;
    }

    int32_t left = found->topics_count - at;
    bool is_same = left == 0 && at == pattern->topics_count;
    if (pattern->is_resolved && is_same) {
        return false;
    }

    /* The record replaces the matches whose ids are in [from, to). A bound of 0 is open. */
    *out = (struct record_pattern){
        .regex = pattern->regex,
        .topics = found->topics + at,
        .topics_count = min(left, LIMIT_PATTERN_TOPICS),
    };
    if (at > 0) {
        out->from = found->topics[at - 1] + 1;
    }
    if (left > LIMIT_PATTERN_TOPICS) {
        out->to = found->topics[at + LIMIT_PATTERN_TOPICS];
    }
    return true;
}

/* Whether the result must be compared with the stored matches. */
static bool may_have_changed(const struct job *job,
                             const struct consumer_pattern *pattern,
                             const struct job_pattern *found)
{
    if (found == NULL) {
        return false;
    }
    /* Without a sample principal, as after a failover, the filtered result is empty. Storing it
     * would revoke all of the pattern's partitions. */
    if (job->is_acl_filtered && found->samples_count == 0) {
        return false;
    }
    if (!pattern->is_resolved) {
        return true;
    }

    /* A valid regex becomes invalid only if matching has become too expensive. It then keeps its
     * old matches. */
    if (!found->is_valid) {
        return false;
    }
    bool has_other_input = pattern->topics_version != job->topics_version || job->is_acl_filtered;
    return has_other_input && !found->is_settled;
}

/* The result exceeds the state quota. Keep the old matches and retry later. */
static void postpone(struct coordinator *c, struct group_runtime *runtime)
{
    struct consumer_runtime *cg = runtime->consumer;
    job_free(cg->patterns);
    cg->patterns = NULL;
    cg->patterns_ms = c->now_ms + LIMIT_FULL_RETRY_MS;
    patterns_start_if_due(c, runtime);
}

bool patterns_propose(struct coordinator *c, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    const struct job *job = runtime->consumer->patterns;
    if (job->is_acl_filtered && job->filtered < job->patterns_count) {
        return false;
    }

    struct record_consumer_patterns record = {.topics_version = job->topics_version};
    bool bumps_epoch = false;
    bool is_done = true;
    int64_t compared = 0; /* matches, old and new; this bounds the work of one call */
    int64_t more = 0;     /* the growth in state size */
    size_t count = (size_t)group->consumer->patterns_count;
    record.patterns = arena_alloc(&c->effects.arena, count * sizeof *record.patterns);
    for (size_t i = 0; i < count; i++) {
        const struct consumer_pattern *pattern = &group->consumer->patterns[i];
        struct job_pattern *found = job_pattern_of(job, pattern->regex);
        if (!may_have_changed(job, pattern, found)) {
            continue;
        }
        int64_t topics = (int64_t)pattern->topics_count + found->topics_count;
        /* The first regex is compared whatever its size, so that each call makes progress. */
        if (compared > 0 && compared + topics > LIMIT_PATTERN_TOPICS) {
            is_done = false;
            deadline_set(&c->deadlines, &runtime->consumer->resume, c->now_ms);
            break;
        }
        compared += topics;
        struct record_pattern *out = &record.patterns[record.patterns_count];
        if (compare(pattern, found, out)) {
            /* A regex that is merely resolved, and matches nothing, needs no new target. */
            if (found->topics_count > 0 || pattern->topics_count > 0) {
                bumps_epoch = true;
            }
            record.patterns_count++;
            more += (int64_t)(found->topics_count - pattern->topics_count) * STATE_SIZE_NAME;
        } else {
            found->is_settled = true;
        }
    }

    struct request_error failure =
        state_quota_reserve(c, NULL, STATE_QUOTA_ASSIGNMENTS, group->name, more);
    if (failure.error != KAFKA_NONE) {
        postpone(c, runtime);
        return true;
    }
    if (record.patterns_count > 0) {
        struct proposal *proposal = topic_changes_propose(c, runtime, &record, bumps_epoch);
        state_quota_force_reserve(c, &proposal->reserved, more);
    }
    return is_done;
}
