#include "server/core/group/runtime/pending_write.h"

#include "rpc/base/ensure.h"
#include "rpc/kafka/errors.h"
#include "server/core/request/response.h"

/* ---- The wait queue ---- */

bool pending_write_blocks(const struct group_slot *slot, const struct request *replacement)
{
    const struct group_runtime *runtime = slot->runtime;
    if (runtime == NULL || runtime->pending_writes == 0) {
        return false;
    }
    if (replacement == NULL || !runtime->is_shared) {
        return true;
    }
    /* A replacement must not overtake a queued request. Otherwise a stream of replacements could
     * keep writes in flight, and starve the queue. */
    const struct request *first = runtime->waiting.first;
    return first != NULL && first->sequence <= replacement->sequence;
}

void pending_write_expire_waiting(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct group_runtime *runtime = container_of(deadline, struct group_runtime, waiting_due);
    while (runtime->waiting.first != NULL && runtime->waiting.first->deadline_ms <= c->now_ms) {
        struct request *req = request_list_pop(&runtime->waiting);
        ready_timed_out(c, req);
    }
    if (runtime->waiting.first != NULL) {
        deadline_set(&c->deadlines, &runtime->waiting_due, runtime->waiting.first->deadline_ms);
    }
}

void pending_write_wait(struct coordinator *c, struct group_runtime *runtime, struct request *req)
{
    if (runtime->waiting.count >= LIMIT_WAITING_REQUESTS) {
        c->counters.limit_waiting_requests++;
        response_send_error(c, req, KAFKA_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    /* A request that queues again keeps its first deadline, so its total wait is bounded: R11
     * (deadlines). */
    if (req->deadline_ms == INT64_MAX) {
        req->deadline_ms = c->now_ms + LIMIT_PROPOSAL_TIMEOUT_MS;
    }
    request_list_push(&runtime->waiting, req);
    if (!deadline_is_set(&runtime->waiting_due)) {
        deadline_set(&c->deadlines, &runtime->waiting_due, req->deadline_ms);
    }
}

/* ---- Writes ---- */

/* Returns NULL if the proposal's group has been deleted. */
static struct group_runtime *find_runtime(const struct coordinator *c,
                                          const struct proposal *proposal)
{
    const struct group_slot *slot = state_group_by_id(c->state, proposal->group);
    return slot == NULL ? NULL : slot->runtime;
}

static void end_write(struct coordinator *c, struct group_runtime *runtime)
{
    ensure(runtime->pending_writes > 0);
    runtime->pending_writes--;
    runtime_mark_dirty(c, runtime);
}

static void pause_over(void *ctx, struct deadline *deadline)
{
    end_write(ctx, container_of(deadline, struct group_runtime, pause));
}

void pending_write_yield(struct coordinator *c, struct group_runtime *runtime)
{
    ensure(runtime->pending_writes == 0);
    runtime->pending_writes++;
    runtime->is_shared = false;
    runtime->pause.fire = pause_over;
    deadline_set(&c->deadlines, &runtime->pause, c->now_ms + 1);
}

static void applied(struct coordinator *c,
                    struct proposal *proposal,
                    const struct apply_result *apply_results,
                    int count)
{
    struct group_runtime *runtime = find_runtime(c, proposal);
    struct write_result outcome = {
        .req = proposal->req,
        .data = proposal->data,
        .error = count == 0 ? KAFKA_NONE : apply_results[count - 1].error,
        .apply_results = apply_results,
        .apply_results_count = count,
    };
    if (runtime != NULL) {
        end_write(c, runtime);
        if (proposal->applied != NULL) {
            proposal->applied(c, runtime, &outcome);
        }
    } else if (proposal->req != NULL) {
        request_dispatch(c, proposal->req);
    }
    if (proposal->drop != NULL) {
        proposal->drop(proposal->data);
    }
}

static void write_failed(struct coordinator *c,
                         struct proposal *proposal,
                         int16_t error,
                         bool is_rejected)
{
    struct group_runtime *runtime = find_runtime(c, proposal);
    struct write_result outcome = {
        .data = proposal->data, .error = error, .is_rejected = is_rejected};
    if (runtime == NULL) {
        return;
    }
    /* A write that has merely timed out may still be applied. It keeps blocking the group, or the
     * next write would be decided without knowing its effect. */
    if (is_rejected) {
        end_write(c, runtime);
    }
    if (proposal->write_failed != NULL) {
        proposal->write_failed(c, runtime, &outcome);
    } else if (is_rejected) {
        /* Whatever caused the write still holds, and end_write() has the group processed again.
         * The log would reject the repeat too, so this input would never end. */
        pending_write_retry(c, runtime);
    }
}

static struct proposal *propose(struct coordinator *c,
                                struct group_runtime *runtime,
                                struct buf *records,
                                write_result_fn *on_applied,
                                write_result_fn *on_failed)
{
    struct proposal *proposal = proposal_submit(c, NULL, records, applied);
    proposal->group = runtime->slot->committed->id;
    proposal->failed = write_failed;
    proposal->applied = on_applied;
    proposal->write_failed = on_failed;
    runtime->pending_writes++;
    runtime->is_shared = false;
    return proposal;
}

/* Proposes all parts but the last, which replaces the contents of [records]. The first part is the
 * short one, because the buffer for apply results is sized by the last. */
static void propose_parts(struct coordinator *c, struct group_runtime *runtime, struct buf *records)
{
    struct buf whole = *records;
    struct record_part part = {.group = runtime->slot->committed->id};
    *records = BUF_EMPTY;
    for (size_t at = 0; at < whole.len; at += part.bytes.len) {
        size_t remainder = (whole.len - at) % LIMIT_PART_BYTES;
        part.bytes = span_of(whole.data + at, remainder > 0 ? remainder : LIMIT_PART_BYTES);
        part.is_first = at == 0;
        part.is_last = at + part.bytes.len == whole.len;
        record_append(records, RECORD_PART, &part);
        if (!part.is_last) {
            propose(c, runtime, records, NULL, NULL);
        }
    }
    buf_close(&whole);
}

struct proposal *pending_write_propose(struct coordinator *c,
                                       struct group_runtime *runtime,
                                       struct buf *records,
                                       write_result_fn *on_applied,
                                       write_result_fn *on_failed)
{
    if (records->len > LIMIT_PART_BYTES) {
        propose_parts(c, runtime, records);
    }
    return propose(c, runtime, records, on_applied, on_failed);
}

void pending_write_retry(struct coordinator *c, struct group_runtime *runtime)
{
    deadline_set(&c->deadlines, &runtime->retry, c->now_ms + LIMIT_RETRY_MS);
}
