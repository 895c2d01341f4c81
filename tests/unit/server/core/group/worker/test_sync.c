/* Syncs of long lists. tests/scenarios/names/sync.txt shows a short one. */
#include <criterion/criterion.h>

#include "rpc/kafka/errors.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/topics/shard_returns.h"
#include "tests/unit/server/core/group/worker/fixture.h"

TestSuite(sync, .init = fixture_init, .fini = fixture_close);

static const struct topic *topic(void)
{
    return state_topic(coordinator_state(fixture.harness.core), SPAN_LITERAL("t"));
}

/* A list of the shards [first, first + count), for the topic's current version. */
static struct shard_sync_request *list_of(int32_t first, int32_t count)
{
    struct shard_sync_request *request = arena_alloc(&fixture.arena, sizeof *request);
    *request = (struct shard_sync_request){.topic = SPAN_LITERAL("t"),
                                           .if_version = (int64_t)topic_shards_version(topic()),
                                           .names = fixture_names(first, count),
                                           .names_count = count};
    return request;
}

/* The same as a stream's listing, in which each shard is the parent of the one before it. */
static struct shard_sync_request *chain_of(int32_t first, int32_t count)
{
    struct shard_sync_request *request = list_of(first, count);
    request->parents = arena_alloc(&fixture.arena, (size_t)count * sizeof *request->parents);
    request->parents_count = count;
    for (int32_t i = 0; i + 1 < count; i++) {
        request->parents[i] = (struct shard_sync_request_parents){&request->names[i + 1], 1};
    }
    return request;
}

static const struct shard_sync_response *sync_with(const struct shard_sync_request *request)
{
    const struct shard_sync_response *response =
        fixture_request(SHARD_REQUEST_ShardSync, 0, request);
    cr_assert_eq(response->error_code, KAFKA_NONE);
    return response;
}

Test(sync, takes_an_entry_for_each_batch)
{
    sync_with(list_of(0, 1));
    uint64_t before = fixture.harness.index;
    sync_with(list_of(0, 1 + LIMIT_SYNC_BATCH));
    cr_assert_eq(fixture.harness.index - before, 1);
    sync_with(list_of(0, 2 + 2 * LIMIT_SYNC_BATCH));
    cr_assert_eq(fixture.harness.index - before, 1 + 2);
}

static void lose_proposals(void)
{
    while (fixture.harness.waiting_count > 0) {
        buf_close(&fixture.harness.waiting[--fixture.harness.waiting_count].records);
    }
}

Test(sync, may_be_interrupted_after_any_entry)
{
    enum { OLD = LIMIT_SYNC_BATCH + 1, NEW = 2 * LIMIT_SYNC_BATCH + 1, ENTRIES = 3 + 2 };
    sync_with(list_of(NEW, OLD));
    for (int entries = 0; entries < ENTRIES; entries++) {
        cr_assert_lt(shard_names_counts(topic()).unlisted, OLD);
        const void **response = fixture_begin(SHARD_REQUEST_ShardSync, 0, chain_of(0, NEW));
        harness_commit_round(&fixture.harness);
        harness_depose(&fixture.harness);
        lose_proposals();
        cr_assert_not_null(*response);
        harness_elect(&fixture.harness);

        int32_t created = topic()->partitions_count - OLD;
        cr_assert(created == NEW || shard_names_counts(topic()).unlisted == 0);
        /* A child that came before its parent would be a second root. */
        int32_t roots = 0;
        for (int32_t partition = OLD; partition < OLD + created; partition++) {
            roots += lineage_shard(topic(), partition)->parents[0] < 0;
        }
        cr_assert_eq(roots, 1);
        cr_assert_eq(shard_names_find(topic(), fixture_names(NEW - 1, 1)[0]), OLD);
    }
    cr_assert_eq(shard_names_counts(topic()).live, NEW);
    cr_assert_eq(shard_names_counts(topic()).unlisted, OLD);
}

/* ---- Planning yields ---- */

enum { STEPS_PER_PAUSE = 50 };
static int pauses;
static int deletes_at_pause;

static void pause_planning(struct yield *yield)
{
    yield->pause_at = yield->steps + STEPS_PER_PAUSE;
    if (pauses++ == deletes_at_pause) {
        struct span name = SPAN_LITERAL("t");
        struct delete_topics_request request = {.topic_names = &name, .topic_names_count = 1};
        fixture_request(API_DeleteTopics, 4, &request);
    }
}

/* Plans in a coroutine, as the server does. Returns the error of the response. */
static int16_t sync_with_pauses(const struct shard_sync_request *request,
                                void (*pause)(struct yield *yield))
{
    struct fixture_request made = {.req = {.api_key = SHARD_REQUEST_ShardSync,
                                           .body = request,
                                           .arena = &fixture.arena,
                                           .is_sliced = true}};
    struct coordinator *c = fixture.harness.core;
    struct yield yield = {.pause = pause};
    pauses = 0;
    harness_request(&fixture.harness, &made.req);
    const void *result = coordinator_build_response(c, &made.req, &yield);
    coordinator_response_built(c, &made.req, result, fixture.harness.now_ms);
    harness_drain(&fixture.harness);
    fixture_wait(0);
    return ((const struct shard_sync_response *)made.response)->error_code;
}

Test(sync, ends_if_the_topic_changes_at_any_pause)
{
    enum { COUNT = 200 };
    for (deletes_at_pause = 0;; deletes_at_pause++) {
        sync_with(chain_of(COUNT / 2, COUNT));
        int16_t error = sync_with_pauses(chain_of(0, COUNT), pause_planning);
        if (pauses <= deletes_at_pause) {
            cr_assert_eq(error, KAFKA_NONE);
            break;
        }
        cr_assert_eq(error, KAFKA_INVALID_UPDATE_VERSION);
        cr_assert_null(topic());
    }
    cr_assert_gt(pauses, 8 * COUNT / STEPS_PER_PAUSE);
}

static size_t used_when_queued;

/* Pauses only where the scheduler moves the task to the queue of long ones. */
static void pause_when_long(struct yield *yield)
{
    if (yield->steps < YIELD_LONG_STEPS) {
        yield->pause_at = YIELD_LONG_STEPS;
        return;
    }
    used_when_queued = fixture.arena.used;
    yield->pause_at = INT64_MAX;
}

Test(sync, a_long_list_waits_for_its_turn_without_memory)
{
    enum { COUNT = 5000, REQUEST_BYTES = 1000 };
    sync_with(list_of(0, COUNT));
    const struct shard_sync_request *request = list_of(0, COUNT);
    size_t before = fixture.arena.used;
    cr_assert_eq(sync_with_pauses(request, pause_when_long), KAFKA_NONE);
    cr_assert_geq(used_when_queued, before);
    cr_assert_lt(used_when_queued - before, REQUEST_BYTES);
}

/* ---- Retention ---- */

/* The offset history before that time belongs to an earlier shard with the number. */
Test(sync, an_unlisted_shard_keeps_its_creation_time)
{
    sync_with(list_of(0, 2));
    int64_t created_ms = shard_names_label(topic(), 1).from_ms;
    for (int32_t count = 1; count <= 2; count++) {
        fixture_wait(MINUTE_MS);
        sync_with(list_of(0, count));
        cr_assert_eq(shard_names_label(topic(), 1).from_ms, created_ms);
    }
}

Test(sync, one_check_deletes_all_that_have_expired_but_not_after_a_restore)
{
    enum { COUNT = 2 * LIMIT_RETIRING_SHARDS + 1 };
    struct coordinator_limits *limits = &fixture.harness.core->limits;
    int64_t interval_ms = limits->offsets_check_interval_ms;
    limits->unlisted_retention_ms = 1;
    limits->offsets_kept_until_ms = fixture.harness.now_ms + 3 * interval_ms / 2;
    sync_with(list_of(0, 1 + COUNT));
    sync_with(list_of(0, 1));

    fixture_wait(3 * interval_ms / 2);
    cr_assert_eq(shard_names_counts(topic()).unlisted, COUNT);
    fixture_wait(interval_ms);
    cr_assert_eq(shard_names_counts(topic()).unlisted, 0);
    cr_assert_eq(shard_names_counts(topic()).live, 1);
}

Test(sync, a_series_of_returns_follows_one_shard_until_a_gap)
{
    struct shard_returns *returns = shard_returns_new();
    for (uint64_t id = 1; id <= LIMIT_RETURN_TOPICS + 1; id++) {
        shard_returns_add(returns, id, 7, 0);
    }
    cr_assert_not_null(shard_returns_find(returns, LIMIT_RETURN_TOPICS, 0));
    cr_assert_null(shard_returns_find(returns, LIMIT_RETURN_TOPICS + 1, 0));

    shard_returns_add(returns, 1, 8, LIMIT_RETURN_GAP_MS);
    shard_returns_add(returns, 1, 7, LIMIT_RETURN_GAP_MS);
    cr_assert_eq(shard_returns_find(returns, 1, LIMIT_RETURN_GAP_MS)->count, 2);
    shard_returns_add(returns, 1, 8, 2 * LIMIT_RETURN_GAP_MS + 1);
    const struct return_series *series =
        shard_returns_find(returns, 1, 2 * LIMIT_RETURN_GAP_MS + 1);
    cr_assert(series->partition == 8 && series->count == 1);
    shard_returns_free(returns);
}
