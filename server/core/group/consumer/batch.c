#include "server/core/group/consumer/batch.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/errors.h"
#include "server/core/containers/key_hash.h"
#include "server/core/containers/names.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/member/consumer_response.h"
#include "server/core/group/consumer/member/consumer_session.h"
#include "server/core/group/consumer/member/long_poll.h"
#include "server/core/group/consumer/wait.h"
#include "server/core/group/runtime/join_request.h"
#include "server/core/group/runtime/member_principal.h"
#include "server/core/group/runtime/pending_leaves.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/rebalance_limiter.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/request/change_set.h"
#include "server/core/request/response.h"
#include "server/core/request/state_quota.h"
#include "server/core/state/group/group_policy.h"

/* A request fails after its records were applied without effect this many times. */
enum { ATTEMPTS_MAX = 8 };
/* Applying a drain copies the group's policy. So many rules fill a batch like one request. */
enum { RULES_PER_REQUEST = 256 };
/* The same for a join, which may copy the group's grants and starts. */
enum { RANGES_PER_REQUEST = 4096 };

/* Reserves the ids of a member that joins in this batch against concurrent joins. */
struct batch_claim {
    struct batch_claim *next;
    struct member_session *replaced; /* the static member that it replaces, or NULL */
    struct principal *principal;     /* counted reference, or NULL */
    uint64_t key;                    /* key_hash() of the member id */
    size_t member_id_len;
    size_t instance_id_len; /* 0: it has none */
    uint8_t text[];         /* both ids, concatenated */
};

/* ---- Adding records ---- */

bool batch_is_open(const struct group_runtime *runtime)
{
    const struct consumer_runtime *cg = runtime->consumer;
    bool has_room =
        cg->batch.requests < LIMIT_BATCH_REQUESTS && cg->batch.records.len < LIMIT_BATCH_BYTES;
    return runtime->pending_writes == 0 && has_room;
}

bool batch_may_bump_epoch(const struct group_runtime *runtime)
{
    return batch_is_open(runtime) && !batch_is_epoch_locked(runtime);
}

bool batch_is_epoch_locked(const struct group_runtime *runtime)
{
    return runtime->consumer->target_job != 0 || runtime->consumer->scan.locks_epoch;
}

/* A record is computed from the member's committed state. A second one in the same batch would not
 * know of the first, and overwrite its effect. */
bool batch_has_session(const struct group_runtime *runtime, const struct member_session *session)
{
    return session->consumer->batch == runtime->consumer->batch.number;
}

/* The committed epoch does not change while a batch is collected, so all its records name the same
 * next epoch, and cost one target together. */
int32_t batch_next_epoch(const struct group_runtime *runtime)
{
    return runtime_next_generation(runtime);
}

int32_t batch_epoch(const struct group_runtime *runtime)
{
    bool bumps_epoch = runtime->consumer->batch.cause != CAUSE_NONE;
    return bumps_epoch ? batch_next_epoch(runtime) : runtime->slot->committed->generation;
}

static void reject_full(struct coordinator *c,
                        struct request *req,
                        const struct record_consumer_member *record,
                        struct span text)
{
    if (record->is_classic) {
        response_send_error(c, req, KAFKA_GROUP_MAX_SIZE_REACHED);
    } else {
        consumer_respond_error(c, req, KAFKA_GROUP_MAX_SIZE_REACHED, text);
    }
}

static int64_t count_partitions(struct coordinator *c, struct span *names, int32_t count)
{
    int64_t partitions = 0;
    names = names_sort(&c->effects.arena, names, &count);
    for (int32_t i = 0; i < count; i++) {
        const struct topic *topic = state_topic(c->state, names[i]);
        if (topic != NULL) {
            partitions += topic->partitions_count;
        }
    }
    return partitions;
}

/* The session's committed member. [session] is NULL for a new member, and so is the result. */
static const struct member *member_or_null(const struct member_session *session)
{
    if (session == NULL) {
        return NULL;
    }
    return session_member(session);
}

/* Topics may grow beyond the limit while a group is running, which must not lock its
 * members out. */
static bool may_exceed_partition_limit(struct coordinator *c,
                                       const struct group *group,
                                       const struct member *old,
                                       int64_t partitions)
{
    /* A group with offsets admits new members, or a restart of its application would empty it. */
    if (old == NULL) {
        return group->offsets.count > 0;
    }
    /* A member may keep or reduce its subscription. */
    const struct consumer_subscription *had = old->consumer->subscription;
    return had != NULL && partitions <= count_partitions(c, had->topics, had->topics_count);
}

/* Checks the named topics against group.consumer.max.partitions. False: the request is rejected. */
static bool check_partition_limit(struct coordinator *c,
                                  const struct group *group,
                                  struct request *req,
                                  const struct member_session *session,
                                  const struct record_consumer_member *record)
{
    int32_t max = c->limits.group_partitions_max;
    int64_t partitions = count_partitions(c, record->topics, record->topics_count);
    if (partitions <= max ||
        may_exceed_partition_limit(c, group, member_or_null(session), partitions)) {
        return true;
    }
    join_request_log_rejected(c, &c->counters.limit_group_partitions,
                              "group.consumer.max.partitions", group->name, req);
    reject_full(c, req, record,
                response_text(req,
                              "The topics have %lld partitions, and group.consumer.max.partitions "
                              "allows %d. Divide them among several groups.",
                              (long long)partitions, max));
    return false;
}

/* Reserves state quota for what the record adds. [session] is NULL for a new member. Returns false
 * if it has rejected the request. */
static bool check_quota(struct coordinator *c,
                        struct group_runtime *runtime,
                        struct request *req,
                        const struct member_session *session,
                        const struct record_consumer_member *record)
{
    const struct group *group = runtime->slot->committed;
    int64_t more = state_size_of_record(record) - state_size_of_member(member_or_null(session));
    if (record->regex.len > 0 && consumer_pattern(group, record->regex) == NULL) {
        more += state_size_of_text(record->regex.len);
    }
    struct request_error failure =
        state_quota_reserve(c, req, STATE_QUOTA_MEMBERS, group->name, more);
    if (failure.error == KAFKA_NONE) {
        return true;
    }
    reject_full(c, req, record, failure.text);
    return false;
}

static bool has_new_combination(const struct group *group,
                                const struct record_consumer_member *record)
{
    if (record->regex.len == 0) {
        return false;
    }
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    struct consumer_subscription wanted = {.regex = record->regex,
                                           .topics_count = record->topics_count};
    wanted.topics = names_sort(&arena, record->topics, &wanted.topics_count);
    bool is_new = mixed_subscriptions_is_new(&group->consumer->mixed_subscriptions, &wanted);
    arena_close(&arena);
    return is_new;
}

/* Checks a member record against the limits. False: the request was rejected or delayed. */
static bool admit(struct coordinator *c,
                  struct group_runtime *runtime,
                  struct request *req,
                  const struct member_session *session,
                  const struct record_consumer_member *record)
{
    const struct group *group = runtime->slot->committed;
    struct consumer_batch *batch = &runtime->consumer->batch;
    int32_t count = group->consumer->mixed_subscriptions.count;
    bool is_new = has_new_combination(group, record);
    if (is_new && count >= LIMIT_COMBINATIONS) {
        join_request_log_rejected(c, &c->counters.limit_patterns, "combinations", group->name, req);
        consumer_respond_error(
            c, req, KAFKA_INVALID_REQUEST,
            response_text(req,
                          "The group has %d different subscriptions with both a "
                          "regular expression and topic names. Use one of them, or "
                          "only names, or only an expression.",
                          count));
        return false;
    }

    if (is_new && count + batch->combinations >= LIMIT_COMBINATIONS) {
        pending_write_wait(c, runtime, req); /* the batch may contain duplicates */
        return false;
    }
    if (!check_partition_limit(c, group, req, session, record)) {
        return false;
    }
    if (!check_quota(c, runtime, req, session, record)) {
        return false;
    }
    if (is_new) {
        batch->combinations++;
    }
    return true;
}

static void add_session(struct group_runtime *runtime, struct member_session *session)
{
    struct consumer_batch *batch = &runtime->consumer->batch;
    ensure(!batch_has_session(runtime, session));
    session->consumer->batch = batch->number;
    batch->sessions =
        memory_grow(batch->sessions, batch->sessions_count, sizeof(struct member_session *));
    batch->sessions[batch->sessions_count++] = session;
}

bool batch_add(struct coordinator *c,
               struct group_runtime *runtime,
               struct request *req,
               struct member_session *session,
               enum record_type type,
               const void *record)
{
    struct consumer_runtime *cg = runtime->consumer;
    ensure(batch_is_open(runtime));
    if (req->attempts >= ATTEMPTS_MAX) {
        response_send_error(c, req, KAFKA_UNKNOWN_SERVER_ERROR);
        return false;
    }
    if (!wait_is_allowed(c, req, LIMIT_PROPOSAL_TIMEOUT_MS)) {
        respond_timed_out(c, req);
        return false;
    }
    if (type == RECORD_CONSUMER_MEMBER) {
        if (!admit(c, runtime, req, session, record)) {
            return false;
        }
    }

    record_append(&cg->batch.records, type, record);
    cg->batch.requests++;
    const struct group *group = runtime->slot->committed;
    if (type == RECORD_GROUP_POLICY) {
        cg->batch.requests += group_policy_all(group).count / RULES_PER_REQUEST;
    } else if (type == RECORD_CONSUMER_MEMBER) {
        cg->batch.requests += group_shards_ranges(group_shards_of(group)) / RANGES_PER_REQUEST;
    }
    if (session != NULL) {
        add_session(runtime, session);
    }

    req->attempts++;
    req->heartbeat.other_steps = 0;
    request_list_push(&cg->in_batch, req);
    runtime_mark_dirty(c, runtime);
    return true;
}

void batch_add_step(struct group_runtime *runtime,
                    struct request *req,
                    struct member_session *session,
                    const struct record_worker_heartbeat *record)
{
    ensure(batch_is_open(runtime));
    record_append(&runtime->consumer->batch.records, RECORD_WORKER_HEARTBEAT, record);
    runtime->consumer->batch.requests++;
    add_session(runtime, session);
    req->heartbeat.other_steps++;
}

static struct span id_of(const struct batch_claim *claim)
{
    return span_of(claim->text, claim->member_id_len);
}

/* Whether a join in this batch has reserved one of these ids. */
static bool is_claimed(const struct group_runtime *runtime,
                       struct span member_id,
                       struct span instance_id)
{
    uint64_t key = key_hash(member_id);
    for (const struct batch_claim *claim = runtime->consumer->batch.claims; claim != NULL;
         claim = claim->next) {
        struct span instance = span_of(claim->text + claim->member_id_len, claim->instance_id_len);
        bool has_member_id = claim->key == key && span_equal(id_of(claim), member_id);
        bool has_instance_id = instance_id.len > 0 && span_equal(instance, instance_id);
        if (has_member_id || has_instance_id) {
            return true;
        }
    }
    return false;
}

static void claim_ids(struct group_runtime *runtime,
                      struct span member_id,
                      struct span instance_id,
                      struct member_session *replaced,
                      struct principal *principal)
{
    struct consumer_runtime *cg = runtime->consumer;
    struct batch_claim *claim = memory_alloc(sizeof *claim + member_id.len + instance_id.len);
    claim->replaced = replaced;
    claim->principal = NULL;
    if (principal != NULL) {
        claim->principal = principal_hold(principal);
    }

    claim->key = key_hash(member_id);
    claim->member_id_len = member_id.len;
    claim->instance_id_len = instance_id.len;
    memcpy(claim->text, member_id.data, member_id.len);
    if (instance_id.len > 0) {
        memcpy(claim->text + member_id.len, instance_id.data, instance_id.len);
    }
    claim->next = cg->batch.claims;
    cg->batch.claims = claim;
}

/* Whether the target that a rejoining member inherits is stale: its drain ends, or it was left out
 * while it was away. */
static bool rejoin_needs_target(const struct group *group, const struct member *member)
{
    return group_policy_drain(group, member) != NULL || placement_awaits(group, member);
}

bool batch_add_join(struct coordinator *c,
                    struct group_runtime *runtime,
                    struct request *req,
                    struct member_session *old,
                    struct record_consumer_member *record,
                    bool bumps_epoch)
{
    struct consumer_batch *batch = &runtime->consumer->batch;
    bool has_new_id = old == NULL || !span_equal(session_id(old), record->member_id);
    const struct member *member = member_or_null(old);
    if (record->is_rejoin && rejoin_needs_target(runtime->slot->committed, member)) {
        bumps_epoch = true;
    }
    if (bumps_epoch) {
        if (rebalance_limiter_delays(c, runtime, member, req)) {
            return false;
        }
    }

    bool may_add = bumps_epoch ? batch_may_bump_epoch(runtime) : batch_is_open(runtime);
    if (!may_add) {
        wait_for_epoch(c, runtime, req);
        return false;
    }

    /* Joins in the open batch are not in the state yet, so a retry or a second client with the same
     * instance id has passed the handler's checks. It is decided again after apply. */
    bool has_record = old != NULL && batch_has_session(runtime, old);
    bool is_id_taken = has_new_id && is_claimed(runtime, record->member_id, record->instance_id);
    if (has_record || is_id_taken) {
        pending_write_wait(c, runtime, req);
        return false;
    }

    record->epoch = bumps_epoch ? batch_next_epoch(runtime) : batch_epoch(runtime);
    if (!batch_add(c, runtime, req, old, RECORD_CONSUMER_MEMBER, record)) {
        return false;
    }
    if (bumps_epoch && member != NULL) {
        rebalance_limiter_count_change(c, runtime, member);
    }

    struct member_session *replaced = has_new_id ? old : NULL;
    /* A worker's session needs no principal, since each of its heartbeats is authorized. */
    bool is_worker = record->is_worker;
    struct principal *principal = is_worker ? NULL : req->principal;
    claim_ids(runtime, record->member_id, record->instance_id, replaced, principal);

    /* A join must not hide another cause, whose target would then wait for further joins. */
    if (bumps_epoch && batch->cause == CAUSE_NONE) {
        batch->cause = (enum rebalance_cause)record->cause;
    }
    if (old == NULL) {
        batch->joins++;
    }
    /* A removal in this batch would name the previous incarnation, so LeaveGroup must wait. */
    if (record->is_rejoin) {
        runtime->rejoin_batch = batch->number;
    }
    /* The response waits for the target of this epoch, so that it can carry partitions. */
    req->join.epoch = bumps_epoch ? record->epoch : 0;
    return true;
}

/* ---- After apply ---- */

void batch_close(struct consumer_batch *batch)
{
    for (struct batch_claim *claim = batch->claims, *next; claim != NULL; claim = next) {
        next = claim->next;
        principal_release(claim->principal);
        free(claim);
    }
    batch->claims = NULL;
    batch->number++;
    free(batch->sessions);
    batch->sessions = NULL;
    batch->sessions_count = 0;
    batch->requests = 0;
    batch->joins = 0;
    batch->combinations = 0;
    batch->cause = CAUSE_NONE;
}

/* Ends the session of a static member whose instance id a joining member has claimed. */
static void end_replaced_session(struct coordinator *c,
                                 const struct group *group,
                                 struct member_session *session)
{
    bool is_still_member = group_find_member(group, session_id(session)) != NULL;
    if (is_still_member) {
        return; /* the join had no effect */
    }
    session->is_replaced = true;
    long_poll_wake(c, session);
    session_free(c, session);
}

/* A client that joins again under its member id keeps its session, but may be a new member in the
 * state: a new incarnation. What the leader knows of the previous one must not apply to it. */
static void bind_to_incarnation(struct coordinator *c,
                                struct member_session *session,
                                const struct member *member)
{
    /* The previous incarnation was to be removed because it had not revoked its partitions. The
     * client gave them up in time by joining again, and only the record was late. */
    bool is_new_incarnation = session->member != member->id;
    if (is_new_incarnation && session->removal == CAUSE_REJOIN) {
        session_cancel_removal(session);
    }
    session->member = member->id;

    /* A join that arrived before now may be a duplicate, and must not create another one. */
    session->consumer->progress.created = c->next_sequence;

    /* It has been sent no assignment, so it has acknowledged none, and owes no SyncGroup. */
    session->consumer->progress.acknowledged = 0;
    session->consumer->uncertain_epoch = 0;
    session->has_synced = true;
}

/* The state has the members, and only the leader has their sessions. Once a join is applied, this
 * gives its member a session with running timeouts. */
static void start_joined_session(struct coordinator *c,
                                 struct group_runtime *runtime,
                                 const struct batch_claim *claim)
{
    const struct member *member = group_find_member(runtime->slot->committed, id_of(claim));
    if (member == NULL) {
        return; /* the join had no effect */
    }

    struct member_session *session = session_of(runtime, member);
    bool is_first_join = session == NULL;
    if (is_first_join) {
        session = session_add(runtime, member->member_id, SESSION_MEMBER);
        rebalance_limiter_record_join(c, session, member->client_host);
    }
    member_principal_set(c, session, claim->principal);
    bind_to_incarnation(c, session, member);

    /* A long subscription was costly to apply, which leaves less for this input's scans. */
    c->runtime.named += member->consumer->subscription->topics_count;

    consumer_session_arm(c, session, member);
    if (!consumer_is_worker(member)) {
        /* A Kafka client sends no heartbeat while its join waits for a target. */
        consumer_session_extend(c, session, member);
    }

    /* If the client disconnects before the response, a new member is removed at once. A returning
     * static member is kept, with the partitions that it has taken over. This comes last, because
     * starting the session timeout clears it. */
    session->consumer->awaits_first_response = is_first_join && claim->replaced == NULL;
}

/* Call once a record of the session's member is applied. */
static void update_deadlines(struct coordinator *c,
                             struct member_session *session,
                             const struct group *group)
{
    const struct member *member = group_member_by_id(group, session->member);
    if (member == NULL) {
        return;
    }
    if (consumer_worker_of(member)->back_ms > 0) {
        /* The worker has left with a reservation. That starts now, and it has nothing
         * to release. */
        consumer_session_touch(c, session, member);
        deadline_clear(&c->deadlines, &session->consumer->revoke_due);
    } else {
        consumer_session_arm_revoke(c, session, member);
    }
}

/* Apply rejects a step of reconciliation if a partition that it grants was deleted or sealed
 * meanwhile. The heartbeat must then take another, since its client will not list again what it has
 * released. */
static void repeat_rejected_step(struct request *req, const struct apply_result *result)
{
    if (req->api_key == API_ConsumerGroupHeartbeat && result->error != KAFKA_NONE) {
        req->done &= ~(STEP_ADVANCED | STEP_ASSIGNED);
    }
}

static void resume_requests(struct coordinator *c,
                            struct group_runtime *runtime,
                            const struct write_result *outcome)
{
    const struct batch_change *change = outcome->data; /* NULL: the batch has none */
    struct request_list *in_batch = &runtime->consumer->in_batch;
    /* Each request has added its record and its other steps, in this order. Removals follow them.
     */
    int at = 0;
    for (struct request *req; (req = request_list_pop(in_batch)) != NULL;) {
        ensure(at < outcome->apply_results_count);
        repeat_rejected_step(req, &outcome->apply_results[at]);
        at += 1 + req->heartbeat.other_steps;
        bool is_change = change != NULL && in_batch->count == 0;
        bool has_responded = false;
        if (is_change) {
            has_responded = change->respond(c, req, runtime->slot, outcome->error, change->data);
        }
        if (!has_responded) {
            wait_wake(c, runtime, req);
        }
    }
}

static void settle_change_set(const struct write_result *outcome)
{
    const struct batch_change *change = outcome->data;
    if (change != NULL) {
        change_set_settle(change->change_set, outcome->error);
    }
}

static void on_applied(struct coordinator *c,
                       struct group_runtime *runtime,
                       const struct write_result *outcome)
{
    struct consumer_runtime *cg = runtime->consumer;
    settle_change_set(outcome);
    for (int32_t i = 0; i < cg->batch.sessions_count; i++) {
        update_deadlines(c, cg->batch.sessions[i], runtime->slot->committed);
        long_poll_check_member(c, cg->batch.sessions[i]);
    }

    for (const struct batch_claim *claim = cg->batch.claims; claim != NULL; claim = claim->next) {
        if (claim->replaced != NULL) {
            end_replaced_session(c, runtime->slot->committed, claim->replaced);
        }
        start_joined_session(c, runtime, claim);
    }
    consumer_runtime_count_epoch(c, runtime, cg->batch.cause);
    batch_close(&cg->batch);
    runtime->rejoin_batch = 0;
    resume_requests(c, runtime, outcome);
    consumer_session_removed(c, runtime);
}

static void on_failed(struct coordinator *c,
                      struct group_runtime *runtime,
                      const struct write_result *outcome)
{
    struct consumer_runtime *cg = runtime->consumer;
    for (struct request *req; (req = request_list_pop(&cg->in_batch)) != NULL;) {
        response_send_error(c, req, outcome->error);
    }
    pending_leaves_complete_proposed(c, &runtime->leaves, outcome->error);
    /* After a timeout the batch may still be applied, and on_applied() then needs its claims. */
    if (outcome->is_rejected) {
        settle_change_set(outcome);
        batch_close(&cg->batch);
        runtime->rejoin_batch = 0;
        pending_write_retry(c, runtime); /* pending removals stay flagged */
    }
}

void batch_propose(struct coordinator *c, struct group_runtime *runtime)
{
    pending_write_propose(c, runtime, &runtime->consumer->batch.records, on_applied, on_failed);
}

static void drop_change(void *data)
{
    struct batch_change *change = data;
    change_set_drop(change->change_set);
    free(change);
}

void batch_propose_change(struct coordinator *c,
                          struct group_runtime *runtime,
                          struct batch_change change)
{
    struct buf *records = &runtime->consumer->batch.records;
    struct proposal *proposal = pending_write_propose(c, runtime, records, on_applied, on_failed);
    proposal->data = memory_copy(&change, sizeof change);
    proposal->drop = drop_change;
}
