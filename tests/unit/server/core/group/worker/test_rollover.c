/* Shards that roll over for ever, and deep lineages: R21 (lineage) and R26 (names). With
 * ROSTER_FULL=1 there are 1,000 rollovers. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "rpc/base/minmax.h"
#include "rpc/kafka/codec.h"
#include "server/core/state/group/group_shards.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_names.h"
#include "tests/unit/server/core/group/worker/fixture.h"

TestSuite(rollover, .init = fixture_init, .fini = fixture_close);

enum {
    FIRST = 2000000, /* the first shard's number, so that all names are equally long */
    CHECK_INTERVAL_MS = 10 * MINUTE_MS,
    HOUR_MS = 60 * MINUTE_MS
};

static const struct state *state(void)
{
    return coordinator_state(fixture.harness.core);
}

static const struct topic *topic(void)
{
    return state_topic(state(), SPAN_LITERAL("t"));
}

static int32_t partition_of(int32_t shard)
{
    return shard_names_find(topic(), *fixture_names(shard, 1));
}

static const struct shard_names_response *change(struct shard_names_request request)
{
    request.topic = SPAN_LITERAL("t");
    request.weight = -1;
    const struct shard_names_response *response =
        fixture_request(SHARD_REQUEST_ShardNames, 0, &request);
    cr_assert_eq(response->error_code, 0);
    return response;
}

/* Lists the shards [first, first + count). Shard n has the parent n - [chains]. Returns how many
 * were new. */
static int32_t declare(int32_t first, int32_t count, int32_t chains)
{
    struct span *parents = fixture_names(first - chains, count);
    struct shard_declaration *declarations =
        arena_alloc(&fixture.arena, (size_t)count * sizeof *declarations);
    for (int32_t i = 0; i < count; i++) {
        declarations[i] = (struct shard_declaration){
            .is_stream = true, .parents = &parents[i], .parents_count = 1};
    }
    struct shard_names_request request = {
        .create = fixture_names(first, count),
        .create_count = count,
        .declarations = declarations,
        .declarations_count = count,
    };
    return change(request)->created;
}

static void unlist(int32_t first, int32_t count)
{
    change(
        (struct shard_names_request){.unlist = fixture_names(first, count), .unlist_count = count});
}

static void delete_shards(int32_t first, int32_t count)
{
    change((struct shard_names_request){
        .remove = fixture_names(first, count), .remove_count = count, .force = true});
}

/* A heartbeat of the only worker. Its version is 0, so the response has all of its shards. */
static const struct worker_heartbeat_response *heartbeat(struct worker_shard *finished,
                                                         int32_t count)
{
    struct span name = SPAN_LITERAL("t");
    struct worker_heartbeat_request request;
    codec_set_defaults(worker_heartbeat_request_schema(), &request);
    request.group_id = SPAN_LITERAL("g");
    request.member_id = SPAN_LITERAL("A");
    request.topics = &name;
    request.topics_count = 1;
    request.session_timeout_ms = HOUR_MS / 2;
    request.wall_ms = fixture.harness.now_ms;
    request.wait_ms = 0;
    request.finished = finished;
    request.finished_count = count;
    const struct worker_heartbeat_response *response;
    do {
        response = fixture_request(WORKER_REQUEST_WorkerHeartbeat, 0, &request);
        cr_assert_eq(response->error_code, 0);
        request.version = response->version;
        request.released = response->release;
        request.released_count = response->release_count;
    } while (request.released_count > 0);
    return response;
}

static void work(int64_t ms)
{
    for (; ms > 0; ms -= HOUR_MS / 3) {
        fixture_wait(min(ms, HOUR_MS / 3));
        heartbeat(NULL, 0);
    }
    arena_reset(&fixture.arena, 1 << 20);
}

/* The worker must have exactly the shards [first, first + count), and finishes them. */
static void finish(int32_t first, int32_t count)
{
    work(5000);
    work(5000);
    const struct worker_heartbeat_response *response = heartbeat(NULL, 0);
    cr_assert_eq(response->shards_count, count, "it has %d shards", response->shards_count);
    struct worker_shard *finished = arena_alloc(&fixture.arena, (size_t)count * sizeof *finished);
    int32_t expected = 0;
    for (int32_t i = 0; i < count; i++) {
        int32_t shard = fixture_shard_number(response->shards[i].shard);
        expected += shard >= first && shard < first + count;
        finished[i] =
            (struct worker_shard){response->shards[i].shard, response->shards[i].owner_epoch};
    }
    cr_assert_eq(expected, count);
    heartbeat(finished, count);
}

static void check_snapshot(void)
{
    struct buf bytes = BUF_EMPTY;
    void *frozen = coordinator_freeze(fixture.harness.core);
    coordinator_encode(frozen, &bytes);
    coordinator_release(fixture.harness.core, frozen);
    struct state *restored = state_new();
    cr_assert_eq(state_restore(restored, buf_span(&bytes)), 0);
    state_check(restored);
    cr_assert_eq(state_totals(restored)->hash, state_totals(state())->hash);
    state_free(restored);
    buf_close(&bytes);
}

/* Every four hours each shard gets a child, and the stream drops the shards of a day ago. */
Test(rollover, does_not_grow_the_state)
{
    enum { CHAINS = 500, LISTED = 6 * CHAINS };
    int32_t rollovers = getenv("ROSTER_FULL") != NULL ? 1000 : 24;
    int64_t early_size = 0;
    int32_t early_partitions = 0;
    for (int32_t round = 1; round <= rollovers; round++) {
        int32_t end = FIRST + (round + 1) * CHAINS;
        int32_t oldest = max(end - LISTED, FIRST);
        declare(oldest, end - oldest, CHAINS);
        unlist(oldest - CHAINS, CHAINS);
        finish(end - 2 * CHAINS, CHAINS);
        work(4 * HOUR_MS);

        int64_t size = state_totals(state())->stored_size + state_totals(state())->members_size;
        if (round == 10) {
            early_size = size;
            early_partitions = topic()->partitions_count;
        } else if (round > 10) {
            cr_assert_eq(topic()->partitions_count, early_partitions, "rollover %d", round);
            cr_assert_leq(size, early_size, "rollover %d", round);
        }
    }
    check_snapshot();
}

Test(rollover, one_check_deletes_many_batches_and_generations)
{
    enum { CHAINS = LIMIT_RETIRING_SHARDS + 1 };
    declare(FIRST, 4 * CHAINS, CHAINS);
    for (int32_t i = 0; i < 3; i++) {
        finish(FIRST + i * CHAINS, CHAINS);
    }
    work(MINUTE_MS); /* the worker releases the last ones */
    unlist(FIRST, 4 * CHAINS);
    work(2 * CHECK_INTERVAL_MS);
    int32_t live = shard_names_counts(topic()).live;
    cr_assert_eq(live, CHAINS, "%d are left", live);
    cr_assert_eq(state_totals(state())->offsets, 0);
    const struct group *group = state_group(state(), SPAN_LITERAL("g"))->committed;
    cr_assert_not(group_shards_has_grants(group, topic()->id));
}

Test(rollover, an_unlisted_shard_that_no_group_has_read_stays)
{
    declare(FIRST, 2, 1);
    unlist(FIRST, 2);
    fixture_wait(HOUR_MS);
    cr_assert_eq(shard_names_counts(topic()).live, 2);
}

Test(rollover, a_number_is_reused_an_hour_after_its_last_listing)
{
    declare(FIRST, 1, 1);
    finish(FIRST, 1);
    unlist(FIRST, 1);
    work(2 * HOUR_MS);

    /* The number is reusable by now, and a new shard comes first in the listing. */
    cr_assert_eq(declare(FIRST - 1, 2, 100), 1);
    work(2 * HOUR_MS);
    unlist(FIRST, 1);
    work(HOUR_MS - 1000);
    declare(FIRST + 1, 1, 100);
    cr_assert_eq(partition_of(FIRST + 1), 2);
    check_snapshot();

    work(1000);
    fixture_create(FIRST + 2, 1, -1);
    cr_assert_eq(partition_of(FIRST + 2), 0);
    cr_assert_not(lineage_shard(topic(), 0)->is_stream);
}

Test(rollover, a_reused_number_inherits_no_grant)
{
    declare(FIRST, 2, 1);
    finish(FIRST, 1);
    work(MINUTE_MS);
    unlist(FIRST, 2);
    delete_shards(FIRST + 1, 1);
    work(MINUTE_MS);
    work(MINUTE_MS);
    const struct group *group = state_group(state(), SPAN_LITERAL("g"))->committed;
    cr_assert_not(group_shards_is_granted(group, topic()->id, 1));
}

/* The chain is listed from its end, so the lowest partition has nearly all others as ancestors. */
Test(rollover, a_chain_may_be_as_long_as_the_topic)
{
    enum { BATCH = LIMIT_SHARD_NAMES, LAST = FIRST + LIMIT_PARTITIONS - 1 };
    for (int32_t end = LAST + 1; end > FIRST; end -= BATCH) {
        declare(end - BATCH, BATCH, 1);
    }
    check_snapshot();
    finish(FIRST, 1);
    finish(FIRST + 1, 1);
}

Test(rollover, a_child_waits_behind_deleted_shards_with_higher_numbers)
{
    for (int32_t shard = FIRST + 4; shard >= FIRST; shard--) {
        declare(shard, 1, 1);
    }
    delete_shards(FIRST + 1, 3);
    finish(FIRST, 1);
    finish(FIRST + 4, 1);
}

/* Ends the shards [first, first + count), whose children are the next ones. */
static void reshard(int16_t key, int32_t first, int32_t count)
{
    struct span *names = fixture_names(first, 3);
    struct shard_request_end parents[] = {{.name = names[0], .end_offset = 5},
                                          {.name = names[1], .end_offset = 5}};
    struct shard_request request = {SPAN_LITERAL("t"), parents, count, &names[count], 3 - count};
    const struct shard_response *response = fixture_request(key, 0, &request);
    cr_assert_eq(response->error_code, 0);
    cr_assert_eq(response->children[0], partition_of(first + count));
}

Test(rollover, splits_and_merges_reuse_numbers_and_keep_the_name_of_their_root)
{
    fixture_create(FIRST, 1, -1);
    int32_t shard = FIRST;
    for (int32_t round = 0; round < 20; round++) {
        reshard(SHARD_REQUEST_ShardSplit, shard, 1);
        reshard(SHARD_REQUEST_ShardMerge, shard + 1, 2);
        finish(shard, 1);
        finish(shard + 1, 2);
        delete_shards(shard, 3);
        work(MINUTE_MS);
        work(MINUTE_MS);
        int32_t first_forgotten = max(shard, FIRST + 1);
        unlist(first_forgotten, shard + 3 - first_forgotten);
        work(2 * HOUR_MS);
        shard += 3;
    }
    cr_assert_eq(topic()->partitions_count, 5);
    cr_assert_eq(shard_names_find_former(topic(), *fixture_names(FIRST, 1)), 0);
    cr_assert_eq(lineage_shard(topic(), partition_of(shard))->parents[0], 0);

    /* Without descendants, the root's number is free too. */
    delete_shards(shard, 1);
    work(2 * HOUR_MS);
    fixture_create(0, 5, -1);
    cr_assert_eq(topic()->partitions_count, 5);
}
