/* ShardSync makes a topic follow a whole list of shards, such as all tenants or a stream's listing.
 *
 * The list is first validated (sync_list.h) and compared with the topic (sync_plan.h), in a
 * coroutine. The plan is then applied in batches (shard_batch.h), one at a time. Each expects the
 * version that the one before it has left, so the plan ends as soon as anything else changes the
 * topic's shards.
 *
 * A sync deletes nothing, and each batch leaves a valid topic. So it may be interrupted anywhere,
 * and the next sync does the rest. */
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/handlers.h"
#include "server/core/request/authorize.h"
#include "server/core/request/read_barrier.h"
#include "server/core/topics/latest_lists.h"
#include "server/core/topics/shard_batch.h"
#include "server/core/topics/sync_plan.h"
#include "server/core/topics/topics.h"

static_assert((1 + SHARD_PARENTS) * LIMIT_SHARD_NAME_BYTES * LIMIT_SYNC_BATCH <=
                  LIMIT_SHARD_NAMES_BYTES,
              "a batch fits into a log entry");
static_assert(((1 + SHARD_PARENTS) * LIMIT_SHARD_NAME_BYTES + LIMIT_LABEL_LIST_BYTES) *
                      (LIMIT_SYNC_BATCH / 2) <=
                  LIMIT_SHARD_NAMES_BYTES,
              "half a batch with requirements fits too");

/* The progress of a request, in its arena. */
struct shard_sync {
    struct sync_list list;
    struct sync_plan plan;
    bool has_plan;
    /* Why there is no plan, or why its creations have ended early. */
    struct request_error failure;
    enum sync_step step; /* SYNC_STEPS: nothing is left to do */
    int32_t done;        /* how many shards of that step have been applied */
    int32_t batch_max;   /* LIMIT_SYNC_BATCH, or less near a limit */
    uint64_t version;    /* that the topic's shards must have */
    int32_t requirements_changed;
};

/* Moves on to the next step that has shards left, if the current one has none. */
static void skip_finished_steps(struct shard_sync *sync)
{
    while (sync->step < SYNC_STEPS && sync->done == sync->plan.steps[sync->step].count) {
        sync->step++;
        sync->done = 0;
    }
}

static const void *make_plan(struct coordinator *c, struct request *req)
{
    const struct shard_sync_request *request = req->body;
    struct shard_sync *sync = arena_alloc(req->arena, sizeof *sync);
    sync->version = (uint64_t)request->if_version;
    sync->batch_max = LIMIT_SYNC_BATCH;
    sync->failure = sync_list_read(c, req, &sync->list);
    if (sync->failure.error == KAFKA_NONE) {
        sync->failure = sync_plan_make(c, req, &sync->list, &sync->plan);
    }

    sync->has_plan = sync->failure.error == KAFKA_NONE;
    if (sync->has_plan) {
        skip_finished_steps(sync);
    } else {
        sync->step = SYNC_STEPS;
    }
    req->sync = sync;
    return NULL;
}

/* The batch to propose next. It is empty before planning, and when nothing is left. */
static struct shard_batch next_batch(const struct request *req)
{
    const struct shard_sync_request *request = req->body;
    const struct shard_sync *sync = req->sync;
    struct shard_batch batch = {
        .topic = request->topic,
        .is_conditional = true,
        .if_version = sync == NULL ? (uint64_t)request->if_version : sync->version,
        .weight = -1,
    };
    if (sync == NULL || sync->step == SYNC_STEPS) {
        return batch;
    }

    const struct sync_shards *shards = &sync->plan.steps[sync->step];
    batch.kind = sync->step == SYNC_UNLIST ? SHARD_BATCH_UNLIST : SHARD_BATCH_CREATE;
    batch.names = shards->names + sync->done;
    batch.count = min(shards->count - sync->done, sync->batch_max);
    if (shards->declarations != NULL) {
        batch.declarations = shards->declarations + sync->done;
    }
    if (shards->requirements != NULL) {
        batch.requirements = shards->requirements + sync->done;
        batch.count = min(batch.count, LIMIT_SYNC_BATCH / 2);
    }
    return batch;
}

static void respond(struct coordinator *c, struct request *req)
{
    const struct shard_sync *sync = req->sync;
    struct shard_sync_response *response = shard_requests_error(req, sync->failure);
    if (sync->failure.error == KAFKA_NONE) {
        const struct sync_plan *plan = &sync->plan;
        response->version = (int64_t)sync->version;
        response->created = plan->created.names;
        response->created_count = plan->created.count;
        response->relisted = plan->steps[SYNC_RELIST].names;
        response->relisted_count = plan->steps[SYNC_RELIST].count;
        response->unlisted = plan->steps[SYNC_UNLIST].names;
        response->unlisted_count = plan->steps[SYNC_UNLIST].count;
        response->deferred = plan->deferred.names;
        response->deferred_count = plan->deferred.count;
        response->requirements_changed = sync->requirements_changed;
        response->invalid = sync->list.invalid;
        response->invalid_count = sync->list.invalid_count;
    }
    response_send(c, req, response);
}

static void batch_applied(struct coordinator *c,
                          struct proposal *proposal,
                          const struct apply_result *apply_results,
                          int count)
{
    struct apply_result result = shard_batch_settle(c, proposal, apply_results, count);
    struct request *req = proposal->req;
    if (req == NULL) {
        return;
    }

    /* The plan is right for its version, so any error means that the topic has changed. So does a
     * batch that had nothing left to change. */
    if (count == 0 || result.error != KAFKA_NONE) {
        shard_requests_reject(c, req, shard_batch_version_conflict(req));
        return;
    }
    struct shard_batch batch = next_batch(req);
    shard_batch_warn_of_late_parents(c, batch.topic, &result);

    /* No later proposal has been applied yet, so this is the version that the batch has left. */
    struct shard_sync *sync = req->sync;
    sync->version = topic_shards_version(state_topic(c->state, batch.topic));
    sync->done += batch.count;
    sync->requirements_changed += result.requirements_changed;
    skip_finished_steps(sync);
    request_dispatch(c, req);
}

/* A full topic must not keep a removed tenant running, and unlisting is what makes room. */
static void skip_creations(struct request *req, struct request_error failure)
{
    struct shard_sync *sync = req->sync;
    sync->failure = response_format_error(
        req, failure.error,
        "Not all new shards were created, but the rest of the list applies. %.*s",
        (int)failure.text.len, (const char *)failure.text.data);
    sync->batch_max = LIMIT_SYNC_BATCH;
    sync->step = SYNC_UNLIST;
    sync->done = 0;
    skip_finished_steps(sync);
}

/* [topic] may be NULL. */
static void propose_batch(struct coordinator *c,
                          struct request *req,
                          const struct shard_batch *batch,
                          const struct topic *topic)
{
    struct change_set *change_set = change_set_new(c, req, NULL);
    struct request_error failure = shard_batch_add(c, req, batch, topic, change_set);
    if (failure.error == KAFKA_NONE) {
        shard_batch_propose(c, req, batch, change_set, batch_applied);
        return;
    }
    change_set_free(change_set);

    /* The read barrier also advances the state's timestamp, so a partition number may be reusable
     * when the request is handled again. */
    if (read_barrier_delays(c, req)) {
        return;
    }
    if (batch->count > 1) {
        req->sync->batch_max = batch->count / 2; /* some of them may fit */
        request_dispatch(c, req);
    } else if (topic != NULL) {
        skip_creations(req, failure);
        request_dispatch(c, req);
    } else {
        shard_requests_reject(c, req, failure);
    }
}

/* handlers.def has checked WRITE. A missing topic also needs CREATE. */
static bool is_denied_creation(struct coordinator *c, struct request *req)
{
    const struct shard_sync_request *request = req->body;
    if (authorize_allows(c, req, ACL_CREATE, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
        return false;
    }
    return authorize_rejects(c, req, ACL_CREATE, ACL_TOPIC, request->topic);
}

/* Runs before each batch and after the last, so that a concurrent valid list cannot expose the
 * shards that this one unlists. */
static void note_list(struct coordinator *c, const struct shard_sync *sync, uint64_t topic)
{
    const struct sync_list *list = &sync->list;
    bool is_applied = sync->has_plan && sync->step == SYNC_STEPS;
    if (list->invalid_count > 0 || is_applied) {
        latest_lists_note_sync(c->latest_lists, c->state, topic, list->invalid,
                               list->invalid_count);
    } else if (!sync->has_plan) {
        latest_lists_note_rejection(c->latest_lists, topic);
    }
}

void shard_sync_handle(struct coordinator *c, struct request *req)
{
    struct shard_batch batch = next_batch(req);
    const struct topic *topic;
    struct request_error failure = shard_batch_find_topic(c, req, &batch, &topic);
    if (failure.error != KAFKA_NONE) {
        if (!read_barrier_delays(c, req)) {
            shard_requests_reject(c, req, failure);
        }
        return;
    }
    if (topic == NULL) {
        if (is_denied_creation(c, req)) {
            return;
        }
    } else if (req->sync != NULL) {
        note_list(c, req->sync, topic->id);
    }

    if (req->sync != NULL && req->sync->step == SYNC_STEPS) {
        /* An unchanged or rejected list has proposed nothing that would confirm leadership. */
        if (!read_barrier_delays(c, req)) {
            respond(c, req);
        }
    } else if (c->is_stopping || c->now_ms - req->arrived_ms > LIMIT_SHARD_WAIT_MS) {
        respond_timed_out(c, req);
    } else if (req->sync == NULL) {
        response_prepare(c, req, make_plan);
    } else {
        propose_batch(c, req, &batch, topic);
    }
}

void *shard_sync_error(struct request *req, int16_t error)
{
    return shard_requests_error(req, topics_reject_request(error));
}
