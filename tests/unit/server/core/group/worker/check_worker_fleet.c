/* In a rebalancing group of workers, neither the cost of a heartbeat nor the delay of a renewal
 * depends on the size of the group. Costs are call counts, taken with the linker's --wrap. */
#include <stdio.h>
#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/worker/worker_heartbeat.h"
#include "tests/unit/server/core/harness.h"

enum { SMALL = 100, LARGE = 6 * LIMIT_BATCH_REQUESTS, LONG_POLL_MS = 2250 };

/* ---- Counting ---- */

static struct cost {
    int runs;   /* of the heartbeat handler */
    int visits; /* lookups and inspections of a member */
} cost;

#define COUNT(counter, type, name, parameters, arguments) \
    type __real_##name parameters;                        \
    type __wrap_##name parameters;                        \
    type __wrap_##name parameters                         \
    {                                                     \
        cost.counter++;                                   \
        return __real_##name arguments;                   \
    }

COUNT(runs, struct request_error, worker_check_heartbeat, (const struct worker_heartbeat *hb), (hb))
COUNT(visits, bool, consumer_is_reconciled, (const struct group *g, const struct member *m), (g, m))
COUNT(visits, bool, consumer_is_worker, (const struct member *m), (m))
COUNT(visits,
      const struct member *,
      group_member_by_id,
      (const struct group *g, uint64_t id),
      (g, id))

/* ---- The group ---- */

struct worker {
    struct request req; /* must be the first field */
    struct worker_heartbeat_request request;
    const struct worker_heartbeat_response *response; /* NULL: its heartbeat is waiting */
    struct worker_shard shard;                        /* one of its first assignment */
    char id[16];
};

static struct harness harness;
static struct arena arena;
static struct worker workers[2 * LARGE];
static int responses;

static void on_response(struct request *req, const void *response)
{
    struct worker *worker = (struct worker *)(void *)req;
    worker->response = response;
    ensure(worker->response->error_code == KAFKA_NONE && worker->response->rejected_count == 0);
    worker->request.version = worker->response->version;
    worker->request.offsets_count = worker->request.released_count = 0;
    responses++;
}

static void heartbeat(struct worker *worker, int32_t wait_ms)
{
    worker->response = NULL;
    worker->request.wait_ms = wait_ms;
    worker->req = (struct request){.api_key = WORKER_REQUEST_WorkerHeartbeat,
                                   .body = &worker->request,
                                   .arena = &arena,
                                   .client_id = SPAN_EMPTY,
                                   .client_host = SPAN_EMPTY};
    harness_request(&harness, &worker->req);
}

static void commit_offset(struct worker *worker, struct worker_shard shard)
{
    struct worker_offset *offset = arena_alloc(&arena, sizeof *offset);
    *offset =
        (struct worker_offset){.shard = shard.shard, .owner_epoch = shard.owner_epoch, .offset = 1};
    worker->request.offsets = offset;
    worker->request.offsets_count = 1;
    heartbeat(worker, 0);
}

static void release(struct worker *worker)
{
    worker->request.released = worker->response->release;
    worker->request.released_count = worker->response->release_count;
    heartbeat(worker, 0);
}

/* Returns how many round trips of the log the response takes. */
static int await(const struct worker *worker)
{
    int rounds = 0;
    for (; worker->response == NULL; rounds++) {
        harness_commit_round(&harness);
        harness_tick(&harness, harness.now_ms + 1);
    }
    return rounds;
}

static void await_all(int first, int end)
{
    for (int i = first; i < end; i++) {
        await(&workers[i]);
    }
}

static void heartbeat_all(int first, int end, int32_t wait_ms)
{
    for (int i = first; i < end; i++) {
        heartbeat(&workers[i], wait_ms);
    }
}

static void create_topic(const char *name, int32_t partitions)
{
    struct buf records = BUF_EMPTY;
    struct record_topic_created topic = {
        .name = span_from_cstr(name), .uuid = {{(uint8_t)name[0]}}, .partitions = partitions};
    record_append(&records, RECORD_TOPIC_CREATED, &topic);
    struct applied applied = {.index = ++harness.index, .term = 1, .records = buf_span(&records)};
    coordinator_apply(harness.core, &applied, harness.now_ms);
    harness_drain(&harness);
    buf_close(&records);
}

/* [count] workers own two shards each. As many have joined since, and each of those long-polls for
 * a shard that has not been revoked yet. */
static void begin(int count)
{
    static struct span topic;
    topic = SPAN_LITERAL("t");
    arena_init(&arena, SIZE_MAX);
    harness_init(&harness, on_response);
    create_topic("t", 2 * count);
    for (int i = 0; i < 2 * count; i++) {
        struct worker_heartbeat_request *request = &workers[i].request;
        snprintf(workers[i].id, sizeof workers[i].id, "w%d", i);
        codec_set_defaults(worker_heartbeat_request_schema(), request);
        request->group_id = SPAN_LITERAL("g");
        request->member_id = span_from_cstr(workers[i].id);
        request->topics = &topic;
        request->topics_count = 1;
    }
    heartbeat_all(0, count, 0);
    await_all(0, count);
    const struct group_slot *slot = state_group(coordinator_state(harness.core), SPAN_LITERAL("g"));
    for (bool is_stable = false; !is_stable; await_all(0, count)) {
        is_stable = consumer_phase(slot->committed) == CONSUMER_RECONCILED;
        for (int i = 0; i < count; i++) {
            workers[i].request.version = 0;
            release(&workers[i]);
        }
    }
    for (int i = 0; i < count; i++) {
        const struct worker_offset *first = workers[i].response->shards;
        ensure(workers[i].response->shards_count == 2);
        workers[i].shard = (struct worker_shard){first->shard, first->owner_epoch};
    }
    heartbeat_all(count, 2 * count, 0);
    await_all(count, 2 * count);
    /* In a large group, the joins do not wait for their target. */
    while (slot->committed->consumer->assignment_epoch != slot->committed->generation) {
        harness_commit_round(&harness);
        harness_tick(&harness, harness.now_ms + 1);
    }
    heartbeat_all(count, 2 * count, 0);
    await_all(count, 2 * count);
    heartbeat_all(count, 2 * count, LONG_POLL_MS);
    harness_commit(&harness);
}

static void end(void)
{
    harness_close(&harness);
    arena_close(&arena);
}

/* ---- Checks ---- */

/* Commits all proposals, and checks what has happened since the last call. */
static void expect(int runs, int responded)
{
    harness_commit(&harness);
    printf("%d runs, %d responses, %d visits so far\n", cost.runs, responses, cost.visits);
    fflush(stdout);
    ensure(cost.runs == runs && responses == responded);
    cost.runs = responses = 0;
}

/* A heartbeat is handled twice: before and after its record or read barrier. */
static int count_visits(int count)
{
    begin(count);
    cost = (struct cost){0};
    responses = 0;
    heartbeat(workers, 0);
    expect(2, 1);
    ensure(workers->response->release_count == 1);
    commit_offset(workers, workers->shard);
    expect(2, 1);
    release(workers); /* wakes only the next owner, which already has its grant */
    expect(3, 2);
    create_topic("unrelated", 1);
    heartbeat(workers, 0);
    expect(2, 1);
    int visits = cost.visits;
    end();
    return visits;
}

/* All owners have a step to take, but the log is slow. */
static void check_renewals(void)
{
    begin(LARGE);
    heartbeat_all(0, LARGE - 2, LONG_POLL_MS);
    responses = 0;
    harness_tick(&harness, harness.now_ms + LONG_POLL_MS);
    ensure(responses == 0 && harness.waiting_count == 2); /* a step, and one read barrier for all */
    harness_commit_round(&harness);
    harness_tick(&harness, harness.now_ms);
    /* Only those that fit into the next batch wait for it. */
    ensure(responses >= 2 * LARGE - 2 - LIMIT_BATCH_REQUESTS);
    harness_commit_round(&harness);
    harness_tick(&harness, harness.now_ms);
    ensure(responses == 2 * LARGE - 2);
    end();
}

/* A worker that does not long-poll waits only briefly for its step. */
static void check_urgent_renewal(void)
{
    begin(LARGE);
    struct worker *urgent = &workers[LARGE - 1];
    heartbeat_all(0, LARGE - 2, LONG_POLL_MS);
    heartbeat(urgent, 0);
    harness_tick(&harness, harness.now_ms + LIMIT_STEP_WAIT_MS - 1);
    ensure(harness.waiting_count == 1);
    harness_tick(&harness, harness.now_ms + 1);
    ensure(harness.waiting_count == 2); /* its read barrier: R24 (worker leases) */
    ensure(await(urgent) == 1 && urgent->response->valid_ms > 0);

    await_all(0, LARGE);
    for (int i = 0; i < LARGE - 2; i++) {
        ensure(workers[i].response->release_count == 1);
    }
    end();
}

/* Several batches of releases are queued. One worker that commits has a step to take, too. */
static void check_offsets(void)
{
    begin(LARGE);
    struct worker *stable = &workers[0], *reconciling = &workers[LARGE - 1];
    heartbeat_all(0, LARGE - 1, LONG_POLL_MS);
    await_all(0, LARGE - 1);
    release(stable);
    await(stable);
    for (int i = 1; i < LARGE - 1; i++) {
        release(&workers[i]);
    }
    commit_offset(stable, stable->shard);
    commit_offset(reconciling, reconciling->shard);
    harness_tick(&harness, harness.now_ms + LIMIT_STEP_WAIT_MS);
    int rounds = await(stable);
    rounds += await(reconciling);
    printf("offsets take %d round trips\n", rounds);
    fflush(stdout);
    ensure(rounds == 1 && workers[LARGE - 2].response == NULL);
    ensure(state_totals(coordinator_state(harness.core))->offsets == 2);
    await_all(0, LARGE);
    end();
}

int main(void)
{
    int visits = count_visits(SMALL);
    ensure(visits > 0 && count_visits(LARGE) == visits);
    check_renewals();
    check_urgent_renewal();
    check_offsets();
    return 0;
}
